"""The printed steps fit an env.py that numbers its revisions, is async, or belongs to Advanced Alchemy."""

import pytest

from tests.generator.repository.applications import SPEC, repository
from tests.generator.repository.life import INI
from tests.support.printed import run_command, run_printed

STANDALONE = f"{SPEC}runtime: none\n"
REVISION = "revision = {}\ndown_revision = {}\n\n\ndef upgrade():\n    pass\n"
NUMBERING = "scripts[0].rev_id = str(int(context.get_head_revision()) + 1).zfill(4)"
ENV = """\
from alembic import context
from sqlalchemy import MetaData, create_engine
{imports}
target_metadata = MetaData()


def hook(_context, _revision, scripts):
    {hook}


with create_engine("sqlite:///app.db").connect() as connection:
    context.configure(connection=connection, target_metadata=target_metadata, process_revision_directives=hook)
    with context.begin_transaction():
        context.run_migrations()
"""
ASYNC_IMPORT = "from sqlalchemy.ext.asyncio import create_async_engine"
ASYNC_STEP = "set `api: async` in the spec and regenerate"


def project(root, *, imports="", hook="pass", head="0009", option=""):
    files = {
        "alembic.ini": INI + option,
        "db/env.py": ENV.format(imports=imports, hook=hook),
        "db/script.py.mako": REVISION.format("${repr(up_revision)}", "${repr(down_revision)}"),
        "db/versions/first.py": REVISION.format(repr(head), None),
    }
    return repository(root, files)


@pytest.mark.parametrize("option", ["", "revision_environment = true"])
def test_numbering_continues_after_each_generated_revision(tmp_path, option):
    tree = project(tmp_path, hook=NUMBERING, option=option)
    for spec, number in ((STANDALONE, "0011"), (f"{STANDALONE}extra_columns: {{topic: string(50)}}\n", "0013")):
        output = tree.generate("--configure", spec=spec)
        run_printed(output, "alembic merge", cwd=tmp_path)
        run_printed(output, "alembic upgrade", cwd=tmp_path)
        run_command("alembic revision --autogenerate -m next", cwd=tmp_path)
        assert (tmp_path / f"db/versions/{number}_next.py").exists()
    assert "--rev-id" not in tree.generate(spec=f"{tree.spec}tests: checks\n")
    run_command("inboxgen check", cwd=tmp_path)


@pytest.mark.parametrize(
    ("hook", "head", "setting"),
    [
        pytest.param(NUMBERING, "20240131", "", id="dates"),
        pytest.param(f"pass  # {NUMBERING}", "0009", "", id="no hook"),
        pytest.param(NUMBERING, "0009", "migrations: {branch: inbox}\n", id="own branch"),
    ],
)
def test_other_histories_get_no_numbering_step(tmp_path, hook, head, setting):
    assert "--rev-id" not in project(tmp_path, hook=hook, head=head).generate(spec=STANDALONE + setting)


def test_advanced_alchemy_migrates_with_its_own_command(tmp_path):
    tree = project(tmp_path, imports="from advanced_alchemy.alembic.commands import AlembicCommandConfig")
    output = tree.generate(spec=STANDALONE)
    assert "apply the new revision in db with your application's migration command" in output
    assert "alembic upgrade" not in output


def test_parts_of_the_templates_upgrade_need_no_copy(tmp_path):
    tree = project(tmp_path)
    template = "def upgrade():\n    schema_upgrades()\ndef schema_upgrades(): pass\ndef check_data(): pass\n"
    (tmp_path / "db/script.py.mako").write_text(template)
    assert "db/script.py.mako adds (check_data) " in tree.generate(spec=STANDALONE)


@pytest.mark.parametrize(
    "code",
    [ASYNC_IMPORT, "async def migrate(connection): await connection.run_sync(hook)"],
    ids=["own engine", "imported engine"],
)
def test_async_step_leads_to_async_code(tmp_path, code):
    tree = project(tmp_path, imports=code)
    assert ASYNC_STEP in tree.generate("--configure", spec=STANDALONE)
    assert ASYNC_STEP not in tree.generate(spec=f"{STANDALONE}tests: checks\n")
    (tmp_path / "orders.yaml").write_text(f"{tree.spec}api: async\n")
    run_command("inboxgen regenerate", cwd=tmp_path)
    assert "async def handle(" in tree.files()["orders_inbox/handlers/credit.py"]
    assert "async def consume_credit(" in "".join(tree.files().values())


@pytest.mark.parametrize(
    ("imports", "spec"),
    [
        pytest.param(f"# {ASYNC_IMPORT}", STANDALONE, id="sync env.py"),
        pytest.param(ASYNC_IMPORT, f"{STANDALONE}api: sync\n", id="chosen api"),
        pytest.param(ASYNC_IMPORT, f"{SPEC}broker: {{kind: rabbitmq, client: pika}}\n", id="sync client"),
    ],
)
def test_sync_project_gets_no_async_step(tmp_path, imports, spec):
    assert ASYNC_STEP not in project(tmp_path, imports=imports).generate(spec=spec)
