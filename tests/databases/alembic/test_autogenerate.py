"""`new` warns when the user's next autogenerate would drop the inbox, and gives the fix for env.py."""

import json
import re
from pathlib import Path

import pytest
from sqlalchemy import URL

from inboxgen.diagnostics import Diagnostic
from inboxgen.repository.configure.edits import add_metadata
from inboxgen.repository.configure.env_metadata import missing_metadata
from inboxgen.repository.tree import Repository as Tree
from tests.support.alembic_projects import without_autogenerate_check, write, write_stock_environment
from tests.support.repositories import Repository

SPEC = "inbox: orders\nruntime: copy\ndialects: [sqlite]\nconsumers: [credit]\n"
SHOP = """
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column

class Base(DeclarativeBase):
    pass

class Account(Base):
    __tablename__ = "account"
    id: Mapped[int] = mapped_column(primary_key=True)
"""
IMPORT = "from orders_inbox.models import with_inbox as with_orders_inbox"


@pytest.fixture
def shop(tmp_path: Path, sqlite_url: URL) -> Repository:
    """Create a repository with its own model and Alembic environment."""
    write(tmp_path, {"shop.py": SHOP})
    write_stock_environment(tmp_path, "generic", sqlite_url)
    env = tmp_path / "migrations/env.py"
    env.write_text(env.read_text().replace("from orders_inbox.models import", "from shop import"))
    return Repository(tmp_path)


def autogenerate(repository: Repository, url: URL, name: str) -> str:
    """Run `alembic revision --autogenerate` and return the revision."""
    completed = repository.alembic(url, "upgrade head", f"revision --autogenerate -m {name}")
    assert completed.status == 0, completed.stderr
    (revision,) = repository.root.glob(f"migrations/versions/*_{name}.py")
    return revision.read_text()


def test_missing_metadata_is_reported_until_it_is_added(shop: Repository, sqlite_url: URL) -> None:
    made = shop.new(SPEC)
    assert made.code == 0, made.output
    assert (
        "`target_metadata=with_orders_inbox(target_metadata)`"
        in made.output.partition("Next:\n  1. ")[2].split("\n")[0]
    )
    assert "autogenerate would drop inbox," in shop.alembic(sqlite_url, "upgrade head", "check").stdout
    with without_autogenerate_check(shop.root):
        assert "drop_table('inbox')" in autogenerate(shop, sqlite_url, "unread")

    checked = shop.inboxgen("check", "--format", "json")
    assert checked.code == 1
    found, dropped = json.loads(checked.output)
    assert dropped["code"] == "S309"
    assert (found["code"], found["path"]) == ("S308", "migrations/env.py")
    env = shop.root / "migrations/env.py"
    script = env.read_text()
    assert "target_metadata=target_metadata" in script.split("\n")[found["line"] - 1]
    statement, argument, _ = re.findall("`(.*?)`", found["fix"])
    # The variable must remain a MetaData.
    script = script.replace(
        "target_metadata=target_metadata", f"{argument}, version_table_schema=target_metadata.schema"
    )
    env.write_text(f"{statement}\n{script}")
    (unread,) = shop.root.glob("migrations/versions/*_unread.py")
    unread.unlink()

    assert shop.inboxgen("check").output == "orders.yaml: up to date\n"
    assert "inbox" not in autogenerate(shop, sqlite_url, "read").replace("create inbox", "")
    assert shop.inboxgen("new", "orders.yaml").output == "orders.yaml: up to date\n"


def test_missing_metadata_is_reported_by_every_run(shop: Repository) -> None:
    shop.new(SPEC)
    again = shop.inboxgen("new", "orders.yaml")
    assert (again.code, again.output.startswith("orders.yaml: up to date\nNext:\n  1. in migrations/env.py:")) == (
        0,
        True,
    )
    env = shop.root / "migrations/env.py"
    env.write_text(env.read_text() + "# orders_inbox: its table is in shop.Base.metadata\n")
    assert shop.inboxgen("check").code == 0


def found(root: Path, text: str, *, separate_schema: bool = False) -> Diagnostic | None:
    write(root, {"migrations/env.py": text})
    return missing_metadata(Tree(root), "migrations", "orders_inbox", separate_schema=separate_schema)


@pytest.mark.parametrize(
    "given",
    ["None", "target_metadata", "metadata()", "(shop, stock)", "[base.metadata for base in bases]", "shop + stock"],
)
def test_fix_is_the_edit_that_configure_makes(tmp_path: Path, given: str) -> None:
    call = f"context.configure(target_metadata={given})"
    script = f"import shop  # my_orders_inbox2\r\ntarget_metadata = Base.metadata\n{call}\n"
    argument = f"target_metadata=with_orders_inbox({given})"
    finding = found(tmp_path, script)
    assert finding
    assert finding.fix == f"`{IMPORT}`, then pass `{argument}` to each `context.configure`"
    assert finding.source == call
    assert argument in add_metadata(script, "orders_inbox")


@pytest.mark.parametrize("text", ["target_metadata = {}\n", "run(get_metadata())\n", "if x:\n"])
def test_fix_names_context_configure_without_a_target_metadata_argument(tmp_path: Path, text: str) -> None:
    finding = found(tmp_path, text)
    assert finding
    assert IMPORT in finding.fix
    assert "context.configure" in finding.fix


def test_no_warning_for_a_schema_that_alembic_ignores(tmp_path: Path) -> None:
    assert found(tmp_path, "target_metadata = None\n", separate_schema=True) is None
    assert found(tmp_path, "target_metadata = None\nconfigure(include_schemas=True)\n", separate_schema=True)


def test_no_warning_without_a_script_directory(tmp_path: Path) -> None:
    assert missing_metadata(Tree(tmp_path), "migrations", "orders_inbox") is None


def test_configure_leaves_autogenerate_off_without_metadata(shop: Repository, sqlite_url: URL) -> None:
    env = shop.root / "migrations/env.py"
    env.write_text(env.read_text().replace("target_metadata = Base.metadata", "target_metadata = None"))
    assert shop.new(SPEC, "--configure").code == 0
    assert IMPORT in env.read_text()
    completed = shop.alembic(sqlite_url, "upgrade head", "revision --autogenerate")
    assert completed.status != 0
    assert "does not provide a MetaData" in completed.stderr

    env.write_text(env.read_text().replace("target_metadata = None", "target_metadata = []"))
    assert "op." not in autogenerate(shop, sqlite_url, "only")
