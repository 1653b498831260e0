"""A shop whose spec has changed: its previous release, its new one, and the revisions between them."""

import contextlib
import importlib
import re
import shutil
from collections import Counter
from functools import cache, partial

import sqlalchemy as sa
from alembic.script import ScriptDirectory

from inboxgen.cli import run
from tests.product.interleavings.broker import Broker, Message
from tests.product.interleavings.explorer.actors import Crash
from tests.product.interleavings.tables import EFFECTS
from tests.product.lifecycle.releases import import_as, upgrade
from tests.support.shared_folders import shared_folder
from tests.support.trees import generate

PREVIOUS_SPEC = """
inbox: shop
dialects: [postgresql, mysql, sqlite]
broker: {kind: rabbitmq, client: pika, lock_duration: 30m}
dead_letters: {max_failures: 3}
key: {message_id: string(40)}
retention: 7d
messages:
  Paid: {payment: string, account: string, cents: int}
consumers:
  credit: {handles: Paid}
"""
NEW_SPECS = {
    "remove_dead_letters": PREVIOUS_SPEC.replace("dead_letters: {max_failures: 3}\n", ""),
    "add_source": PREVIOUS_SPEC.replace("string(40)}", "string(40), source: {type: ascii(40), backfill: unknown}}"),
}
VALID = Message("credit")
UNDECODABLE = Message("credit", "b", "not a number")
_DEAD_LETTERS = sa.table("shop_dead_letters", sa.column("body", sa.LargeBinary))
_REFUSAL = re.compile("holds unprocessed messages|Found backfilled markers|previous release is still running")
_LOCK_FAILURE = re.compile("lock timeout|Lock wait timeout|[Dd]eadlock|database is locked")


class Rollout(Broker):
    """The state of one schedule. Creating it builds the schema that precedes the revision at `position`."""

    def __init__(self, database, change, position, has_locks=True):
        super().__init__(database)
        self.change = change
        self.scripts = _load_revisions(change, has_locks)
        revisions = [script.revision for script in self.scripts.walk_revisions()][::-1]
        self.target = revisions[position]
        with self.engine.begin() as connection:
            for name in sa.inspect(connection).get_table_names():
                connection.exec_driver_sql(f"DROP TABLE {name}")
            EFFECTS.create(connection)
        self._upgrade(self.engine, revisions[position - 1])

    def module(self, name):
        """Import from the running thread's release. Redeliveries go to the new one."""
        package = _import_package(self.change, getattr(self.current, "release", "new"))
        importlib.import_module(f"{package}.handlers.credit").handle = partial(self._write_effect, "credit")
        return importlib.import_module(f"{package}.{name}")

    def instance(self, release, message):
        """Publish a message, and return the work of an instance of the "previous" or the "new" release."""
        receive = self.worker(message)
        # This is not the backfill, so only the old key relates the markers of the two releases.
        self.unacknowledged[-1].headers["source"] = "web"

        def work(actor):
            self.current.release = release
            receive(actor)

        return work

    def migrate(self, actor):
        """Run the revision as an actor. Return whether it was applied, and did not refuse or give up on a lock."""
        try:
            self._upgrade(actor.engine, self.target)
        except sa.exc.SQLAlchemyError as error:
            if actor.has_crashed:  # the revision's cleanup has found its connection closed
                raise Crash from error
            if not (_is_caused_by(error, _REFUSAL) or _is_caused_by(error, _LOCK_FAILURE) or _is_disconnect(error)):
                raise
            return False
        return True

    def check(self):
        """Run the revision again, as an operator would after a failure. Then redeliver, and assert the invariants."""
        try:
            self._upgrade(self.engine, self.target)
        except sa.exc.DBAPIError as error:
            if not _is_caused_by(error, _REFUSAL):
                raise
        self.redeliver()
        applied = Counter(Message(*row[1:]) for row in self.read(EFFECTS))
        assert set(applied.values()) <= {1}, f"applied twice: {applied}"
        stored = self._read_dead_letters()
        for message in self.acknowledged:
            is_kept = message in applied or message.body in stored
            assert is_kept, f"acknowledged, but neither applied nor stored: {message}"

    def _settle(self, copy, decision):
        if decision.action.name == "DEAD_LETTER" and copy.message == UNDECODABLE:
            self.unacknowledged.remove(copy)  # the broker's dead-letter queue keeps it
        else:
            super()._settle(copy, decision)

    def _read_dead_letters(self):
        with self.engine.connect() as connection:
            exists = sa.inspect(connection).has_table(_DEAD_LETTERS.name)
            return connection.scalars(_DEAD_LETTERS.select()).all() if exists else []

    def _upgrade(self, engine, target):
        with engine.connect() as connection:
            if engine.name == "postgresql":  # a contract revision refuses to run at any other level
                connection.execution_options(isolation_level="READ COMMITTED")
            upgrade(connection, self.scripts, target)


def _is_caused_by(error, pattern):
    """Search the driver's message only. SQLAlchemy appends the statement, which contains every refusal's text."""
    return isinstance(error, sa.exc.DBAPIError) and bool(pattern.search(str(error.orig).splitlines()[0]))


def _is_disconnect(error):
    return isinstance(error, sa.exc.DBAPIError) and error.connection_invalidated


@cache
def _load_revisions(change, has_locks):
    folder = _find_tree(change, "settled") / "migrations"
    if not has_locks:
        folder = shared_folder(f"rollout-{change}-unlocked", partial(_copy_without_locks, folder))
    return ScriptDirectory(str(folder))


def _copy_without_locks(source, folder):
    """Copy the revisions without their LOCK TABLE statements for PostgreSQL."""
    (folder / "versions").mkdir()
    for path in source.glob("versions/*.py"):
        text = re.sub(r'LOCK TABLE "inbox".*;', "", path.read_text(encoding="utf-8"))
        (folder / "versions" / path.name).write_text(text, encoding="utf-8")


@cache
def _import_package(change, release):
    name = f"rollout_{change}_{release}"
    import_as(name, _find_tree(change, release))
    return name


def _find_tree(change, release):
    return shared_folder(f"rollout-{change}", partial(_generate_trees, change)) / release


def _generate_trees(change, folder):
    first = shared_folder("rollout", partial(generate, PREVIOUS_SPEC.encode(), "shop.yaml"))
    tree = shutil.copytree(first, folder / "previous")
    for release, options in (("new", []), ("settled", ["--settled"])):
        tree = shutil.copytree(tree, folder / release)
        (tree / "shop.yaml").write_text(NEW_SPECS[change], encoding="utf-8")
        with contextlib.chdir(tree):
            assert run(["new", "shop.yaml", *options]) == 0
