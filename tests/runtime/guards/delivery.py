"""Deliver messages to a generated package in this process, and inspect what was committed."""

from collections.abc import Callable
from dataclasses import dataclass, field
from types import ModuleType
from typing import Any
from uuid import uuid4

from sqlalchemy import Engine
from sqlalchemy.orm import Session, sessionmaker

from tests.support import shop
from tests.support.generated import consume

Handler = Callable[[Session, str], None]


@dataclass(frozen=True)
class DeliveryResult:
    """The name of a delivery's outcome or exception, and the numbers of committed credits and markers."""

    status: str
    credits: int
    markers: int
    error: BaseException | None = field(default=None, compare=False)


PROCESSED = DeliveryResult("PROCESSED", 1, 1)
DUPLICATE = DeliveryResult("DUPLICATE", 1, 1)


def rolled_back(error: str = "AtomicityError") -> DeliveryResult:
    """Return the result of a delivery that raised `error` and committed nothing."""
    return DeliveryResult(error, 0, 0)


def apply(session: Session, message: str) -> None:
    """Apply the effect."""
    session.execute(shop.credit(message))


def fail(session: Session, message: str) -> None:
    """Apply the effect, and then raise."""
    apply(session, message)
    raise LookupError


@dataclass(frozen=True)
class Counter:
    """Delivers one message and counts its effects."""

    package: ModuleType
    engine: Engine
    message: str = field(default_factory=lambda: uuid4().hex)

    @property
    def on(self) -> str:
        return "mariadb" if getattr(self.engine.dialect, "is_mariadb", False) else self.engine.dialect.name

    @property
    def key(self) -> Any:
        return self.package.MessageKey(message_id=self.message)

    def deliver(
        self, handler: Handler = apply, *, sessions: sessionmaker[Session] | None = None, consumer: str = "credit"
    ) -> DeliveryResult:
        """Deliver the message once."""
        sessions = sessions or sessionmaker(self.engine)
        error = None
        try:
            status = consume(self.package, sessions, consumer, self.key, self.message, handler).outcome.name
        except Exception as raised:
            status, error = type(raised).__name__, raised
        return self.result(status, error)

    def result(self, status: str, error: BaseException | None = None) -> DeliveryResult:
        """Combine the status with the committed credits and markers."""
        credits = shop.count_credits(self.engine, self.message)
        return DeliveryResult(status, credits, shop.count_markers(self.engine, self.package, self.message), error)

    def assert_intact(self) -> None:
        """Assert that the next delivery is processed, and the one after it is a duplicate."""
        assert self.deliver() == PROCESSED
        assert self.deliver() == DUPLICATE
