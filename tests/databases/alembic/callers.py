"""Programs that pass their own database to Alembic, while DATABASE_URL names another."""

from tests.support.alembic_projects import run_python

DEVELOPMENT = {"DATABASE_URL": "sqlite:///development.db"}
PROGRAM = """\
import logging
import sys
from argparse import Namespace

from alembic import command
from alembic.config import Config
from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import create_async_engine

url = sys.argv[1]
config = Config("alembic.ini")
"""
UPGRADE = "command.upgrade(config, 'head')"
SET_URL = f"config.set_main_option('sqlalchemy.url', url.replace('%', '%%'))\n{UPGRADE}"
PASS = "config.attributes['connection'] ="
AFTER_CURRENT = f"""\
with create_engine(url).connect() as connection:
    {PASS} connection
    command.current(config)
    {UPGRADE}
"""
CALLS = {
    "url": SET_URL,
    "url with cmd_opts": f"config.cmd_opts = Namespace(x=[])\n{SET_URL}",
    "url without a file": f"config = Config()\nconfig.set_main_option('script_location', 'migrations')\n{SET_URL}",
    "engine": f"{PASS} create_engine(url)\n{UPGRADE}",
    "connection": f"with create_engine(url).connect() as connection:\n    {PASS} connection\n    {UPGRADE}",
    "connection after current": AFTER_CURRENT,
    "transaction": f"with create_engine(url).begin() as connection:\n    {PASS} connection\n    {UPGRADE}",
}
# The second command runs in another event loop.
ASYNC_ENGINE = f"{PASS} create_async_engine(url)\n{UPGRADE}\ncommand.check(config)"


def call(tree, program, url="sqlite:///test.db", env=DEVELOPMENT):
    result = run_python(tree.root, PROGRAM + program, [url], env)
    assert result.status == 0, result.stdout + result.stderr
    return result


def databases(tree):
    return [path.name for path in tree.root.glob("*.db")]
