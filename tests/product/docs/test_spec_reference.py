"""Check the spec reference against the loader."""

import re

import pytest

from inboxgen.spec import json_schema, load
from tests.product.docs.spec_reference import RUNTIME_KEYS_LABEL, RUNTIME_LABEL, spec_sections
from tests.support.pages import blocks

PAGE = "\n\n".join(spec_sections())


def test_the_opening_spec_is_valid_as_shown(tmp_path):
    path = tmp_path / "orders.yaml"
    path.write_text(blocks(PAGE)[0].text, encoding="utf-8")
    assert load(path).name == "orders"


def test_every_key_has_one_row():
    schema = json_schema()
    keys = [key for definition in (schema, *schema["$defs"].values()) for key in definition["properties"]]
    tables, _, _ = PAGE.partition("## Value types")
    assert sorted(re.findall(r"^\| `(\w+)` ", tables, re.MULTILINE)) == sorted(keys)


def test_the_page_has_no_regular_expression_or_escape():
    assert re.findall(r".*[\\^].*", PAGE) == []


@pytest.mark.parametrize(
    ("start", "needs_runtime"),
    [
        ("| `retention` ", False),
        ("| `telemetry` ", True),
        ("| `stored_as` ", False),
        ("| `fast_path` ", True),
        ("| `metadata` ", False),
        ("| `flask` ", True),
        ("## `migrations`\n\n", False),
        ("## `table.partition`\n\n", True),
        ("## `outbox.publishes.NAME`\n\n", True),
    ],
)
def test_only_what_needs_the_runtime_is_labelled(start, needs_runtime):
    (section,) = (section for section in re.split(r"(?m)^(?=#+ )", PAGE) if start in section)
    is_labelled = RUNTIME_LABEL in section or RUNTIME_KEYS_LABEL in section.partition(start)[0]
    assert is_labelled == needs_runtime
