"""The commands warn about an env.py that breaks autogenerate, or that fails only once it is deployed."""

import re

import pytest

from inboxgen.diagnostics.explain import explain
from inboxgen.diagnostics.report import format_notices
from inboxgen.repository.configure.env_warnings import env_warnings
from inboxgen.repository.lock.file import Lock
from inboxgen.repository.tree import Repository
from tests.generator.repository import histories
from tests.generator.repository.applications import SPEC, repository
from tests.support.alembic_projects import write
from tests.support.repositories import count

STANDALONE = SPEC + "runtime: none\nextras: []\n"
INI = "[alembic]\nscript_location = db\npath_separator = os\nprepend_sys_path = {}\n"
MODELS = "from sqlalchemy.orm import declarative_base\nBase = declarative_base()\n"
HOOK = """def include_name(name, type_, parent_names):
    return type_ != "table" or name in target_metadata.tables
"""
ENV = f"""import os
import sqlalchemy as sa
from alembic import context
from shop.db import Base

target_metadata = Base.metadata
{HOOK}
with sa.create_engine(os.environ["DATABASE_URL"]).begin() as connection:
    context.configure(connection=connection, target_metadata=target_metadata, include_name=include_name)
    context.run_migrations()
"""
HIDES = "autogenerate would create the inbox again"


def application(root, source):
    files = {f"{source}/shop/__init__.py": "", f"{source}/shop/db.py": MODELS}
    return repository(root, {"alembic.ini": INI.format(source), "db/env.py": ENV, "db/versions/.keep": "", **files})


def assert_every_command_warns(tree, warning):
    for command in ("new", "regenerate", "check"):
        answer = tree.inboxgen(command, "orders.yaml")
        assert (answer.code, answer.output.count(warning)) == (0, 1), answer.output


def printed_setting(output):
    return re.search(r"  fix: .*?`(\w+: .*?)`", output)[1] + "\n"


def test_both_remedies_for_a_hook_work(tmp_path, sqlite_url):
    tree = application(tmp_path, ".")
    assert "warning: db/env.py:8: the include_name hook" in tree.generate(spec=STANDALONE)
    output = tree.generate("--configure")
    assert_every_command_warns(tree, HIDES)

    env = tmp_path / "db/env.py"
    configured = env.read_text()
    (hook,) = re.findall(r"```python\n([^`]*def include_name[^`]*)```", explain("S308"))
    env.write_text(configured.replace(HOOK, hook))
    assert "warning" not in tree.generate()
    tree.migrate(sqlite_url)

    env.write_text(configured)
    assert "warning" not in tree.generate(spec=STANDALONE + printed_setting(output))
    tree.migrate(sqlite_url)


def test_printed_fixes_correct_the_import_name(tmp_path, sqlite_url):
    tree = application(tmp_path, "src")
    write(tmp_path, {"src/__init__.py": ""})
    spec = STANDALONE + "package: src/shop/orders_inbox\napp: {metadata: shop.db:Base.metadata}\n"
    output = tree.generate("--configure", spec=spec)
    assert_every_command_warns(tree, "db/env.py:4: this line imports your code as shop")

    assert "import it as `shop.orders_inbox`" in tree.generate("--configure", spec=spec + printed_setting(output))
    assert_every_command_warns(tree, "db/env.py:5: this line imports the inbox as src.shop.orders_inbox")

    env = tmp_path / "db/env.py"
    env.write_text(env.read_text().replace("src.shop.orders_inbox", "shop.orders_inbox"))
    assert tree.inboxgen("check").output == "orders.yaml: up to date\n"
    tree.migrate(sqlite_url)


def test_the_fix_for_version_locations_in_env_creates_the_inbox(tmp_path, sqlite_url):
    tree = histories.application(tmp_path, sqlite_url)
    histories.add_table(tree, "account")
    versions, shared = tmp_path / "migrations/versions", tmp_path / "migrations/shared"
    versions.rename(shared)
    env = tmp_path / "migrations/env.py"
    setting = "context.script.version_locations = ['migrations/shared']\n"
    env.write_text(env.read_text().replace("config = context.config\n", f"config = context.config\n{setting}"))
    warning = "this line sets version_locations, so Alembic may not find the inbox's revisions in migrations/versions"
    assert warning in tree.generate("--configure", spec=STANDALONE)
    assert_every_command_warns(tree, warning)

    ini = tmp_path / "alembic.ini"
    ini.write_text(ini.read_text().replace("[alembic]\n", "[alembic]\nversion_locations = migrations/shared\n"))
    for revision in versions.glob("*.py"):
        revision.rename(shared / revision.name)
    assert "version_locations" not in tree.generate()
    tree.migrate(sqlite_url, "merge heads", "upgrade head")
    assert (count(sqlite_url, "inbox"), count(sqlite_url, "account")) == (0, 1)


