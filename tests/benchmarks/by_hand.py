"""The claims that an application would write itself. They use the package's table, and each statement is built once."""

from sqlalchemy import Column, DateTime, MetaData, String, Table, Uuid, bindparam, func, insert, select, text
from sqlalchemy.dialects import postgresql, sqlite

CONSUMER = "by hand"
_ID_TYPE = Uuid(native_uuid=False).with_variant(Uuid(), "postgresql")
MARKERS = Table(
    "inbox",
    MetaData(),
    Column("message_id", _ID_TYPE),
    Column("consumer", String),
    Column("received_at", DateTime(timezone=True)),
    Column("processed_at", DateTime(timezone=True)),
)
_ROW = (
    "INTO inbox (message_id, consumer, received_at, processed_at) "
    f"VALUES (:id, '{CONSUMER}', CURRENT_TIMESTAMP, CURRENT_TIMESTAMP)"
)
_TIMES = {"received_at": func.now(), "processed_at": func.now()}
_KNOWN_IDS = select(MARKERS.c.message_id).where(
    MARKERS.c.consumer == CONSUMER, MARKERS.c.message_id.in_(bindparam("ids", expanding=True))
)


class Claims:
    """The hand-written claims for one dialect."""

    def __init__(self, dialect):
        self._has_returning = dialect != "mysql"
        if dialect in ("mysql", "mariadb"):
            single = f"INSERT IGNORE {_ROW}"
            many = insert(MARKERS).prefix_with("IGNORE")
        else:
            single = f"INSERT {_ROW} ON CONFLICT (message_id, consumer) DO NOTHING"
            many = (postgresql if dialect == "postgresql" else sqlite).insert(MARKERS)
            many = many.on_conflict_do_nothing(index_elements=["message_id", "consumer"])
        self.single = text(single).bindparams(bindparam("id", type_=_ID_TYPE)).execution_options(preserve_rowcount=True)
        self._many = many.values(_TIMES).returning(MARKERS.c.message_id)

    def claim_many(self, session, ids):
        """Claim the ids in the order that avoids deadlocks, and return those that are new."""
        if self._has_returning:
            return set(session.scalars(self._many, _markers(ids)))
        # A concurrent copy makes the INSERT fail, so no message is applied twice.
        new = set(ids).difference(session.scalars(_KNOWN_IDS, {"ids": ids}))
        if new:
            session.execute(insert(MARKERS).values([marker | _TIMES for marker in _markers(new)]))
        return new


def _markers(ids):
    return [{"message_id": message_id, "consumer": CONSUMER} for message_id in sorted(ids)]
