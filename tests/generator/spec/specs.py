"""Helpers for loading specs in tests."""

import re
from pathlib import Path

import yaml

from inboxgen import spec
from inboxgen.diagnostics import Diagnostic, SpecError
from inboxgen.model import Inbox
from tests.support.example_specs import spec_paths

ROOT = Path(__file__).parents[3]
EXAMPLES = list(spec_paths(ROOT / "examples").values())
INVALID = sorted((ROOT / "tests" / "fixtures" / "invalid").glob("*.yaml"))
SMALLEST = {"inbox": "orders", "dialects": ["postgresql", "sqlite"], "consumers": ["credit", "email"]}


def load_text(folder: Path, text: str) -> Inbox:
    path = folder / "orders.yaml"
    path.write_text(text, encoding="utf-8", newline="")
    return spec.load(path)


def load(folder: Path, **changes: object) -> Inbox:
    """Load the smallest spec with the given keys overridden. None removes a key."""
    data = {key: value for key, value in {**SMALLEST, **changes}.items() if value is not None}
    return load_text(folder, yaml.safe_dump(data, allow_unicode=True, sort_keys=False))


def findings(folder: Path, text: str) -> tuple[Diagnostic, ...]:
    try:
        load_text(folder, text)
    except SpecError as error:
        return error.diagnostics
    return ()


def codes(folder: Path, **changes: object) -> list[str]:
    try:
        load(folder, **changes)
    except SpecError as error:
        return [finding.code for finding in error.diagnostics]
    return []


def with_required_keys(text: str, like: str = "") -> str:
    """Add each required key that `like`, by default the text itself, lacks."""
    if re.search("^- dialects:", text, re.MULTILINE):  # A list cannot be continued with keys.
        return text
    required = {"inbox": "orders", "dialects": "[postgresql]", "consumers": "[credit]"}
    missing = [key for key in required if not re.search(rf"^{key}:", like or text, re.MULTILINE)]
    return text.removesuffix("\n") + "\n" + "".join(f"{key}: {required[key]}\n" for key in missing)
