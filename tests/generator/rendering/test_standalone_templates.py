"""Each database has its rules and macros, and the standalone templates select a database in one way."""

import re
from pathlib import Path

import pytest

import inboxgen
from inboxgen.dialects import DATABASES
from inboxgen.targets.package.standalone.databases import RULES
from inboxgen.targets.package.standalone.dispatch import Dispatch

TEMPLATES = Path(inboxgen.__file__).parents[1] / "templates"
STANDALONE = TEMPLATES / "package/standalone"
NAMES = sorted({database.fault_module for database in DATABASES.values()})
REQUIRED_MACROS = {"insert", "define_insert", "define_find", "key_names", "define_classify", "define_details"}


def source(path):
    return re.sub(r"(?s)\{#.*?#\}", "", path.read_text(encoding="utf-8"))


def matches(pattern):
    paths = [*STANDALONE.rglob("*.j2"), TEMPLATES / "tests/standalone.py.j2"]
    return {match for path in paths for match in re.findall(pattern, source(path))}


def test_each_database_has_rules_and_a_listed_macro_file():
    assert sorted(RULES) == NAMES
    assert sorted(path.stem for path in STANDALONE.glob("databases/*.j2")) == NAMES
    assert sorted(re.findall(r'"(\w+)": \1\b', source(STANDALONE / "databases.j2"))) == NAMES


@pytest.mark.parametrize("name", NAMES)
def test_database_defines_exactly_the_macros_that_are_called(name):
    defined = set(re.findall(r"\{% macro ([a-z]\w*)", source(STANDALONE / f"databases/{name}.j2")))
    called = matches(rf"\bmacros\.{name}\.(\w+)") | matches(r"\bmacros\[database\]\.(\w+)")
    assert defined >= REQUIRED_MACROS
    assert defined == called


@pytest.mark.parametrize("name", NAMES)
def test_no_function_is_split_between_templates(name):
    macros = dict(
        re.findall(r"(?s)\{% macro (\w+)\(.*?%\}\n(.*?)\{%-? endmacro", source(STANDALONE / f"databases/{name}.j2"))
    )
    del macros["insert"]  # An expression.
    first_lines = [re.sub(r"(?m)^\{%.*\n", "", body).lstrip("\n").partition("\n")[0] for body in macros.values()]
    assert [line for line in first_lines if line.startswith(" ")] == []


def test_templates_ask_for_a_database_in_one_way():
    # A misspelled name, or "mariadb", would be false for every spec.
    assert matches(r'"(\w+)" (?:not )?in databases') == set(NAMES)
    # The shared context offers these to every template.
    other_ways = re.compile(r"\b(dialects|fault_modules|(if|elif|and|or|not) mssql)\b")
    assert [tag for tag in matches(r"(?s)\{[{%].*?[%}]\}") if other_ways.search(tag)] == []


def test_templates_leave_the_run_time_test_to_dispatch():
    assert matches(r".*dialect\.name (?:==|!=|in|not in) .*") == set()
    # MySQL has two dialect names, and the test compares only one.
    assert matches(r'run_time\.\w+\("(\w+)"') <= set(NAMES) - {"mysql"}


def body():
    return "        return\n"


@pytest.mark.parametrize(
    ("databases", "options", "expected"),
    [
        (("sqlite",), {}, "    return\n"),
        (("sqlite",), {"and_": "x"}, "    if x:\n        return\n"),
        (("sqlite", "mssql"), {"connection": "c"}, '    if c.dialect.name == "sqlite":\n        return\n'),
        (("sqlite", "mssql"), {"and_": "x"}, '    if connection.dialect.name == "sqlite" and x:\n        return\n'),
    ],
)
def test_if_on_omits_a_test_that_the_spec_decides(databases, options, expected):
    assert Dispatch(databases).if_on("sqlite", **options, caller=body) == expected


@pytest.mark.parametrize(
    ("databases", "condition", "expected"),
    [
        (("mssql",), "x", "    return\n"),
        (("sqlite",), "", ""),
        (("sqlite",), "x", "    if x:\n        return\n"),
        (("sqlite", "mssql"), "x", '    if connection.dialect.name != "sqlite" or x:\n        return\n'),
    ],
)
def test_if_not_on_omits_a_test_that_the_spec_decides(databases, condition, expected):
    assert Dispatch(databases).if_not_on("sqlite", or_=condition, caller=body) == expected
