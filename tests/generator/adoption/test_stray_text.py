"""Text that is not SQL never makes `adopt` skip a statement about the table."""

import shutil
import subprocess

import pytest

from tests.generator.changes.databases import url_of
from tests.support.repositories import execute

SEEN = "CREATE TABLE seen (event_id varchar(36) NOT NULL, CONSTRAINT uq UNIQUE (event_id));\n"
VERSIONS = "CREATE TABLE alembic_version (version_num varchar(32) NOT NULL, PRIMARY KEY (version_num));\n"
WIDEN = "ALTER TABLE seen ALTER COLUMN event_id TYPE varchar(255);\n"


@pytest.mark.parametrize(("timestamp", "space"), [("", " "), ("2026-01-02 03:04:05,678 ", " "), ("03:04 ", "\xa0")])
def test_alembics_log_lines_and_version_table_are_skipped(adopt, timestamp, space):
    log = f"{timestamp}INFO  [alembic.runtime.migration] Running upgrade a -> b, don't drop table seen (yet\n"
    log = log.replace(" ", space)
    result = adopt(log + VERSIONS + log + SEEN + log + WIDEN, "postgresql")
    assert "event_id: string(255)" in result.out, result.err
    assert result.out == adopt(SEEN + WIDEN, "postgresql").out


@pytest.mark.parametrize(
    "hidden",
    [
        f"UserWarning: an old option\n{WIDEN}",
        f"Set up the database\n{WIDEN}",
        f"CREATE TABLE other (a int)\n{WIDEN}",
        f"it doesn't matter\n{WIDEN}it isn't SQL;",
        "done\nDROP INDEX uq;",
        "done\nCREATE UNIQUE INDEX wider ON public.seen (event_id);",
        "done\nDROP TABLE seen;",
    ],
)
def test_other_text_before_a_statement_about_the_table_is_rejected(adopt, hidden):
    result = adopt(SEEN + hidden, "postgresql", "--table", "seen")
    assert (result.code, result.out) == (2, "")
    assert "line 2: this text hides the statement on line 3" in result.err


@pytest.mark.parametrize(
    ("dialect", "before", "hidden"),
    [
        ("postgresql", "ALTER TABLE other ADD a int", "DROP INDEX uq"),
        ("postgresql", "ALTER TABLE ONLY public.other OWNER TO shop", "ALTER INDEX uq RENAME TO old"),
        ("postgresql", "done ALTER TABLE other ADD event int", "DROP INDEX uq"),
        ("postgresql", "CREATE TABLE event (a int)", "DROP INDEX uq"),
        ("sqlite", "ALTER TABLE other ADD a int", "DROP INDEX uq"),
        ("mysql", "ALTER TABLE other DROP INDEX a", "DROP INDEX uq ON seen"),
        ("mariadb", "ALTER TABLE other ADD a int", "DROP INDEX IF EXISTS uq ON seen"),
    ],
)
def test_an_index_change_after_a_missing_semicolon_is_rejected(adopt, dialect, before, hidden):
    result = adopt(f"{SEEN}{before}\n{hidden};", dialect, "--table", "seen")
    assert (result.code, result.out) == (2, "")
    assert "line 2: this text hides the statement on line 3" in result.err


def test_a_hidden_statement_can_use_an_earlier_name_or_create_the_table(adopt):
    renamed = adopt(f"{SEEN}done\n{WIDEN}ALTER TABLE seen RENAME TO events;", "postgresql", "--table", "events")
    assert "line 2: this text hides" in renamed.err
    for options in ([], ["--table", "seen"]):
        assert "line 1: cannot interpret the text before" in adopt(f"shop=# {SEEN}", "postgresql", *options).err


@pytest.mark.combine("command", "drop")
@pytest.mark.parametrize(
    ("dialect", "command"),
    [("mysql", "USE shop"), ("mariadb", "use `my shop` -- ours"), ("sqlite", ".bail off\n.bail on")],
)
@pytest.mark.parametrize("drop", ["", "DROP TABLE IF EXISTS seen;\n"])
def test_a_harmless_client_command_needs_no_semicolon(adopt, dialect, command, drop):
    result = adopt(f"{command}\n{drop}{SEEN}", dialect)
    assert (result.code, result.out) == (0, adopt(SEEN, dialect).out), result.err


def test_use_without_a_semicolon_selects_the_database(adopt):
    script = f"USE shop\n{SEEN}USE archive\nDROP TABLE IF EXISTS seen;"
    assert adopt(script, "mysql").out == adopt(SEEN, "mysql").out
    assert "line 4: the script drops" in adopt(script.replace("archive", "shop"), "mysql").err


