"""Point to the upgrade notes in the run that replaces an earlier release's output."""

from collections.abc import Iterable

from inboxgen import __version__
from inboxgen.cli.steps.isolation import ISOLATION_GUIDE, has_mysql
from inboxgen.repository.lock.file import release_numbers
from inboxgen.repository.plan.planner import Plan
from inboxgen.targets.package.webhook import verifies_standard_webhooks

# The two warnings below are for every earlier release.
_FIRST_WITHOUT_WARNINGS = release_numbers("0.25.0")
# Up to 0.22, a delivery began a transaction of its own. 0.23 and 0.24 committed a request's that had only read.
_SNAPSHOT_WARNING = (
    "warning: on MySQL and MariaDB, `begin`, `consume_*` with a request's session, and the generated Flask route "
    "no longer start a new snapshot\n"
    "  If the request has already run a query, your code does not see rows that were committed since, "
    "even after it takes a lock.\n"
    '  Before you deploy, pass isolation_level="READ COMMITTED" to create_engine. '
    "Or commit before the call, and select any tenant again.\n"
    "  With innodb_snapshot_isolation, a concurrent copy or update can now raise the TRANSIENT error 1020.\n"
    f"  {ISOLATION_GUIDE}\n"
)
# The user owns verify.py, so regenerating does not fix it.
_PUBLIC_KEY_WARNING = (
    "warning: the verify.py of {module} accepts a public key (whpk_) as a shared secret, with which anyone can sign\n"
    "  Delete that file, run `inboxgen regenerate`, and repeat your edits.\n"
)


def upgrade_warning(plans: Iterable[Plan]) -> str:
    """Return the warnings for all of a run's plans, which name the oldest release, or an empty string."""
    replaced = [
        (release_numbers(plan.before.version), plan.previous) for plan in plans if plan.before and plan.previous
    ]
    oldest = min((numbers for numbers, _ in replaced), default=release_numbers(__version__))
    if oldest >= release_numbers(__version__):
        return ""
    # The lock files of the first three releases have no version.
    release = ".".join(map(str, oldest)) or "0.3 or earlier"
    affected = [inbox for numbers, inbox in replaced if numbers < _FIRST_WITHOUT_WARNINGS]
    warnings = [_SNAPSHOT_WARNING] if any(map(has_mysql, affected)) else []
    warnings += [
        _PUBLIC_KEY_WARNING.format(module=inbox.module) for inbox in affected if verifies_standard_webhooks(inbox)
    ]
    return (
        f"warning: this is an upgrade from inboxgen {release} to {__version__}. Before you deploy, "
        "follow the steps that apply to that release: `inboxgen explain docs/upgrading.md`\n"
        f"{''.join(warnings)}"
    )
