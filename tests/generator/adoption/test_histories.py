"""`adopt FILE` reads a table as the script leaves it, or rejects the script."""

import pytest

from inboxgen.adoption.ddl import read_table
from inboxgen.model import Dialect
from tests.generator.changes.databases import url_of
from tests.support.repositories import execute

OLD = "CREATE TABLE seen (event_id varchar(40) NOT NULL, shop varchar(20) NOT NULL{})"
NEW = "(event_id varchar(40) NOT NULL, shop varchar(20) NOT NULL, status varchar(9), UNIQUE (shop, event_id))"
WIDER = "CREATE UNIQUE INDEX wider ON seen (shop, event_id)"
NARROW = OLD.format("") + "; CREATE UNIQUE INDEX narrow ON seen (event_id)"
PRIMARY = OLD.format(", PRIMARY KEY (event_id)")
UNIQUE = OLD.format(", UNIQUE (event_id)")
REBUILT = f"{PRIMARY}; CREATE TABLE new_seen {NEW}; DROP TABLE seen; ALTER TABLE new_seen RENAME TO seen"


@pytest.mark.parametrize(
    ("engine", "script"),
    [
        ("sqlite", REBUILT),
        ("postgresql", REBUILT),
        ("mysql", f"{PRIMARY}; CREATE TABLE b {NEW}; RENAME TABLE seen TO old_seen, b TO seen"),
        ("mariadb", f"{PRIMARY}; CREATE TABLE b {NEW}; ALTER TABLE seen RENAME a; ALTER TABLE b RENAME AS seen"),
        ("mariadb", f"{PRIMARY}; CREATE OR REPLACE TABLE seen {NEW}"),
        ("sqlite", f"CREATE TABLE seen {NEW}; CREATE TABLE IF NOT EXISTS seen (event_id text PRIMARY KEY)"),
        ("sqlite", f"{NARROW}; DROP INDEX NARROW; {WIDER}"),
        ("sqlite", f"{NARROW}; CREATE UNIQUE INDEX IF NOT EXISTS narrow ON seen (shop)"),
        ("mysql", f"{NARROW}; ALTER TABLE seen ADD UNIQUE KEY narrow (shop, event_id), DROP KEY Narrow"),
        ("mysql", f"{PRIMARY}; DROP INDEX `PRIMARY` ON seen; {WIDER}"),
        ("postgresql", f"{NARROW}; CREATE INDEX other ON seen (shop); DROP INDEX other, narrow; {WIDER}"),
        ("postgresql", f"{NARROW}; ALTER INDEX narrow RENAME TO obsolete; DROP INDEX obsolete; {WIDER}"),
        ("postgresql", f"{NARROW}; CREATE SCHEMA s; DROP INDEX IF EXISTS s.narrow"),
        ("postgresql", f"{PRIMARY}; CREATE SCHEMA s; ALTER TABLE seen SET SCHEMA s; CREATE TABLE seen {NEW}"),
        (
            "postgresql",
            f"{UNIQUE}; ALTER TABLE seen ADD CHECK (shop > ''); ALTER TABLE seen DROP CONSTRAINT seen_shop_check",
        ),
        ("postgresql", f"{PRIMARY}; ALTER TABLE seen ADD COLUMN IF NOT EXISTS shop text UNIQUE"),
    ],
)
def test_history_gives_the_same_spec_as_the_database(engine, script, request, adopt, adopt_live):
    url = url_of(request, engine)
    execute(url, *script.split(";"))
    from_file = adopt(script, engine, "--table", "seen")
    assert from_file.code == 0, from_file.err
    assert from_file.out.partition("\ninbox:")[2] == adopt_live(url, "seen").out.partition("\ninbox:")[2]


@pytest.mark.parametrize(
    ("dialect", "script"),
    [
        ("mssql", f"{NARROW}\nIF 1 = 1 DROP INDEX narrow ON dbo.seen\n{WIDER}"),
        ("mssql", f"{NARROW}\nDROP INDEX seen.other, seen.narrow\n{WIDER}"),
        ("mssql", f"{NARROW}\nALTER TABLE seen DROP CONSTRAINT other, narrow\n{WIDER}"),
        ("mssql", f"{NARROW}\nEXEC sp_rename N'[seen].[narrow]', N'a', N'INDEX'\nDROP INDEX a ON seen\n{WIDER}"),
        ("mssql", f"{NARROW}\nCREATE UNIQUE INDEX narrow ON seen (shop, event_id) WITH (DROP_EXISTING = ON)"),
        ("mssql", f"{PRIMARY}\nCREATE TABLE tmp {NEW}\nDROP TABLE dbo.seen\nEXECUTE sp_rename N'dbo.tmp', N'seen'"),
        (
            "mssql",
            f"CREATE TABLE seen {NEW}; IF @a IS NOT NULL EXEC(N'ALTER TABLE [seen] DROP CONSTRAINT [' + @a + ']')",
        ),
        ("postgresql", f"{NARROW};\nDO $$ BEGIN IF true THEN DROP INDEX narrow; END IF; END $$; {WIDER}"),
        ("postgresql", f"SET search_path = bus, public; {NARROW}; DROP INDEX bus.narrow; {WIDER}"),
        ("mysql", f"USE shop; {NARROW}; ALTER TABLE shop.seen DROP INDEX narrow; {WIDER}"),
        ("mysql", f"USE ${{database}}; CREATE TABLE seen {NEW}; CREATE TABLE outbox${{suffix}} (a int)"),
        (
            "postgresql",
            f"-- +goose Up\n{NARROW};\n-- +goose Down\nDROP TABLE seen;\n-- +goose Up\nDROP INDEX narrow; {WIDER}",
        ),
        ("mysql", f"-- migrate:up\nCREATE TABLE seen {NEW};\n-- migrate:down\nDROP TABLE seen;"),
    ],
)
def test_only_the_current_key_remains(dialect, script):
    assert [key.columns for key in read_table(script, Dialect(dialect), "seen").keys] == [["shop", "event_id"]]


