"""Offer `--amend` for a rejected change of an inbox that may never have been deployed."""

from dataclasses import replace

from inboxgen.changes.adoption import was_adopted
from inboxgen.changes.rejections import AMEND_FIRST_REVISION, AMEND_OWN_TABLE, AMENDABLE_CODES, RERUN
from inboxgen.diagnostics import RepositoryError
from inboxgen.diagnostics.fixes import format_fix
from inboxgen.pipeline.history import History, before_last_revision
from inboxgen.pipeline.loading import LoadedSpec


def with_amend_offer(error: RepositoryError, loaded: LoadedSpec, history: History) -> RepositoryError:
    """Extend the fixes that describe a migration, if replacing the inbox's only revision would also do."""
    lock = history.lock
    is_amendable = any(found.code in AMENDABLE_CODES for found in error.diagnostics)
    if lock is None or not is_amendable or not _can_recreate_table(loaded, history):
        return error
    amend = RERUN.adding("--amend")
    if lock.protected:  # The offer's condition also covers what `--replace` confirms.
        amend = amend.adding("--replace", lock.head)
    table = lock.inbox.table.name
    offers = dict.fromkeys(AMENDABLE_CODES, AMEND_FIRST_REVISION) | {"R605": AMEND_FIRST_REVISION + AMEND_OWN_TABLE}
    return RepositoryError(
        (
            replace(found, fix=format_fix(offers[found.code], fix=found.fix, table=table, amend=amend))
            if found.code in offers
            else found
        )
        for found in error.diagnostics
    )


def _can_recreate_table(loaded: LoadedSpec, history: History) -> bool:
    """Return whether the only revision creates the table, and `--amend` would replace it with one that does too."""
    if history.lock is None or loaded.inbox.table.was:
        return False
    try:
        earlier = before_last_revision(loaded, history, revision_to_replace=history.lock.head)
    except RepositoryError:
        return False
    return not earlier.head and not was_adopted(history.lock.inbox)
