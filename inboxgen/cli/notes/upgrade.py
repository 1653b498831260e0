"""Point to the upgrade notes in the run that replaces an earlier release's output."""

from collections.abc import Iterable

from inboxgen import __version__
from inboxgen.repository.lock.file import release_numbers
from inboxgen.repository.plan.planner import Plan


def upgrade_warning(plans: Iterable[Plan]) -> str:
    """Return one warning for all of a run's plans, which names the oldest release, or an empty string."""
    versions = [plan.before.version for plan in plans if plan.before and plan.previous]
    oldest = release_numbers(min(versions, key=release_numbers, default=__version__))
    if oldest >= release_numbers(__version__):
        return ""
    # The lock files of the first three releases have no version.
    release = ".".join(map(str, oldest)) or "0.3 or earlier"
    return (
        f"warning: this is an upgrade from inboxgen {release} to {__version__}. Before you deploy, "
        "follow the steps that apply to that release: `inboxgen explain docs/upgrading.md`\n"
    )
