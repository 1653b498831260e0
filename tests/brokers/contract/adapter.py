"""The interface between the contract cases and a transport. `adapters/redis.py` is the reference implementation."""

from abc import ABC, abstractmethod
from collections.abc import Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, contextmanager, nullcontext
from enum import Enum, auto
from pathlib import Path
from typing import ClassVar, NamedTuple

from tests.brokers.transport.fault_proxy import FaultProxy, fault_proxy
from tests.support.generated import Change

# The number of counted failures after which a message is dead-lettered. `max_deliveries` is one higher.
MAX_FAILURES = 3
CONNECTION_MODULE = """
import json
import os
import runpy

def connection_settings(url):
    if path := os.environ.get("CONTRACT_CONNECTION_MODULE"):
        return runpy.run_path(path)["connection_settings"](url)
    return json.loads(os.environ["CONTRACT_CONNECTION_SETTINGS"])
"""


class Feature(Enum):
    """Something that a case needs, and that not every broker can express."""

    EMPTY_BODY = auto()
    NULL_BODY = auto()
    BINARY_BODY = auto()
    MALFORMED_BODY = auto()  # text that is not JSON
    SIZE_LIMIT = auto()
    MISSING_ID = auto()
    HEADERS = auto()
    BINARY_HEADERS = auto()
    INTEGER_HEADERS = auto()
    REPEATED_HEADERS = auto()
    CONFLICTING_IDS = auto()
    OTHER_CLIENTS = auto()
    BROKER_DEAD_LETTERS = auto()  # without them, every case uses the dead-letter table
    REJECTED_DEAD_LETTER = auto()
    REJECTED_SETTLEMENT = auto()
    BROKER_CONNECTION = auto()  # the worker opens a connection that can be cut or silenced
    LOCK_RENEWAL = auto()
    CRASH_ISOLATION = auto()  # a message that may have crashed the worker can be retried alone
    ORDERING = auto()  # a failing message holds back the later messages of its group
    PREFETCH = auto()  # the worker fetches a limited number of messages ahead
    IN_FLIGHT_LIMIT = auto()  # messages that await a retry count toward a limit
    BATCHES = auto()
    SHARED_STREAM = auto()  # several services can each read all messages of one source
    PRIVILEGES = auto()
    RUN_COMMAND = auto()  # `run` owns the process, with --health-file, --grace and the connection function


class Message(NamedTuple):
    """A message to publish.

    Attributes:
        id: Goes where the transport reads the message id. With None, the message has no id.
        group: A broker that orders messages maps it to a message group, a session, or the partition 0 or 1.
    """

    id: str | None
    body: bytes | None
    headers: Sequence[tuple[str, str | bytes | int]] = ()
    group: int = 0


class DeadLetter(NamedTuple):
    """A message in the dead-letter table or in the broker's dead-letter destination."""

    id: str | None
    body: bytes | None
    headers: Sequence[tuple[str, object]]
    reason: str


class Launch(NamedTuple):
    """The settings of one worker process."""

    package: str
    consumer: str
    source: Source
    broker_url: str
    database_url: str
    health_file: Path
    concurrency: int
    options: Sequence[str]  # further options of `run`, which a framework's adapter ignores


