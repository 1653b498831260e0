"""Report the outcome of each delivery in the log, in metrics and on the current span.

Metrics and spans use the OpenTelemetry API, version 1.30 or later, if it is installed.
"""

import logging
from collections.abc import Generator, Iterable, Mapping
from contextlib import AbstractContextManager, contextmanager, nullcontext
from contextvars import ContextVar
from dataclasses import fields, is_dataclass
from importlib import import_module
from time import perf_counter
from typing import Any

from ..claims.classifier import Classifier, Verdict
from ..claims.errors import RefusedWithoutMarker
from ..decoding.delivery import Delivery
from ..support.text import printable
from .spans import Spans

_BUCKET_SECONDS = (0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60)


class Metrics:
    """The instruments of one OpenTelemetry meter."""

    def __init__(self, meter: Any) -> None:
        self.meter = meter
        self.deliveries = meter.create_counter(
            "inbox_messages_total", description="Deliveries by consumer and outcome"
        )
        self.rejected_claims = meter.create_counter(
            "inbox_refused_without_marker_total",
            description=(
                "Claims rejected although no marker exists; diagnose with `probe`"
            ),
        )
        self.duration = meter.create_histogram(
            "inbox_message_duration_seconds",
            unit="s",
            description="Duration of a delivery, including lock waits",
            explicit_bucket_boundaries_advisory=_BUCKET_SECONDS,
        )


class Telemetry:
    """The logger, meter and tracing API of one inbox."""

    def __init__(
        self,
        *,
        logger: str,
        meter: str,
        classifier: Classifier,
        renamed: Mapping[str, str] | None = None,
        broker: str | None = None,
    ) -> None:
        self.log = logging.getLogger(logger)
        self.classifier = classifier
        self.renamed = renamed or {}  # the consumers' names in the spec, by stored name
        self.trace = self._import_opentelemetry("trace")
        self.spans = Spans(meter, broker, self.log) if self.trace else None
        metrics = self._import_opentelemetry("metrics")
        self.metrics = Metrics(metrics.get_meter(meter)) if metrics else None
        self.muted: ContextVar[str | None] = ContextVar("muted_consumer", default=None)

    def observer(self, consumer: str) -> "Observer":
        """Return the object that records the deliveries to a stored consumer name."""
        return Observer(self, consumer)

    def span(self, consumer: str, delivery: Delivery) -> AbstractContextManager[None]:
        """Run a block in a message's trace. `consumer` is a stored name."""
        return self.spans.message(consumer, delivery) if self.spans else nullcontext()

    def _import_opentelemetry(self, module: str) -> Any:
        """Import an OpenTelemetry module, or return None if it is not available."""
        try:
            return import_module(f"opentelemetry.{module}")
        except ImportError as error:
            if error.name not in ("opentelemetry", f"opentelemetry.{module}"):
                self.log.warning(
                    "OpenTelemetry is installed but cannot be imported: %s", error
                )
            return None


class Observer:
    """Records the deliveries to one consumer.

    A `key` is a MessageKey, or None if the message has none. `started` is a value of
    perf_counter().
    """

    def __init__(self, telemetry: Telemetry, consumer: str) -> None:
        self._telemetry = telemetry
        self._consumer = consumer

    def span(self, delivery: Delivery) -> AbstractContextManager[None]:
        """Run a block in a message's trace."""
        return self._telemetry.span(self._consumer, delivery)

    def batch_span(
        self, messages: Iterable[tuple[object, Delivery]]
    ) -> AbstractContextManager[None]:
        """Run a block in a span that links to the traces of the decoded messages."""
        spans = self._telemetry.spans
        if spans and (members := list(messages)):
            return spans.batch(self._consumer, members)
        return nullcontext()

    @contextmanager
    def muted(self) -> Generator[None, None, None]:
        """Record nothing in the block, because the caller records the final outcome."""
        muted_consumer = self._telemetry.muted
        previous = muted_consumer.get()
        try:
            # Set inside `try`, because a signal handler can raise at any point.
            muted_consumer.set(self._consumer)
            yield
        finally:
            muted_consumer.set(previous)

    def record_error(self, key: object, started: float, error: BaseException) -> None:
        """Record a delivery that raised `error`."""
        telemetry = self._telemetry
        if telemetry.muted.get() == self._consumer:
            return
        is_transient = telemetry.classifier.classify(error) is Verdict.TRANSIENT
        self.record(key, started, "transient" if is_transient else "failed")
        if telemetry.spans:
            telemetry.spans.record_error(self._consumer, error)
        if telemetry.metrics and isinstance(error, RefusedWithoutMarker):
            telemetry.metrics.rejected_claims.add(1, {"consumer": self._consumer})

    def record(self, key: object, started: float, outcome: str) -> None:
        """Record the outcome of a delivery."""
        telemetry = self._telemetry
        if telemetry.muted.get() == self._consumer:
            return
        seconds = perf_counter() - started
        labels = {"consumer": self._consumer, "outcome": outcome}
        telemetry.log.info(
            "%s: %s in %.3f s, %s",
            telemetry.renamed.get(self._consumer, self._consumer),
            outcome,
            seconds,
            printable(key),
            extra={**labels, "seconds": seconds, "key": _fields_of(key)},
        )
        if telemetry.metrics:
            telemetry.metrics.deliveries.add(1, labels)
            telemetry.metrics.duration.record(seconds, labels)
        if telemetry.spans:
            attributes = {f"inbox.{name}": value for name, value in labels.items()}
            telemetry.spans.record(attributes)


def _fields_of(key: object) -> dict[str, object] | None:
    """Return the fields that identify a message, which omits its extra columns."""
    if not is_dataclass(key):
        return None
    names = [field.name for field in fields(key) if field.compare]
    values = {name: getattr(key, name) for name in names}
    return {name: _fields_of(value) or value for name, value in values.items()}
