"""Find the example specs of a checkout. This imports nothing from inboxgen, so it also works with a release."""

from pathlib import Path


def is_service(folder: Path) -> bool:
    """Return whether the folder holds a runnable service."""
    return any(folder.glob("*.py"))


def spec_paths(examples: Path) -> dict[str, Path]:
    """Return the specs by name, without those of the runnable services and of the examples that have a folder."""
    paths = [*examples.glob("*.yaml"), *examples.glob("*/*.yaml")]
    specs = sorted((path.stem, path) for path in paths if not is_service(path.parent))
    return dict(specs)
