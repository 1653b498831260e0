"""`probe` and `verify` check each table of the inbox, and agree on what they find."""

from contextlib import ExitStack
from functools import cache
from typing import NamedTuple

import pytest

from inboxgen.diagnostics import Location
from inboxgen.dialects import DATABASES
from inboxgen.model import Dialect
from inboxgen.model.deployed import Deployed
from inboxgen.verification.diagnostics import verify_database
from tests.databases.probe.conftest import WAITING, is_healthy, probed
from tests.databases.probe.damage import EVERY, FAMILY, KEY, NO_CASE, SWALLOW
from tests.databases.scaling.service import inbox_of
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {message_id: string(100)}
messages: {Changed: {name: string, version: bigint}}
consumers:
  credit: {handles: Changed, ignore_older: {entity: name, version: version, carries: state}}
  mail: {handles: Changed, effect: external, lease: 60s}
broker: {kind: none}
dead_letters: {max_failures: 3}
"""
INBOX = inbox_of(SPEC)
LETTERS = INBOX.letters.name
LETTER_KEY = INBOX.letters.identity_key
VERSIONS = INBOX.versions.name
TABLES = ("inbox", LETTERS, VERSIONS)
POSTGRESQL = ("postgresql",)
SQLITE = ("sqlite",)
BIGINT_MAX = 2**63 - 1
HIDDEN_FROM_CONSUMERS = {
    "postgresql": ("sequence",),
    "mysql": ("trigger",),
    "mariadb": ("trigger", "constraint"),
    "sqlite": (),
}


class Change(NamedTuple):
    """A change to the database, and the line that reports it. Without `undo`, the suggested fix must undo it."""

    engines: tuple[str, ...]
    statements: tuple[str, ...]
    line: str
    undo: tuple[str, ...] = ()


def insert_letter(number):
    return (
        f"INSERT INTO {LETTERS} (id, consumer, state, reason, attempts, first_at, last_at, identity, headers, body) "
        f"VALUES ({number}, 'credit', 'dead', 'failed', 3, '2020-01-01', '2020-01-01', '{'a' * 32}', '{{}}', '')"
    )


def trigger(timing, table, body):
    return (
        f"CREATE OR REPLACE FUNCTION extra() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN {body}; RETURN NEW; END$$",
        f"CREATE TRIGGER extra {timing} INSERT ON {table} FOR EACH ROW EXECUTE FUNCTION extra()",
    )


def changes_to_any(table):
    yield Change(POSTGRESQL, (f"ALTER TABLE {table} SET UNLOGGED",), f"unlogged: table {table} is not durable")
    yield Change(
        FAMILY, (f"ALTER TABLE {table} ENGINE=MyISAM",), f"engine: table {table} uses MyISAM instead of plain InnoDB"
    )
    yield Change(
        POSTGRESQL,
        (SWALLOW, f"CREATE TRIGGER quiet BEFORE INSERT ON {table} FOR EACH ROW EXECUTE FUNCTION swallow()"),
        f"diversion: table {table} has the trigger quiet",
    )
    yield Change(
        SQLITE,
        (f"CREATE TRIGGER quiet BEFORE INSERT ON {table} BEGIN SELECT RAISE(IGNORE); END",),
        f"diversion: table {table} has the trigger quiet",
    )
    yield Change(
        POSTGRESQL,
        ("DROP TABLE IF EXISTS archive", f"CREATE TABLE archive () INHERITS ({table})"),
        f"inheritance: table {table} has the child table archive",
    )
    yield Change(
        ("postgresql", *FAMILY),
        (f"ALTER TABLE {table} ADD CONSTRAINT known CHECK (consumer = 'mail')",),
        f"warning: constraint: table {table} has the constraint known, which is not in the spec",
    )
    deletes = f"warning: trigger: table {table} has the trigger extra, which changes or deletes the inbox's rows"
    yield Change(POSTGRESQL, trigger("AFTER", table, f"DELETE FROM public.{table} WHERE consumer = 'a'"), deletes)
    yield Change(SQLITE, (f'CREATE TRIGGER extra AFTER INSERT ON {table} BEGIN DELETE FROM "{table}"; END',), deletes)


LOWERCASES = "warning: trigger: table inbox has the trigger extra, which changes or deletes the inbox's rows"
RENAMED = f"warning: key-name: the unique key of table inbox is named inbox_uq instead of {KEY}"
NO_LETTER_KEY = f"key: table {LETTERS} needs a unique key on (identity), but has none"
NO_VERSION_KEY = f"key: table {VERSIONS} needs a unique key on (consumer, entity), but has none"
MERGES_ENTITIES = f"collation: the collation of {VERSIONS}.entity treats different values as equal"
CHANGES = (
    # MyISAM limits a key to 1,000 bytes, which only the dead letters' key fits.
    *(
        change
        for table in TABLES
        for change in changes_to_any(table)
        if table == LETTERS or not change.line.startswith("engine")
    ),
    Change(
        FAMILY,
        (f"ALTER TABLE {VERSIONS} ENGINE=MEMORY",),
        f"engine: table {VERSIONS} uses MEMORY instead of plain InnoDB",
    ),
    Change(POSTGRESQL, (f"ALTER TABLE {LETTERS} DROP CONSTRAINT {LETTER_KEY}",), NO_LETTER_KEY),
    Change(FAMILY, (f"DROP INDEX {LETTER_KEY} ON {LETTERS}",), NO_LETTER_KEY),
    Change(POSTGRESQL, (f"ALTER TABLE {VERSIONS} DROP CONSTRAINT {INBOX.versions.primary_key}",), NO_VERSION_KEY),
    Change(FAMILY, (f"ALTER TABLE {VERSIONS} DROP PRIMARY KEY",), NO_VERSION_KEY),
    *(
        Change(
            EVERY,
            (f"CREATE UNIQUE INDEX uq ON {table} (consumer)",),
            f"other-key: table {table} has the unique key uq, which is not in the spec",
        )
        for table in TABLES
    ),
    Change(
        POSTGRESQL,
        (f"ALTER TABLE {LETTERS} ADD CONSTRAINT uq UNIQUE (consumer)",),
        f"other-key: table {LETTERS} has the unique key uq, which is not in the spec",
    ),
    Change(POSTGRESQL, (NO_CASE, f"ALTER TABLE {VERSIONS} ALTER entity TYPE text COLLATE no_case"), MERGES_ENTITIES),
    Change(
        FAMILY,
        (f"ALTER TABLE {VERSIONS} MODIFY entity VARCHAR(200) COLLATE utf8mb4_general_ci NOT NULL",),
        MERGES_ENTITIES,
    ),
    Change(
        POSTGRESQL,
        (insert_letter(500),),
        f"sequence: the id sequence of table {LETTERS} is behind the highest id, 500",
    ),
    *(
        Change(
            POSTGRESQL,
            (f"ALTER TABLE {table} ALTER id SET MAXVALUE 1000", f"SELECT setval('{table}_id_seq', 1000)"),
            f"sequence: the id sequence of table {table} has reached its limit, 1000",
        )
        for table in ("inbox", LETTERS)
    ),
    Change(
        FAMILY,
        (f"ALTER TABLE {LETTERS} MODIFY id SMALLINT UNSIGNED AUTO_INCREMENT", insert_letter(65535)),
        f"sequence: the id sequence of table {LETTERS} has reached its limit, 65535",
    ),
    Change(
        SQLITE,
        (insert_letter(BIGINT_MAX),),
        f"sequence: the id sequence of table {LETTERS} has reached its limit, {BIGINT_MAX}",
        (f"DELETE FROM {LETTERS}", "DELETE FROM sqlite_sequence"),
    ),
    Change(
        ("postgresql", *FAMILY),
        ("ALTER TABLE inbox ALTER state SET DEFAULT 'not done'",),
        "default: column inbox.state does not default to 'done'",
    ),
    Change(
        SQLITE,
        ("ALTER TABLE inbox RENAME state TO kept", "ALTER TABLE inbox ADD state VARCHAR(12) NOT NULL DEFAULT 'new'"),
        "default: column inbox.state does not default to 'done'",
        ("ALTER TABLE inbox DROP state", "ALTER TABLE inbox RENAME kept TO state"),
    ),
    Change(
        ("postgresql", *FAMILY),
        (
            "CREATE TABLE attempts (number BIGINT PRIMARY KEY)",
            "ALTER TABLE inbox ADD CONSTRAINT known FOREIGN KEY (attempt) REFERENCES attempts (number)",
        ),
        "warning: constraint: table inbox has the constraint known, which is not in the spec",
    ),
    Change(
        SQLITE,
        (f"ALTER TABLE {LETTERS} ADD note TEXT CHECK (consumer = 'mail')",),
        f"warning: constraint: table {LETTERS} has a CHECK constraint, which is not in the spec",
        (f"ALTER TABLE {LETTERS} DROP note",),
    ),
    Change(
        SQLITE,
        (f"ALTER TABLE {VERSIONS} ADD note TEXT REFERENCES inbox_audit (note)",),
        f"warning: constraint: table {VERSIONS} has a foreign key, which is not in the spec",
        (f"ALTER TABLE {VERSIONS} DROP note",),
    ),
    Change(POSTGRESQL, trigger("BEFORE", "inbox", "NEW.message_id := lower(NEW.message_id)"), LOWERCASES),
    Change(
        FAMILY,
        ("CREATE TRIGGER extra BEFORE INSERT ON inbox FOR EACH ROW SET NEW.message_id = LOWER(NEW.message_id)",),
        LOWERCASES,
    ),
    Change(
        SQLITE,
        ("CREATE TRIGGER extra AFTER INSERT ON inbox BEGIN UPDATE inbox SET message_id = lower(message_id); END",),
        LOWERCASES,
    ),
    Change(POSTGRESQL, (f"ALTER INDEX {KEY} RENAME TO inbox_uq",), RENAMED),
    Change(FAMILY, (f"ALTER TABLE inbox RENAME INDEX {KEY} TO inbox_uq",), RENAMED),
)
AUDIT = "INSERT INTO inbox_audit VALUES ('update inbox_audit')"
# The engines, a change that does no harm, and the statements that undo it.
HARMLESS_CHANGES = (
    (
        POSTGRESQL,
        (f"DROP INDEX {KEY}", f"CREATE UNIQUE INDEX {KEY} ON inbox (consumer, message_id) INCLUDE (state)"),
        (),
    ),
    (SQLITE, (f"DROP INDEX {KEY}", f"CREATE UNIQUE INDEX {KEY} ON inbox (consumer, message_id)"), ()),
    (FAMILY, (f"ALTER TABLE inbox DROP INDEX {KEY}, ADD UNIQUE {KEY} (consumer, message_id)",), ()),
    (POSTGRESQL, (f"ALTER INDEX {LETTER_KEY} RENAME TO uq",), (f"ALTER INDEX uq RENAME TO {LETTER_KEY}",)),
    (FAMILY, (f"ALTER TABLE {VERSIONS} DROP PRIMARY KEY, ADD PRIMARY KEY (entity, consumer)",), ()),
    (EVERY, (f"CREATE UNIQUE INDEX wide ON {LETTERS} (consumer, id)",), ()),
    (
        ("postgresql", *FAMILY),
        ("ALTER TABLE inbox ADD note VARCHAR(9)", "ALTER TABLE inbox ADD CONSTRAINT noted CHECK (note <> '')"),
        ("ALTER TABLE inbox DROP CONSTRAINT noted", "ALTER TABLE inbox DROP note"),
    ),
    (
        POSTGRESQL,
        trigger("BEFORE", "inbox", f"IF NEW.consumer = 'mail' THEN {AUDIT}; END IF"),
        ("DROP FUNCTION extra CASCADE",),
    ),
    (
        FAMILY,
        (f"CREATE TRIGGER extra BEFORE INSERT ON inbox FOR EACH ROW IF NEW.consumer = 'mail' THEN {AUDIT}; END IF",),
        ("DROP TRIGGER extra",),
    ),
    (
        SQLITE,
        ("CREATE TRIGGER extra AFTER INSERT ON inbox BEGIN UPDATE inbox SET reason = '' WHERE consumer = 'a'; END",),
        ("DROP TRIGGER extra",),
    ),
    (SQLITE, (f"CREATE TRIGGER extra AFTER UPDATE ON inbox BEGIN {AUDIT}; END",), ("DROP TRIGGER extra",)),
)


@pytest.fixture(scope="module")
def inbox_on(tmp_path_factory):
    """Provide one inbox per database. Tests share it, and must repair what they damage."""
    with ExitStack() as stack:

        @cache
        def create(on):
            inbox = stack.enter_context(probed(on, generated(SPEC), tmp_path_factory.mktemp("tables")))
            inbox.run("CREATE TABLE inbox_audit (note VARCHAR(40))")
            if on in WAITING:
                inbox.run(f"ALTER DATABASE {inbox.owner.url.database} SET lock_timeout = '60s'")
            assert is_healthy(inbox.baseline.data)
            return inbox

        yield create


def fixes_by_line(inbox, engine):
    """Return what `probe` and `verify` both report, apart from the test MySQL server's relaxed durability."""
    report = inbox.ask(engine).data
    fixes = {f"{entry['fault']}: {entry['found']}": entry["mend"] for entry in report["findings"]}
    fixes |= {f"warning: {entry['fault']}: {entry['found']}": entry["mend"] for entry in report["warnings"]}
    with engine.connect() as connection:
        diagnostics = verify_database(
            connection, Deployed(INBOX), DATABASES[Dialect(engine.name)], None, Location("a.yaml")
        )
    prefixes = {"V701": "", "W701": "warning: "}
    assert fixes == {prefixes[entry.code] + entry.what: entry.fix for entry in diagnostics if entry.code in prefixes}
    assert report["unseen"].keys() <= {"sequence"}
    return {line: fix for line, fix in fixes.items() if not line.startswith("durability")}


