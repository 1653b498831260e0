"""Adoption aborts if an existing index, constraint or trigger would keep a claim from storing its marker.

Real claims confirm that each case is harmful or harmless.
"""

from pathlib import Path

import pytest
from sqlalchemy import URL, create_engine, text
from sqlalchemy.exc import DBAPIError
from sqlalchemy.pool import NullPool

from inboxgen.model import MYSQL_DIALECTS, Dialect
from inboxgen.targets.sql.statements import runtime_statements
from tests.generator.changes.adopted_table import (
    IDENTITY,
    KEY,
    SPEC,
    create,
    generate,
    refusal,
    rejected,
    run_adoption,
    unique_keys,
    with_mysql,
)
from tests.generator.changes.adoption_clients import run_in_client, sql_file
from tests.generator.changes.databases import DRIVERS, url_of
from tests.generator.changes.upgrading import SILENT, up
from tests.support.repositories import Repository, execute

T = "processed_messages"
UNIQUE = "The unique key {} would reject valid claims. Drop it"
SWALLOWED = "The {} could discard a claim. Drop it."
SKIP = "IF EXISTS (SELECT FROM {t} WHERE message_id = NEW.message_id) THEN\n RETURN\n  NULL; END IF; RETURN NEW;"
FUNCTION = "CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN {body} END $$"
TRIGGER = "CREATE TRIGGER once {when} ON {t} FOR EACH ROW EXECUTE FUNCTION f()"
ON_SQLITE = "CREATE TRIGGER once {when} ON {t} BEGIN {body}; END"
IGNORE = "SELECT RAISE(IGNORE) WHERE EXISTS (SELECT 1 FROM {t} WHERE message_id = NEW.message_id)"


def filled(*statements: str, **values: str) -> tuple[str, ...]:
    """Substitute the table name and other values into the statements."""
    for name, value in (*values.items(), ("t", T)):
        statements = tuple(statement.replace(f"{{{name}}}", value) for statement in statements)
    return statements


def with_column(column: str, key: str) -> tuple[str, ...]:
    """Add a column, and a unique index whose definition starts at its column list."""
    return filled(f"ALTER TABLE {{t}} ADD {column}", f"CREATE UNIQUE INDEX once ON {{t}} {key}")


TENANT = "tenant VARCHAR(20) NOT NULL DEFAULT 'main'"
# The added column has the same value in every claim.
CONSTANT_COLUMNS = [
    *(
        (engine, with_column(column, key))
        for engine in ("postgresql", "mariadb")
        for column, key in (
            (TENANT, "(tenant, message_id)"),
            ("shard BIGINT DEFAULT -1", "(shard)"),
            ("is_live BOOLEAN DEFAULT TRUE", "(message_id, is_live)"),
        )
    ),
    ("postgresql", with_column("shard BIGINT DEFAULT 0", "(handler, shard)")),
    ("postgresql", with_column("trace TEXT", "(trace) NULLS NOT DISTINCT")),
    ("postgresql", with_column("trace VARCHAR(9) DEFAULT NULL", "(trace, message_id) NULLS NOT DISTINCT")),
]

HARMFUL = with_mysql(
    [
        ("postgresql", filled("ALTER TABLE {t} ADD CONSTRAINT once UNIQUE (message_id)"), UNIQUE, "once"),
        ("postgresql", filled("ALTER TABLE {t} ADD CONSTRAINT once EXCLUDE (message_id WITH =)"), UNIQUE, "once"),
        ("postgresql", filled("CREATE UNIQUE INDEX once ON {t} (lower(message_id))"), UNIQUE, "once"),
        ("postgresql", filled("CREATE UNIQUE INDEX once ON {t} (message_id) INCLUDE (id)"), UNIQUE, "once"),
        (
            "postgresql",
            filled("ALTER TABLE {t} ADD CONSTRAINT once UNIQUE (handler, message_id) DEFERRABLE"),
            UNIQUE,
            "once",
        ),
        ("postgresql", filled(FUNCTION, TRIGGER, body=SKIP, when="BEFORE INSERT"), SWALLOWED, "trigger once"),
        ("postgresql", filled("CREATE RULE once AS ON INSERT TO {t} DO INSTEAD NOTHING"), SWALLOWED, "rule once"),
        ("postgresql", filled("CREATE RULE once AS ON UPDATE TO {t} DO INSTEAD NOTHING"), SWALLOWED, "rule once"),
        ("sqlite", filled("CREATE UNIQUE INDEX once ON {t} (message_id)"), UNIQUE, "once"),
        ("sqlite", filled("CREATE UNIQUE INDEX once ON {t} (lower(message_id))"), UNIQUE, "once"),
        ("sqlite", filled(ON_SQLITE, body=IGNORE, when="BEFORE INSERT"), SWALLOWED, "trigger once"),
        ("sqlite", filled(ON_SQLITE, body=IGNORE, when="insert\n "), SWALLOWED, "trigger once"),
        ("mariadb", filled("CREATE UNIQUE INDEX once ON {t} (message_id)"), UNIQUE, "once"),
        ("mariadb", filled("CREATE UNIQUE INDEX once ON {t} (message_id(1), handler(1))"), UNIQUE, "once"),
        *((engine, statements, UNIQUE, "once") for engine, statements in CONSTANT_COLUMNS),
    ]
)
# MariaDB has no such index.
HARMFUL.append(("mysql", filled("CREATE UNIQUE INDEX once ON {t} ((lower(message_id)))"), UNIQUE, "once"))

