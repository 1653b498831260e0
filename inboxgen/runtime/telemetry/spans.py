"""Continues each message's trace, following OpenTelemetry's messaging conventions."""

from collections.abc import Generator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from importlib import import_module
from logging import Logger
from typing import Any, NamedTuple

from ..decoding.delivery import Delivery
from ..support.text import as_text, printable

# The brokers that have another name in the conventions.
_SYSTEMS = {"sqs": "aws_sqs", "azure-service-bus": "servicebus"}


class _Scope(NamedTuple):
    """The span that is open for a message or a batch."""

    consumer: str
    span: Any
    outer_span: Any  # the application's, such as that of a webhook's request
    members: Mapping[int, Sequence[Delivery]]  # of a batch, by the message's id()


class Spans:
    """The `process` spans of one inbox. Consumers have their stored names."""

    def __init__(self, name: str, broker: str | None, log: Logger) -> None:
        self._trace: Any = import_module("opentelemetry.trace")
        self._context: Any = import_module("opentelemetry.context")
        self._tracer = self._trace.get_tracer(name)
        self._system = _SYSTEMS.get(broker, broker) if broker else None
        self._log = log
        self._scope: ContextVar[_Scope | None] = ContextVar("scope", default=None)

    def message(
        self, consumer: str, delivery: Delivery
    ) -> AbstractContextManager[None]:
        """Run a block in the trace of a message, with its baggage."""
        outer_span = self._trace.get_current_span()
        outer = outer_span.get_span_context()
        context = self._extract(delivery, self._context.get_current())
        sender = self._trace.get_current_span(context).get_span_context()
        linked = [] if sender == outer else [sender]
        if sender.trace_id == outer.trace_id:
            # An instrumented framework has already continued the trace.
            context = self._trace.set_span_in_context(outer_span, context)
        else:
            linked.append(outer)
        return self._process(consumer, context, linked, _attributes_of(delivery), {})

    def batch(
        self, consumer: str, messages: Sequence[tuple[object, Delivery]]
    ) -> AbstractContextManager[None]:
        """Run a block in a span that links to each message. A span has one parent."""
        senders: list[Any] = []
        members: dict[int, list[Delivery]] = {}
        for message, delivery in messages:
            context = self._extract(delivery, self._context.Context())
            senders.append(self._trace.get_current_span(context).get_span_context())
            members.setdefault(id(message), []).append(delivery)
        attributes = {"messaging.batch.message_count": len(messages)}
        context = self._context.get_current()
        return self._process(consumer, context, senders, attributes, members)

    def member(self, message: object) -> AbstractContextManager[None]:
        """Run a block in the trace of one message of the current batch."""
        if scope := self._scope.get():
            deliveries = scope.members.get(id(message), ())
            # Bodies such as `null` decode to one object, whose trace is then unknown.
            if len(deliveries) == 1:
                return self.message(scope.consumer, deliveries[0])
        return nullcontext()

    def record(self, attributes: Mapping[str, str]) -> None:
        """Set attributes on the current span, and on the application's around it."""
        span = self._trace.get_current_span()
        span.set_attributes(attributes)
        if (scope := self._scope.get()) and scope.span is span:
            scope.outer_span.set_attributes(attributes)

    def record_error(self, consumer: str, error: BaseException) -> None:
        """Mark the span as failed. The error's text may quote the message's content."""
        if (scope := self._scope.get()) and scope.consumer == consumer:
            scope.span.set_attribute("error.type", type(error).__qualname__)
            scope.span.set_status(self._trace.StatusCode.ERROR)

    @contextmanager
    def _process(
        self,
        consumer: str,
        context: Any,
        linked: Sequence[Any],
        attributes: Mapping[str, object],
        members: Mapping[int, Sequence[Delivery]],
    ) -> Generator[None, None, None]:
        common = {
            "messaging.operation.name": "process",
            "messaging.operation.type": "process",
            "inbox.consumer": consumer,
        }
        if self._system:
            common["messaging.system"] = self._system
        span = self._tracer.start_span(
            f"process {consumer}",  # a routing key or subject can contain ids
            context,
            kind=self._trace.SpanKind.CONSUMER,
            attributes={**common, **attributes},
            links=[self._trace.Link(other) for other in linked if other.is_valid],
        )
        scope = _Scope(consumer, span, self._trace.get_current_span(), members)
        previous = self._scope.get()
        token = self._context.attach(self._trace.set_span_in_context(span, context))
        try:
            self._scope.set(scope)
            yield
        except BaseException as error:
            self.record_error(consumer, error)
            raise
        finally:
            self._scope.set(previous)
            self._context.detach(token)
            span.end()

    def _extract(self, delivery: Delivery, context: Any) -> Any:
        """Return `context` with the trace and baggage from a delivery's headers."""
        try:
            # Even the import fails if OTEL_PROPAGATORS names a missing propagator.
            propagate = import_module("opentelemetry.propagate")
            return propagate.extract(_text_headers(delivery), context, _AnyCase())
        except Exception as error:  # the application chooses the propagators
            self._log.warning(
                "ignoring unreadable trace headers: %s", type(error).__name__
            )
            return context


class _AnyCase:
    """OpenTelemetry's Getter, for a carrier whose names are in lower case."""

    def get(self, carrier: Mapping[str, str], key: str) -> list[str] | None:
        value = carrier.get(key.lower())
        return None if value is None else [value]

    def keys(self, carrier: Mapping[str, str]) -> list[str]:
        return list(carrier)


def _text_headers(delivery: Delivery) -> dict[str, str]:
    """Return the headers that a propagator can read, and `publish` can pass on."""
    headers: dict[str, str] = {}
    # SQS delivers X-Ray's header as a system attribute. The sender's own header wins.
    x_ray = delivery.envelope.properties.get("aws_trace_header")
    for name, value in (("X-Amzn-Trace-Id", x_ray), *delivery.headers.items()):
        if isinstance(value, str | bytes) and value.isascii():
            headers[as_text(name).lower()] = as_text(value)
    return headers


def _attributes_of(delivery: Delivery) -> dict[str, str]:
    origin = delivery.envelope.origin
    values = {
        "messaging.destination.name": origin.source or None,
        "messaging.destination.partition.id": origin.partition,
        "messaging.message.id": delivery.headers.get("message_id"),
    }
    return {
        name: printable(as_text(value))
        for name, value in values.items()
        if value is not None
    }