@pytest.mark.parametrize(
    ("code", "warns"),
    [
        ("config.set_main_option('version_locations', folders)", True),
        ("config.set_section_option('alembic', 'version_locations', folders)", True),
        ("ScriptDirectory('db', version_locations=folders)", True),
        ("print(config.get_main_option('version_locations'), script.version_locations)", False),
        ("# Set version_locations in alembic.ini.", False),
    ],
)
def test_only_setting_version_locations_is_reported(tmp_path, code, warns):
    tree = repository(tmp_path, {"alembic.ini": INI.format("."), "db/env.py": f"{code}\n"})
    assert ("sets version_locations" in tree.generate(spec=STANDALONE)) == warns


def test_configure_edits_an_env_with_a_byte_order_mark(tmp_path, sqlite_url):
    tree = histories.application(tmp_path, sqlite_url)
    env = tmp_path / "migrations/env.py"
    env.write_text(env.read_text(), encoding="utf-8-sig", newline="\r\n")
    assert "`target_metadata=with_orders_inbox(target_metadata)`" in tree.generate(spec=STANDALONE)
    assert "update migrations/env.py" in tree.generate("--configure")
    assert env.read_bytes().startswith(b"\xef\xbb\xbffrom logging.config import fileConfig\r\n")
    assert tree.inboxgen("check").output == "orders.yaml: up to date\n"
    tree.migrate(sqlite_url)


def warnings(root, script, package="orders_inbox", parent=""):
    write(root, {"env.py": script})
    lock = Lock((f'package="{package}"', f'layout.parent_package="{parent}"', 'table.name="inbox"'))
    return format_notices(env_warnings(Repository(root), "env.py", lock))


@pytest.mark.parametrize(
    ("code", "expected"),
    [
        ("dict(include_name=lambda name: name in Base.metadata.tables)", HIDES),
        ("dict(include_name=lambda name: any(name == t.name for t in target_metadata.sorted_tables))", HIDES),
        ("OURS = set(target_metadata.tables)\noptions = {'include_name': lambda name: name in OURS}", HIDES),
        ("options['include_name'] = lambda name: any(name in m.tables for m in target_metadata)", HIDES),
        (f"target_metadata = with_inbox(Base.metadata)\n{HOOK}dict(include_name=include_name)", None),
        (HOOK, None),
        ("dict(include_name=lambda name: name == target_metadata.schema)", None),
        ("dict(include_name=lambda name: name not in Legacy.metadata.tables)", None),
        ("dict(include_name=lambda name: name == 'inbox' or name in target_metadata.tables)", None),
        ("dict(include_name=lambda name: any(name in m.tables for m in with_inbox(target_metadata)))", None),
        ("dict(include_object=lambda _, name: name in target_metadata.tables)", None),
        ("include_name(", None),
    ],
)
def test_only_a_harmful_hook_is_reported(tmp_path, code, expected):
    script = (
        "from orders_inbox.models import with_inbox\ntarget_metadata = Base.metadata\n"
        f"{code}\ncontext.configure(target_metadata=with_inbox(target_metadata))\n"
    )
    output = warnings(tmp_path, script)
    assert expected in output if expected else output == ""


def test_a_star_import_counts_as_used(tmp_path):
    configure = "context.configure(connection=connection, target_metadata=with_inbox(target_metadata))\n"
    assert warnings(tmp_path, f"from orders_inbox.models import *\n{configure}") == ""
    assert "does not use this import" in warnings(tmp_path, f"from orders_inbox.models import Marker\n{configure}")


def test_hook_may_hide_an_inbox_that_is_not_in_the_metadata(tmp_path):
    assert warnings(tmp_path, f"{ENV}# The hook excludes orders_inbox.\n") == ""


@pytest.mark.parametrize(
    ("package", "parent", "script", "suggested"),
    [
        ("src/shop/inbox", "src.shop", "from shop import db", ["shop.inbox"]),
        ("src/inbox", "src", "from shop.db import Base", ["inbox"]),
        ("src/shop/inbox", "shop", "import src.shop.db", ["src.shop.inbox"]),
        ("src/shop/inbox", "", "import shop.db", ["shop.inbox"]),
        ("src/shop/inbox", "src.shop", "from shop.inbox.models import Base, with_inbox", ["shop.inbox"]),
        ("src/shop/inbox", "src.shop", "import src.shop.db, src.shop.inbox.models", []),
        ("src/shop/inbox", "shop", "import logging, billing.inbox.models", []),
        ("src/inbox", "src", "import logging\nfrom alembic import context", []),
        ("src/shop/shop", "shop", "import shop.db, shop.shop.models", []),
        ("inbox", "", "from shop.db import Base", []),
    ],
)
def test_only_a_conflicting_import_is_reported(tmp_path, package, parent, script, suggested):
    root = tmp_path / "shop"  # A checkout often has the name of its package.
    modules = ("shop/__init__", "shop/db", "shop/logging", "logging", "alembic/__init__")
    write(root, {f"src/{module}.py": "" for module in modules})
    assert re.findall("`import_name: (.*?)`", warnings(root, script, package, parent)) == suggested
