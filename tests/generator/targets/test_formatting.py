"""Imports are pruned, and formatting one definition at a time equals formatting the whole file."""

import subprocess
from functools import lru_cache
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any
from unittest.mock import patch

import black
import pytest
import yaml
from hypothesis import given, reject, settings
from hypothesis import strategies as st

from inboxgen.model import Dialect, Inbox
from inboxgen.spec import SpecError, load
from inboxgen.targets import render_tree
from inboxgen.targets.package import package_files
from inboxgen.targets.rendering import formatting
from inboxgen.targets.rendering.formatting import format_definitions, format_modules, format_python, run_black, run_ruff
from tests.support import trees
from tests.support.matrix import FULL_MATRIX

# Names of varying length that are valid in both Python and SQL.
NAMES = st.integers(1, 45).map(lambda length: ("name_of_some_length_that_is_never_the_same" * 2)[-length:].strip("_"))
TYPES = ("uuid", "string", "bigint", "decimal(18, 2)", "datetime?")
CONSUMERS: tuple[dict[str, Any], ...] = (
    {},
    {"handles": "Order", "fast_path": True},
    {"handles": "Order", "fingerprint": "all"},
    {"handles": "Order", "result": "Order"},
    {"handles": "Order", "ignore_older": {"entity": "id", "version": "version", "carries": "state"}},
    {"handles": "Order", "fingerprint": "all", "result": "Order", "batch": "each", "fast_path": True},
    {"batch": "whole"},
    {"effect": "natural"},
    {"effect": "external", "lease": "1m", "on_unknown": "retry", "idempotency_window": "1h"},
)
SPECS = st.fixed_dictionaries(
    {
        "inbox": NAMES,
        "dialects": st.lists(st.sampled_from([str(dialect) for dialect in Dialect]), min_size=1, unique=True),
        "api": st.sampled_from(["sync", "async"]),
        "uniqueness": st.sampled_from(["unique-index", "alternate-key"]),
        "python": st.sampled_from(["3.11", "3.12"]),
        "consumers": st.dictionaries(NAMES, st.sampled_from(CONSUMERS), min_size=1, max_size=3),
        "broker": st.sampled_from([{"kind": "none"}, {"kind": "rabbitmq", "client": "pika"}]),
        "messages": st.dictionaries(NAMES, st.sampled_from(TYPES), max_size=4).map(
            lambda fields: {"Order": {"id": "uuid", "version": "bigint"} | fields}
        ),
    },
    optional={
        "telemetry": st.just(True),
        "retention": st.just("30d"),
        "table": NAMES,
        "key": st.dictionaries(NAMES, st.sampled_from(["uuid", "string(40)", "ascii(64)", "digest"]), min_size=1),
    },
)


def rendered(inbox: Inbox) -> list[tuple[str, tuple[int, int]]]:
    """Return the unformatted text and the Python version of each rendered module."""
    modules: list[str] = []
    with patch("inboxgen.targets.rendering.render.format_modules", lambda texts, *_: modules.extend(texts) or texts):
        render_tree(inbox, None, None, init_alembic=True)
    return [(text, inbox.python) for text in modules]


by_black = lru_cache(maxsize=None)(run_black)


@settings(max_examples=4 if FULL_MATRIX else 2, derandomize=True)
@given(SPECS)
@pytest.mark.tier("slow")
def test_rendered_modules_are_formatted_as_by_black(spec: dict[str, Any]) -> None:
    with TemporaryDirectory() as folder:
        path = Path(folder) / "spec.yaml"
        path.write_text(yaml.safe_dump(spec), encoding="utf-8")
        try:
            found = load(path)
        except SpecError:
            reject()
    for text, python in rendered(found):
        assert format_definitions(text, python) == by_black(text, python)


@pytest.mark.parametrize("python", [(3, 11), (3, 99)])
def test_python_version_unknown_to_black_uses_the_newest_target(python: tuple[int, int]) -> None:
    assert run_black("x = 'a'", python) == 'x = "a"\n'


def test_every_kind_of_boundary_is_formatted_as_by_black():
    before = ["", '"""Doc."""', "# note", "import a", "x=1", "def f(): ...", "if a:\n  b\n  # note", "@a", "# fmt: off"]
    after = [
        "def g( ): ...",
        "@b\nclass C:\n  x=1",
        "# note\nasync def g(): pass",
        'def g(): x="""\n\n\nclass  D: 1\n"""',
    ]
    for first, newlines, second in product(before, (1, 3, 5), after):
        text = first + "\n" * newlines + second + "\n"
        assert format_definitions(text, (3, 11)) == run_black(text, (3, 11)), text


