"""docs/cli.md lists every command, exit code and letter of a diagnostic code."""

import re

import click

from inboxgen.cli import inboxgen
from inboxgen.diagnostics.explain import codes
from inboxgen.diagnostics.report import Exit
from inboxgen.runtime.support import command_results
from tests.support.pages import ROOT, section
from website.command_help import package_help


def rows(heading):
    """Return the cells of each row of the section's table."""
    lines = re.findall(r"(?m)^\|(.*)\|$", section("cli.md", heading))
    return [[cell.strip() for cell in line.split("|")] for line in lines[2:]]


def names(heading):
    return [name for first, *_ in rows(heading) for name in re.findall("`(.+?)`", first)]


def test_every_command_of_inboxgen_is_listed():
    assert names("Commands of inboxgen") == inboxgen.list_commands(click.Context(inboxgen))


def test_every_command_of_a_package_is_listed_and_has_its_help_on_the_site():
    _overview, *commands = helps = package_help()
    assert sorted(names("Commands of a package")) == sorted(commands)
    assert [name for name in commands if not helps[name].startswith(f"usage: python -m orders_inbox {name} ")] == []
    # A new command may need another key in the site's spec.
    template = (ROOT / "templates/package/__main__.py.j2").read_text(encoding="utf-8")
    enabled_by_a_spec = set(re.findall(r'"([\w-]+)" in commands', template))
    assert enabled_by_a_spec and enabled_by_a_spec <= set(commands)


def test_every_exit_code_is_listed():
    of_a_package = {code for name, code in vars(command_results).items() if name.startswith("EXIT_")}
    assert {int(code) for code, meaning, _ in rows("Exit codes") if meaning} == set(Exit)
    assert {int(code) for code, _, meaning in rows("Exit codes") if meaning} == of_a_package


def test_every_kind_of_diagnostic_code_is_listed():
    prefixes = tuple(name.rstrip("x") for name in names("Diagnostic codes"))
    assert [code for code in codes() if code.isupper() and not code.startswith(prefixes)] == []
