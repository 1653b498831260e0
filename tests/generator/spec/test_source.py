"""YAML parsing: scalars, source positions, encodings and malformed input."""

import json
import os
import sys
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from inboxgen import spec
from inboxgen.diagnostics import Location, SpecError
from inboxgen.spec import reading
from inboxgen.spec.report import Position, Report
from inboxgen.spec.source import MAX_DEPTH, parse
from tests.generator.spec.specs import EXAMPLES, INVALID, findings, load_text
from tests.support.matrix import FULL_MATRIX

SMALLEST = "inbox: orders\ndialects: [postgresql, sqlite]\nconsumers: [credit, email]\n"


def value_of(text: str) -> Any:
    report = Report("x.yaml")
    data = parse(f"key: {text}\n", report)
    assert data is not None and not report.diagnostics, report.diagnostics
    return data["key"]


@pytest.mark.parametrize(
    ("text", "value"),
    [
        ("no", "no"), ("Yes", "Yes"), ("on", "on"), ("true", True), ("FALSE", False), ("~", None), ("Null", None),
        ("010", 10), ("0o10", 8), ("0x1F", 31), ("-3", -3), ("1_000", "1_000"), ("12:30:45", "12:30:45"),
        ("2026-11-30", "2026-11-30"), ("1.10", 1.1), ("1e3", 1000.0), (".inf", float("inf")), ('"true"', "true"),
        ("'3.11'", "3.11"), ("text?", "text?"), ("{a: text?}", {"a": "text?"}), ("[uuid?, b]", ["uuid?", "b"]),
        ("9" * 5000, float("inf")), ("=", "="),
    ],
)  # fmt: skip
def test_scalars_follow_yaml_core_schema(text: str, value: Any) -> None:
    found = value_of(text)
    assert found == value and type(found) is type(value)


def test_key_and_value_positions() -> None:
    report = Report("x.yaml")
    parse("a:\n  b: [c, {d: e}]\n", report)
    assert report.keys[("a", "b")] == Position(2, 3)
    assert report.values[("a", "b", 1, "d")] == Position(2, 14)
    assert report.values[("a", "b", 0)] == Position(2, 7)


@pytest.mark.combine("mark", "end")
@pytest.mark.parametrize("mark", ["", "\ufeff"])
@pytest.mark.parametrize("end", ["\n", "\r\n"])
def test_bom_and_line_endings_are_ignored(tmp_path: Path, mark: str, end: str) -> None:
    inbox = load_text(tmp_path, mark + SMALLEST.replace("\n", end))
    assert inbox == load_text(tmp_path, SMALLEST)


def test_error_position_with_crlf_and_bom(tmp_path: Path) -> None:
    text = "\ufeff" + (SMALLEST + "table: ''\n").replace("\n", "\r\n")
    (found,) = findings(tmp_path, text)
    assert (found.location.line, found.location.column, found.source) == (4, 8, "table: ''")


