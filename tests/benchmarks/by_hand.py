"""The claims that an application would write itself. They use the package's table, and each statement is built once."""

from datetime import UTC, datetime
from uuid import UUID

import sqlalchemy as sa
from sqlalchemy.dialects import postgresql, sqlite

CONSUMER = "by hand"
MYSQL_DIALECTS = ("mysql", "mariadb")


class _BinaryUuid(sa.TypeDecorator):
    impl = sa.BINARY(16)
    cache_ok = True

    def process_bind_param(self, value, dialect):
        return value.bytes

    def process_result_value(self, value, dialect):
        return UUID(bytes=value)


_ID_TYPE = sa.Uuid().with_variant(_BinaryUuid(), *MYSQL_DIALECTS)
MARKERS = sa.Table(
    "inbox",
    sa.MetaData(),
    sa.Column("message_id", _ID_TYPE),
    sa.Column("consumer", sa.String),
    sa.Column("received_at", sa.DateTime(timezone=True)),
    sa.Column("processed_at", sa.DateTime(timezone=True)),
)
_ROW = (
    "INTO inbox (message_id, consumer, received_at, processed_at) "
    f"VALUES (:id, '{CONSUMER}', CURRENT_TIMESTAMP, CURRENT_TIMESTAMP)"
)
_TIMES = {"received_at": sa.func.now(), "processed_at": sa.func.now()}
_INSERT = MARKERS.insert()
_KNOWN_IDS = sa.select(MARKERS.c.message_id).where(
    MARKERS.c.consumer == CONSUMER, MARKERS.c.message_id.in_(sa.bindparam("ids", expanding=True))
)


class Claims:
    """The hand-written claims for one dialect."""

    def __init__(self, dialect):
        self._has_returning = dialect != "mysql"
        if dialect in MYSQL_DIALECTS:
            single = f"INSERT IGNORE {_ROW}"
            many = _INSERT.prefix_with("IGNORE")
        else:
            single = f"INSERT {_ROW} ON CONFLICT (message_id, consumer) DO NOTHING"
            many = (postgresql if dialect == "postgresql" else sqlite).insert(MARKERS)
            many = many.on_conflict_do_nothing(index_elements=["message_id", "consumer"])
        self.single = (
            sa.text(single).bindparams(sa.bindparam("id", type_=_ID_TYPE)).execution_options(preserve_rowcount=True)
        )
        self._many = many.values(_TIMES).returning(MARKERS.c.message_id)

    def claim_many(self, session, ids):
        """Claim the ids in the order that avoids deadlocks, and return those that are new."""
        if self._has_returning:
            return set(session.scalars(self._many, _markers(ids)))
        # A concurrent copy makes the INSERT fail, so no message is applied twice.
        new = set(ids).difference(session.scalars(_KNOWN_IDS, {"ids": ids}))
        if new:
            # PyMySQL joins the rows into one statement only if all values are parameters.
            times = dict.fromkeys(_TIMES, datetime.now(UTC))
            session.execute(_INSERT, [marker | times for marker in _markers(new)])
        return new


def _markers(ids):
    return [{"message_id": message_id, "consumer": CONSUMER} for message_id in sorted(ids)]
