"""Take an inbox through all its revisions in an application's own Alembic setup, on a real server."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field

import sqlalchemy as sa

from tests.generator.repository.applications import repository
from tests.support.alembic_projects import ProcessResult, alembic
from tests.support.releases import Tree
from tests.support.servers import autocommit_engine

INI = "[alembic]\nscript_location = db\npath_separator = os\nprepend_sys_path = .\n"
SETTLE = "settle_inbox=inbox"
DROP = "drop_inbox=inbox"

OLD_KEY = frozenset({"message_id", "consumer"})
NEW_KEY = OLD_KEY | {"source"}
_NARROW = "{message_id: string(100)}"
_WIDE = "{message_id: string(200)}"
_WITH_SOURCE = "{message_id: string(200), source: {type: ascii(40), backfill: shop}}"


@dataclass
class Application:
    """A repository and the database that must get its inbox.

    `settings` are added to the spec, `variables` to Alembic's environment, and `options` to each of its commands.
    """

    tree: Tree
    url: sa.URL
    settings: str = ""
    options: str = ""
    variables: Mapping[str, str] = field(default_factory=dict)
    schema: str | None = None

    @classmethod
    def of(cls, root, files, url, **fields):
        return cls(repository(root, files), url, **fields)

    @property
    def environment(self):
        return {"DATABASE_URL": url_text(self.url), **self.variables}

    def run(self, command, override="") -> ProcessResult:
        """Run an Alembic command. `override` is the value of `-x`."""
        line = f"{self.options} {f'-x {override}' if override else ''} {command}"
        return alembic(self.tree.root, line, env=self.environment)

    def succeed(self, command, override=""):
        result = self.run(command, override)
        assert result.status == 0, result.stdout + result.stderr
        return result.stdout

    def refuse(self, command):
        """Run a command that must fail without changing the inbox, and return its output."""
        before = self.shape()
        result = self.run(command)
        output = result.stdout + result.stderr
        assert result.status != 0, output
        assert self.shape() == before, output
        return output

    def generate(self, key, *arguments):
        dialect = self.url.get_backend_name()
        spec = (
            f"inbox: orders\nruntime: copy\ndialects: [{dialect}]\n"
            f"transaction: caller\nconsumers: [credit]\nkey: {key}\n"
        )
        return self.tree.generate(*arguments, spec=spec + self.settings)

    def edit(self, path, *replacements):
        file = self.tree.root / path
        text = file.read_text()
        for old, new in replacements:
            assert old in text
            text = text.replace(old, new)
        file.write_text(text)

    def sql(self, statement):
        with autocommit_engine(self.url).connect() as connection:
            result = connection.exec_driver_sql(statement)
            return result.scalars().all() if result.returns_rows else []

    def shape(self):
        """Return the id's width, whether `source` exists, and the unique keys; or None without an inbox."""
        inspector = sa.inspect(autocommit_engine(self.url))
        if not inspector.has_table("inbox", self.schema):
            return None
        columns = {column["name"]: column["type"] for column in inspector.get_columns("inbox", self.schema)}
        keys = {
            frozenset(index["column_names"]) for index in inspector.get_indexes("inbox", self.schema) if index["unique"]
        }
        return columns["message_id"].length, "source" in columns, keys


def url_text(url):
    return url.render_as_string(hide_password=False)


def tables(url, schema=None):
    return set(sa.inspect(autocommit_engine(url)).get_table_names(schema))


def live(application: Application, before_upgrade: Callable[[str], object] = lambda stage: None) -> None:
    """Create, widen, add a key column, contract and downgrade, with a recent marker that only overrides get past.

    `before_upgrade` is called with "create", "widen", "add" and "contract" once that revision is written.
    """
    table = ".".join(filter(None, (application.schema, "inbox")))

    def upgrade(stage, override=""):
        before_upgrade(stage)
        if override:
            assert override in application.refuse("upgrade head")
        application.succeed("upgrade head", override)
        application.succeed("check")
        assert application.tree.inboxgen("check").code == 0
        return application.shape()

    application.generate(_NARROW, "--configure")
    created = upgrade("create")
    narrow = created[0]
    assert created == (narrow, False, {OLD_KEY})
    application.sql(f"INSERT INTO {table} (message_id, consumer, received_at) VALUES ('m1', 'credit', NOW())")
    application.generate(_WIDE)
    assert upgrade("widen") == (2 * narrow, False, {OLD_KEY})
    application.generate(_WITH_SOURCE)
    assert upgrade("add") == (2 * narrow, True, {OLD_KEY, NEW_KEY})
    application.generate(_WITH_SOURCE, "--settled")
    assert upgrade("contract", SETTLE) == (2 * narrow, True, {NEW_KEY})

    first = min(application.tree.root.glob("golden/orders/*/0001_*.sql")).name.split("_")[1]
    application.succeed(f"downgrade {first}")
    assert application.shape() == created
    assert application.sql(f"SELECT COUNT(*) FROM {table}") == [1]
    assert DROP in application.refuse("downgrade base")
    application.succeed("downgrade base", DROP)
    assert application.shape() is None
