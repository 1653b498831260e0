"""The changes whose revisions use checks, and their migrations."""

from dataclasses import replace

from inboxgen.changes import detect
from inboxgen.changes.creation import create_inbox
from inboxgen.changes.migration import Migration
from inboxgen.changes.staging import stage
from inboxgen.changes.upgrade import adopt_and_upgrade, upgrade_schema
from inboxgen.model import Inbox
from tests.databases.migrations.cases import CASES, OUTBOX_CASES

PLAIN = CASES["add_consumer"].before
CLAIMS = CASES["transaction_to_external"].after
BY_MESSAGE = "table: {distribute: {by: message_id}}\n"
COLOCATED = PLAIN + "table: {distribute: {by: message_id, colocate_with: accounts}}\n"
SPECS = {name: (case.before, case.after) for name, case in (CASES | OUTBOX_CASES).items()} | {
    "partition": (PLAIN, PLAIN + "table: {partition: {by: message_id, count: 2}}\n"),
    "distribute": (PLAIN, PLAIN + BY_MESSAGE),
    "colocate": (PLAIN, COLOCATED),
    "colocate_distributed": (PLAIN + BY_MESSAGE, COLOCATED),
    "create": (CLAIMS, CLAIMS),
    "upgrade_schema": (CLAIMS, CLAIMS),
    "adopt": (PLAIN, PLAIN),
    "adopt_with_claims": (CLAIMS, CLAIMS),
    "adopt_with_outbox": (PLAIN, OUTBOX_CASES["add_outbox"].after),
}
CLAIM_KEYS = ("claim_keys",)


def migrations_of(change: str, old: Inbox, new: Inbox) -> tuple[Inbox, dict[str, Migration | None]]:
    """Return the inbox that the database has at first, and the migrations from there."""
    if change == "create":
        up = {dialect: create_inbox(new, dialect) for dialect in new.dialects}
        return old, {"expand": Migration(change, "", up, {})}
    if change == "upgrade_schema":
        return replace(old, missing_upgrades=CLAIM_KEYS), {"expand": upgrade_schema(new, CLAIM_KEYS)}
    if change.startswith("adopt"):
        return replace(old, missing_upgrades=CLAIM_KEYS), {"expand": adopt_and_upgrade(new)}
    detected = detect(old, stage(old, new))
    return old, {"expand": detected.expand, "contract": detected.contract}