class Source(ABC):
    """A queue, topic, stream or endpoint that belongs to one test.

    It must keep the messages that are published before a worker starts. The methods that raise NotImplementedError are
    called only if the adapter supports the feature that they name.
    """

    name: str
    url: str  # the value of --broker

    @abstractmethod
    def publish(self, message: Message) -> None:
        """Publish a message. The broker must not deduplicate it."""

    @abstractmethod
    def is_settled(self) -> bool:
        """Return whether the consumer `credit` of the inbox `orders` has no waiting, delayed or in-flight message."""

    def attached(self, service) -> AbstractContextManager[object]:
        """Prepare a source that keeps its messages in the service's own database, for as long as the service exists."""
        return nullcontext()

    def is_balanced(self, members: int) -> bool:
        """Return whether a broker that assigns partitions has divided them among this many group members."""
        return True

    def dead_letters(self) -> list[DeadLetter]:
        """BROKER_DEAD_LETTERS: return every dead letter so far, including those that earlier calls returned."""
        raise NotImplementedError

    def delete_dead_letter_destination(self) -> str:
        """Delete the queue, topic or stream that has the dead letters, and return its name."""
        raise NotImplementedError

    def publish_largest(self, message_id: str, prefix: bytes) -> bytes:
        """SIZE_LIMIT: pad `prefix` with spaces to the largest body that the broker accepts; publish and return it."""
        raise NotImplementedError

    def original_body(self, letter: DeadLetter) -> bytes | None:
        """SIZE_LIMIT: return a dead letter's body. If it only points to the original message, read that."""
        return letter.body

    def publish_with_conflicting_id(self, message: Message, other_id: str) -> None:
        """CONFLICTING_IDS: publish a message that also has `other_id` in a place with lower precedence."""
        self.publish(message._replace(headers=[("message_id", other_id)]))

    def publish_as_other_client(self, message: Message) -> None:
        """OTHER_CLIENTS: publish through another library, or with the metadata that other libraries add."""
        raise NotImplementedError

    def enable_ordering(self) -> None:  # noqa: B027 (overriding is optional)
        """ORDERING: configure a broker that does not keep the order by default. No worker has started yet."""

    def limit_in_flight(self) -> tuple[int, str]:
        """IN_FLIGHT_LIMIT: return how many failing messages reach a small limit, and the text that names it."""
        raise NotImplementedError

    def rejecting_settlement(self) -> AbstractContextManager[object]:
        """REJECTED_SETTLEMENT: make the acknowledgement of the in-flight message fail."""
        raise NotImplementedError

    def rejecting_dead_letters(self) -> AbstractContextManager[object]:
        """REJECTED_DEAD_LETTER: make the dead-letter destination reject a running worker's messages."""
        raise NotImplementedError

    def least_privilege_url(self) -> str:
        """PRIVILEGES: return a URL with only the documented permissions. A privileged worker has already run."""
        raise NotImplementedError

    def connection_settings(self) -> tuple[str, Mapping[str, object]]:
        """RUN_COMMAND: return a URL that does not work alone, and the client settings that make it work."""
        raise NotImplementedError

    @contextmanager
    def proxied(self) -> Iterator[tuple[str, FaultProxy]]:
        """BROKER_CONNECTION: yield a broker URL, and the proxy that all of its connections go through."""
        with fault_proxy(self.url) as proxy:
            yield proxy.over(self.url), proxy


class Adapter(ABC):
    """One combination of a broker, a client and an API. Creating an instance must not start or connect to anything.

    Attributes:
        name: The test id.
        broker: The spec's `broker` section.
        spec: Top-level keys to add to the spec, or to replace in it.
        unsupported: For each feature that the broker cannot express, the reason.
        constants: New values for the generated constants that hold delays, as `{"module.NAME": value}`.
            In a module's path, `{io}` stands for `async` or `sync`.
        changes: Other replacements in the generated code. Their paths can also contain `{io}`.
        preload: Slow imports that the worker would otherwise repeat in each process.
        environment: The worker's additional environment variables.
        lock_seconds: How long the broker waits for a renewal before it redelivers a message.
        stop_codes: The exit codes of a graceful shutdown.
        connection_module: The user's `connection.py`. Replace it if the client's settings are not plain JSON values.
    """

    name: str
    api = "sync"
    broker: ClassVar[Mapping[str, object]]
    spec: ClassVar[Mapping[str, object]] = {}
    unsupported: ClassVar[Mapping[Feature, str]] = {}
    constants: ClassVar[Mapping[str, object]] = {}
    changes: Sequence[Change] = ()
    preload: Sequence[str] = ()
    environment: ClassVar[Mapping[str, str]] = {}
    lock_seconds = 1.0
    stop_codes: Sequence[int] = (0,)
    connection_module = CONNECTION_MODULE

    def server(self) -> AbstractContextManager[object]:
        """Start or find the broker, once per test process. Call `tests.conftest.missing` if it is unavailable."""
        return nullcontext()

    @abstractmethod
    def source(self, server) -> AbstractContextManager[Source]:
        """Create a source, and delete it afterwards. `server` is the value that `server()` yielded."""

    def command(self, launch: Launch) -> tuple[str, list[str]]:
        """Return the module whose `main()` runs a worker, and its command-line arguments."""
        arguments = ["run", f"{launch.consumer}={launch.source.name}"]
        arguments += ["--url", launch.database_url]
        arguments += ["--health-file", str(launch.health_file)]
        arguments += ["--concurrency", str(launch.concurrency)]
        arguments += ["--broker", launch.broker_url]
        return f"{launch.package}.__main__", [*arguments, *launch.options]

    def supports(self, feature: Feature) -> bool:
        return feature not in self.unsupported
