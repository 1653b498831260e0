"""Follow the guides to roll back a release, undo an edit, change the consumers and move the package."""

import re
import shutil

import pytest
import yaml

from tests.generator.changes.databases import url_of
from tests.product.steps.application import TENANT
from tests.product.steps.project import OLD_MESSAGE, Project
from tests.support.pages import blocks, section
from tests.support.printed import commit_all, printed_command, run_command
from tests.support.repositories import count

pytestmark = pytest.mark.tier("slow")
ROLLBACK = section("operations.md", "Roll back a release")
MOVES = section("migrations.md", "Move the package, the spec or the table")
EXTRA_COLUMN = {"extra_columns": {"event_type": "string(100)"}}
TENANT_KEY = {"key": {"message_id": "string(40)", "tenant": {"type": "string(20)", "backfill": TENANT}}}


def setting_in(text, name):
    """Return the spec's setting that a passage tells the reader to write."""
    (setting,) = re.findall(f"`({name}: .+?)`", text)
    return yaml.safe_load(setting)


@pytest.fixture
def start(request, tmp_path):
    """Provide a function that returns a project with a deployed standalone inbox."""

    def with_inbox(engine="sqlite", **settings):
        project = Project(tmp_path, url_of(request, engine), {"runtime": "none", "extras": [], **settings})
        project.add_inbox()
        return project

    return with_inbox


def migrate(project, edit):
    """Apply an edit to the database. The running release stays the older one, as after a rollback."""
    project.edit(edit)
    project.generate()
    project.run("alembic upgrade head")


def test_a_rollback_works_without_its_migration_job_until_the_contract_migration(start, tmp_path):
    project = start("postgresql")
    previous = shutil.copytree(project.root, tmp_path / "previous")
    migrate(project, TENANT_KEY)
    project.key_fields.append("tenant")
    project.deploy()
    message = project.new_message()
    project.deliver(message)

    project.roll_back()

    (error,) = re.findall('fails with "(.+?)"', ROLLBACK)
    with pytest.raises(AssertionError, match=error):
        run_command(printed_command(ROLLBACK, "alembic"), cwd=previous, env={"DATABASE_URL": project.url_text})
    assert project.deliver(message) == [project.everywhere("DUPLICATE")]
    project.assert_works()

    project.generate("--settled")
    project.run("alembic -x settle_inbox=inbox upgrade head")
    with pytest.raises(RuntimeError, match="no unique or exclusion constraint"):
        project.deliver(project.new_message())


@pytest.mark.parametrize(
    ("engine", "edit", "id_length", "error"),
    [
        pytest.param("postgresql", {"key": {"message_id": "string(20)"}}, 30, "value too long", id="narrowed key"),
        pytest.param("postgresql", {"key": {"message_id": "string(60)"}}, 50, "message_id .*40", id="widened key"),
        pytest.param("sqlite", setting_in(MOVES, "table"), 10, "no such table", id="renamed table"),
    ],
)
def test_changes_that_rule_out_a_rollback(engine, edit, id_length, error, start):
    project = start(engine)
    migrate(project, edit)
    with pytest.raises(RuntimeError, match=error):
        project.deliver((TENANT, "x" * id_length))


def test_reverting_the_commit_undoes_an_edit_that_is_not_deployed(start):
    project = start()
    shutil.rmtree(project.root / ".git")  # It is only a placeholder.
    commit_all(project.root)
    project.edit(EXTRA_COLUMN)
    project.generate()
    commit_all(project.root)

    project.run("git revert --no-commit HEAD")

    project.assert_up_to_date()


def test_adding_renaming_and_retiring_a_consumer_needs_no_migration(start):
    project = start(consumers=["credit"], retention="30d")
    handlers = project.root / "orders_inbox/handlers"

    def deploy():
        project.consumers = list(project.spec["consumers"])
        project.deploy()
        project.assert_up_to_date()

    project.edit(setting_in(section("migrations.md", "Add a consumer"), "consumers"))
    project.generate()
    project.write_handler(handlers / "email.py")
    deploy()
    assert project.deliver(OLD_MESSAGE) == [{"credit": "DUPLICATE", "email": "PROCESSED"}]

    (rename,) = blocks(section("migrations.md", "Rename a consumer"))
    renamed = yaml.safe_load(rename.text)["consumers"]
    project.edit({"consumers": renamed | {"email": {}}})
    (handlers / "credit.py").rename(handlers / "billing.py")
    project.generate()
    deploy()
    project.assert_works()

    project.edit({"consumers": renamed | {"audit": {}}})
    assert "error[R603]" in project.new().output
    project.edit({"consumers": renamed})
    (handlers / "email.py").unlink()
    project.generate()
    deploy()
    assert count(project.url, "inbox", "consumer = 'email'") == 2
    project.age_markers("consumer = 'email'")
    project.evaluate("orders_inbox.purge(sessions)")
    assert count(project.url, "inbox", "consumer = 'email'") == 0
    project.assert_works()


def test_moving_the_package_needs_no_migration(start):
    project = start(consumers=["credit"])
    project.edit({"package": "payments_inbox"})

    project.run(printed_command(project.new().output, "mkdir"))
    assert "PAYMENTS_INBOX_TEST_URL" in project.run(printed_command(MOVES, "inboxgen new"))
    (env,) = project.root.glob("*/env.py")
    env.write_text(env.read_text().replace("from orders_inbox", "from payments_inbox"))

    project.assert_up_to_date()
    assert "(head)" in project.run("alembic current")
