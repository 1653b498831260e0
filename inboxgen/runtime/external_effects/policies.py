"""The settings of consumers with an external effect, and their idempotency keys."""

import json
import re
from collections.abc import Iterable, Mapping
from datetime import timedelta
from hashlib import sha256
from typing import NamedTuple


class Policy(NamedTuple):
    """A consumer's settings for external effects."""

    lease: int  # seconds
    on_unknown: str  # the marker's state after an unknown result; "in progress" retries
    window: timedelta | None = None  # how long the service remembers idempotency keys


def policy_of(policies: Mapping[str, Policy], stored_name: str) -> Policy | None:
    """Return the policy for a marker's consumer, if that has an external effect.

    A name that `replay --accept-payload` derived has the policy of its consumer.
    """
    if stored_name in policies:
        return policies[stored_name]
    for consumer, policy in policies.items():
        if re.fullmatch(re.escape(consumer[:160]) + " [0-9a-f]{32}", stored_name):
            return policy
    return None


def idempotency_key_of(
    inbox_name: str,
    consumer: str,
    key_values: Iterable[object],
    tenant: str | None = None,
) -> str:
    """Hash the message's identity. Claims without a stored key rely on this formula."""
    scope = inbox_name if tenant is None else f"{inbox_name}/{tenant}"
    parts = [scope, consumer]
    for value in key_values:
        parts.append(value.hex() if isinstance(value, bytes) else str(value))
    return sha256(json.dumps(parts).encode()).hexdigest()[:32]
