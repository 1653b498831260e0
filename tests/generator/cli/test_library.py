"""`runtime: library`: the rendered imports, the commands, and switching between the modes."""

import py_compile
import tomllib

import pytest

from inboxgen.spec import load
from tests.generator.spec.specs import codes
from tests.support.generated import package_sources
from tests.support.library import LIBRARY, install_runtime
from tests.support.releases import Tree, recorded

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n"
COPY = "runtime: copy\n"
USERS_CORE = """
app: {session_class: "shop._core.db:Session"}
seed:
  table: events
  page_by: id
  key: {message_id: id}
  consumer: handler
  processed: note <> 'from ._core import text'
"""


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def sql_and_revisions(tree):
    return {path: text for path, text in tree.files().items() if path.endswith(".sql") or "/versions/" in path}


def test_users_imports_and_sql_are_not_rewritten():
    sources = package_sources(SPEC + LIBRARY + USERS_CORE)
    assert "from shop._core.db import Session" in sources["runtime.py"]
    seed = sources["operations/seed.py"]
    assert "'from ._core import text'" in seed
    assert "\nfrom inboxgen_runtime.operations.seed.transactions_sync import" in seed


@pytest.mark.parametrize("options", ["", "transaction: caller\npackage: shop/inbox\nimport_name: shop.inbox\n"])
def test_switching_back_restores_every_file(options, tree):
    spec = SPEC + options
    tree.generate("--init-alembic", spec=spec + COPY)
    copied = tree.files()
    stored = sql_and_revisions(tree)
    core = tree.root / tree.inbox().package / "_core"
    py_compile.compile(core / "claims/sqlite.py", doraise=True)  # as running the application does

    tree.generate(spec=spec + LIBRARY)
    assert not core.exists()
    assert [path for path, text in tree.files().items() if "_core" in text] == []
    assert sql_and_revisions(tree) == stored

    tree.generate(spec=spec)  # An omitted `runtime` never means `library`.
    assert tree.files().keys() == copied.keys()
    tree.generate(spec=spec + COPY)
    assert tree.files() == copied


@pytest.mark.tier("slow")
def test_released_tree_switches_during_a_pending_change(tmp_path):
    copy = Tree.copy_of(recorded("0.4", "key_change"), tmp_path / "copy")
    copy.generate()
    library = Tree.copy_of(recorded("0.4", "key_change"), tmp_path / "library")
    library.generate(spec=copy.spec + LIBRARY)
    assert not (library.root / "orders_inbox/_core").exists()
    assert sql_and_revisions(library) == sql_and_revisions(copy)
    assert library.lock.unsettled == copy.lock.unsettled != ()

    library.generate(spec=copy.spec)
    # An upgrade keeps a module in which only comments have changed, so the texts can differ.
    assert library.files().keys() == copy.files().keys()
    assert library.lock.spec_lines == copy.lock.spec_lines
    assert sql_and_revisions(library) == sql_and_revisions(copy)
    assert "MIT License" in copy.files()["orders_inbox/_core/__init__.py"]


def test_edited_copy_is_not_deleted(tree):
    tree.generate("--init-alembic", spec=SPEC + COPY)
    (tree.root / "orders_inbox/_core/claims/classifier.py").write_text("EDITED = True\n")
    before = tree.files()
    answer = tree.new(SPEC + LIBRARY)
    assert answer.code == 3
    assert "R408" in answer.output
    assert tree.files() == before | {"orders.yaml": SPEC + LIBRARY}


def test_check_regenerate_lint_and_verify(tree, sqlite_url):
    tree.generate("--init-alembic", spec=SPEC + COPY)
    (tree.root / "orders.yaml").write_text(SPEC + LIBRARY)
    assert tree.inboxgen("check").code == 1
    assert tree.inboxgen("regenerate").code == 0
    assert tree.inboxgen("check").code == 0

    (tree.root / "orders_inbox/handlers/credit.py").write_text("def handle(session, message):\n    session.commit()\n")
    assert "L102" in tree.inboxgen("lint").output

    install_runtime(tree.root / "src")
    tree.migrate(sqlite_url)
    answer = tree.inboxgen("verify", "orders.yaml", "--url", str(sqlite_url))
    assert answer.code == 0, answer.output


def test_core_is_excluded_from_coverage_only_while_it_exists(tree):
    settings = tree.root / "pyproject.toml"
    settings.write_text("[tool.coverage.run]\n")
    spec = f"{SPEC}migrations: none\n"
    tree.generate("--configure", spec=spec + LIBRARY)
    omitted = tomllib.loads(settings.read_text())["tool"]["coverage"]["run"]["omit"]
    assert omitted == ["orders_inbox/*.py", "tests/test_orders_inbox.py"]
    assert "orders_inbox/_core/**" in tree.generate(spec=spec)


@pytest.mark.parametrize("options", [(), ("--producer", "stripe")])
def test_init_shows_the_choice(options, tree):
    assert tree.inboxgen("init", "orders.yaml", *options).code == 0
    path = tree.root / "orders.yaml"
    assert not load(path).installed_runtime
    path.write_text(tree.spec.replace("# runtime: library", "runtime: library"))
    assert load(path).installed_runtime


def test_package_cannot_shadow_the_installed_runtime(tmp_path):
    assert codes(tmp_path, package="src/inboxgen_runtime") == []
    assert codes(tmp_path, package="src/inboxgen_runtime", runtime="library") == ["E324"]
