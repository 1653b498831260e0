"""A standalone spec is told which fields Pydantic misses, and the fixes for message fields work."""

import re

import pytest

from tests.support.printed import run_command
from tests.support.repositories import Repository

FIRST = "dialects: [sqlite]\nmigrations: none\nconsumers: {credit: {handles: Paid}}\n"
STANDALONE = f"inbox: orders\nruntime: none\n{FIRST}"
LIBRARY = f"inbox: orders\nruntime: library\n{FIRST}"
COUPON = "coupon_code: {type: string?, from: couponCode}"
COUPON_LINE = "Paid.coupon_code: `from: couponCode` is ignored"


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


def with_fields(spec, fields):
    return f"{spec}messages:\n  Paid: {fields}\n"


def named_fields(answer):
    assert answer.code == 0, answer.output
    return re.findall(r"^  - (\w+\.\w+: .*)", answer.output, re.MULTILINE)


def parsed(repository, field, body):
    """Return what Pydantic gives for a field of the generated class."""
    (repository.root / "parse.py").write_text(
        "from pydantic import TypeAdapter\nfrom orders_inbox import Paid\n"
        f"print(TypeAdapter(Paid).validate_python({body!r}).{field})\n"
    )
    return run_command("python parse.py", cwd=repository.root).strip()


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        (f"{{{COUPON}}}", [COUPON_LINE]),
        ("{id: {type: int, from: data.id}}", ["Paid.id: `from: data.id` is ignored"]),
        ("{from: string?}", ["Paid.from_: `from` is a Python keyword"]),
        ("{lines: [Line]}\n  Line: {class: string}", ["Line.class_: `class` is a Python keyword"]),
        ("{couponCode: string?, id: {type: int, from: id}, type: string, id_: int}", []),
    ],
)
def test_the_first_run_names_the_fields(repository, fields, expected):
    assert named_fields(repository.new(with_fields(FIRST, fields))) == expected


def test_a_field_is_named_once(repository):
    assert named_fields(repository.new(with_fields(STANDALONE, "{coupon_code: string?}"))) == []
    assert named_fields(repository.new(with_fields(STANDALONE, f"{{{COUPON}}}"))) == [COUPON_LINE]
    assert named_fields(repository.new(with_fields(STANDALONE, f"{{{COUPON}, id: int}}"))) == []
    added = repository.new(with_fields(STANDALONE, f"{{{COUPON}, in: int}}"))
    assert named_fields(added) == ["Paid.in_: `in` is a Python keyword"]


def test_the_fields_are_named_when_the_runtime_is_dropped(repository):
    assert named_fields(repository.new(with_fields(LIBRARY, f"{{{COUPON}}}"))) == []
    assert named_fields(repository.new(with_fields(STANDALONE, f"{{{COUPON}}}"))) == [COUPON_LINE]


def test_the_printed_name_gets_the_value(repository):
    body = {"couponCode": "sent"}
    warned = repository.new(with_fields(STANDALONE, f"{{{COUPON}}}"))
    assert parsed(repository, "coupon_code", body) == "None"
    name = re.search(r"exactly as the JSON does, as in `(\w+)`", warned.output)[1]
    assert named_fields(repository.new(with_fields(STANDALONE, f"{{{name}: string?}}"))) == []
    assert parsed(repository, name, body) == "sent"


@pytest.mark.parametrize(
    ("spec", "reads_from"),
    [
        (FIRST, False),
        (STANDALONE, False),
        (LIBRARY, True),
        (f"inbox: orders\n{FIRST}", True),
        (f"{FIRST}dead_letters: {{max_failures: 5}}\n", True),
    ],
    ids=["first", "standalone", "library", "default", "first with the runtime"],
)
@pytest.mark.parametrize(
    ("fields", "advice"),
    [
        ("{int: int}", "set `from: int`"),
        ("{id: {type: int, alias: ID}}", "type, from, optional"),
        ("{id: {type: int, fromm: ID}}", "`from`"),
        ("{id: {type: int, from: key}}", "`body.key`"),
        ("{id: {type: int, from: header}}", "`header.NAME`"),
    ],
)
def test_from_is_advised_only_with_the_runtime(repository, spec, reads_from, fields, advice):
    (fix,) = re.findall("^  fix: (.*)", repository.new(with_fields(spec, fields)).output, re.MULTILINE)
    assert (advice in fix) == reads_from
    assert reads_from or "from" not in fix.removeprefix("remove `from`")


@pytest.mark.parametrize(
    "fields",
    [
        "\n    tags: [string]?",
        "\n    tags: [string]?  # a comment\n    id: int?",
        '\n    tags: "[string]?"',
        "{tags: [string]?}",
        "{tags: [string]?, id: int?}",
        '{tags: "[string]?"}',
    ],
)
def test_the_printed_optional_list_works(repository, fields):
    rejected = repository.new(with_fields(FIRST, fields))
    (form,) = re.findall("fix: write an optional list as in `(.*)`", rejected.output)
    made = repository.new(with_fields(FIRST, re.sub(r'"?\[string\]\?"?', form, fields)))
    assert made.code == 0, made.output
    assert parsed(repository, "tags", {}) == "None"
    assert parsed(repository, "tags", {"tags": ["a"]}) == "['a']"