HARMLESS = with_mysql(
    [
        ("postgresql", filled("CREATE INDEX other ON {t} (message_id)")),
        ("postgresql", filled("CREATE UNIQUE INDEX other ON {t} (handler, message_id)")),
        ("postgresql", filled("CREATE UNIQUE INDEX other ON {t} (message_id, handler, created_at)")),
        ("postgresql", filled("CREATE UNIQUE INDEX other ON {t} (message_id, id)")),
        (
            "postgresql",
            filled(
                "ALTER TABLE {t} ADD guid UUID DEFAULT gen_random_uuid()", "CREATE UNIQUE INDEX other ON {t} (guid)"
            ),
        ),
        ("postgresql", filled(FUNCTION, TRIGGER, body="RETURN NULL;", when="AFTER INSERT")),
        ("postgresql", filled(FUNCTION, TRIGGER, body="RETURN NULL;", when="BEFORE DELETE")),
        ("postgresql", filled(FUNCTION, TRIGGER, body="NEW.done_at := now(); RETURN NEW;", when="BEFORE INSERT")),
        (
            "postgresql",
            filled(FUNCTION, TRIGGER, "ALTER TABLE {t} DISABLE TRIGGER once", body=SKIP, when="BEFORE INSERT"),
        ),
        ("postgresql", filled("CREATE RULE kept AS ON DELETE TO {t} DO INSTEAD NOTHING")),
        ("sqlite", filled("CREATE INDEX other ON {t} (message_id)")),
        ("sqlite", filled("CREATE UNIQUE INDEX other ON {t} (handler, message_id)")),
        ("sqlite", filled("CREATE UNIQUE INDEX other ON {t} (message_id, created_at, id)")),
        ("sqlite", filled(ON_SQLITE, body="SELECT 1", when="AFTER INSERT")),
        ("sqlite", filled(ON_SQLITE, body="SELECT RAISE(IGNORE)", when="BEFORE DELETE")),
        ("mariadb", filled("CREATE INDEX other ON {t} (message_id)")),
        ("mariadb", filled("CREATE UNIQUE INDEX other ON {t} (handler, message_id)")),
        ("mariadb", filled("CREATE UNIQUE INDEX other ON {t} (message_id, id)")),
        ("mariadb", filled("CREATE TRIGGER other BEFORE INSERT ON {t} FOR EACH ROW SET NEW.done_at = NULL")),
        *(
            (engine, with_column(column, key))
            for engine in ("postgresql", "mariadb")
            for column, key in (
                (TENANT, "(tenant, message_id, handler)"),
                (TENANT, "(tenant, id)"),
                ("trace VARCHAR(9) DEFAULT NULL", "(trace, message_id)"),
            )
        ),
        # MySQL cannot add a column with this default in one step.
        (
            "mariadb",
            with_column("guid VARCHAR(36)", "(guid)") + filled("ALTER TABLE {t} ALTER guid SET DEFAULT (uuid())"),
        ),
        ("postgresql", with_column("trace TEXT DEFAULT ''", "(trace) WHERE trace <> ''")),
        ("postgresql", with_column("trace TEXT DEFAULT 'a' || random()", "(trace) NULLS NOT DISTINCT")),
        ("postgresql", with_column("trace TEXT, ADD shard INT DEFAULT 0", "(shard, lower(trace))")),
    ]
)
HARMLESS.append(("mysql", with_column("trace VARCHAR(9), ADD shard INT DEFAULT 0", "(shard, (lower(trace)))")))


@pytest.fixture(scope="module")
def repository(tmp_path_factory: pytest.TempPathFactory) -> Repository:
    """Provide a repository that tests must not change."""
    return generate(tmp_path_factory.mktemp("obstacles"))


def claims_succeed(url: URL, repository: Repository, engine: str) -> list[bool]:
    """Return whether each claim stores its marker: two consumers of one message, and a second message."""
    inbox, dialect = repository.inbox(), Dialect(engine)
    claim = text(runtime_statements(inbox, dialect)["claim"])
    found = []
    made = create_engine(url, poolclass=NullPool)
    for message, consumer in (("m9", "credit"), ("m9", "email"), ("m8", "email")):
        values = {"message_id": message, "consumer": consumer}
        if dialect in MYSQL_DIALECTS:
            values = {name: value.encode().hex() for name, value in values.items()}
        try:
            with made.begin() as connection:
                found.append(connection.execute(claim, values).rowcount == 1)
        except DBAPIError:
            found.append(False)
    return found


