"""Notices a tenant that a route's session has, and the worker's lacks.

Where tenants share the table, any worker may take a request. Its handler would then
silently use the rows of another tenant, or of none. So the route stores what could
select a tenant, and the worker or a replay compares that with its own.
"""

from collections.abc import Mapping
from contextvars import copy_context
from typing import Any, cast
from uuid import UUID

from sqlalchemy.orm import Session

from ...application.tenant_names import TenantNames, named_like_tenants
from ...dead_letters.store import DeadLetters
from ...decoding.delivery import Delivery

TENANCY_HEADER = "x-inbox-tenancy"  # A sender's header is text, and this is a table.


def tenancy_of(letters: DeadLetters[Any], session: Session) -> dict[str, object]:
    """Describe a new session's `info` and schema map, and any tenant in the context."""
    options = {
        **letters.inbox.bind_of(session).get_execution_options(),
        **getattr(session, "execution_options", {}),  # since SQLAlchemy 2.1
    }
    schemas: Mapping[object, object] = options.get("schema_translate_map") or {}
    found = [
        *((f"the `info` entry {key}", value) for key, value in session.info.items()),
        *((f"the schema map's entry {key}", name) for key, name in schemas.items()),
        # Frameworks and loggers set many other variables for each request.
        *(
            (f"the context variable {variable.name}", value)
            for variable, value in copy_context().items()
            if "tenant" in variable.name.lower()
        ),
    ]
    mask = letters.header_filter.credentials.mask
    described = {name: _describe(value) for name, value in found if value is not None}
    return cast("dict[str, object]", mask(described, ()))


def stored_tenancy(delivery: Delivery) -> Mapping[str, object]:
    """Return what `tenancy_of` found in the route."""
    stored = delivery.headers.get(TENANCY_HEADER)
    return cast("dict[str, object]", stored) if isinstance(stored, dict) else {}


def explain_difference(delivery: Delivery, own: Mapping[str, object]) -> str | None:
    """Return why a worker with the tenancy `own` must not handle the request."""
    for name, value in stored_tenancy(delivery).items():
        if own.get(name) != value:
            return (
                f"{name} was {value} in the route, but is {own.get(name, 'unset')} in "
                "the worker, so the handler could use another tenant's rows. Give each "
                "tenant a table and a worker with `schema: per-tenant`, or read the "
                "tenant from the event and give the route none. If it is no tenant, "
                "remove it from the route, or pass `run` the same --sessions. Replay "
                "this request only with its tenant's --sessions."
            )
    return None


def names_of(delivery: Delivery) -> frozenset[str]:
    """Return the names that a replay compares. It never has a request's id or user."""
    with_values = named_like_tenants(stored_tenancy(delivery))
    return with_values | TenantNames.stored_in(delivery.headers).tenancy


def explain_replay(delivery: Delivery, own: Mapping[str, object]) -> str | None:
    """Return why a replay with the tenancy `own` must not handle the request."""
    values = stored_tenancy(delivery)  # Only a route with a worker stores them.
    for name in sorted(names_of(delivery)):
        if name not in own or (name in values and own[name] != values[name]):
            return (
                f"{name} was {values.get(name, 'set')} in the route, but is "
                f"{own.get(name, 'unset')} here, so the handler could use another "
                "tenant's rows. Set it for this request's tenant, in the factory that "
                "you pass as --sessions or in `app.context`. If the handler selects "
                "the tenant itself, or needs none, pass --ignore-tenant."
            )
    return None


def _describe(value: object) -> str:
    """Return the same text in every process."""
    is_plain = isinstance(value, str | int | UUID)
    return str(value) if is_plain else f"a {type(value).__name__}"
