"""Generate and import the successive releases of one inbox."""

import contextlib
import importlib.util
import shutil
import sys
from argparse import Namespace
from datetime import timedelta
from functools import cache
from typing import NamedTuple

from alembic.config import Config
from alembic.runtime.environment import EnvironmentContext
from alembic.script import ScriptDirectory

from inboxgen.cli import run
from tests.support.shared_folders import shared_folder
from tests.support.trees import generate

SPEC = """
inbox: shop
dialects: [postgresql, mariadb, sqlite]
broker: {kind: azure-service-bus, client: azure-servicebus, lock_duration: 5m}
dead_letters: {max_failures: 2}
key: KEY
retention: RETENTION
messages:
  Paid: {payment: string, account: string, cents: int, trace: TRACE}
consumers:
  ledger: {handles: Paid, fingerprint: [cents], batch: each}
  balance: {handles: Paid, ignore_older: {entity: account, version: cents, carries: state}}
  card: {handles: Paid, fingerprint: [cents], effect: external, lease: 10m, on_unknown: retry, idempotency_window: 24h}
  mail: {handles: Paid, effect: external, lease: 10m, on_unknown: park}
  sms: {handles: Paid, effect: external, lease: 10m, on_unknown: fail}
"""
SOURCE = "shop"


class Release(NamedTuple):
    """The parts of the spec that change between releases."""

    has_source: bool
    retention: timedelta
    requires_trace: bool
    is_settled: bool = False  # the old key has been dropped

    def spec(self):
        source = f", source: {{type: ascii(40), backfill: {SOURCE}}}" if self.has_source else ""
        spec = SPEC.replace("KEY", f"{{message_id: uuid{source}}}")
        spec = spec.replace("RETENTION", f"{self.retention.days}d")
        return spec.replace("TRACE", "int" if self.requires_trace else '"int?"')


RELEASES = (
    Release(has_source=False, retention=timedelta(days=7), requires_trace=True),
    Release(has_source=True, retention=timedelta(days=7), requires_trace=True),
    Release(has_source=True, retention=timedelta(days=7), requires_trace=True, is_settled=True),
    Release(has_source=True, retention=timedelta(days=30), requires_trace=False, is_settled=True),
)


def import_module(release, name):
    """Import a module of a release's package."""
    return importlib.import_module(f"{_import_package(release)}.{name}")


def migrate(release, engine):
    """Apply all of a release's revisions."""
    with engine.connect() as connection:
        upgrade(connection, _load_revisions(release), "head", ["settle_inbox=inbox"])


def upgrade(connection, scripts, target, x_arguments=()):
    """Run `alembic upgrade` without env.py, which imports the package by a name that all releases share."""

    def find_steps(current, context):
        return scripts._upgrade_revs(target, current)

    with EnvironmentContext(Config(cmd_opts=Namespace(x=x_arguments)), scripts, fn=find_steps) as context:
        context.configure(connection=connection)
        with context.begin_transaction():
            context.run_migrations()


def import_as(name, tree, package="shop_inbox"):
    """Import a tree's package under another name, so that several releases can be loaded at once."""
    spec = importlib.util.spec_from_file_location(name, tree / package / "__init__.py")
    sys.modules[name] = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(sys.modules[name])


@cache
def _load_revisions(release):
    return ScriptDirectory(str(_find_tree(release) / "migrations"))


@cache
def _import_package(release):
    name = f"lifecycle_release_{RELEASES.index(release)}"
    import_as(name, _find_tree(release))
    command_line = importlib.import_module(f"{name}.__main__").COMMAND_LINE
    command_line.parser = cache(command_line.parser)  # building it takes longer than most commands
    return name


def _find_tree(release):
    return shared_folder("lifecycle", _generate_trees) / str(RELEASES.index(release))


def _generate_trees(folder):
    generate(RELEASES[0].spec().encode(), "shop.yaml", folder / "0")
    for number, release in enumerate(RELEASES[1:], start=1):
        tree = shutil.copytree(folder / str(number - 1), folder / str(number))
        (tree / "shop.yaml").write_text(release.spec(), encoding="utf-8")
        with contextlib.chdir(tree):
            settles = release.is_settled and not RELEASES[number - 1].is_settled
            assert run(["new", "shop.yaml", *(["--settled"] if settles else [])]) == 0
