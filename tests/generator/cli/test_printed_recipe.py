"""The recipes that `new` prints and generates run the listeners of the application's sessionmaker."""

import ast
import re
import subprocess
import sys
from textwrap import dedent, indent

import pytest

from tests.support.releases import Tree
from tests.support.warm_start import warm

SPEC = """\
inbox: orders
transaction: caller
dialects: [sqlite]
migrations: none
key: {event_id: string(255)}
consumers: [credit]
"""
STANDALONE = "runtime: none\nextras: [service_session]\n"
# Each recipe runs twice, and the second delivery is a duplicate.
APPLICATION = """\
import asyncio

from sqlalchemy import create_engine, event, text
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from orders_inbox import *
from orders_inbox.models import Marker

engine = create_engine("sqlite:///shop.db")
Marker.metadata.create_all(engine)
with engine.begin() as connection:
    connection.execute(text("CREATE TABLE entry (name TEXT)"))
sync_sessions = sessionmaker(engine)
async_engine = create_async_engine("sqlite+aiosqlite:///shop.db")
async_sessions = async_sessionmaker(async_engine, sync_session_class=sync_sessions.class_)
SessionLocal = API_sessions

@event.listens_for(sync_sessions, "before_commit")
def audit(session):
    if session.info.pop("has_paid", False):
        session.execute(text("INSERT INTO entry VALUES ('audit')"))

async def your_code(session):
    await session.execute(text("INSERT INTO entry VALUES ('payment')"))
    session.info["has_paid"] = True
    await session.commit()

async def receive(key):
    async with SessionLocal() as session:
RECIPE

async def main():
    for copy in range(2):
        await receive(MessageKey(event_id="evt_1"))
    await async_engine.dispose()

asyncio.run(main())
with engine.connect() as connection:
    print(*connection.scalars(text("SELECT name FROM entry")))
"""
pytestmark = pytest.mark.parametrize("api", ["sync", "async"])


def code_blocks(text, margin):
    """Return each run of lines that are indented by at least `margin` spaces."""
    return [dedent(block) for block in re.findall(rf"(?m)(?:^ {{{margin}}}.*\n)+", f"{text}\n")]


def docstring_blocks(tree):
    return code_blocks(ast.get_docstring(ast.parse(tree.files()["orders_inbox/__init__.py"]), clean=False), 4)


def stored_entries(tree, api, recipe):
    program = APPLICATION.replace("API", api)
    if api == "sync":
        program = re.sub(r"async |await |asyncio\.run|.*\.dispose\(\)", "", program)
    program = program.replace("RECIPE", indent(recipe, " " * 8))
    done = subprocess.run([sys.executable, "-c", program], cwd=tree.root, env=warm(), capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (0, "")
    return done.stdout.split()


def test_the_printed_step(api, tmp_path):
    tree = Tree(tmp_path)
    (recipe,) = code_blocks(tree.generate(spec=f"{SPEC}{STANDALONE}api: {api}\n"), 7)
    assert stored_entries(tree, api, recipe) == ["payment", "audit"]


def test_the_docstring_of_a_standalone_package(api, tmp_path):
    tree = Tree(tmp_path)
    tree.generate(spec=f"{SPEC}{STANDALONE}api: {api}\n")
    (recipe,) = docstring_blocks(tree)
    assert stored_entries(tree, api, recipe) == ["payment", "audit"]


def test_the_docstring_with_the_runtime(api, tmp_path):
    tree = Tree(tmp_path)
    tree.generate(spec=f"{SPEC}runtime: copy\napi: {api}\n")
    block, service = docstring_blocks(tree)
    recipe = re.sub(r"(?m)^( +)\.\.\..*\n", lambda placeholder: indent(service, placeholder[1]), block)
    assert stored_entries(tree, api, recipe) == ["payment", "audit"]
