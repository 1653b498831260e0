"""The user's files are decoded in one way, and one that cannot be read is named."""

import errno
import tokenize

import pytest

from inboxgen.repository.plan.apply import edit
from inboxgen.repository.reading import UnreadableFileError, decode_file, read_text
from inboxgen.spec import load
from tests.support.alembic_projects import alembic, write
from tests.support.repositories import Repository

SPEC = "dialects: [sqlite]\nkey: {event_id: uuid}\nconsumers: [credit]\n"
ASYNC_DB = "from sqlalchemy.ext.asyncio import AsyncSession  # für den Shop\n"
ENV = """\
import sqlalchemy as sa  # für den Shop
from alembic import context

target_metadata = sa.MetaData()
with sa.create_engine("sqlite:///shop.db").connect() as connection:
    context.configure(connection=connection, target_metadata=target_metadata)
    with context.begin_transaction():
        context.run_migrations()
    connection.commit()
"""
REVISION = 'revision = "aaaa"  # für den Shop\ndown_revision = None\n'
PROJECT = {
    ".git/HEAD": "",
    "pyproject.toml": '[project]\nname = "shop"\n',
    "requirements.txt": "sqlalchemy==1.4.0\n",
    "shop/__init__.py": "",
    "shop/db.py": ASYNC_DB,
    "alembic.ini": "[alembic]\nscript_location = migrations\nprepend_sys_path = .\n",
    "migrations/env.py": ENV,
    "migrations/script.py.mako": "revision = ${repr(up_revision)}\n",
    "migrations/versions/first.py": REVISION,
    "orders.yaml": SPEC,
}
READABLE = [("", "utf-8-sig"), ("# coding: cp1252\n", "cp1252"), ("# -*- coding: gbk -*-\n", "gbk")]


@pytest.fixture
def project(tmp_path):
    write(tmp_path, PROJECT)
    return Repository(tmp_path)


@pytest.fixture
def generated(project):
    assert project.inboxgen("new", "orders.yaml", "--configure").code == 0
    return project


def save_as(path, encoding, comment=""):
    path.write_text(comment + path.read_text(encoding="utf-8"), encoding=encoding, newline="\r\n")


def contents(project):
    return {path: path.read_bytes() for path in project.root.rglob("*") if path.is_file()}


def change_spec(project):
    spec = project.root / "orders.yaml"
    spec.write_text(spec.read_text().replace("[credit]", "[credit, audit]"))


@pytest.mark.parametrize(("comment", "encoding"), READABLE)
def test_encoding_of_a_module_does_not_change_the_api(project, comment, encoding):
    save_as(project.root / "shop/db.py", encoding, comment)
    answer = project.inboxgen("new", "orders.yaml")
    assert (answer.code, "skipped" in answer.output) == (0, False)
    assert "api: async" in (project.root / "orders.yaml").read_text()


@pytest.mark.parametrize(("comment", "encoding"), READABLE)
def test_env_is_checked_and_edited_in_its_encoding(project, comment, encoding):
    env = project.root / "migrations/env.py"
    save_as(env, encoding, comment)
    before = env.read_bytes().splitlines(keepends=True)
    assert project.inboxgen("new", "orders.yaml").code == 0
    answer = project.inboxgen("check")
    assert (answer.code, "S308" in answer.output) == (1, True)
    assert "update migrations/env.py" in project.inboxgen("new", "orders.yaml", "--configure").output
    after = env.read_bytes().splitlines(keepends=True)
    assert [line for line in before if line not in after] == [line for line in before if b".configure(" in line]
    assert all(line.endswith(b"\r\n") for line in after)
    assert project.inboxgen("check").code == 0


def test_autogenerate_keeps_the_inbox_with_an_env_in_a_code_page(project):
    save_as(project.root / "migrations/env.py", "cp1252", "# coding: cp1252\n")
    (project.root / "migrations/versions/first.py").unlink()
    assert project.inboxgen("new", "orders.yaml", "--configure").code == 0
    result = alembic(project.root, "upgrade head", "check")
    assert result.status == 0, result


def test_settings_with_a_byte_order_mark_are_read_and_keep_it(project):
    pyproject = project.root / "pyproject.toml"
    save_as(pyproject, "utf-8-sig", "[tool.ruff]\n")
    save_as(project.root / "requirements.txt", "utf-8-sig")
    assert "upgrade SQLAlchemy from 1.4.0" in project.inboxgen("new", "orders.yaml", "--configure").output
    assert pyproject.read_bytes().startswith(b"\xef\xbb\xbf[tool.ruff]\r\nextend-exclude")


@pytest.mark.combine("name", "command")
@pytest.mark.parametrize("encoding", ["utf-16", "utf-16-le"])
@pytest.mark.parametrize("command", [("new", "orders.yaml"), ("init", "other.yaml")], ids=["new", "init"])
@pytest.mark.parametrize("name", ["requirements.txt", "pyproject.toml"])
def test_unreadable_dependencies_stop_the_detection(project, name, command, encoding):
    save_as(project.root / name, encoding)
    before = contents(project)
    answer = project.inboxgen(*command)
    assert (answer.code, f"{name}: error[R430]" in answer.output) == (3, True), answer.output
    assert contents(project) == before


