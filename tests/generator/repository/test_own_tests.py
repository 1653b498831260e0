"""The printed steps keep an application's tests working, if those build and reset a SQLite database."""

import re

import pytest

from tests.generator.repository.histories import application, revisions
from tests.support.alembic_projects import write
from tests.support.printed import run_command, run_printed

SPEC = "dialects: [postgresql]\nkey: {message_id: string(255)}\nconsumers: [credit]\n"
SQLITE_STEP = "if your tests use SQLite, add sqlite to `dialects`"
TWO_TESTS = """\
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from orders_inbox import MessageKey, consume_credit
from orders_inbox.models import Marker

engine = create_engine("sqlite://")
for _ in range(2):
    {create}
    print(consume_credit(sessionmaker(engine), MessageKey(message_id="evt_1"), dict()).outcome.name)
    {metadata}.drop_all(engine)
"""


@pytest.fixture
def tree(tmp_path, sqlite_url):
    tree = application(tmp_path / "shop", sqlite_url)
    write(tree.root, {"tests/conftest.py": "metadata.create_all(engine)\n"})
    return tree


@pytest.mark.parametrize(("setting", "revision_count"), [("", 1), ("migrations: none\n", 0)])
def test_the_steps_give_each_test_an_empty_inbox_without_a_second_revision(tree, setting, revision_count):
    output = tree.generate("--configure", spec=SPEC + setting)
    assert SQLITE_STEP in output.partition("alembic upgrade")[0]
    write(tree.root, {"orders.yaml": tree.spec.replace("[postgresql]", "[postgresql, sqlite]")})
    run_printed(output, "inboxgen new", "--amend", cwd=tree.root)
    assert len(revisions(tree)) == revision_count

    program = TWO_TESTS.format(
        create=re.search("call `(.*?create_all.*?)`", output)[1],
        metadata=re.search(r"drop_all\(\), call it on (\S+) too", output)[1],
    )
    write(tree.root, {"two.py": program, "orders_inbox/handlers/credit.py": "def handle(session, message): ...\n"})
    assert run_command("python two.py", cwd=tree.root).split() == ["PROCESSED", "PROCESSED"]


@pytest.mark.parametrize(
    "spec", [SPEC + "table: {schema: shop}\n", SPEC.replace("postgresql", "sqlite")], ids=["schema", "listed"]
)
def test_sqlite_is_not_offered_if_it_cannot_be_added(tree, spec):
    output = tree.generate(spec=spec)
    assert ("create_all()" in output, SQLITE_STEP in output) == (True, False)


def test_a_later_run_does_not_offer_to_amend_a_revision_that_may_be_deployed(tree):
    tree.generate(spec=SPEC)
    output = tree.generate(spec=tree.spec + "extra_columns: {topic: string(50)}\n")
    assert ("create_all()" in output, SQLITE_STEP in output) == (True, False)


def test_adding_the_runtime_names_the_fixtures_that_its_test_needs(tree):
    tree.generate(spec=SPEC)
    output = tree.generate(spec=f"{tree.spec}runtime: copy\n")
    assert "returns a message for each handler: credit_message" in output


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_the_generated_test_is_skipped_in_an_async_project_without_aiosqlite(tree, runtime):
    """The README's spec lists SQLite, whether or not the project has its async driver."""
    tree.generate(spec=SPEC.replace("postgresql", "postgresql, sqlite") + f"api: async\nruntime: {runtime}\n")
    write(tree.root, {"tests/conftest.py": "import sys\n\nsys.modules['aiosqlite'] = None\n"})
    write(tree.root, {"orders_inbox/handlers/credit.py": "async def handle(session, message):\n    print(message)\n"})
    output = run_command("python -m pytest -rs", cwd=tree.root, env={"PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"})
    assert re.search("SKIPPED .*aiosqlite", output)
