"""Validation of the size limits of a delivery."""

from inboxgen.model.producer import DEFAULT_LIMITS, Limits
from inboxgen.spec.formats import size
from inboxgen.spec.report import Report
from inboxgen.spec.shape import Spec


def limits(spec: Spec, report: Report) -> Limits:
    """Validate the limits and apply their defaults."""
    settings = spec.limits
    if settings is None:
        return DEFAULT_LIMITS
    broker = spec.broker
    if broker is None or broker.client is None:
        if not report.is_invalid("broker"):
            why = "the generated worker or router enforces them"
            report.key(("limits",), "E325", "`limits` requires `broker.client`", why, "remove it, or add a client")
    elif settings.body and broker.kind != "webhook":
        what = f"`limits.body` requires `kind: webhook`, got `kind: {broker.kind}`"
        report.key(("limits", "body"), "E325", what, fix="remove it, and limit the message size on the broker")
    body_bytes = size(settings.body) if settings.body else None
    decompressed = settings.decompressed or settings.body
    decompressed_bytes = size(decompressed) if decompressed else DEFAULT_LIMITS.decompressed_bytes
    return Limits(body_bytes, decompressed_bytes, settings.items)