@pytest.mark.parametrize("alter", ["ALTER ONLINE TABLE", "ALTER IGNORE TABLE", "ALTER ONLINE IGNORE TABLE"])
def test_alter_table_with_a_modifier_is_skipped_only_for_another_table(adopt, alter):
    assert adopt(f"{SEEN}{alter} other DROP INDEX uq;", "mariadb").out == adopt(SEEN, "mariadb").out
    assert "event_id: string(99)" in adopt(f"{SEEN}{alter} seen MODIFY event_id varchar(99);", "mariadb").out
    rejected = adopt(f"{SEEN}{alter} seen DROP INDEX uq;", "mariadb")
    assert f"line 2: the script uses {alter} to change an index of seen" in rejected.err


@pytest.mark.parametrize(
    ("dialect", "script", "problem"),
    [
        ("sqlite", ".read more.sql\nDROP TABLE IF EXISTS seen;", "this text hides"),
        ("postgresql", "SELECT ddl FROM pending \\gexec\nDROP TABLE IF EXISTS seen;", "this text hides"),
        ("mysql", "Use this with care\nDROP TABLE IF EXISTS seen;", "this text hides"),
        ("mariadb", "ALTER ONLINE TABLE other ADD a int\nDROP INDEX uq ON seen;", "this text hides"),
        ("mariadb", "done\nALTER IGNORE TABLE seen ADD UNIQUE (a);", "this text hides"),
        ("mysql", "CREATE PROCEDURE p() BEGIN DO 1; IF a THEN DROP INDEX i ON t; END IF; END;", "cannot interpret"),
    ],
)
def test_a_rejection_offers_the_url_and_no_line_hides_itself(adopt, dialect, script, problem):
    result = adopt(f"{script}\n{SEEN}", dialect)
    assert (result.code, result.out) == (2, "")
    assert f"line 1: {problem}" in result.err
    assert "or use --url" in result.err


@pytest.mark.parametrize(
    ("dialect", "harmless"),
    [
        ("mysql", "done\nALTER TABLE other ADD a int;"),
        ("mysql", "ALTER TABLE other DROP INDEX a;"),
        ("mysql", "done\nALTER TABLE other\nDROP INDEX a,\nALTER INDEX b INVISIBLE;"),
        ("postgresql", "ALTER TABLE IF EXISTS public.other\nALTER index TYPE text,\nDROP index;"),
        ("mysql", "SHOW CREATE TABLE seen;"),
        ("mysql", "CREATE PROCEDURE p()\nDROP TABLE seen;"),
        ("postgresql", "ALTER PUBLICATION changes DROP TABLE seen;"),
        ("postgresql", "INSERT INTO history VALUES ('\nDROP TABLE seen'), (E'\nDROP TABLE seen');"),
        ("mssql", "EXEC(N'\nDROP TABLE other');"),
    ],
)
def test_text_that_hides_nothing_about_the_table_is_skipped(adopt, dialect, harmless):
    result = adopt(SEEN + harmless, dialect, "--table", "seen")
    assert (result.code, result.out) == (0, adopt(SEEN, dialect).out), result.err


@pytest.mark.parametrize("engine", ["mysql", "mariadb"])
@pytest.mark.parametrize("terminator", [";", "\\G"])
def test_the_clients_output_of_show_create_table(engine, terminator, request, adopt, adopt_live):
    url = url_of(request, engine)
    client = shutil.which("mariadb") or shutil.which("mysql") or pytest.skip("needs the mysql client")
    execute(url, SEEN.rstrip(";\n"))
    command = f"SHOW CREATE TABLE seen{terminator}"
    login = [f"--host={url.host}", f"--port={url.port}", f"--user={url.username}", f"--password={url.password or ''}"]
    output = subprocess.check_output([client, *login, "--table", "-e", command, url.database], text=True)
    expected = adopt_live(url, "seen").out.partition("\ninbox:")[2]
    assert "event_id" in expected
    for text in (output, f"mysql> {command}\n{output}1 row in set (0.00 sec)\n"):
        result = adopt(text, engine)
        assert result.out.partition("\ninbox:")[2] == expected, result.err


def test_alembics_version_table_is_neither_offered_nor_accepted(adopt, adopt_live, request):
    several = adopt(VERSIONS + SEEN + "CREATE TABLE other (a int);", "sqlite")
    assert "Pass --table with one of: seen, other" in several.err
    url = url_of(request, "sqlite")
    execute(url, VERSIONS)
    assert "alembic_version" not in adopt_live(url, "alembic_versoin").err
    for result in (adopt(VERSIONS, "sqlite", "--table", "alembic_version"), adopt_live(url, "alembic_version")):
        assert (result.code, result.out) == (2, "")
        assert "is Alembic's version table" in result.err


@pytest.mark.parametrize("options", [[], ["--standalone"]])
def test_a_renamed_key_is_reported(adopt, options):
    result = adopt("CREATE TABLE seen (sa varchar(36) PRIMARY KEY);", "sqlite", *options)
    assert "assumed: The key column sa is the field message_sa" in result.err
    assert "is the field" not in adopt("CREATE TABLE seen (EventId varchar(36) PRIMARY KEY);", "sqlite", *options).err
