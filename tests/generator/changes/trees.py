"""The files that each example change adds or modifies, generated once per test run."""

from collections.abc import Iterator
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.generator.changes.case_steps import begin_case, copy_applied_case, copy_settled_case
from tests.generator.changes.cases import CASES, Case
from tests.support.repositories import Repository
from tests.support.shared_folders import shared_folder
from tests.support.trees import EXAMPLES, SPEC_PATHS, SPECS, tree

WALKTHROUGH = "three_consumers"
WALKTHROUGH_SPECS = (WALKTHROUGH, f"{WALKTHROUGH}-add_key_column", f"{WALKTHROUGH}-rename_consumer")
SCALING = "scaling"
CHANGES = (*CASES, WALKTHROUGH, SCALING)
ALL_TREES = (*EXAMPLES, "orders-add_column", *(f"changes/{name}" for name in CHANGES))


def named_tree(name: str) -> Path:
    """Return the folder for an entry of ALL_TREES."""
    if name.startswith("changes/"):
        return change_tree(name.removeprefix("changes/"))
    return tree(name)


def change_tree(name: str) -> Path:
    """Return a folder with one subfolder per step of the change.

    `2` holds what the second spec adds or modifies, and `settled` what `new --settled` does next. In each step,
    `deleted.txt` lists the removed files.
    """
    return shared_folder(f"changes/{name}", partial(_write_steps, name))


def _write_steps(name: str, folder: Path) -> None:
    with TemporaryDirectory() as scratch:
        repository = Repository(Path(scratch))
        sequences = {WALKTHROUGH: _run_walkthrough, SCALING: _run_scaling}
        steps = sequences[name](repository) if name in sequences else _run_case(repository, CASES[name])
        next(steps)
        before = repository.files()
        for step in steps:
            after = repository.files()
            for path, text in _difference(before, after).items():
                target = folder / step / path
                target.parent.mkdir(parents=True, exist_ok=True)
                target.write_bytes(text.encode())
            before = after


def _run_case(repository: Repository, case: Case) -> Iterator[str]:
    begin_case(repository, case)
    yield "1"
    copy_applied_case(repository, case)
    yield "2"
    for times, step in enumerate(("settled", "settled_again")[: case.settled], 1):
        copy_settled_case(repository, case, times)
        yield step


def _run_walkthrough(repository: Repository) -> Iterator[str]:
    first, second, third = (SPEC_PATHS[name].read_text() for name in WALKTHROUGH_SPECS)
    _generate(repository, first, "--init-alembic")
    yield "1"
    _generate(repository, second)
    yield "2"
    handlers = repository.root / f"{WALKTHROUGH}_inbox/handlers"
    (handlers / "email.py").rename(handlers / "letters.py")
    _generate(repository, third)
    yield "3"
    _generate(repository, third, "--settled")
    yield "settled"


def _run_scaling(repository: Repository) -> Iterator[str]:
    for layout in ("ordinary", "partition", "distribute"):
        _generate(repository, (SPECS / "handle_more_load" / SCALING / f"{layout}.yaml").read_text(), "--init-alembic")
        yield layout


def _generate(repository: Repository, spec: str, *arguments: str) -> None:
    answer = repository.new(spec, *arguments)
    assert answer.code == 0, answer.output


def _difference(before: dict[str, str], after: dict[str, str]) -> dict[str, str]:
    changed = {path: text for path, text in after.items() if before.get(path) != text}
    if deleted := sorted(before.keys() - after.keys()):
        changed["deleted.txt"] = "".join(f"{path}\n" for path in deleted)
    return changed
