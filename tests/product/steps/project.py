"""A user's project: an application with its own data and revisions, a deployed inbox, and processed messages."""

import os
import shutil
from copy import deepcopy
from pathlib import Path
from tempfile import mkdtemp
from typing import NamedTuple

import yaml
from sqlalchemy import NullPool, create_engine, inspect

from tests.generator.repository.histories import add_revision, add_table, application, revisions
from tests.product.steps.application import HANDLER, TENANT, deliver, evaluate
from tests.support.forks import call
from tests.support.printed import run_command
from tests.support.repositories import count, execute, value
from tests.support.warm_start import warm

OLD_MESSAGE = (TENANT, "old")
RUNTIMES = {"standalone": {"runtime": "none"}, "runtime": {"runtime": "copy"}}
LONG_AGO = "2020-01-01 00:00:00"


class Release(NamedTuple):
    """A copy of the generated package, and what the application's code calls and passes."""

    folder: Path
    consumers: list[str]
    key_fields: list[str]


class Project:
    """The repository, its database and the release that is running. At first, nothing is migrated."""

    def __init__(self, folder, url, settings):
        self.url = url
        self.url_text = url.render_as_string(hide_password=False)
        # A test can replace these with the URLs of restricted users.
        self.consumer_url = url
        self.operator_url = url
        self.spec = {
            "inbox": "orders",
            "runtime": "copy",
            "dialects": [url.get_backend_name()],
            "key": {"message_id": "string(40)"},
            "consumers": ["credit", "email"],
            **settings,
        }
        self.tree = application(folder / "shop", url)
        self.root = self.tree.root

        # What the application's code calls and passes. It takes effect with the next deployment.
        self.consumers = []
        self.key_fields = ["message_id"]
        self._releases = []
        self.is_running = False
        self._new_messages = 0
        self._processed = 0

        add_table(self.tree, "account")
        self._own_tables = ["account"]
        add_revision(self.tree, "op.execute('CREATE TABLE effect (consumer VARCHAR(40), message VARCHAR(200))')")

    def generate_inbox(self):
        """Generate the inbox and write the code that uses it."""
        self.generate("--configure")
        self.consumers = list(self.spec["consumers"])
        for consumer in self.consumers:
            self.write_handler(f"orders_inbox/handlers/{consumer}.py")

    def add_inbox(self):
        """Generate the inbox, add a revision after it, deploy both, and process the old message."""
        self.generate_inbox()
        self.add_own_table("invoice")
        self.run("alembic upgrade head")
        self.deploy()
        assert self.deliver(OLD_MESSAGE) == [self.everywhere("PROCESSED")]

    def add_own_table(self, name):
        """Write a revision for a table whose row must survive."""
        add_table(self.tree, name)
        self._own_tables.append(name)

    def edit(self, settings):
        self.spec |= deepcopy(settings)

    def new(self, *options):
        """Run `inboxgen new`, which may reject the spec."""
        return self.tree.new(yaml.safe_dump(self.spec, sort_keys=False), *options)

    def generate(self, *options):
        answer = self.new(*options)
        assert answer.code == 0, answer.output
        return answer.output

    def write_handler(self, path):
        handler = self.root / path
        assert handler.exists(), path
        handler.write_text(HANDLER.format(consumer=handler.stem))

    def run(self, command, **variables):
        """Run a command in the repository. It must succeed."""
        if not command.startswith("inboxgen "):  # which runs in this process only if it needs no variable
            variables["DATABASE_URL"] = self.url_text
        if command.startswith("python -m "):
            variables = warm(os.environ | variables)
        return run_command(command, cwd=self.root, env=variables)

    def deploy(self):
        """Replace the running release with a copy of the repository's code."""
        folder = Path(mkdtemp(prefix="release-", dir=self.root.parent))
        shutil.copytree(self.root / "orders_inbox", folder / "orders_inbox")
        self._releases.append(Release(folder, list(self.consumers), list(self.key_fields)))
        self.is_running = True

    def roll_back(self):
        """Deploy the previous release again."""
        self._releases.pop()

    def stop(self):
        self.is_running = False

    @property
    def running_consumers(self):
        return self._releases[-1].consumers if self.is_running else []

    @property
    def running_key_fields(self):
        return self._releases[-1].key_fields

    def everywhere(self, outcome):
        """Return the outcomes of a message for which each running consumer reports `outcome`."""
        return dict.fromkeys(self.running_consumers, outcome)

    def deliver(self, *messages):
        """Deliver messages to the running release, and return the outcomes of each, by consumer."""
        outcomes = call(deliver, self.consumer_url, *self._releases[-1], messages)
        self._processed += sum(list(by_consumer.values()).count("PROCESSED") for by_consumer in outcomes)
        return outcomes

    def new_message(self):
        self._new_messages += 1
        return TENANT, f"new-{self._new_messages}"

    def evaluate(self, expression):
        call(evaluate, self.consumer_url, self._releases[-1].folder, expression)

    def grant(self, statements):
        """Run GRANT statements as the owner, with the project's users in place of the placeholders."""
        urls = {"consumer_user": self.consumer_url, "operator_user": self.operator_url, "relay_user": self.url}
        for statement in statements:
            grant, _, placeholder = statement.removesuffix(";").rpartition(" ")
            if urls[placeholder] != self.url:  # The owner has every privilege.
                execute(self.url, f"{grant} {urls[placeholder].username}")

    def maintain(self, arguments):
        """Run a command of the running release as the operator. It must succeed."""
        variables = warm(os.environ | {"DATABASE_URL": self.operator_url.render_as_string(hide_password=False)})
        return run_command(f"python -m orders_inbox {arguments}", cwd=self._releases[-1].folder, env=variables)

    def has_table(self, name):
        """Return whether a table or view has that name."""
        return inspect(create_engine(self.url, poolclass=NullPool)).has_table(name)

    def age_markers(self, where, table="inbox"):
        """Let more than a retention period pass for some markers."""
        times = f"received_at = '{LONG_AGO}', processed_at = '{LONG_AGO}'"
        execute(self.url, f"UPDATE {table} SET {times} WHERE {where}")

    def database_revision(self):
        return value(self.url, "SELECT version_num FROM alembic_version")

    def assert_data_intact(self):
        """Check the user's rows, and that each processed delivery took effect exactly once."""
        assert {table: count(self.url, table) for table in self._own_tables} == dict.fromkeys(self._own_tables, 1)
        assert count(self.url, "effect") == self._processed
        assert count(self.url, "(SELECT DISTINCT consumer, message FROM effect) AS once") == self._processed

    def assert_up_to_date(self):
        """Check that the files match the spec, and that the database has every revision."""
        self.run("inboxgen check")
        parents = {parent for revision in revisions(self.tree).values() for parent in revision.parents}
        assert {self.database_revision()} == set(revisions(self.tree)) - parents

    def assert_works(self):
        """Check the data, that the old message is a duplicate, and that a new message is processed."""
        old, new = self.deliver(OLD_MESSAGE, self.new_message())
        assert (old, new) == (self.everywhere("DUPLICATE"), self.everywhere("PROCESSED"))
        self.assert_data_intact()
