"""Builds a message's row, and inserts it in the caller's transaction."""

import json
from collections.abc import Mapping
from uuid import UUID

from sqlalchemy.exc import UnboundExecutionError
from sqlalchemy.orm import Session

from ..callbacks.follow_ups import note_follow_up
from ..claims.caller_claim import mark_changed_for_zope
from ..decoding.json_text import write_json
from .definition import MAX_KEY_LENGTH, Outbox, Route
from .encoders import attribute_of, from_key, from_uuid
from .headers import event_headers, trace_headers, user_headers


def build_row(
    outbox: Outbox, message: object, message_id: UUID, headers: Mapping[str, str] | None
) -> dict[str, str | None]:
    """Return a message's column values, or raise TypeError or ValueError."""
    route = _route_of(outbox, message)
    fields = route.encode(message, route.type)
    id_text = from_uuid(message_id, "message_id")
    all_headers = trace_headers() | user_headers(headers, is_event=bool(outbox.source))
    if sum(other.to == route.to for other in outbox.routes.values()) > 1:
        # A receiver without `producer.type` checks this header. It cannot check `type`,
        # to which other producers give other meanings.
        all_headers["inbox-type"] = route.type
    if outbox.source:
        all_headers |= event_headers(outbox.source, id_text, route.type)
    return {
        "id": id_text,
        "aggregatetype": route.to,
        "aggregateid": _ordering_key(route, message),
        "type": route.type,
        "payload": _payload(route, fields, outbox.max_size),
        "headers": json.dumps(all_headers) if all_headers else None,
    }


def insert_row(session: Session, outbox: Outbox, row: Mapping[str, object]) -> None:
    """Flush the session and insert the row. Raise AtomicityError if it autocommits.

    Because of the flush, a `before_flush` or `after_flush` listener cannot publish.
    With MySQL Connector, the check for autocommit costs a second round trip.
    """
    inbox = outbox.inbox
    try:
        connection = session.connection(bind_arguments=dict(inbox.bind))
    except UnboundExecutionError:
        inbox.check_binds(session)
        raise
    database = inbox.backend(connection.dialect).database
    inbox.check_engine(connection)
    # Pending changes must take their row locks before the message takes its `seq`.
    # Otherwise two writers of one row could commit in the opposite order.
    session.flush()
    mark_changed_for_zope(session)
    connection.execute(outbox.inserts[database], row)
    note_follow_up(session, "publish")


def _route_of(outbox: Outbox, message: object) -> Route:
    message_class = type(message)
    if message_class not in outbox.routes:
        published = ", ".join(route.type for route in outbox.routes.values())
        raise TypeError(
            f"cannot publish a {message_class.__module__}.{message_class.__name__}. "
            f"Pass a message that the spec lists in `outbox.publishes`: {published}."
        )
    return outbox.routes[message_class]


def _ordering_key(route: Route, message: object) -> str | None:
    if route.key is None:
        return None
    subject = f"the key {route.type}.{route.key}"
    key = from_key(getattr(message, attribute_of(route.key)), subject)
    if "\0" in key:  # PostgreSQL cannot store it.
        raise ValueError(f"{subject} must not contain a NUL character")
    length = len(key.encode("utf-16-le")) // 2  # as SQL Server counts
    if length > MAX_KEY_LENGTH:
        raise ValueError(
            f"{subject} has {length} characters, but the limit is {MAX_KEY_LENGTH}. "
            "Use a shorter value, such as an id or a hash."
        )
    return key


def _payload(route: Route, fields: Mapping[str, object], max_size: int) -> str:
    """Return the body as JSON in ASCII, which no database alters or rejects."""
    body = write_json(fields)
    if len(body) > max_size:
        raise ValueError(
            f"the body of {route.type} has {len(body)} bytes, but the limit is "
            f"{max_size}. Send less, or raise `outbox.max_size` if the broker allows."
        )
    return body.decode("ascii")
