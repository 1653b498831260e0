"""The steps that fit an inbox to the conventions of the project's own env.py."""

import re
from pathlib import Path

from inboxgen.model import Inbox
from inboxgen.repository.plan.planner import Plan
from inboxgen.spec import written_keys

# A longer number is a date, which does not depend on the previous id.
_SERIAL_NUMBER = re.compile("[0-9]{1,7}")


def api_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Suggest `api: async` for a new inbox whose env.py is async, unless the spec or its client sets the API."""
    if plan.before or not (plan.environment and plan.environment.is_async):
        return []
    if inbox.transport or "api" in written_keys(Path(plan.spec_path)):
        return []
    return ["if your sessions are async, as env.py is, set `api: async` in the spec and regenerate"]


def numbering_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Describe how to give the head a number again, if env.py derives each revision's id from the previous one."""
    environment = plan.environment
    if not (plan.revision and inbox.migrations.enabled and environment and environment.sets_revision_ids):
        return []
    heads = environment.heads
    # With a branch, the numbered revision is still a head, and Alembic would reject `head` as ambiguous.
    if inbox.migrations.branch or len(heads) != 1 or not _SERIAL_NUMBER.fullmatch(heads[0]):
        return []
    number = str(int(heads[0]) + 1).zfill(len(heads[0]))
    # With `revision_environment = true`, `revision` would run the hook that cannot read our id.
    command = environment.command.phrase("merge", "--rev-id", number, "-m", "numbering", "head")
    return [f"env.py numbers your revisions, but this one has no number: add an empty one with {command}"]
