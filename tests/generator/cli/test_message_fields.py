"""Pydantic reads each message field by its name in the JSON, and the fixes for message fields work."""

import re

import pytest

from tests.support.alembic_projects import run_python
from tests.support.repositories import Repository

FIRST = "dialects: [sqlite]\nmigrations: none\nconsumers: {credit: {handles: Paid}}\n"
STANDALONE = f"inbox: orders\nruntime: none\n{FIRST}"
LIBRARY = f"inbox: orders\nruntime: library\n{FIRST}"


@pytest.fixture
def repository(tmp_path):
    return Repository(tmp_path)


def with_fields(spec, fields):
    return f"{spec}messages:\n  Paid: {fields}\n"


def parsed(repository, field, body):
    """Return what Pydantic gives for a field of the generated class."""
    script = (
        "from pydantic import TypeAdapter\nfrom orders_inbox import Paid\n"
        f"print(TypeAdapter(Paid).validate_python({body!r}).{field})\n"
    )
    done = run_python(repository.root, script)
    assert (done.status, done.stderr) == (0, "")
    return done.stdout.strip()


@pytest.mark.parametrize(
    ("fields", "attribute", "body"),
    [
        ("{coupon: {type: string?, from: couponCode}}", "coupon", {"couponCode": "sent"}),
        ("{coupon: {type: string, from: couponCode}, id: int}", "coupon", {"couponCode": "sent", "id": 1}),
        ("{field: string?, dataclasses: string?, from: string?}", "from_", {"from": "sent"}),
        ("{lines: [Line]}\n  Line: {class: string}", "lines[0].class_", {"lines": [{"class": "sent"}]}),
        ("{id: {type: string, from: id}, id_: string?}", "id_", {"id": "other", "id_": "sent"}),
    ],
)
def test_a_field_gets_the_value_of_its_json_name(repository, fields, attribute, body):
    answer = repository.new(with_fields(FIRST, fields))
    assert answer.code == 0, answer.output
    assert parsed(repository, attribute, body) == "sent"


def fix_for(repository, spec, fields):
    (fix,) = re.findall("^  fix: (.*)", repository.new(with_fields(spec, fields)).output, re.MULTILINE)
    return fix


@pytest.mark.parametrize(
    ("fields", "name"),
    [
        ("{user-variables: string?}", "user-variables"),
        ("{_links: string?}", "_links"),
        ("{bytes: string?}", "bytes"),
        ("{class_: string?, class: string?}", "class"),
    ],
)
def test_a_field_that_cannot_have_its_json_name_gets_its_value_with_from(repository, fields, name):
    source = re.search(r", and set `(from: .*)`$", fix_for(repository, FIRST, fields))[1]
    assert repository.new(with_fields(FIRST, f"{{value: {{type: string?, {source}}}}}")).code == 0
    assert parsed(repository, "value", {name: "sent"}) == "sent"


def test_a_field_with_a_dot_in_its_json_name_gets_its_value_from_a_model(repository):
    name = "user.name"
    fix = fix_for(repository, FIRST, f"{{{name}: string?}}")
    assert fix.startswith("if the JSON has this name, use your own Pydantic model")
    (repository.root / "events.py").write_text(
        "from pydantic import BaseModel, Field\n\n"
        f"class Paid(BaseModel):\n    value: str | None = Field(default=None, alias={name!r})\n"
    )
    assert repository.new(with_fields(FIRST, "events:Paid")).code == 0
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


@pytest.mark.combine("spec", "path")
@pytest.mark.parametrize(
    ("spec", "reads_paths"),
    [
        (FIRST, False),
        (STANDALONE, False),
        (LIBRARY, True),
        (f"inbox: orders\n{FIRST}", False),
        (f"{FIRST}dead_letters: {{max_failures: 5}}\n", True),
    ],
    ids=["first", "standalone", "library", "default", "first with the runtime"],
)
@pytest.mark.parametrize(("path", "advice"), [("key", "`body.key`"), ("header", "`header.NAME`")])
def test_a_path_is_advised_only_with_the_runtime(repository, spec, reads_paths, path, advice):
    fix = fix_for(repository, spec, f"{{id: {{type: int, from: {path}}}}}")
    assert (advice if reads_paths else f"name the field `{path}`, and remove `from`") in fix


@pytest.mark.parametrize(
    ("fields", "advice"),
    [
        ("{id: {type: int, from: data.id}}", "declare a nested message"),
        ("{id: {type: int, from: header.id}}", "if your code sets it, remove `from`"),
        ("{id: {type: int, alias: ID}}", "type, from, optional"),
        ("{id: {type: int, fromm: ID}}", "`from`"),
    ],
)
def test_the_fix_for_an_invalid_source_in_a_standalone_spec(repository, fields, advice):
    assert advice in fix_for(repository, FIRST, fields)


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
