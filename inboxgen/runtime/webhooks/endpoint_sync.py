# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Turns a verified request into a delivery, and its outcome into a reply."""

from collections.abc import Callable, Iterable, Mapping
from typing import NamedTuple

from ..claims.errors import AtomicityError
from ..consume.restart_sync import allowing_restart
from ..decoding.delivery import Delivery
from ..decoding.envelope import Envelope, Origin
from ..deliveries.decisions import Decision
from ..deliveries.dispatcher_sync import Dispatcher
from ..inbox.definition import InboxDefinition
from ..sessions.factories_sync import Factory
from ..support.text import describe
from .outages import OutageMemory
from .queue.intake_sync import Intake
from .replies import Reply, reply_for, retry_after, too_large
from .requests import AmbiguousId, Request
from .settings import WebhookSettings
from .tables_sync import check_tables
from .tenancy_sync import RouteTenancy

_MISCONFIGURED_RETRY_SECONDS = 60
_UNSTORED_RETRY_SECONDS = 5


class WiringChecks(NamedTuple):
    """The checks of the generated wiring.py. They raise AtomicityError."""

    check_all: Callable[[], None]
    check_handlers: Callable[[Iterable[str]], None]


class Endpoint:
    """Receives the events of all consumers.

    Args:
        properties: Returns the values that a delivery gets in addition to the headers.
        outages: The memory of an inbox that has a dead-letter table.
        wiring: The checks to run, if the spec has `app`.
        intake: Stores the requests, if a worker runs the handlers.
        tenancy: Notes the route's tenant, if a worker or a replay could lack it.
    """

    def __init__(
        self,
        inbox: InboxDefinition,
        dispatcher: Dispatcher,
        settings: WebhookSettings,
        sessions: Factory,
        *,
        properties: Callable[[Request], Mapping[str, object]] | None = None,
        outages: OutageMemory | None = None,
        wiring: WiringChecks | None = None,
        intake: Intake | None = None,
        tenancy: RouteTenancy | None = None,
    ) -> None:
        self.settings = settings
        self._log = settings.log
        self._inbox = inbox
        self._dispatcher = dispatcher
        self._sessions = sessions
        self._properties = properties
        self._outages = outages
        self._wiring = wiring
        self._intake = intake
        self._tenancy = tenancy
        self._checked_consumers: set[str] = set()

    def check_at_startup(self) -> None:
        """Log a missing table. Raise AtomicityError for a mistake in the wiring."""
        # The wiring checks have no time limit, so they need a database that responds.
        if not self.check_tables() or self._wiring is None:
            return
        try:
            self._wiring.check_all()
        except AtomicityError:
            raise
        except Exception as error:  # An outage must not stop the whole application.
            self._log.warning("skipping the startup checks: %s", describe(error))

    def check_tables(self) -> bool:
        """Log a missing table. Return False if the database did not respond in time."""
        return check_tables(self._inbox, self._sessions, self._log)

    def receive(self, request: Request) -> Reply:
        """Process a request."""
        consumer = request.consumer
        if self.settings.handshake and (reply := self.settings.handshake(request)):
            return reply
        if not self._has_usable_handler(consumer):
            return retry_after(_MISCONFIGURED_RETRY_SECONDS)
        try:
            delivery = self._delivery_of(request)
        except AmbiguousId as error:  # A wrong guess would drop events as duplicates.
            self._log.error("%s: responding with 503: %s", consumer, error)
            return retry_after(_MISCONFIGURED_RETRY_SECONDS)
        if reason := self.settings.exceeded_limit(delivery):
            return too_large(self._log, consumer, reason)
        try:
            if self._tenancy:
                delivery = self._tenancy.add_to(self._sessions, delivery)
        except Exception as error:  # The factory is the application's code.
            self._log.error(
                "%s: responding with 503, because the request cannot be stored: %s",
                consumer,
                describe(error),
            )
            return retry_after(_UNSTORED_RETRY_SECONDS)
        if self._intake:
            if self._intake.store(self._sessions, consumer, delivery):
                return Reply(self.settings.success_status)
            return retry_after(_UNSTORED_RETRY_SECONDS)
        decision = self._handle(consumer, delivery)
        return reply_for(
            decision,
            success_status=self.settings.success_status,
            stores_dead_letters=self.settings.deliveries.has_table,
        )

    def _has_usable_handler(self, consumer: str) -> bool:
        """Check the handler on first use, so that a mistake dead-letters nothing."""
        if self._wiring and consumer not in self._checked_consumers:
            try:
                self._wiring.check_handlers([consumer])
            except AtomicityError as error:
                self._log.error("%s: responding with 503: %s", consumer, error)
                return False
            self._checked_consumers.add(consumer)
        return True

    def _delivery_of(self, request: Request) -> Delivery:
        values: dict[str, object] = dict(request.headers)
        if self._properties:
            values.update(self._properties(request))
        origin = Origin(request.consumer)
        envelope = Envelope(
            request.body, request.header_pairs, request.parameters, origin=origin
        )
        # Any request may be the retry of one that crashed the server. Only the
        # dead-letter table can tell.
        lost = 1 if self.settings.deliveries.has_table else 0
        return Delivery.of(envelope, values, lost)

    def _handle(self, consumer: str, delivery: Delivery) -> Decision:
        if self._outages:
            delivery = self._outages.restore(consumer, delivery)
        with allowing_restart():
            decision = self._dispatcher.handle(self._sessions, consumer, delivery)
        if self._outages:
            self._outages.record(consumer, delivery, decision)
        return decision