@pytest.mark.parametrize(
    ("dialect", "first", "second"),
    [
        ("postgresql", PRIMARY, "ALTER TABLE seen DROP CONSTRAINT seen_pkey"),
        ("postgresql", UNIQUE, "ALTER TABLE seen DROP CONSTRAINT IF EXISTS seen_event_id_key"),
        ("postgresql", UNIQUE, "ALTER INDEX seen_event_id_key RENAME TO narrow"),
        ("postgresql", NARROW.replace("narrow", ""), "DROP INDEX seen_event_id_idx"),
        ("postgresql", PRIMARY, "DROP TABLE IF EXISTS other, public.seen CASCADE"),
        ("postgresql", PRIMARY, "DROP SCHEMA public CASCADE"),
        ("postgresql", PRIMARY, "ALTER TABLE seen RENAME TO old_seen"),
        ("postgresql", PRIMARY, f"CREATE TABLE seen {NEW}"),
        ("postgresql", PRIMARY, "DO $$ BEGIN EXECUTE format('ALTER TABLE seen DROP CONSTRAINT %I', name); END $$"),
        ("mysql", UNIQUE, "ALTER TABLE seen DROP INDEX event_id, ADD UNIQUE KEY wider (shop, event_id)"),
        ("mariadb", UNIQUE, "DROP INDEX event_id ON seen"),
        ("mysql", NARROW, "SET @sql = IF(@found, 'ALTER TABLE `seen` DROP INDEX narrow', 'SELECT 1')"),
        ("mssql", UNIQUE, "ALTER TABLE seen DROP CONSTRAINT UQ__seen__2370F726A1B2C3D4"),
        ("mssql", PRIMARY, "EXEC (@drop_key) ALTER TABLE seen ADD PRIMARY KEY (shop, event_id)"),
        ("mssql", PRIMARY, "EXEC sp_rename 'dbo.seen.shop', 'status', 'COLUMN'"),
        ("sqlite", PRIMARY, "DROP TABLE seen"),
        ("mysql", NARROW, "ALTER TABLE shop.seen DROP INDEX narrow"),
        ("postgresql", PRIMARY.replace("seen", "bus.seen"), "ALTER TABLE seen ADD status text"),
    ],
)
def test_uncertain_definition_is_rejected(adopt, dialect, first, second):
    result = adopt(f"{first};\n{second};", dialect, "--table", "seen")
    assert (result.code, result.out) == (2, "")
    assert "line 2: the script " in result.err
    assert "current definition" in result.err


def test_same_table_in_two_databases_of_a_dump(adopt):
    script = f"USE a; DROP TABLE IF EXISTS seen; {PRIMARY}; USE b; DROP TABLE IF EXISTS seen; {PRIMARY}"
    assert "--table with one of: a.seen, b.seen" in adopt(script, "mysql", "--table", "seen").err


@pytest.mark.combine("dialect", "name")
@pytest.mark.parametrize("dialect", ["postgresql", "mysql", "mssql", "sqlite"])
@pytest.mark.parametrize(
    "name",
    [
        "${flyway:defaultSchema}.seen",
        "%SCHEMA%.seen",
        "$(Schema).seen",
        "$schema$.seen",
        "{{ .Schema }}.seen",
        "seen{0}",
    ],
)
def test_placeholder_is_named(adopt, dialect, name):
    for script in (f"CREATE TABLE {name} {NEW}", f"{PRIMARY}; ALTER TABLE {name} ADD status text"):
        result = adopt(f"\n{script}", dialect, "--table", "seen")
        assert (result.code, result.out) == (2, "")
        assert f"line 2: {name} has a placeholder" in result.err


@pytest.mark.parametrize(
    ("script", "name"),
    [('CREATE TABLE "${schema}".seen (a int)', "${schema}.seen"), ("CREATE TABLE seen (a %TYPE%)", "%TYPE%")],
)
def test_placeholder_in_quotes_or_as_a_type(adopt, script, name):
    assert f"{name} has a placeholder" in adopt(script, "postgresql").err
