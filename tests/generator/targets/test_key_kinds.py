"""Every key kind is complete. For a new member of `Kind`, each failure names a place that still lacks it."""

import json
import re
from argparse import ArgumentParser
from contextlib import contextmanager
from functools import cache
from hashlib import sha256
from typing import NamedTuple
from uuid import UUID

import pytest

from inboxgen.diagnostics.explain import explain
from inboxgen.dialects import DATABASES
from inboxgen.dialects.literals import empty, stored
from inboxgen.model import KEY_KINDS, KeyType, Kind
from inboxgen.runtime.decoding import keys as key_decoders
from inboxgen.runtime.decoding.values import Value
from inboxgen.runtime.operations.seed import values as seed_values
from inboxgen.runtime.operations.status.keys import KeyArguments, KeyField
from inboxgen.targets.package import models
from tests.support.generated import ROOT, generated


class Sample(NamedTuple):
    """A key's value in each of its forms, and a value of the same class that the key must reject."""

    value: object  # in `MessageKey`
    backfill: str  # in a spec
    stored: object  # in the marker
    invalid: object


LENGTH = 32
ID = UUID(int=255)
SAMPLES = {
    Kind.UUID: Sample(ID, str(ID), ID, invalid=UUID(int=0)),
    Kind.STRING: Sample("é", "é", "é", invalid="a" * (LENGTH + 1)),
    Kind.ASCII: Sample("a", "a", "a", invalid="é"),
    Kind.BYTES: Sample(b"a", "a", b"a", invalid=b"a" * (LENGTH + 1)),
    Kind.BIGINT: Sample(2**63 - 1, str(2**63 - 1), 2**63 - 1, invalid=2**63),
    Kind.DIGEST: Sample("a", "a", sha256(b"a").digest(), invalid=""),
}

# The files whose special case for a similar kind does not apply to this one.
NEEDS_NO_CASE = {
    Kind.ASCII: {
        # These choose `string` for text that may have any character.
        "inboxgen/adoption/standalone.py",
        "inboxgen/dialects/adoption.py",
        "inboxgen/targets/package/key.py",
        # Only an id that is not ASCII was shortened.
        "inboxgen/cli/steps/redis_ids.py",
        # These count several bytes for a character.
        "inboxgen/dialects/database.py",
        "inboxgen/dialects/mssql/catalog.py",
    },
    Kind.DIGEST: {
        # These are about a message's fields, which cannot be digests.
        "inboxgen/changes/own_classes.py",
        "inboxgen/targets/package/messages.py",
        # A digest has no length to declare or to check.
        "inboxgen/adoption/assessment.py",
        "inboxgen/dialects/database.py",
        "inboxgen/spec/keys.py",
        "inboxgen/targets/key_notes.py",
        # The purge does not compare digests with the keys of dead letters.
        "inboxgen/dialects/mssql/__init__.py",
        "inboxgen/dialects/mysql/__init__.py",
        "inboxgen/dialects/postgresql/__init__.py",
        "inboxgen/dialects/sqlite/__init__.py",
        # A digest is a string until it is stored.
        "inboxgen/targets/package/dead_letters.py",
        "inboxgen/targets/package/decoding.py",
        "inboxgen/targets/package/shared.py",
    },
}

INTERNAL = {Kind.WORD, Kind.TEXT, Kind.LONG_TEXT, Kind.LONG_ASCII, Kind.LONG_BYTES, Kind.INSTANT, Kind.UUID_TEXT}
TABLE = "KEY_KINDS in inboxgen/model/key_kinds.py"
KINDS = [kind for kind in SAMPLES if kind in KEY_KINDS]
every_kind = pytest.mark.parametrize("kind", KINDS)


def type_of(kind):
    return KeyType(kind, LENGTH if KEY_KINDS[kind].has_length else 0)


@contextmanager
def implemented_in(place, kind):
    """Name the place to edit, which the error of a missing case rarely does."""
    try:
        yield
    except (Exception, pytest.fail.Exception) as error:
        raise AssertionError(f"add or correct `{kind}` in {place}") from error


@cache
def source_lines():
    paths = sorted([*(ROOT / "inboxgen").rglob("*.py"), *(ROOT / "templates").rglob("*.j2")])
    return [
        (path.relative_to(ROOT).as_posix(), number, line)
        for path in paths
        for number, line in enumerate(path.read_text(encoding="utf-8").splitlines(), 1)
        if "kind" in line.lower() or "unusable_types" in line
    ]


def special_cases(kind):
    """Return the numbers of the lines that single out `kind`, by file. `KeyType(...)` only declares a column."""
    pattern = re.compile(rf'(?<!KeyType\()\bKind\.{kind.name}\b|(\.kind (==|!=|in|not in) |unusable_types=).*"{kind}"')
    found = {}
    for path, number, line in source_lines():
        if pattern.search(line):
            found.setdefault(path, []).append(number)
    return found


@pytest.mark.parametrize("kind", sorted(set(Kind) - INTERNAL))
def test_kind_is_listed(kind):
    assert kind in KEY_KINDS, f"add `{kind}` to {TABLE}, or to INTERNAL in this module if no key can use it"
    assert kind in SAMPLES, f"add `{kind}` to SAMPLES in this module"


