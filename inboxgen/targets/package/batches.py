"""The context of `package/batches.py.j2`."""

from __future__ import annotations

from dataclasses import dataclass

from inboxgen.model import Batch
from inboxgen.targets.package.consumers import ConsumerFunction
from inboxgen.targets.package.shared import SharedContext
from inboxgen.targets.rendering.render import python_literal

# The optional parameters of the generated Batch class, each with its annotation and default.
_OPTIONS = {
    "whole": "bool = False",
    "fast_path": "bool = False",
    "fingerprint": "Callable[[Any], str] | None = None",
    "codec": "results.Codec[Any] | None = None",
    "if_newer": "Callable[[Any], IfNewer[Any]] | None = None",
}


@dataclass(frozen=True)
class BatchesContext(SharedContext):
    """The features that the batch consumers use."""

    @property
    def functions(self) -> list[ConsumerFunction]:
        """One function for each consumer that accepts batches."""
        return [ConsumerFunction(self, consumer) for consumer in self.batches]

    @property
    def keeps_order(self) -> bool:
        """Whether a generated transport can pass the groups within which order matters."""
        return self.inbox.transport is not None

    @property
    def has_each(self) -> bool:
        """Whether a handler is called once per message."""
        return any(consumer.batch is Batch.EACH for consumer in self.batches)

    @property
    def has_whole(self) -> bool:
        """Whether a handler is called once per batch."""
        return any(consumer.batch is Batch.WHOLE for consumer in self.batches)

    @property
    def falls_back_to_autocommit(self) -> bool:
        """Whether a driver commits each statement separately once its transaction has ended."""
        return self.mssql or not {"asyncpg", "psycopg2"}.isdisjoint(self.drivers)

    @property
    def options(self) -> dict[str, str]:
        """The optional parameters of `Batch` that at least one consumer passes."""
        used = {name for function in self.functions for name in self._option_values(function)}
        return {name: declaration for name, declaration in _OPTIONS.items() if name in used}

    @property
    def read_arguments(self) -> str:
        """The optional arguments of `read_marker()`, each with a leading comma."""
        values = {"fingerprint": "self._fingerprints.get(index)", "codec": "self._codec"}
        return "".join(f", {name}={value}" for name, value in values.items() if name in self.options)

    def batch_arguments(self, function: ConsumerFunction) -> str:
        """Return the arguments with which `function` creates its `Batch`."""
        consumer = function.consumer
        handler = "handler.handle_batch" if consumer.batch is Batch.WHOLE else "handler.handle"
        options = [f"{name}={value}" for name, value in self._option_values(function).items()]
        if self.keeps_order:
            options.append("groups=groups")
        return ", ".join(["sessions", python_literal(consumer.stored_name), "deliveries", handler, *options])

    def _option_values(self, function: ConsumerFunction) -> dict[str, str]:
        consumer = function.consumer
        values = {}
        if consumer.batch is Batch.WHOLE and self.has_each:
            values["whole"] = "True"
        if consumer.fast_path:
            values["fast_path"] = "True"
        if consumer.fingerprint:
            values["fingerprint"] = f"lambda message: {function.fingerprint}"
        if function.codec:
            values["codec"] = function.codec
        if function.version_check:
            values["if_newer"] = f"lambda message: {function.version_check}"
        return values