@pytest.mark.parametrize(
    ("on", "change"),
    [pytest.param(on, change, id=f"{on} {change.line[:50]}") for change in CHANGES for on in change.engines],
)
def test_each_change_is_reported_and_fixed(inbox_on, on, change):
    inbox = inbox_on(on)
    check = change.line.removeprefix("warning: ").partition(":")[0]
    engine = inbox.owner if check in HIDDEN_FROM_CONSUMERS[on] else inbox.account
    inbox.run(*change.statements)
    fixes = fixes_by_line(inbox, engine)
    inbox.apply(*(change.undo or fixes.values()))
    remaining = fixes_by_line(inbox, engine)
    inbox.run(f"DELETE FROM {LETTERS}")
    assert list(fixes) == [change.line]
    assert remaining == {}


@pytest.mark.parametrize(
    ("on", "statements", "undo"),
    [(on, statements, undo) for engines, statements, undo in HARMLESS_CHANGES for on in engines],
)
def test_a_harmless_change_is_not_reported(inbox_on, on, statements, undo):
    inbox = inbox_on(on)
    inbox.run(*statements)
    fixes = fixes_by_line(inbox, inbox.owner)
    inbox.run(*undo)
    assert fixes == {}


@pytest.mark.parametrize("on", POSTGRESQL)
def test_row_level_security_on_the_dead_letters(inbox_on, on):
    inbox = inbox_on(on)
    inbox.run(f"ALTER TABLE {LETTERS} ENABLE ROW LEVEL SECURITY")
    fixes = fixes_by_line(inbox, inbox.account)
    inbox.apply(*fixes.values())
    remaining = fixes_by_line(inbox, inbox.account)
    inbox.run(f"ALTER TABLE {LETTERS} DISABLE ROW LEVEL SECURITY")
    assert list(fixes) == [
        f"row-security: table {LETTERS} has row-level security, "
        "but no policy that gives this user every row in all commands"
    ]
    assert remaining == {}


@pytest.mark.parametrize("on", POSTGRESQL)
def test_a_renamed_key_does_not_fail_the_command(inbox_on, on):
    inbox = inbox_on(on)
    inbox.run(f"ALTER INDEX {KEY} RENAME TO inbox_uq")
    answer = inbox.ask(live=True)
    inbox.run(f"ALTER INDEX inbox_uq RENAME TO {KEY}")
    assert answer.ok and answer.text.startswith(RENAMED)


@pytest.mark.parametrize("on", POSTGRESQL)
def test_live_finds_a_lagging_dead_letter_sequence_without_reading_it(inbox_on, on):
    inbox = inbox_on(on)
    assert inbox.ask(live=True).data["status"] == "healthy"
    inbox.run(insert_letter(10**9))
    findings = inbox.ask(live=True).data["findings"]
    with inbox.owner.begin() as connection:
        ids = connection.exec_driver_sql(f"DELETE FROM {LETTERS} RETURNING id").scalars().all()
    assert [finding["found"] for finding in findings] == [
        f"the id sequence of table {LETTERS} is behind the highest id"
    ]
    assert ids == [10**9]
