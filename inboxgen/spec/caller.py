"""Rejects the options that cannot apply with `transaction: caller`."""

from inboxgen.spec.report import Loc, Report
from inboxgen.spec.standalone import UNIVERSAL_APP_KEYS

_NO_DECODING = "your application receives and decodes the message, and passes only its key"
_NO_WORKER = "no worker is generated: your application receives, retries and acknowledges messages"
_NO_HANDLER = "there is no handler: your own code runs in the block"
_NO_TRANSACTIONS = "the generated code never begins or commits a transaction of its own"

# The reason for each option, by its path without the consumer's name.
_REASONS: dict[Loc, str] = {
    ("app",): "your application passes its own session to each call",
    ("messages",): _NO_DECODING,
    ("producer",): _NO_DECODING,
    ("decoder",): _NO_DECODING,
    ("limits",): _NO_DECODING,
    ("dead_letters",): _NO_WORKER,
    ("max_retry_age",): _NO_WORKER,
    ("telemetry",): "the outcome of a delivery is known only after your application commits",
    ("broker", "client"): _NO_WORKER,
    ("broker", "connection"): _NO_WORKER,
    ("broker", "sessions"): _NO_WORKER,
    ("consumers", "broker_name"): _NO_WORKER,
    ("consumers", "handles"): _NO_DECODING,
    ("consumers", "ignore"): _NO_DECODING,
    ("consumers", "tombstones"): _NO_DECODING,
    ("consumers", "ignore_older"): _NO_DECODING,
    ("consumers", "fingerprint"): _NO_DECODING,
    ("consumers", "result"): _NO_HANDLER,
    ("consumers", "batch"): _NO_HANDLER,
    ("consumers", "effect"): "the block always writes a marker, which commits with your transaction",
    ("consumers", "fast_path"): _NO_TRANSACTIONS,
    ("consumers", "lease"): _NO_TRANSACTIONS,
    ("consumers", "on_unknown"): _NO_TRANSACTIONS,
    ("consumers", "idempotency_window"): _NO_TRANSACTIONS,
}
_ACCEPTED = (("effect", "transaction"), ("batch", "whole"))


def reject_managed_options(report: Report) -> None:
    """Report each option that needs the managed mode. Call this after the other rules."""
    for loc in report.keys:
        option = (loc[0], *loc[2:]) if loc[0] == "consumers" else loc
        if loc[0] == "app" and UNIVERSAL_APP_KEYS.intersection(report.children("app")):
            if loc == ("app",) or loc[1] in UNIVERSAL_APP_KEYS:
                continue
            option = ("app",)  # Report the other keys one by one, because the section can stay.
        value = report.scalars.get(loc)
        is_accepted = value is False or (loc[-1], value) in _ACCEPTED
        is_for_outbox = option == ("messages",) and report.has("outbox")
        if option in _REASONS and not is_accepted and not is_for_outbox:
            report.discard(loc)
            name, fix = loc[-1], f"remove `{loc[-1]}`"
            if option == ("consumers", "batch"):
                name, fix = f"batch: {value}", "write `batch: whole`, which adds `claim_*_batch`"
            report.key(
                loc,
                "E326",
                f"`{name}` cannot be combined with `transaction: caller`",
                _REASONS[option],
                f"{fix}, or use `transaction: managed`",
            )
