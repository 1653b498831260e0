"""Propose a spec that adopts a table in place, seeds a new inbox from it, or claims in front of its code."""

from collections.abc import Iterable
from dataclasses import dataclass

import sqlalchemy as sa

from inboxgen.adoption.assessment import find_hazards, find_obstacles, find_signs_of_unprocessed_rows
from inboxgen.adoption.column_names import CONSUMER, matching
from inboxgen.adoption.expressions import column_sql, condition_problems
from inboxgen.adoption.live import RowStatistics, failed_checks, read_statistics
from inboxgen.adoption.roles import Roles, find_roles
from inboxgen.adoption.spec_text import SpecWriter, bullets, comment, renamed_keys, simple_name
from inboxgen.adoption.standalone import GUIDE, inbox_name, key_warnings, spec_lines
from inboxgen.adoption.table import Table
from inboxgen.model import Dialect, Inbox
from inboxgen.runtime.support.shell import quote
from inboxgen.spec.check import check
from inboxgen.spec.report import Report
from inboxgen.spec.rules import build
from inboxgen.spec.source import parse

_EVERY_ROW = "1 = 1"


@dataclass(frozen=True)
class Choices:
    """The command-line options that replace guesses."""

    key: tuple[str, ...] = ()
    consumer: str | None = None
    processed: str | None = None


@dataclass(frozen=True)
class Proposal:
    """A spec, the table's `hazards`, the `assumptions` to check, and the `edits` that the spec needs before use."""

    inbox_name: str
    dialect: Dialect
    spec_text: str
    hazards: list[str]
    assumptions: list[str]
    edits: list[str]


def propose(table: Table, choices: Choices, connection: sa.Connection | None = None) -> Proposal:
    """Assess the table, including its rows if there is a connection, and write a spec for it."""
    roles = find_roles(table, choices.key, choices.consumer)
    rows = read_statistics(connection, table, roles) if connection else RowStatistics()
    name = simple_name(table.name, "inbox")
    writer = SpecWriter("messages" if name == "inbox" else name, table, roles, rows)
    obstacles = list(find_obstacles(table, roles, rows))
    if not obstacles:
        inbox, obstacles = _validate(writer.in_place())
        if inbox and connection:
            obstacles = failed_checks(connection, inbox)

    condition = _evident_condition(table, roles, rows) if obstacles else _EVERY_ROW
    if obstacles or choices.processed:
        header = comment(f"A new inbox, seeded from {table.qualified_name}, which is left unchanged.")
        body = list(writer.seeded(choices.processed or condition))
    else:
        header = comment(f"Adopts {table.qualified_name} in place. Every row must stand for a processed message.")
        body = list(writer.in_place())
    if obstacles:
        header += ["#", "# The table cannot be adopted in place:", *bullets(f"{reason}." for reason in obstacles)]
    hazards = list(find_hazards(table, roles, rows))
    if hazards:
        header += ["#", "# Unsafe in the table as it is:", *bullets(hazards)]
    assumptions = [*_key_assumptions(roles), *_consumer_assumptions(table, roles)]
    if condition and not choices.processed and not roles.shows_completion:
        assumptions.append(
            "A row counts as processed as soon as it is inserted. "
            "If it can be committed before the message's effect, pass --processed."
        )
    if assumptions:
        header += ["#", "# Assumed:", *bullets(assumptions)]
    if connection is None:
        header += ["#", "# The rows were not checked. Use --url to find duplicates and the consumers' names."]

    _, edits = _validate(body)
    if choices.processed and not edits:
        edits += condition_problems(choices.processed, table)
    if roles.consumer and not rows.consumers:
        edits.append(f"list the values of {roles.consumer.name} under `consumers`")
    return Proposal(writer.name, table.dialect, "\n".join([*header, "", *body, ""]), hazards, assumptions, edits)


def propose_standalone(
    table: Table, choices: Choices, used_names: str, connection: sa.Connection | None = None
) -> Proposal:
    """Assess the table, and write a spec for a standalone inbox in a table whose name is not in `used_names`."""
    roles = find_roles(table, choices.key, choices.consumer, standalone=True)
    rows = read_statistics(connection, table, roles) if connection else RowStatistics()
    header = comment(f"A standalone inbox in front of the code that uses {table.qualified_name}.")
    header += comment(f"Follow {GUIDE} in the manual.")
    warnings = [*find_hazards(table, roles, rows), *key_warnings(table, roles)]
    assumptions = [*_key_assumptions(roles), *_consumer_assumptions(table, roles)]
    for title, items in (("Warnings", warnings), ("Assumed", assumptions)):
        if items:
            header += ["#", f"# {title}:", *bullets(items)]
    body = list(spec_lines(table, roles, rows.consumers, used_names))
    if roles.consumer and not rows.consumers:
        edits = [f"list one name for each value of {roles.consumer.name} under `consumers`"]
    else:
        _, edits = _validate(body)
    return Proposal(inbox_name(table), table.dialect, "\n".join([*header, "", *body, ""]), warnings, assumptions, edits)


def added_problems(spec: str, changed_spec: str) -> list[str]:
    """Return the problems that a change adds to a spec, which may itself be incomplete."""
    _, before = _validate([spec])
    _, after = _validate([changed_spec])
    return [problem for problem in after if problem not in before]


def _key_assumptions(roles: Roles) -> list[str]:
    return [*filter(None, [roles.key_doubt]), *renamed_keys(roles)]


def _consumer_assumptions(table: Table, roles: Roles) -> list[str]:
    """Name the columns that may distinguish consumers, if the spec has only one."""
    if roles.consumer:
        return []
    return [
        f"{column.name} does not name the consumer. If it does, pass --consumer {quote(column.name)}, "
        "or only the first consumer will process each message."
        for column in matching(roles.others(table), CONSUMER)
    ]


def _evident_condition(table: Table, roles: Roles, rows: RowStatistics) -> str:
    """Return the condition for a processed row only if the table leaves no doubt: a wrong one loses messages."""
    if any(find_signs_of_unprocessed_rows(roles, rows)):
        return ""
    # If the insert sets the time, any other column or a NULL in its place could mean that the work is unfinished.
    if not roles.shows_completion and (roles.others(table) or rows.unprocessed):
        return ""
    if roles.processed_at and roles.processed_at.nullable:
        return f"{column_sql(roles.processed_at, table.dialect)} IS NOT NULL"
    return _EVERY_ROW


def _validate(lines: Iterable[str]) -> tuple[Inbox | None, list[str]]:
    """Return the inbox that the lines describe, or their problems."""
    report = Report("adopted.yaml")
    data = parse("\n".join(lines), report)
    inbox = build(check(data, report), report, report.path) if data else None
    problems = [f"{diagnostic.what}: {diagnostic.fix}" for diagnostic in report.diagnostics]
    return (None if problems else inbox), problems
