"""The JSON Schema agrees with the loader and documents every key."""

from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from inboxgen import spec
from inboxgen.diagnostics import SpecError
from inboxgen.spec.report import Report
from inboxgen.spec.source import parse
from tests.generator.spec.specs import EXAMPLES, INVALID

FULL = Path(__file__).with_name("full.yaml")


def data_of(path: Path) -> Any:
    return parse(path.read_text(encoding="utf-8"), Report(path.name))


def codes_of(path: Path) -> set[str]:
    with pytest.raises(SpecError) as raised:
        spec.load(path)
    return {finding.code for finding in raised.value.diagnostics}


STRUCTURAL_ERRORS = [path for path in INVALID if {code[:2] for code in codes_of(path)} >= {"E2"}]
SEMANTIC_ERRORS = [path for path in INVALID if {code[:2] for code in codes_of(path)} <= {"E3", "E9"}]


@pytest.fixture(scope="module")
def validator() -> Draft202012Validator:
    return Draft202012Validator(spec.json_schema())


def test_schema_is_valid_draft_2020_12() -> None:
    schema = spec.json_schema()
    assert schema["$schema"] == "https://json-schema.org/draft/2020-12/schema"
    Draft202012Validator.check_schema(schema)


@pytest.mark.parametrize("path", [*EXAMPLES, FULL], ids=lambda path: path.stem)
def test_schema_accepts_examples(path: Path, validator: Draft202012Validator) -> None:
    assert [error.message for error in validator.iter_errors(data_of(path))] == []


@pytest.mark.parametrize("path", STRUCTURAL_ERRORS, ids=lambda path: path.stem)
def test_schema_rejects_structural_errors(path: Path, validator: Draft202012Validator) -> None:
    assert not validator.is_valid(data_of(path))


@pytest.mark.parametrize("path", SEMANTIC_ERRORS, ids=lambda path: path.stem)
def test_schema_leaves_semantic_errors_to_loader(path: Path, validator: Draft202012Validator) -> None:
    repeated = codes_of(path) == {"E303"}
    assert validator.is_valid(data_of(path)) is not repeated


@pytest.mark.parametrize(
    ("column", "is_valid"),
    [("string(100)", True), ({"type": "string(5)", "from": "body.type"}, True), ("bigint", False), ({}, False)],
)
def test_schema_knows_extra_columns(column: object, is_valid: bool, validator: Draft202012Validator) -> None:
    data = {"inbox": "a", "dialects": ["sqlite"], "consumers": ["b"], "extra_columns": {"event_type": column}}
    assert validator.is_valid(data) is is_valid


def test_schema_allows_no_nulls(validator: Draft202012Validator) -> None:
    assert '"null"' not in str(spec.json_schema()).replace("'", '"')


def test_every_key_has_a_description() -> None:
    schema = spec.json_schema()
    for section in (schema, *schema["$defs"].values()):
        undocumented = [key for key, entry in section["properties"].items() if not entry.get("description")]
        assert undocumented == [], section["title"]