@pytest.mark.parametrize("name", ["migrations/env.py", "migrations/versions/first.py", "alembic.ini", "orders.lock"])
@pytest.mark.parametrize("encoding", ["utf-16", "cp1252"])
def test_unreadable_deciding_file_stops_every_command(generated, name, encoding):
    path = generated.root / name
    path.write_text(path.read_text(encoding="utf-8") + "# für\n", encoding=encoding)
    commands = [["check"], ["regenerate"], ["new", "orders.yaml"]]
    for is_changed in (False, True):
        if is_changed:
            change_spec(generated)
            commands.append(["diff", "orders.yaml"])
        before = contents(generated)
        for command in commands:
            answer = generated.inboxgen(*command)
            assert (answer.code, f"{name}: error[R430]" in answer.output) == (3, True), answer.output
        assert contents(generated) == before


def test_error_has_the_path_from_the_working_directory(generated):
    save_as(generated.root / "migrations/env.py", "utf-16")
    change_spec(generated)
    answer = Repository(generated.root.parent).inboxgen("new", f"{generated.root.name}/orders.yaml")
    assert answer.output.startswith(f"{generated.root.name}/migrations/env.py: error[R430]")


@pytest.mark.parametrize("name", ["requirements.txt", "ruff.toml", "tox.ini", "other.lock"])
def test_unrelated_file_is_named_once_and_blocks_nothing(generated, name):
    (generated.root / name).write_text("# für\n", encoding="utf-16")
    (generated.root / "shop/orders_inbox/models.py").unlink()
    answer = generated.inboxgen("new", "orders.yaml", "--configure")
    assert (answer.code, answer.output.count(f"warning: skipped {name}, which cannot be read")) == (0, 1), answer.output
    assert generated.inboxgen("check").code == 0


def test_unreadable_module_is_named_once_and_the_others_decide(project):
    (project.root / "shop/old.py").write_text("import sqlalchemy  # für\n", encoding="cp1252")
    answer = project.inboxgen("new", "orders.yaml")
    assert (answer.code, answer.output.count("warning: skipped shop/old.py")) == (0, 1)
    assert "api: async" in (project.root / "orders.yaml").read_text()


def test_invalid_settings_are_named(project):
    (project.root / "setup.cfg").write_text("[flake8\n")
    answer = project.inboxgen("new", "orders.yaml")
    assert answer.code == 0
    assert "skipped setup.cfg, which cannot be read: it is not valid INI" in answer.output


def test_files_that_alembic_ignores_block_nothing(generated):
    (generated.root / "migrations/versions/__init__.py").write_text("\n", encoding="utf-16")
    assert generated.inboxgen("check").output == "orders.yaml: up to date\n"
    change_spec(generated)
    assert generated.inboxgen("regenerate").code == 0


def test_signature_of_a_handler_is_checked_in_its_encoding(generated):
    handler = generated.root / load(generated.root / "orders.yaml").package / "handlers/credit.py"
    handler.write_text("# coding: cp1252\n# für\ndef handle():\n    pass\n", encoding="cp1252")
    answer = generated.inboxgen("check")
    assert (answer.code, "S307" in answer.output) == (1, True)
    handler.write_text("def handle():\n    pass\n", encoding="utf-16")
    answer = generated.inboxgen("check")
    assert (answer.code, "skipped shop/orders_inbox/handlers/credit.py" in answer.output) == (0, True)


@pytest.mark.parametrize(
    "content", [b"# coding: nonsense\n", b"# coding: hex\n", b"\xef\xbb\xbf# coding: cp1252\n", b"\n\n\n# \xfc\n"]
)
def test_source_that_python_cannot_decode_is_unreadable(tmp_path, content):
    (tmp_path / "module.py").write_bytes(content)
    with pytest.raises(UnreadableFileError, match="`coding` comment"):
        read_text(tmp_path / "module.py")


def test_only_an_absent_file_is_empty(tmp_path, monkeypatch):
    (tmp_path / "module.py").write_text("x = 1\n")
    assert [read_text(path) for path in (tmp_path / "none.py", tmp_path / "module.py/none", tmp_path)] == ["", "", ""]

    def deny(path):
        raise PermissionError(errno.EACCES, "Permission denied")

    monkeypatch.setattr(tokenize, "open", deny)  # The test user may be able to read every file.
    with pytest.raises(UnreadableFileError, match="Permission denied"):
        read_text(tmp_path / "module.py")


@pytest.mark.parametrize(
    ("before", "after"),
    [(b"a\r\nb\nc\r\n", b"a\r\nnew\r\nb\nc\r\n"), (b"a\nb\r\nc\n", b"a\nnew\nb\r\nc\n"), (b"a\rb", b"a\rnew\rb")],
)
def test_edit_keeps_the_ending_of_each_line(tmp_path, before, after):
    path = tmp_path / "env.py"
    path.write_bytes(before)
    original = decode_file(path)
    edit(path, original, original.text.replace("b", "new\nb"))
    assert path.read_bytes() == after


def test_edit_leaves_a_read_only_file(tmp_path, monkeypatch):
    path = tmp_path / "env.py"
    path.write_text("a\n")
    monkeypatch.setattr("os.access", lambda path, mode: False)  # The test user may be able to write every file.
    with pytest.raises(PermissionError):
        edit(path, decode_file(path), "b\n")
    assert path.read_text() == "a\n"
