"""Flask-Alembic has no env.py, and keeps its revisions next to script.py.mako."""

import pytest
from alembic.script import ScriptDirectory

from tests.generator.repository.applications import NEVER_IMPORTED, REVISION, SPEC, repository
from tests.support.alembic_projects import write

EXTENSIONS = f"from flask_alembic import Alembic\n{NEVER_IMPORTED}alembic = Alembic()\n"
FILES = {"shop/extensions.py": EXTENSIONS, "shop/migrations/script.py.mako": "", "shop/migrations/first.py": REVISION}
IMPORT = "from orders_inbox.models import with_inbox as with_orders_inbox"


@pytest.mark.parametrize("setting", ["", "migrations: {alembic: shop/migrations}\n"])
def test_revision_follows_the_existing_head(tmp_path, setting):
    output = repository(tmp_path, FILES).generate(spec=SPEC + setting)
    folder = str(tmp_path / "shop/migrations")
    scripts = ScriptDirectory(folder, version_locations=[folder])
    (head,) = scripts.get_heads()
    assert scripts.get_revision(head).down_revision == "first"
    assert ". flask db upgrade\n" in output


def test_missing_metadata_is_reported_until_it_is_added(tmp_path):
    tree = repository(tmp_path, {**FILES, "shop/tasks.py": "from orders_inbox import consume_credit\n"})
    output = tree.generate("--configure", spec=SPEC)
    assert "cannot edit" not in output
    checked = tree.inboxgen("check")
    assert checked.code == 1
    assert "[S308]" in checked.output
    for text in (output, checked.output):
        assert "shop/extensions.py" in text
        assert IMPORT in text
        assert "metadatas=with_orders_inbox(db.metadata)" in text
    edited = EXTENSIONS.replace("Alembic()", "Alembic(metadatas=with_orders_inbox(db.metadata))")
    write(tmp_path, {"shop/extensions.py": f"{IMPORT}\n{edited}"})
    assert tree.inboxgen("check").code == 0


def test_ini_file_can_describe_the_environment(tmp_path):
    ini = "[alembic]\nscript_location = shop/migrations\nversion_locations = shop/migrations\n"
    output = repository(tmp_path, {**FILES, "alembic.ini": ini}).generate(spec=SPEC)
    assert IMPORT in output
    assert ". flask db upgrade\n" in output


def test_template_alone_is_not_an_environment(tmp_path):
    assert "[R412]" in repository(tmp_path, {"shop/templates/script.py.mako": "", "app.py": ""}).new(SPEC).output
