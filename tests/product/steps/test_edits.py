"""A user who follows the printed steps of an edit loses no data, and processes no message twice."""

import pytest

from tests.generator.changes.databases import url_of
from tests.product.steps.edits import EDITS
from tests.product.steps.project import RUNTIMES, Project
from tests.product.steps.steps import read_steps
from tests.product.steps.user import User

# A package with the runtime takes three times as long, so it gets the edits for which it has other steps or errors.
# test_grants.py follows renames and a wider key with the runtime.
WITH_RUNTIME = ("new inbox", "add retention", "add a key column with a placeholder", "rename a consumer")
CASES = [*((name, "standalone") for name in EDITS), *((name, "runtime") for name in WITH_RUNTIME)]


@pytest.mark.parametrize(("name", "runtime"), CASES)
def test_following_the_steps(name, runtime, request, tmp_path):
    edit = EDITS[name]
    project = Project(tmp_path, url_of(request, edit.engine), RUNTIMES[runtime])
    edit.before(project)
    user = User(project, edit.backfill)

    project.edit(edit.settings)
    user.run_new(*edit.options)

    if edit.check:
        edit.check(user)
    user.receive_messages()
    assert user.old_message_outcomes == set(edit.old_message)
    project.assert_up_to_date()


@pytest.mark.parametrize(
    "output",
    [
        "Next:\n  1. alembic upgrade head\n  2. restart the broker\n",
        "Next:\n  1. Migrate first, then deploy the code. Then restart the broker.\n",
        "warning: restart the broker\n",
    ],
    ids=["step", "sentence", "warning"],
)
def test_a_step_that_nobody_follows_fails(output):
    with pytest.raises(AssertionError, match=r"nobody follows this step.*\n.*restart the broker"):
        read_steps(output)
