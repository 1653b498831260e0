"""The isolation level that MySQL and MariaDB should have."""

from inboxgen.model import Inbox
from inboxgen.model.choices import MYSQL_DIALECTS
from inboxgen.repository.plan.planner import Plan

# With a log of statements, READ COMMITTED makes every write fail, so each advice of that level has this line.
ISOLATION_GUIDE = (
    "READ COMMITTED needs a binlog_format of ROW or MIXED: see `inboxgen explain docs/databases.md#isolation-levels`"
)


def has_mysql(inbox: Inbox | None) -> bool:
    """Return whether the spec lists MySQL or MariaDB."""
    return inbox is not None and any(dialect in MYSQL_DIALECTS for dialect in inbox.dialects)


def isolation_steps(inbox: Inbox, plan: Plan) -> list[str]:
    """Advise READ COMMITTED when the inbox first has one of those databases."""
    if not has_mysql(inbox) or (plan.before and has_mysql(plan.previous or inbox)):
        return []
    return [
        'on MySQL and MariaDB only, pass isolation_level="READ COMMITTED" to create_engine, '
        f"or your code can read outdated rows\n     {ISOLATION_GUIDE}"
    ]
