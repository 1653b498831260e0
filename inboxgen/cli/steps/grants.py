"""The privileges that the new revisions ask for, which no migration grants."""

from inboxgen.dialects.steps import BEFORE_MIGRATING
from inboxgen.repository.plan.planner import Plan


def with_grant_steps(migration_step: str, plan: Plan) -> list[str]:
    """Put the revisions' manual steps around the migration. Most follow it, because a GRANT needs its table."""
    steps = [text.replace("\n", "\n     ") for text in plan.manual_steps]
    earlier = [step for step in steps if BEFORE_MIGRATING in step]
    return [*earlier, migration_step, *(step for step in steps if step not in earlier)]
