"""Schema changes between two specs: their migrations, deployment order and rejections. This package does no I/O."""

from inboxgen.changes.adoption import adopt_table, was_adopted, with_recorded_table
from inboxgen.changes.columns import with_recorded_columns
from inboxgen.changes.consumers import changed_fields, first_claims, removed_consumers, with_stages
from inboxgen.changes.detect import Change, detect, reject_changed_backfills, split
from inboxgen.changes.migration import Migration
from inboxgen.changes.staging import stage

__all__ = [
    "Change",
    "Migration",
    "adopt_table",
    "changed_fields",
    "detect",
    "first_claims",
    "reject_changed_backfills",
    "removed_consumers",
    "split",
    "stage",
    "was_adopted",
    "with_recorded_columns",
    "with_recorded_table",
    "with_stages",
]
