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


def fix_for(repository, spec, fields):
    (fix,) = re.findall("^  fix: (.*)", repository.new(with_fields(spec, fields)).output, re.MULTILINE)
    return fix


@pytest.mark.parametrize("spec", [FIRST, STANDALONE], ids=["first", "standalone"])
@pytest.mark.parametrize(
    ("fields", "name"),
    [
        ("{user-variables: string?}", "user-variables"),
        ("{_links: string?}", "_links"),
        ("{bytes: string?}", "bytes"),
        ("{class_: string?, class: string?}", "class"),
    ],
)
def test_a_field_that_cannot_have_its_json_name_gets_its_value_from_a_model(repository, spec, fields, name):
    assert fix_for(repository, spec, fields).startswith("if the JSON has this name, use your own Pydantic model")
    (repository.root / "events.py").write_text(
        "from pydantic import BaseModel, Field\n\n"
        f"class Paid(BaseModel):\n    value: str | None = Field(default=None, alias={name!r})\n"
    )
    assert repository.new(with_fields(spec, "events:Paid")).code == 0
    assert parsed(repository, "value", {name: "sent"}) == "sent"


@pytest.mark.parametrize("spec", [STANDALONE, LIBRARY], ids=["standalone", "library"])
def test_a_field_with_the_name_of_its_class_keeps_its_name(repository, spec):
    fields = "{{Customer: {0}?}}\n  {0}: {{name: string}}"
    fix = fix_for(repository, spec, fields.format("Customer"))
    renamed = re.fullmatch(r"keep the field, and rename the message `Customer` .* to `(\w+)`", fix)[1]
    assert repository.new(with_fields(STANDALONE, fields.format(renamed))).code == 0
    assert parsed(repository, "Customer.name", {"Customer": {"name": "sent"}}) == "sent"


@pytest.mark.parametrize("name", ["user-variables", "@type"])
def test_a_workers_renamed_field_keeps_its_json_name(repository, name):
    spec = f"{LIBRARY}broker: {{kind: rabbitmq, client: pika}}\n"
    source = re.search(r", and set `(from: .*)`$", fix_for(repository, spec, f'{{"{name}": string?}}'))[1]
    assert repository.new(with_fields(spec, f"{{value: {{type: string?, {source}}}}}")).code == 0
    assert f'"{name}"' in (repository.root / "orders_inbox/decoding.py").read_text()
    assert "from" not in fix_for(repository, spec, "{user.name: string?}")


@pytest.mark.parametrize(
    ("spec", "reads_from"),
    [
        (FIRST, False),
        (STANDALONE, False),
        (LIBRARY, True),
        (f"inbox: orders\n{FIRST}", False),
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
    fix = fix_for(repository, spec, fields)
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