@pytest.mark.combine("kind", "dialect")
@every_kind
@pytest.mark.parametrize("dialect", DATABASES)
def test_column_type(kind, dialect):
    database = DATABASES[dialect]
    with implemented_in(f"{database.types.__name__}.key_type, or the function that it calls", kind):
        assert database.column_type(type_of(kind))


@every_kind
def test_model_annotation(kind):
    with implemented_in("_ANNOTATIONS in inboxgen/targets/package/models.py", kind):
        assert models._ANNOTATIONS[kind] == type(SAMPLES[kind].stored).__name__


@every_kind
def test_values_in_migrations(kind):
    sample, key_type = SAMPLES[kind], type_of(kind)
    with implemented_in("`stored` in inboxgen/dialects/literals.py", kind):
        assert stored(key_type, sample.backfill) == sample.stored
    with implemented_in(f"`placeholder` of {TABLE}, or `literal` in inboxgen/dialects/database.py", kind):
        assert all(database.literal(key_type, empty(key_type)) for database in DATABASES.values())


@every_kind
def test_conversions(kind):
    entry, value = KEY_KINDS[kind], SAMPLES[kind].value
    with implemented_in(f"`class_name` of {TABLE}", kind):
        assert entry.class_name == type(value).__name__
    with implemented_in(f"`{entry.decoder}` in inboxgen/runtime/decoding/keys.py", kind):
        assert getattr(key_decoders, entry.decoder)(Value(value, "id")) == value
    with implemented_in(f"`{entry.seed_converter}` in inboxgen/runtime/operations/seed/values.py", kind):
        assert getattr(seed_values, entry.seed_converter)(value) == value
    with implemented_in(f"`to_json` and `from_json` of {TABLE}", kind):
        text = json.dumps(eval(entry.to_json.format("value"), {"value": value}))
        names = {"value": json.loads(text), entry.class_name: type(value)}
        assert eval(entry.from_json.format("value"), names) == value


@every_kind
def test_commands_parse_the_key_that_they_print(kind):
    key = {"id": SAMPLES[kind].value}
    arguments = KeyArguments(KeyField("id", column="id", kind=kind))
    parser = ArgumentParser(exit_on_error=False)
    arguments.add_to(parser)
    with implemented_in("_PARSERS in inboxgen/runtime/operations/status/keys.py", kind):
        assert arguments.parse(parser.parse_args([arguments.format(key)["id"]])) == key


@pytest.mark.parametrize("runtime", ["copy", "none"], ids=["runtime", "standalone"])
def test_generated_key(runtime):
    checks, template = "inboxgen/runtime/claims/keys.py", "templates/package/key.py.j2"
    # One package has every kind, because generating it is the slow part.
    key = json.dumps({f"{kind}_id": str(type_of(kind)) for kind in KINDS})
    package = generated(f"inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nruntime: {runtime}\nkey: {key}\n")
    values = {f"{kind}_id": SAMPLES[kind].value for kind in KINDS}
    source = (ROOT / checks).read_text(encoding="utf-8")
    for kind in KINDS:
        check = KEY_KINDS[kind].check
        with implemented_in(f"{checks}, which needs the check `{check}`", kind):
            assert re.search(rf"def {check}\(", source)
    for kind in KINDS:
        field = f"{kind}_id"
        with implemented_in(f"`columns` in {template}", kind):
            assert package.MessageKey(**values).columns()[field] == SAMPLES[kind].stored
        for invalid, error in ((SAMPLES[kind].invalid, ValueError), (None, TypeError)):
            with implemented_in(f"{checks}, which must reject {invalid!r}", kind), pytest.raises(error, match=field):
                package.MessageKey(**{**values, field: invalid})
        with implemented_in(f"`sample` of {TABLE}", kind):
            largest = eval(KEY_KINDS[kind].sample, {"message": UUID("f" * 32)})
            package.MessageKey(**{**values, field: largest})


def test_special_cases_cover_similar_kinds():
    """A kind that is missing from a comparison silently takes the other branch."""
    first_by_class = {}
    problems = []
    for kind in KINDS:
        similar = first_by_class.setdefault(type(SAMPLES[kind].stored), kind)
        cases = special_cases(similar)
        missing = cases.keys() - special_cases(kind).keys()
        exempt = NEEDS_NO_CASE.get(kind, set())
        for path in sorted(missing - exempt):
            problems.append(f"{path}, lines {cases[path]}: handle `{kind}` like `{similar}`, or extend NEEDS_NO_CASE")
        problems += [f"{path}: remove it from NEEDS_NO_CASE of `{kind}`" for path in sorted(exempt - missing)]
    assert not problems, "\n".join(problems)


@pytest.mark.parametrize(
    "path",
    [
        "docs/keys.md",
        "inboxgen/cli/starter/starter.yaml",
        "E206",
        "inboxgen/spec/shape.py",
    ],
)
def test_help_lists_every_kind(path):
    text = (ROOT / path).read_text(encoding="utf-8") if "/" in path else explain(path)
    lists = [sentence for sentence in text.split(".") if "ascii(N)" in sentence]
    assert lists
    missing = {str(kind) for kind in KINDS for sentence in lists if kind not in re.findall(r"\w+", sentence)}
    assert not missing, f"add {missing} to each list of key types in {path}"