@pytest.mark.parametrize(("engine", "foreign", "what", "named"), HARMFUL)
def test_adoption_aborts_on_objects_that_reject_claims(
    repository: Repository, request: pytest.FixtureRequest, engine: str, foreign: tuple[str, ...], what: str, named: str
) -> None:
    url = url_of(request, engine)
    execute(url, create(engine), *foreign)
    assert what.format(named) in refusal(repository, url)
    assert what.format(named) in run_in_client(url, sql_file(repository, url))
    assert KEY not in unique_keys(url)
    execute(url, f"CREATE UNIQUE INDEX {KEY} ON {T} (message_id, handler)")
    assert claims_succeed(url, repository, engine) != [True] * 3


@pytest.mark.parametrize("engine", DRIVERS)
def test_adoption_aborts_on_another_unique_key(
    repository: Repository, request: pytest.FixtureRequest, engine: str
) -> None:
    url = url_of(request, engine)
    execute(url, create(engine, more=", UNIQUE (message_id)"))
    assert "would reject valid claims" in refusal(repository, url)


@pytest.mark.parametrize(("engine", "foreign"), HARMLESS)
def test_adoption_accepts_harmless_objects(
    repository: Repository, request: pytest.FixtureRequest, engine: str, foreign: tuple[str, ...]
) -> None:
    url = url_of(request, engine)
    execute(url, create(engine), *foreign)
    run_adoption(repository, url)
    assert claims_succeed(url, repository, engine) == [True] * 3


@pytest.mark.parametrize(
    ("identity", "end"),
    [
        ("INTEGER PRIMARY KEY", ") WITHOUT ROWID"),
        ("INTEGER PRIMARY KEY DESC", ")"),
        ("INTEGER", ", PRIMARY KEY (id, handler))"),
    ],
)
def test_sqlite_id_that_is_not_the_rowid_is_rejected(
    repository: Repository, sqlite_url: URL, identity: str, end: str
) -> None:
    execute(sqlite_url, create("sqlite").replace(IDENTITY["sqlite"], identity).removesuffix(")") + end)
    error = refusal(repository, sqlite_url)
    assert "the column id. Give it a default, or make the id auto-incrementing (INTEGER PRIMARY KEY, and no" in error


def test_sqlite_id_with_a_constant_default_is_rejected(repository: Repository, sqlite_url: URL) -> None:
    execute(sqlite_url, create("sqlite").replace(IDENTITY["sqlite"], "BIGINT PRIMARY KEY DEFAULT 0"))
    assert UNIQUE.format(f"sqlite_autoindex_{T}_1") in refusal(repository, sqlite_url)
    execute(sqlite_url, f"CREATE UNIQUE INDEX {KEY} ON {T} (message_id, handler)")
    assert claims_succeed(sqlite_url, repository, "sqlite") == [True, False, False]


@pytest.mark.parametrize("identity", ["INTEGER PRIMARY KEY", "INTEGER PRIMARY KEY AUTOINCREMENT"])
def test_sqlite_rowid_without_not_null_is_accepted(tmp_path: Path, sqlite_url: URL, identity: str) -> None:
    repository = generate(tmp_path)
    execute(sqlite_url, create("sqlite").replace(IDENTITY["sqlite"], identity))
    assert SILENT in up(repository, sqlite_url, "upgrade head", "check")
    # `was` can be removed from the spec after the adoption.
    models = repository.root / "orders_inbox/models.py"
    before = models.read_text()
    assert repository.new(SPEC.replace(f", was: {T}", "")).code == 0
    assert models.read_text() == before
    assert SILENT in up(repository, sqlite_url, "check")


def test_sql_server_keys_that_reject_claims_are_named(tmp_path: Path, mssql_url: URL) -> None:
    repository = generate(tmp_path, SPEC.replace("postgresql, sqlite, mysql, mariadb", "mssql"))
    keys = {
        "constant": "(tenant, message_id)",
        "number": "(shard)",
        "nullable": "(trace)",
        "filtered": "(trace) WHERE trace IS NOT NULL",
        "random": "(guid)",
        "covering": "(tenant, message_id, handler)",
    }
    execute(
        mssql_url,
        f"CREATE TABLE {T} (id BIGINT IDENTITY PRIMARY KEY,"
        " message_id NVARCHAR(100) COLLATE Latin1_General_100_BIN2 NOT NULL, handler NVARCHAR(200) NOT NULL,"
        " created_at DATETIME2 NOT NULL, done_at DATETIME2 NULL, tenant NVARCHAR(9) DEFAULT N'main',"
        " shard INT DEFAULT 0, trace INT NULL, guid UNIQUEIDENTIFIER DEFAULT NEWID())",
        *(f"CREATE UNIQUE INDEX {name} ON {T} {definition}" for name, definition in keys.items()),
    )
    error = rejected(repository, mssql_url)
    assert [name for name in keys if UNIQUE.format(name) in error] == ["constant", "number", "nullable"]
