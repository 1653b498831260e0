"""The edits to the spec that a user makes, and what must follow from each."""

import re
from collections.abc import Callable
from dataclasses import dataclass

from tests.product.steps.application import REJECTED, TENANT
from tests.product.steps.project import Project
from tests.product.steps.user import User
from tests.support.repositories import count

KEY = {"message_id": "string(40)"}
WITH_TENANT = {"key": {**KEY, "tenant": "string(20)"}}
WIDER_KEY = {"key": {"message_id": "string(80)"}}
PLACEHOLDER = "unknown"


@dataclass(frozen=True)
class Edit:
    """One row of the table.

    Attributes:
        settings: The top-level settings that the user writes into the spec.
        options: The options of `inboxgen new`.
        before: Brings the project into the state in which the user makes the edit.
        engine: The database, which is SQLite unless the edit needs another.
        backfill: The value that the user chooses if a fix asks for one.
        old_message: Every outcome that the old message has, from the edit until the last step.
        check: Checks what else the edit is meant to achieve.
    """

    settings: dict
    options: tuple[str, ...] = ()
    before: Callable[[Project], None] = Project.add_inbox
    engine: str = "sqlite"
    backfill: str = TENANT
    old_message: tuple[str, ...] = ("DUPLICATE",)
    check: Callable[[User], None] | None = None


def no_inbox(project):
    project.run("alembic upgrade head")


def unmigrated_inbox(project):
    no_inbox(project)
    project.generate_inbox()


def inbox_with(settings):
    """Return the state of a deployed inbox that has had these settings from the start."""

    def prepare(project):
        project.edit(settings)
        project.add_inbox()

    return prepare


def generated(settings):
    """Return the state after an earlier edit that no database has."""

    def prepare(project):
        project.add_inbox()
        project.edit(settings)
        project.generate()

    return prepare


def deployed(settings):
    """Return the state after an earlier edit that is migrated and deployed, but not settled."""

    def prepare(project):
        project.add_inbox()
        project.edit(settings)
        User(project, settles=False).run_new()

    return prepare


def expired_markers_are_deleted(user):
    project = user.project
    stored = count(project.url, "inbox")
    project.age_markers("message_id = 'new-1'")
    for job in user.scheduled_jobs:
        job()
    assert count(project.url, "inbox", "message_id = 'new-1'") == 0
    assert count(project.url, "inbox") == stored - len(project.consumers)


def a_longer_id_is_accepted(user):
    assert user.project.deliver((TENANT, "x" * 80)) == [user.project.everywhere("PROCESSED")]


def tenants_can_share_an_id(user):
    assert count(user.project.url, "effect", "message = 'other/old'") == len(user.project.consumers)


def only_the_new_table_remains(user):
    assert user.project.has_table("seen")
    assert not user.project.has_table("inbox")


def autogenerate_leaves_the_inbox_alone(user):
    user.project.run("alembic revision --autogenerate -m next")
    (revision,) = user.project.root.glob("migrations/versions/*_next.py")
    # The project has no models, so autogenerate drops every table that it sees.
    assert set(re.findall(r"drop_table\('(\w+)'", revision.read_text())) == {"account", "effect", "invoice"}
    assert "inbox" not in revision.read_text()
    revision.unlink()


def consumers_are(*names):
    def check(user):
        assert sorted(user.project.running_consumers) == sorted(names)

    return check


FIRST_PROCESSED = ("PROCESSED", "DUPLICATE")
EDITS = {
    "new inbox": Edit({}, before=no_inbox, old_message=FIRST_PROCESSED),
    "new inbox with a schema": Edit(
        {"table": {"schema": "messaging"}}, before=no_inbox, engine="postgresql", old_message=FIRST_PROCESSED
    ),
    "add a consumer": Edit(
        {"consumers": ["credit", "email", "audit"]},
        old_message=FIRST_PROCESSED,
        check=consumers_are("credit", "email", "audit"),
    ),
    "rename a consumer": Edit({"consumers": ["billing", "email"]}, check=consumers_are("billing", "email")),
    "remove a consumer": Edit({"consumers": ["credit"]}, check=consumers_are("credit")),
    "add a key column with its true value": Edit(
        WITH_TENANT, before=inbox_with({"table": "seen", "retention": "30d"}), check=tenants_can_share_an_id
    ),
    "add a key column with a placeholder": Edit(
        WITH_TENANT, backfill=PLACEHOLDER, old_message=("DUPLICATE", REJECTED), check=tenants_can_share_an_id
    ),
    "add a key column with a placeholder that expires": Edit(
        WITH_TENANT,
        before=inbox_with({"retention": "30d"}),
        engine="postgresql",
        backfill=PLACEHOLDER,
        old_message=("DUPLICATE", REJECTED),
        check=tenants_can_share_an_id,
    ),
    "add a key column before the first migration": Edit(
        WITH_TENANT, before=unmigrated_inbox, old_message=FIRST_PROCESSED, check=tenants_can_share_an_id
    ),
    "widen a key column": Edit(WIDER_KEY, engine="postgresql", check=a_longer_id_is_accepted),
    "switch uniqueness": Edit({"uniqueness": "constraint"}),
    "add retention": Edit({"retention": "30d"}, check=expired_markers_are_deleted),
    "rename the table": Edit({"table": {"name": "seen"}}, check=only_the_new_table_remains),
    "rename the table behind an alias": Edit(
        {"table": {"name": "seen"}}, engine="postgresql", check=only_the_new_table_remains
    ),
    "rename the table within its schema": Edit(
        {"table": {"name": "seen", "schema": "public"}},
        before=inbox_with({"table": {"schema": "public"}}),
        engine="postgresql",
        check=only_the_new_table_remains,
    ),
    "switch to SQL scripts": Edit({"migrations": "none"}, check=autogenerate_leaves_the_inbox_alone),
    "undo an edit that no database has": Edit(
        {"uniqueness": "index"}, ("--amend",), before=generated({"uniqueness": "constraint"})
    ),
    "undo a deployed edit": Edit({"key": KEY}, before=deployed(WIDER_KEY), engine="postgresql"),
    "undo a pending change": Edit({"key": KEY}, before=deployed(WITH_TENANT)),
    "amend an edit that the database has": Edit(
        {"key": {**KEY, "tenant": {"type": "string(30)", "backfill": TENANT}}},
        ("--amend",),
        before=deployed(WITH_TENANT),
        check=tenants_can_share_an_id,
    ),
}
