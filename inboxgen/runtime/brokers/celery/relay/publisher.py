"""Publishes the outbox's messages as Celery tasks."""

from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from logging import Logger
from time import monotonic
from typing import Any

from ....deliveries.decisions import Unreachable, Unusable
from ....outbox.message import CONFIRM_SECONDS, OutgoingMessage
from ....outbox.reasons import REJECTED
from ....support.text import describe
from ...rabbitmq.relay.alarm import HEARTBEAT_SECONDS, Alarm
from .py_amqp_internals import AlarmWatcher

_TRANSPORT_OPTIONS = {
    "max_retries": 0,  # the relay connects again
    # For RabbitMQ:
    "confirm_publish": True,
    "heartbeat": HEARTBEAT_SECONDS,
    "read_timeout": CONFIRM_SECONDS,
    "write_timeout": CONFIRM_SECONDS,
    # For Redis:
    "socket_connect_timeout": CONFIRM_SECONDS,
    "socket_timeout": CONFIRM_SECONDS,
}
_CHECK_SECONDS = 1
_UNKNOWN_TASK = (
    "outbox.celery_app lacks this task, so its worker would discard it. Register the "
    "task, or add it to task_routes if another service has it"
)
# Celery and its libraries have no type annotations.
py_amqp: Any = import_module("amqp")
amqp_errors: Any = import_module("amqp.exceptions")
celery_tasks: Any = import_module("celery.app.task")


class CeleryPublisher:
    """Sends the task that a message's destination names, with the message's id.

    `url` replaces the broker URL of `app`. `log` gets a warning about each alarm of
    RabbitMQ.
    """

    is_serial = True

    def __init__(self, url: str | None, app: Any, log: Logger | None = None) -> None:
        if not url and not app.conf.broker_write_url:
            raise Unusable("the Celery app has no broker_url. Set it, or pass --broker")
        self._url = url
        self._app = app
        self._log = log
        self._connection: Any = None
        self._alarm = Alarm(log)
        self._watcher: AlarmWatcher | None = None
        self._next_check = 0.0
        self._reserved_headers = _reserved_headers(app)

    @property
    def blocked(self) -> str | None:
        """The reason, while an alarm of RabbitMQ blocks the connection."""
        return self._alarm.reason

    def open(self) -> None:
        """Connect if necessary, or raise Unusable."""
        if self._connection is not None and monotonic() >= self._next_check:
            self._discard_connection_if_lost()
        if self._connection is not None:
            return
        try:
            self._connection = self._app.connection_for_write(
                self._url, transport_options=_TRANSPORT_OPTIONS
            )
        except (KeyError, ValueError):  # the error's text may contain the password
            raise Unusable("the broker URL is not valid for Celery") from None
        try:
            failover_urls = len(self._connection.alt)
            self._connection.ensure_connection(max_retries=failover_urls)
        except Exception as error:
            self._discard_connection()
            reason = describe(error)
            raise Unreachable(f"cannot connect to Celery's broker: {reason}") from None
        self._next_check = monotonic() + _CHECK_SECONDS
        client = self._connection.connection
        if isinstance(client, py_amqp.Connection):
            try:
                self._watcher = AlarmWatcher(client, self._alarm)
            except Unusable:
                self._discard_connection()  # or the next call would use it unwatched
                raise

    def send(self, wave: Sequence[OutgoingMessage]) -> list[str | None]:
        """Send only the first message, since Celery waits for each confirmation."""
        self.open()
        try:
            self._send_task(wave[0])
        except Exception as error:
            # A late confirmation must not be taken for that of the next task.
            self._discard_connection()
            cause = error.__cause__ or error  # Celery wraps some of the client's errors
            is_rejected = isinstance(cause, amqp_errors.MessageNacked)
            return [REJECTED if is_rejected else describe(cause)]
        return [None]

    def close(self) -> None:
        """Disconnect."""
        if self._connection is not None and self.blocked is None:
            with suppress(Exception):  # every task has been confirmed already
                self._connection.release()
        self._discard_connection()

    def _discard_connection_if_lost(self) -> None:
        """Notice an outage even if there is nothing to send."""
        self._next_check = monotonic() + _CHECK_SECONDS
        try:
            if self._watcher is not None:
                self._watcher.check()
            elif self._connection.transport.driver_type == "redis":
                self._connection.default_channel.client.ping()
        except Exception:  # connecting again reports the cause, if it lasts
            self._discard_connection()

    def _discard_connection(self) -> None:
        """Disconnect without waiting for the broker."""
        if self._connection is not None:
            with suppress(Exception):
                self._connection.collect()
        self._connection = None
        self._watcher = None
        self._alarm = Alarm(self._log)

    def _send_task(self, message: OutgoingMessage) -> None:
        headers = {
            name: value
            for name, value in message.headers.items()
            if name not in self._reserved_headers
        }
        options = {
            "kwargs": message.fields(),
            "task_id": message.id,
            # The relay must not subscribe to results. Clearing the header leaves it to
            # the task's own setting whether the worker stores one.
            "ignore_result": True,
            "headers": {**headers, "ignore_result": None},
            "connection": self._connection,
            "mandatory": True,
            "retry": False,
            "timeout": CONFIRM_SECONDS,
        }
        if message.to in self._app.tasks:
            self._app.tasks[message.to].apply_async(**options)
        elif self._may_be_elsewhere(message):
            self._app.send_task(message.to, **options)
        else:
            raise LookupError(_UNKNOWN_TASK)

    def _may_be_elsewhere(self, message: OutgoingMessage) -> bool:
        """Return whether the app only serves to send tasks, or routes this one."""
        if all(name.startswith("celery.") for name in self._app.tasks):  # built in
            return True
        router = self._app.amqp.router
        return router.lookup_route(message.to, (), message.fields(), {}) is not None


def _reserved_headers(app: Any) -> set[str]:
    """Return the headers that would change what a worker runs, such as `task`."""
    protocol = app.amqp.as_task_v2("id", "name").headers
    # A worker also copies each header to the request's attribute of the same name.
    return {*protocol, *dir(celery_tasks.Context), "compression"}
