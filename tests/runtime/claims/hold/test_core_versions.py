"""Cores that share different things never run in one process, in either order of import."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
import sqlalchemy as sa

from tests.runtime.claims.hold.packages import package
from tests.support.generated import environment
from tests.support.releases import Tree, recorded
from tests.support.warm_start import warm

WITHOUT_VERSION = recorded("0.23", "standalone_batch")
# Imports the packages in its arguments, claims a message with each, and prints the results.
PROGRAM = """
import importlib, sys
import sqlalchemy as sa, sqlalchemy.orm

engine = sa.create_engine("sqlite:///shop.db")
inboxes = []
for name in sys.argv[1:]:
    try:
        inboxes.append(importlib.import_module(name))
    except RuntimeError as error:
        print("import:", error)
for inbox in inboxes:
    inbox.Marker.metadata.create_all(engine)
    try:
        with sa.orm.Session(engine) as session, session.begin():
            print(inbox.claim_credit(session, inbox.MessageKey(message_id=inbox.__name__)))
    except Exception as error:
        print(f"{inbox.classify(error).name}:", error)
"""
ADVICE = "Run `inboxgen regenerate` for all of them"


def run(folder, *packages):
    """Return what the program printed, and the packages whose claims are stored."""
    command = [sys.executable, "-c", PROGRAM, *packages]
    lines = subprocess.check_output(command, env=warm(environment()), text=True, cwd=folder).splitlines()
    with sa.create_engine(f"sqlite:///{folder}/shop.db", poolclass=sa.NullPool).connect() as connection:
        return lines, connection.exec_driver_sql("SELECT message_id FROM inbox ORDER BY id").scalars().all()


@pytest.fixture
def current(runtime):
    return package(runtime, "caller").__name__


@pytest.fixture
def older(tmp_path):
    return Tree.copy_of(WITHOUT_VERSION, tmp_path)


def test_the_import_fails_after_a_core_without_a_version(older, current):
    (error, result), stored = run(older.root, "orders_inbox", current)
    assert error.startswith(f"import: {current} and another inbox") and ADVICE in error
    assert (result, stored) == ("True", ["orders_inbox"])


def test_a_later_core_without_a_version_claims_nothing_until_it_is_regenerated(older, current):
    (result, error), stored = run(older.root, current, "orders_inbox")
    assert error.endswith("has no attribute 'is_inherited'")
    assert (result, stored) == ("True", [current])

    assert older.inboxgen("regenerate").code == 0
    assert run(older.root, current, "orders_inbox") == (["False", "True"], [current, "orders_inbox"])


@pytest.mark.parametrize("is_first", [True, False])
@pytest.mark.parametrize("tree", ["standalone_batch", "caller"], ids=["standalone", "with the runtime"])
def test_a_core_whose_hold_reports_no_statements_cannot_share_the_process(tmp_path, current, tree, is_first):
    older = Tree.copy_of(recorded("0.24", tree), tmp_path)
    first, second = ("orders_inbox", current) if is_first else (current, "orders_inbox")
    (error, result), stored = run(older.root, first, second)
    assert error.startswith(f"import: {second} and another inbox") and ADVICE in error
    assert (result, stored) == ("True", [first])


@pytest.mark.parametrize("is_first", [True, False])
def test_the_second_of_two_versions_fails_at_its_import(tmp_path, current, is_first):
    folder = Path(sys.modules[current].__file__).parent
    later = shutil.copytree(folder, tmp_path / "later")
    (module,) = later.rglob("shared_state.py")
    module.write_text(re.sub(r"(?m)^VERSION = ", "VERSION = 1 + ", module.read_text()))
    first, second = ("later", current) if is_first else (current, "later")
    (error, result), stored = run(tmp_path, first, second)
    assert error.startswith(f"import: {second} and another inbox")
    assert (result, stored) == ("True", [first])
