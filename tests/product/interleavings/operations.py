"""Operators who run the shop's commands, and the states in which they find a message."""

import time
from contextlib import contextmanager
from functools import cache

import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.support.queries import SECONDS_PER_DAY, ago
from inboxgen.spec import load
from inboxgen.targets.sql.purge import purge_scripts
from tests.product.interleavings.broker import MAX_REDELIVERIES, Copy
from tests.product.interleavings.shop import SPEC, Shop
from tests.product.interleavings.tables import EFFECTS
from tests.support.generated import packages_folder

_ROWS_AFTER_FAILURE = {}


class _EffectFound(Exception):
    """The operator has found the effect at the provider, and does not declare it missing."""


class OperatedShop(Shop):
    """The methods that return the work of an actor are named after that actor."""

    def __init__(self, database):
        super().__init__(database)
        self._database = database
        self._dispensable = []  # the messages that need not be applied

    def process(self, message, error=None):
        """Deliver a message until it is acknowledged, before the race begins."""
        copy = Copy(message, {"message_id": message.id})
        self.unacknowledged.append(copy)
        self.current.error = error
        for _ in range(MAX_REDELIVERIES):
            if copy in self.unacknowledged:
                self.deliver(self.engine, [copy])
        self.current.error = None
        assert copy not in self.unacknowledged

    def store_dead_letter(self, message, error=None):
        """Deliver a message that fails, and return the id of its dead letter. Later schedules only copy the rows."""
        identity = self._database, self.package, message, error
        if identity in _ROWS_AFTER_FAILURE:
            self._replace_rows(_ROWS_AFTER_FAILURE[identity])
            self.acknowledged.append(message)
        else:
            self.process(message, error)
            self.calls.clear()  # each scenario decides whether the failed call had an effect
            _ROWS_AFTER_FAILURE[identity] = {table: self.read(table) for table in (*self.tables.values(), EFFECTS)}
        (letter,) = _ROWS_AFTER_FAILURE[identity][self.tables["shop_dead_letters"]]
        return str(letter.id)

    def give_up(self, message):
        """Accept that the message is never applied, as an operator who drops it does."""
        self._dispensable.append(message)

    def age(self):
        """Make the markers older than the retention period, and the dead letters younger."""
        inbox, letters = self.tables["inbox"], self.tables["shop_dead_letters"]
        marked_at, failed_at = (ago(self.engine.name, days * SECONDS_PER_DAY) for days in (8, 5))
        with self.engine.begin() as connection:
            connection.execute(inbox.update().values(received_at=marked_at))
            connection.execute(inbox.update().where(inbox.c.state == "done").values(processed_at=marked_at))
            connection.execute(letters.update().values(first_at=failed_at, last_at=failed_at))

    def process_long_ago(self, message):
        """Leave an expired marker. Its message may be skipped as a duplicate, or be applied once more."""
        self.process(message)
        self.age()
        self.give_up(message)
        self.calls.clear()
        with self.engine.begin() as connection:
            connection.execute(EFFECTS.delete())

    def check(self):
        self.redeliver()
        self.acknowledged = [message for message in self.acknowledged if message not in self._dispensable]
        super().check()

    def parse(self, arguments):
        return _parser_of(self.module("__main__").COMMAND_LINE).parse_args(arguments)

    def operator(self, *arguments, error=None):
        """Run a command on the actor's engine. The handlers that it calls raise `error` after their effect."""
        command_line = self.module("__main__").COMMAND_LINE
        options = self.parse(arguments)
        command = command_line.commands[options.command]

        def work(actor):
            self.current.actor, self.current.error = actor, error
            sessions = sessionmaker(actor.engine)
            with self._giving_up_on_faults():
                if isinstance(command, self.module("_core.cli.command").TransactionCommand):
                    in_transaction = self.module("_core.consume.own_work_sync").in_transaction
                    in_transaction(command_line.connector.inbox, sessions, lambda link: command.run(link, options))
                else:
                    command.run(sessions, options)

        return work

    def careful_operator(self, *arguments, error=None):
        """Run a command that declares an external effect missing, provided that this is true when it begins."""
        run_command = self.operator(*arguments, error=error)
        has_begun = False

        def ask_provider(connection, cursor, statement, *_):
            nonlocal has_begun
            if has_begun or not statement.endswith(" AS now"):  # the command begins by reading the clock
                return
            has_begun = True
            if self.calls:
                raise _EffectFound
            if self.engine.name == "sqlite":
                time.sleep(0.002)  # its clock cannot order events within a millisecond

        def work(actor):
            sa.event.listen(actor.engine, "after_cursor_execute", ask_provider)
            try:
                run_command(actor)
            except _EffectFound:
                pass
            finally:
                sa.event.remove(actor.engine, "after_cursor_execute", ask_provider)

        return work

    def scheduler(self):
        """Run purge.sql. On a server, the whole script is one step."""
        statement = _install_purge_script(self._database)

        def work(actor):
            with self._giving_up_on_faults(), actor.engine.connect() as connection:
                if self.engine.name == "postgresql":
                    connection.execution_options(isolation_level="AUTOCOMMIT")
                    connection.exec_driver_sql("SET default_transaction_isolation = 'read committed'")
                connection.exec_driver_sql(statement, execution_options={"no_parameters": True})
                if self.engine.name == "sqlite":
                    connection.commit()

        return work

    def clock(self):
        """End the leases."""

        def work(actor):
            with self._giving_up_on_faults():
                self.expire_leases(actor.engine)

        return work

    def _replace_rows(self, rows_by_table):
        with self.engine.begin() as connection:
            for table, rows in rows_by_table.items():
                if rows:
                    connection.execute(table.delete())
                    connection.execute(table.insert(), [row._asdict() for row in rows])

    @contextmanager
    def _giving_up_on_faults(self):
        """A command may report a conflict or a lost connection, and leave the retry to its operator."""
        try:
            yield
        except sa.exc.DBAPIError as error:
            fault = self.package.runtime.INBOX.classifier.diagnose(error)
            if fault.name not in ("RETRY", "LOCK_WAIT") and not error.connection_invalidated:
                raise


@cache
def _parser_of(command_line):
    return command_line.parser()


@cache
def _purge_scripts():
    path = packages_folder() / "operated_shop.yaml"
    path.write_text(SPEC, encoding="utf-8")
    return {file.path.split("/")[-2]: file.text for file in purge_scripts(load(path))}


@cache
def _install_purge_script(database):
    """Return the statement that purges."""
    script = _purge_scripts()[database.name]
    if database.name == "postgresql":
        return script[script.index("DO $purge$") :]
    if database.name == "sqlite":
        return script[script.index("DELETE FROM") : script.index("SELECT changes()")]
    procedure = script[script.index("CREATE PROCEDURE") : script.rindex("//")]
    with database.engine.begin() as connection:
        connection.exec_driver_sql(procedure, execution_options={"no_parameters": True})
    return "CALL purge_shop()"