def test_error_uses_path_as_given(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    with pytest.raises(SpecError) as raised:
        spec.load(Path("specs/orders.yaml"))
    assert raised.value.diagnostics[0].location == Location("specs/orders.yaml")


def test_unreadable_path_is_rejected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    unreadable = tmp_path / "closed.yaml"
    unreadable.write_text(SMALLEST)

    def deny_access(*_: object, **__: object) -> None:
        raise PermissionError(13, "Permission denied")

    for path in (tmp_path, Path("nul\0name"), unreadable):
        if path == unreadable:
            monkeypatch.setattr(Path, "open", deny_access)
        with pytest.raises(SpecError) as raised:
            spec.load(path)
        assert [finding.code for finding in raised.value.diagnostics] in (["E102"], ["E101"])


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: named pipes")
def test_named_pipe_is_rejected(tmp_path: Path) -> None:
    os.mkfifo(tmp_path / "pipe")
    with pytest.raises(SpecError) as raised:
        spec.load(tmp_path / "pipe")
    assert [finding.code for finding in raised.value.diagnostics] == ["E102"]


def test_oversized_file_is_rejected(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(reading, "MAX_SPEC_BYTES", 10)
    assert [finding.code for finding in findings(tmp_path, SMALLEST)] == ["E117"]


def test_nesting_depth_is_limited(tmp_path: Path) -> None:
    for opened in ("[", "{a: ", "? ["):
        assert {finding.code for finding in findings(tmp_path, "names: " + opened * 50_000)} <= {"E113", "E105", "E112"}
    fits = "names: " + "[" * (MAX_DEPTH - 1) + "]" * (MAX_DEPTH - 1)
    assert "E113" not in [finding.code for finding in findings(tmp_path, fits)]


@settings(deadline=None, max_examples=300, suppress_health_check=[*HealthCheck])
@given(st.binary(max_size=200) | st.text(max_size=200).map(lambda text: text.encode(errors="surrogatepass")))
def test_arbitrary_bytes_raise_spec_error(tmp_path: Path, data: bytes) -> None:
    path = tmp_path / "any.yaml"
    path.write_bytes(data)
    with pytest.raises(SpecError):
        spec.load(path)


SEEDS = [path.read_bytes() for path in (*EXAMPLES, *INVALID, Path(__file__).with_name("full.yaml"))]
PIECES = [
    *(b"~", b"[]", b"{}", b": ", b"*a", b"&a ", b"!!int ", b"? ", b"\t", b"\n", b"true", b"1e9", b"-", b"'", b"<<"),
    *(b'"\\ud800"', b"999999w", b"string(99999)", b"per-tenant", b"consumers", b"key", b"\xff", b"\x00", b"---\n"),
    b"[key]",
]


@settings(deadline=None, max_examples=500, suppress_health_check=[*HealthCheck])
@given(st.data())
def test_mutated_spec_loads_or_raises_spec_error(tmp_path: Path, data: st.DataObject) -> None:
    text = data.draw(st.sampled_from(SEEDS))
    for _ in range(data.draw(st.integers(1, 4))):
        start = data.draw(st.integers(0, len(text)))
        end = data.draw(st.integers(start, min(len(text), start + 12)))
        text = text[:start] + data.draw(st.sampled_from(PIECES) | st.binary(max_size=3)) + text[end:]
    path = tmp_path / "mutated.yaml"
    path.write_bytes(text)
    try:
        inbox = spec.load(path)
    except SpecError as error:
        assert error.diagnostics
        assert all(finding.location.line <= text.count(b"\n") + text.count(b"\r") + 1 for finding in error.diagnostics)
    else:
        assert spec.from_normal_form(spec.normal_form(inbox)) == inbox


WORDS = ["type", "was", "name", "schema", "kind", "handles", "lease", "credit", "message_id", "kafka", "uuid", "5m"]
SCALARS = st.none() | st.booleans() | st.integers() | st.floats() | st.text(max_size=5) | st.sampled_from(WORDS)
NAMES = st.text(max_size=5) | st.sampled_from(WORDS)
VALUES = st.recursive(
    SCALARS,
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(NAMES, inner, max_size=3),
    max_leaves=6,
)
KEYS = ["inbox", "dialects", "consumers", "drivers", "uniqueness", "key", "fallback", "table", "names", "naming", "api",
        "package", "python", "migrations", "messages", "broker", "retention", "dead_letters", "mssql"]  # fmt: skip


@pytest.mark.tier("slow")
@settings(deadline=None, max_examples=500 if FULL_MATRIX else 150, suppress_health_check=[*HealthCheck])
@given(st.dictionaries(st.sampled_from(KEYS), VALUES, min_size=1, max_size=8))
def test_arbitrary_values_load_or_raise_spec_error(tmp_path: Path, data: dict[str, Any]) -> None:
    base: dict[str, Any] = {"inbox": "orders", "dialects": ["sqlite"], "consumers": ["credit"]}
    path = tmp_path / "any.yaml"
    path.write_text(json.dumps({**base, **data}), encoding="utf-8")
    try:
        spec.load(path)
    except SpecError as error:
        assert error.diagnostics
