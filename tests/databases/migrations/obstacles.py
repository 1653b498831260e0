"""For each check of a revision, a row that it must find, and the ways to run that revision."""

from dataclasses import dataclass

from inboxgen.dialects import DATABASES
from inboxgen.model import Dialect
from tests.databases.migrations.clients import run_script
from tests.databases.migrations.databases import Database
from tests.databases.migrations.offline import printed
from tests.databases.migrations.repositories import Release, repository
from tests.databases.migrations.states import add_markers
from tests.databases.migrations.upgrade import run_alembic
from tests.support.forks import alembic
from tests.support.stop_reason import stop_reason

METHODS = ("online", "offline", "file")
DEAD_LETTER_TABLE = "orders_dead_letters"
_MARKER = "INSERT INTO inbox (message_id, consumer, received_at) VALUES ('m', 'late', {now})"
_CLAIM = "INSERT INTO inbox (message_id, consumer, received_at, state) VALUES ('m', 'late', {now}, 'in progress')"
# ALTER would cut the spaces off without an error.
_PADDED_MARKER = _MARKER.replace("'m'", f"'{'m' * 100}  '")
_DUPLICATES = "UPDATE inbox SET message_id = 'm', consumer = 'late' WHERE id IN (1, 3)"
_DEAD_LETTER = (
    f"INSERT INTO {DEAD_LETTER_TABLE}"
    " (consumer, message_key, state, reason, attempts, first_at, last_at, identity, headers, body)"
    """ VALUES ('late', '{{"tenant": "a"}}', 'dead', 'failed', 3, {now}, {now}, 'digest', '{{}}', 'body')"""
)
UNSENT_MESSAGE = (
    "INSERT INTO orders_outbox (id, aggregatetype, type, payload, created_at)"
    " VALUES ('7b0c1a52-5d0e-4c58-9f43-2f6a4f1e9a10', 'credits', 'Credited', '{{}}', {now})"
)


@dataclass(frozen=True)
class Obstacle:
    """A write after which a revision must be refused.

    Attributes:
        case: The name of the spec change.
        revision: The revision's position in that change. 0 is the downgrade of the first one, which drops the inbox.
        write: The statement, which writes an unsent message, or rows for the consumer `late`.
        reason: A part of the refusal.
        ending: The refusal's last words.
        override: The `-x` argument that skips the check.
        is_locked: Whether the check protects a destructive step, and so must exclude writers.
    """

    case: str
    revision: int
    write: str
    reason: str
    ending: str
    override: str = ""
    is_locked: bool = True

    @property
    def release(self) -> Release:
        return repository(self.case).migrating[self.revision]

    @property
    def start(self) -> str:
        """Return the version before the revision runs."""
        return repository(self.case).migrating[max(self.revision - 1, 0)].head

    @property
    def end(self) -> str:
        """Return the version after it."""
        return self.release.head if self.revision else ""

    @property
    def command(self) -> str:
        return f"upgrade {self.end}" if self.revision else "downgrade base"

    def prepare(self, where: Database) -> None:
        """Migrate to the version before the revision, with only such markers as its checks accept."""
        old = repository(self.case).old
        run_alembic(old, where, f"upgrade {old.head}")
        if self.revision:
            add_markers(where, old)
        if self.start != old.head:
            run_alembic(self.release, where, f"upgrade {self.start}")

    def statement(self, where: Database) -> str:
        """Return `write` for a database."""
        return self.write.format(now=DATABASES[Dialect(where.engine)].ago(0))

    def remove(self, where: Database) -> None:
        """Delete what `write` has written."""
        where.run(f"DELETE FROM {self._written_rows}")

    def is_stored(self, where: Database) -> bool:
        return bool(where.rows(f"SELECT 1 FROM {self._written_rows}"))

    def script(self, engine: str, method: str, options: str = "") -> str:
        """Return the SQL file, or the offline script for Alembic's `options`."""
        if method == "file":
            return self.release.sql_file(engine, down=not self.revision)
        direction = "upgrade" if self.revision else "downgrade"
        return printed(self.release, engine, f"{options} {direction} {self.start}:{self.end or 'base'}")

    def run(self, where: Database, method: str) -> str:
        """Run the revision in one of the METHODS. Return the error on one line, or an empty string."""
        if method == "online":
            status, output = alembic(self.release.folder, where.url, self.command)
            error = stop_reason(output) if status else ""
        else:
            error = run_script(where, self.script(where.engine, method))
        return " ".join(error.split())

    @property
    def _written_rows(self) -> str:
        if self.write == UNSENT_MESSAGE:
            return "orders_outbox"
        table = DEAD_LETTER_TABLE if DEAD_LETTER_TABLE in self.write else "inbox"
        return f"{table} WHERE consumer = 'late'"


_OPTIONS = "remove_claims_and_dead_letters"
_NARROWING = "narrow_key_with_dead_letters"
_REMOVAL = "remove_key_column_with_dead_letters"
_SKIP = "=inbox to Alembic."
OBSTACLES = {
    "drop_inbox": Obstacle(_OPTIONS, 0, _MARKER, "inbox holds markers", _SKIP, "drop_inbox"),
    "drop_inbox_with_dead_letter": Obstacle(_OPTIONS, 0, _DEAD_LETTER, "unprocessed messages", _SKIP, "drop_inbox"),
    "drop_dead_letters": Obstacle(_OPTIONS, 1, _DEAD_LETTER, "unprocessed messages", "code that has dead_letters."),
    "drop_inbox_with_outbox": Obstacle("remove_outbox", 0, UNSENT_MESSAGE, "unsent messages", _SKIP, "drop_inbox"),
    "drop_outbox": Obstacle("remove_outbox", 1, UNSENT_MESSAGE, "unsent messages", "code that has the outbox."),
    "drop_claims": Obstacle(_OPTIONS, 1, _CLAIM, "incomplete claims", "delete the row."),
    "narrow_trailing_spaces": Obstacle(_NARROWING, 1, _PADDED_MARKER, "is longer than 100", "keep the type."),
    "narrow_with_dead_letter": Obstacle(_NARROWING, 1, _DEAD_LETTER, "may not fit", _SKIP, "keep_dead_letters"),
    "drop_key_column": Obstacle(_REMOVAL, 2, _DEAD_LETTER, "key that includes tenant", _SKIP, "keep_dead_letters"),
    "drop_old_key": Obstacle("add_key_column", 2, _MARKER, "Found backfilled markers", _SKIP, "settle_inbox"),
    "shorter_key_with_duplicates": Obstacle(
        _REMOVAL, 1, _DUPLICATES, "several markers", "longer key.", is_locked=False
    ),
    "shorter_key_with_dead_letter": Obstacle(
        _REMOVAL, 1, _DEAD_LETTER, "could match other markers", _SKIP, "keep_dead_letters", is_locked=False
    ),
}
LOCKED = [name for name, obstacle in OBSTACLES.items() if obstacle.is_locked]