def test_black_sees_only_changed_definitions_until_a_tool_is_upgraded(tmp_path, monkeypatch):
    monkeypatch.setenv("INBOXGEN_CACHE_DIR", str(tmp_path))
    monkeypatch.setattr(formatting, "_toolchain", formatting._toolchain.__wrapped__)
    format_definitions("x=1\n\n\ndef f(): pass", (3, 11))
    with patch.object(formatting, "run_black", wraps=run_black) as spy:
        format_definitions("x=2\n\n\ndef f(): pass", (3, 11))
        spy.assert_called_once_with("x=2\n", (3, 11))
        monkeypatch.setattr(formatting, "version", lambda tool: "999")
        format_definitions("x=2\n\n\ndef f(): pass", (3, 11))
        assert spy.call_count == 3


def test_invalid_python_is_an_error():
    with pytest.raises(black.InvalidInput):
        format_python("x = = 1\n", (3, 11), "shop")


def test_imports_are_pruned_and_sorted_regardless_of_the_users_settings(tmp_path, monkeypatch):
    (tmp_path / "alembic").mkdir()
    (tmp_path / "ruff.toml").write_text("lint.isort.force-single-line = true")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("INBOXGEN_CACHE_DIR", str(tmp_path))
    monkeypatch.setenv("RUFF_OUTPUT_FORMAT", "invalid")
    code = '\n__all__ = ["Listed"]\nx: "Any" = cast(op)\n'
    imports = (
        "import os\nimport shop  # noqa: F401\nfrom alembic import op\nfrom .b import Listed, Unused\n"
        "from .a import Alias as Alias\nfrom typing import (cast, Generic, Any,)\nfrom typing import Any\n"
    )
    expected = (
        "from typing import Any, cast\n\nfrom alembic import op\n\nimport shop  # noqa: F401\n\n"
        "from .a import Alias as Alias\nfrom .b import Listed\n"
    )
    assert format_python(imports + code, (3, 11), "shop") == expected + code


def test_the_cache_keeps_an_import_order_for_each_set_of_first_party_packages(tmp_path, monkeypatch):
    monkeypatch.setenv("INBOXGEN_CACHE_DIR", str(tmp_path))
    text = "import shop\nimport yaml\n\nprint(shop, yaml)\n"
    assert format_python(text, (3, 11)) == text
    assert format_python(text, (3, 11), "shop") == "import yaml\n\nimport shop\n\nprint(shop, yaml)\n"


def test_type_variables_become_type_parameters_from_python_3_12():
    text = 'from typing import TypeVar\n\n_T = TypeVar("_T")\n\n\ndef same(x: _T) -> _T:\n    return x\n'
    assert format_python(text, (3, 11), "shop") == text
    assert format_python(text, (3, 12), "shop") == "def same[T](x: T) -> T:\n    return x\n"


def test_ruff_starts_once_for_a_package_and_not_for_a_cached_one(tmp_path, monkeypatch):
    monkeypatch.setenv("INBOXGEN_CACHE_DIR", str(tmp_path))
    inbox = trees.inbox("standalone")
    with patch.object(subprocess, "run", wraps=subprocess.run) as spy:
        assert package_files(inbox) == package_files(inbox)
    assert spy.call_count == 1


def test_cached_repeated_and_empty_modules_keep_their_order(tmp_path, monkeypatch):
    monkeypatch.setenv("INBOXGEN_CACHE_DIR", str(tmp_path))
    format_python("b=2", (3, 11))
    assert format_modules(["é=1", "b=2", "import os", "é=1"], (3, 11)) == ["é = 1\n", "b = 2\n", "", "é = 1\n"]


@pytest.mark.parametrize("name", ["missing", ".venv", "with [brackets]"])
def test_imports_are_pruned_with_any_temporary_directory(name, tmp_path, monkeypatch):
    if name != "missing":
        (tmp_path / name).mkdir()
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / name))
    assert run_ruff(["import os\na\n", "import re\nb\n"], (3, 11), ()) == ["a\n", "b\n"]
    assert not list(tmp_path.glob("*/*"))


def test_imports_are_pruned_if_ruff_only_warns_about_a_damaged_file(monkeypatch):
    write_bytes = Path.write_bytes
    monkeypatch.setattr(Path, "write_bytes", lambda path, content: write_bytes(path, content + b"\xff"))
    assert run_ruff(["import os\na\n", "import re\nb\n"], (3, 11), ()) == ["a\n", "b\n"]
