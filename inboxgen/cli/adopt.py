"""`inboxgen adopt FILE --dialect D` and `inboxgen adopt --url URL --table T`."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import click

from inboxgen.adoption import AdoptionError
from inboxgen.cli.output import print_message, print_result
from inboxgen.runtime.shell import quote

if TYPE_CHECKING:
    from sqlalchemy import Connection

    from inboxgen.adoption.proposal import Choices, Proposal

# Listed here because importing the model would slow down `--help`.
_DIALECTS = ("postgresql", "mssql", "sqlite", "mysql", "mariadb")
_MAX_FILE_BYTES = 20_000_000


@click.command()
@click.argument("file", type=click.Path(readable=False, allow_dash=True), required=False)
@click.option("--dialect", type=click.Choice(_DIALECTS), help="The database that FILE is for.")
@click.option("--url", metavar="URL", help="Read the table and its rows from this SQLAlchemy URL instead of FILE.")
@click.option("--table", metavar="[SCHEMA.]NAME", help="The table. Optional if FILE has only one.")
@click.option("--key", metavar="COLUMN", multiple=True, help="The message id column. Repeat it for a composite id.")
@click.option("--consumer", metavar="COLUMN", help="The column that names the consumer.")
@click.option("--processed", metavar="SQL", help="Seed a new inbox from the rows that meet this condition.")
@click.option("-o", "--output", metavar="SPEC", type=click.Path(), default="-", help="Write the spec to this new file.")
def adopt(
    file: str | None,
    dialect: str | None,
    url: str | None,
    table: str | None,
    key: tuple[str, ...],
    consumer: str | None,
    processed: str | None,
    output: str,
) -> None:
    """Print a spec that keeps the history of an existing deduplication table, and report what is unsafe in it.

    FILE has the table's DDL, as exported by pg_dump, mysqldump or SQL Server Management Studio. `-` is standard input.
    A table that fits is adopted in place. Otherwise the spec seeds a new inbox from it.
    The database is not changed.
    """
    from inboxgen.adoption.proposal import Choices
    from inboxgen.cli.spec_file import create_spec

    choices = Choices(key, consumer, processed)
    try:
        if file and dialect and not url:
            proposal = _from_file(file, dialect, table, choices)
        elif url and table and not file:
            proposal = _from_database(url, table, choices)
        else:
            raise click.UsageError("Pass either FILE and --dialect, or --url and --table.")
    except AdoptionError as error:
        raise click.ClickException(f"{file}: {error}" if file else str(error)) from None
    if output == "-":
        print_result(proposal.spec)
        next_step = "save and review the spec, then run `inboxgen new SPEC`"
    else:
        create_spec(Path(output), proposal.spec, fix_if_exists="choose another name, or delete the file")
        print_result(f"create {output}\n")
        next_step = f"review the spec, then run `inboxgen new {quote(output)}`"
    for hazard in proposal.hazards:
        print_message(f"warning: {hazard}\n")
    for assumption in proposal.assumptions:
        print_message(f"assumed: {assumption}\n")
    for edit in proposal.edits:
        print_message(f"to complete the spec: {edit}\n")
    print_message(f"Next: {next_step}\n")


def _from_file(file: str, dialect: str, table: str | None, choices: Choices) -> Proposal:
    from inboxgen.adoption.ddl import read_table
    from inboxgen.adoption.placeholders import PLACEHOLDER, PlaceholderError
    from inboxgen.adoption.proposal import propose
    from inboxgen.adoption.script import decode
    from inboxgen.model import Dialect

    if "://" in file:  # It is not repeated, because it may contain a password.
        raise click.UsageError("Pass a database URL with --url, not as FILE.")
    try:
        with click.open_file(file, "rb") as stream:
            data = stream.read(_MAX_FILE_BYTES + 1)
    except OSError as error:
        raise AdoptionError(f"cannot read the file: {error.strerror}. Check the path and its permissions.") from None
    if len(data) > _MAX_FILE_BYTES:
        raise AdoptionError(f"the file exceeds {_MAX_FILE_BYTES:,} bytes. Export the schema without data.")
    definition = read_table(decode(data), Dialect(dialect), table)
    if PLACEHOLDER.search(definition.qualified_name):  # between quotes, where it is valid SQL
        raise PlaceholderError(definition.qualified_name)
    return propose(definition, choices)


def _from_database(url: str, table: str, choices: Choices) -> Proposal:
    from inboxgen.adoption.live import reflect_table
    from inboxgen.adoption.proposal import propose
    from inboxgen.cli.database import dialect_of, with_connection

    def inspect(connection: Connection) -> Proposal:
        return propose(reflect_table(connection, dialect_of(connection), table), choices, connection)

    return with_connection(url, inspect)
