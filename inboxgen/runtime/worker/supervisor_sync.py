# Derived from the `_async` module of the same name in inboxgen. Do not edit.
"""Starts the loops of all consumers, reports their health, and shuts them down."""

from collections.abc import Callable, Generator, Sequence
from functools import partial

from ..decoding.delivery import describe_error
from ..deliveries.decisions import Unreachable, Unusable
from ..sessions.factories_sync import Factory
from . import flavor_sync as tasks
from .channel_sync import Channel
from .definition import Worker
from .health import STALL_SECONDS
from .history import History
from .isolation import Isolation
from .loop_sync import EndLookup, Handle, Loop
from .protocol import Raw, SharedSource, Subscription
from .receiver_sync import Receiver

_REPORT_SECONDS = 0.25
_CLOSE_SECONDS = 3
_INVALID_SETTING_ERRORS = (TypeError, ValueError)  # as clients reject their arguments
_PAUSE_WARNING = (
    "%s: all loops are waiting for a slow handler, because a redelivered message must "
    "run alone. If no worker has crashed or stopped, try --prefetch 1."
)


def supervise(
    worker: Worker,
    new_receiver: Callable[[Subscription], Receiver[Raw]],
    url: str,
    places: Sequence[tuple[str, str]],
    handle: Handle,
    stop: tasks.Event,
    grace: float,
    declare: bool = False,
    *,
    prefetch: int | None = None,
    stall_seconds: float = STALL_SECONDS,
    sessions: Factory | None = None,
    has_recorded_end: EndLookup | None = None,
    on_alive: Callable[[], None] | None = None,
    until_empty: bool = False,
) -> Generator[bool, None, None]:
    """Run a loop for each consumer and source in `places`, until `stop` is set.

    Yields regularly whether all loops are healthy, and calls `on_alive` as often
    unless one hangs. On shutdown, running handlers get `grace` seconds to finish.
    With `until_empty`, each loop ends when it finds no message, and then `stop` is set.
    Raises Unusable if the startup checks fail.
    """
    counter_headers = worker.deliveries.counter_headers
    histories = {place: History(counter_headers) for place in places}

    def new_channel(consumer: str, source: str) -> Channel[Raw]:
        subscription = Subscription(worker, consumer, source, url, declare, prefetch)
        receiver = new_receiver(subscription)
        receiver.sessions = sessions
        return Channel(receiver, histories[consumer, source])

    isolation = Isolation(len(places))
    stopping = tasks.Event()
    loops = [
        Loop(
            partial(new_channel, consumer, source),
            handle,
            isolation,
            stopping,
            stall_seconds,
            has_recorded_end,
            until_empty,
        )
        for consumer, source in places
    ]
    running: list[tasks.Task] = []
    try:
        _open(loops, stop)
        if stop.is_set():
            return
        for consumer, source in dict.fromkeys(places):  # concurrency repeats them
            worker.log.info("%s: consuming from %s", consumer, source)
        running = [tasks.start(loop.run) for loop in loops]
        pairs = list(zip(loops, running, strict=True))
        while all(tasks.is_running(task) or loop.is_finished for loop, task in pairs):
            active = [loop for loop in loops if not loop.is_finished]
            if on_alive and all(loop.health.is_alive for loop in active):
                on_alive()
            for loop in filter(isolation.should_report_pause, active):
                worker.log.warning(_PAUSE_WARNING, loop.subscription.consumer)
            checks = [loop.health.check() for loop in active]
            yield all(checks)
            if not active:
                stop.set()
            if tasks.wait(stop, _REPORT_SECONDS):
                return
        raise Unusable("a handler ended its thread or task, for example by SystemExit")
    finally:
        stopping.set()
        tasks.finish(running, grace)
        closing = [tasks.start(loop.channel.close) for loop in loops]
        tasks.finish(closing, _CLOSE_SECONDS)


def _open(loops: Sequence[Loop[Raw]], stop: tasks.Event) -> None:
    """Open all channels, and reject consumers that would compete for messages."""
    consumers: dict[str, str] = {}
    for loop in loops:
        if stop.is_set():
            return
        consumer = loop.subscription.consumer
        try:
            loop.channel.open()
        except Unusable:
            raise
        except Exception as error:
            problem = f"cannot start {consumer}: {describe_error(error)}"
            if isinstance(error, _INVALID_SETTING_ERRORS):
                raise Unusable(problem) from None
            # Outages take too many forms to list. A running loop retries these, too.
            raise Unreachable(problem) from None
        resource = loop.channel.receiver.shared_resource
        other = consumers.setdefault(resource, consumer)
        if other != consumer:
            fix = loop.channel.receiver.sharing_fix
            raise SharedSource(other, consumer, resource, fix)
