"""The calls that the worker makes to a receiver, with a real database behind it."""

import signal
import time
from asyncio import CancelledError
from contextlib import closing
from functools import partial
from threading import Thread
from unittest.mock import Mock, patch

import pytest

from inboxgen.runtime.worker import flavor_sync as tasks
from tests.brokers.transport.workers import wait_until
from tests.runtime.worker.harness import QUICK, Harness
from tests.runtime.worker.specs import LOOP_SPEC
from tests.support.databases import database
from tests.support.generated import generated


@pytest.fixture
def worker(tmp_path):
    package = generated(LOOP_SPEC, changes=QUICK)
    with database("sqlite", package, tmp_path, "wal") as engine:
        yield Harness(package, engine)


def test_a_batch_stops_only_the_group_that_failed(worker):
    for name in ("a1", "b1", "a2", "b2", "a3", "b3"):
        worker.send(name, group=name[0])
    worker.fail("a2", ValueError())
    with worker.running("bulk"):
        worker.wait_for("acknowledge", "b3")
    assert worker.settled("acknowledge") == ["a1", "b1", "b2", "b3"]
    assert [call for call, name in worker.calls if name[0] == "a"] == ["acknowledge", "retry", "release"]
    assert "a3" not in worker.attempts


def test_a_batch_consumer_receives_whole_batches(worker):
    limits = []
    receive = worker.receiver_class(holds=False).receive

    def record_limit(receiver, limit, timeout):
        limits.append(limit)
        return receive(receiver, min(limit, 20), timeout)

    # With `records_attempts`, the first message is not received alone.
    worker.override(receive=record_limit, default_prefetch=100_000, records_attempts=True)
    for number in range(300):
        worker.send(f"m{number}")
    with worker.running("bulk"):
        worker.wait_for("acknowledge", "m299")
    assert {limit % 100 for limit in limits} == {0}


@pytest.mark.parametrize("consumer", ["credit", "bulk"])
def test_a_held_message_delays_only_its_group(worker, consumer):
    for name in ("a1", "a2", "b1"):
        worker.send(name, group=name[0])
    worker.fail("a1", ValueError())
    with worker.running(consumer, holds=True):
        worker.wait_for("acknowledge", "a2")
    assert worker.calls[1:-1] == [("acknowledge", "b1"), ("dead_letter", "a1"), ("acknowledge", "a2")]
    assert worker.attempts.index("a2") == len(worker.attempts) - 1


@pytest.mark.parametrize("consumer", ["credit", "bulk"])
def test_a_rejected_dead_letter_is_repeated_without_the_handler(worker, consumer):
    for name in ("a1", "a2", "b1"):
        worker.send(name, group=name[0])
    worker.fail("a1", worker.module("runtime").PermanentFailure())
    worker.rejects = True
    with worker.running(consumer):
        worker.wait_for("acknowledge", "b1")
        assert worker.settled("acknowledge") == ["b1"]
        worker.rejects = False
        worker.wait_for("acknowledge", "a2")
    assert worker.settled("dead_letter") == ["a1"]
    assert worker.attempts.count("a1") == len(worker.settled("open")) == 1


def test_nothing_else_is_unsettled_while_a_suspect_runs(worker):
    for name, lost in (("first", 0), ("suspect", 1), ("bystander", 1), ("last", 0)):
        worker.send(name, lost=lost)
    seen = {}
    worker.on_message = lambda name: seen.update({name: worker.calls[1:]})
    with worker.running("bulk"):
        worker.wait_for("acknowledge", "suspect")
    assert seen["suspect"] == [("acknowledge", "first"), ("acknowledge", "last"), ("release", "bystander")]


def test_a_suspect_is_released_with_its_group_while_another_loop_runs_one(worker):
    isolation = worker.module("_core.worker.isolation").Isolation(2)

    def receive(*_):
        if not worker.queue or not isolation.take_turn("other loop"):
            return []
        isolation.exclude_others()
        return [worker.queue.popleft(), worker.queue.popleft()]

    worker.send("suspect", group="a", lost=1)
    worker.send("follower", group="a")
    worker.override(receive=receive)
    loop = worker.module("_core.worker.loop_sync").Loop(worker.channel, worker.handle_all, isolation, worker.stop, 60)
    thread = Thread(target=loop.run)
    thread.start()
    try:
        worker.wait_for("release", "follower")
    finally:
        worker.stop.set()
        thread.join()
    assert worker.calls == [("release", "suspect"), ("release", "follower"), ("close", "credit")]
    assert worker.attempts == []


def test_a_suspect_is_kept_and_renewed_where_a_release_would_count(worker):
    isolation = worker.module("_core.worker.isolation").Isolation(2)

    def receive(*_):
        if not worker.queue or not isolation.take_turn("other loop"):
            return []
        isolation.exclude_others()
        return [worker.queue.popleft()]

    def renew(_, messages):
        worker.calls += [("renew", message.raw) for message in messages]

    worker.send("suspect", lost=1)
    worker.override(receive=receive, renew=renew, renew_seconds=0.02, counts_releases=True)
    loop = worker.module("_core.worker.loop_sync").Loop(worker.channel, worker.handle_all, isolation, worker.stop, 60)
    loop.channel.open()
    thread = Thread(target=loop.run)
    thread.start()
    try:
        wait_until(lambda: worker.settled("renew") or worker.settled("release"), "a renewal")
        assert worker.attempts == []
        isolation.end_turn("other loop")
        assert worker.settled("release") == []
        worker.wait_for("acknowledge", "suspect")
    finally:
        worker.stop.set()
        thread.join()


def test_a_slow_handler_passes_on_only_first_deliveries_where_a_release_counts(worker, monkeypatch):
    monkeypatch.setattr(worker.module("_core.worker.channel_sync"), "_RELEASE_SECONDS", 0)
    for name, lost in (("slow", 0), ("again", 1), ("new", 0)):
        worker.send(name, lost=lost)
    worker.override(counts_releases=True)
    with closing(worker.channel()) as channel:
        channel.open()
        channel.begin(channel.receive(3, 0)[:1])
        worker.wait_for("release", "new")
        assert worker.settled("release") == ["new"]


@pytest.mark.parametrize(("is_exclusive", "released"), [(False, ["next"]), (True, [])])
def test_an_exclusive_reader_keeps_the_messages_behind_a_slow_handler(worker, monkeypatch, is_exclusive, released):
    monkeypatch.setattr(worker.module("_core.worker.channel_sync"), "_RELEASE_SECONDS", -1)
    worker.send("slow")
    worker.send("next")
    renew = Mock()
    worker.override(is_exclusive=is_exclusive, renew_seconds=0.01, renew=renew)
    with closing(worker.channel()) as channel:
        channel.open()
        channel.begin(channel.receive(2, 0)[:1])
        earlier = renew.call_count
        wait_until(lambda: renew.call_count >= earlier + 2, "a whole round of maintenance")
        assert worker.settled("release") == released


def test_suspects_get_their_turns_in_the_order_of_their_arrival(worker):
    isolation = worker.module("_core.worker.isolation").Isolation(3)
    isolation.record_waiting("later", 2)
    isolation.record_waiting("earlier", 1)
    assert [isolation.take_turn(loop) for loop in ("receiving", "later", "earlier")] == [False, False, True]
    assert isolation.enter("earlier")
    isolation.end_turn("earlier")
    assert [isolation.take_turn(loop) for loop in ("receiving", "later")] == [False, True]


def test_a_loop_that_hangs_loses_its_place_in_the_queue_for_a_turn(worker, monkeypatch):
    module = worker.module("_core.worker.isolation")
    clock = Mock(return_value=0)
    monkeypatch.setattr(module, "time", Mock(monotonic=clock))
    isolation = module.Isolation(2)
    isolation.record_waiting("hanging", 1)
    assert not isolation.take_turn("other")
    clock.return_value = module.MAX_WAIT_SECONDS + 1
    assert isolation.take_turn("other")


@pytest.mark.parametrize(
    ("loops", "excludes", "expected"),
    [(2, True, [False, True, False]), (2, False, [False] * 3), (1, True, [False] * 3)],
)
def test_a_long_pause_of_other_loops_is_reported_once_per_turn(worker, monkeypatch, loops, excludes, expected):
    module = worker.module("_core.worker.isolation")
    clock = Mock(return_value=0)
    monkeypatch.setattr(module, "time", Mock(monotonic=clock))
    isolation = module.Isolation(loops)
    for turn_began in (0, 100):
        clock.return_value = turn_began
        assert isolation.take_turn("isolating")
        reports = []
        for seconds in (4, 5, 20):
            clock.return_value = turn_began + seconds
            assert isolation.take_turn("isolating")
            if excludes:
                isolation.exclude_others()
            assert not isolation.should_report_pause("other")
            reports.append(isolation.should_report_pause("isolating"))
        assert reports == expected
        isolation.end_turn("isolating")


@pytest.mark.parametrize("lost", [1, 2, 3])
@pytest.mark.parametrize(("counts_releases", "released"), [(True, []), (False, ["a", "b"])])
@pytest.mark.combine("lost", "counts_releases")
def test_suspects_behind_a_running_one_are_released_only_if_that_is_free(worker, lost, counts_releases, released):
    for name in ("running", "a", "b"):
        worker.send(name, lost=lost)
    worker.override(counts_releases=counts_releases)
    channel = worker.channel()
    channel.begin(channel.receive(3, 0)[:1])
    assert worker.settled("release") == released


def test_an_attempt_that_has_ended_cannot_be_charged_with_an_interruption(worker):
    interruptions = worker.module("_core.deliveries.interruptions")
    latest = interruptions.LatestAttempt()
    announced = []
    worker.on_message = lambda name: announced.append(latest.conclude is not None)
    worker.send("m")
    with interruptions.watch_attempts(latest):
        list(worker.handle_all("credit", [worker.queue[0].delivery]))
    assert announced == [True]
    assert latest.conclude is None


def test_only_a_suspect_is_looked_up_in_the_table(worker):
    lookup = Mock(return_value=False)
    worker.send("new")
    worker.send("suspect", lost=1)
    worker.on_message = lambda name: name == "suspect" and worker.stop.set()
    isolation = worker.module("_core.worker.isolation").Isolation(1)
    loop_class = worker.module("_core.worker.loop_sync").Loop
    loop_class(worker.channel, worker.handle_all, isolation, worker.stop, 60, lookup).run()
    assert worker.attempts == ["new", "suspect"]
    assert [call.args[1].headers["event_id"] for call in lookup.call_args_list] == ["suspect"]


def test_finished_messages_are_acknowledged_before_a_release(worker):
    channel = worker.channel()
    worker.send("first", group="a")
    worker.send("second", group="a")
    first, second = channel.receive(2, 0)
    channel.settle(first, worker.decisions.Decision(worker.decisions.Action.ACKNOWLEDGE, 0, {}))
    channel.release([second])
    assert worker.calls == [("acknowledge", "first"), ("release", "second")]


def test_a_rejected_release_keeps_the_connection(worker, caplog):
    worker.override(release=Mock(side_effect=worker.module("_core.worker.protocol").Rejected("not permitted")))
    worker.send("a1", group="a")
    worker.send("a2", group="a")
    worker.send("b1", group="b")
    worker.fail("a1", ValueError())
    with worker.running("bulk"):
        worker.wait_for("acknowledge", "b1")
    assert "cannot release messages" in caplog.text
    assert "a2" not in worker.attempts
    assert worker.settled("open") == ["bulk"]


def test_no_handler_starts_after_a_background_acknowledgement_has_failed(worker):
    acknowledge = Mock(side_effect=ConnectionResetError)
    worker.override(acknowledge=acknowledge)
    worker.send("first")
    worker.send("second")
    with closing(worker.channel()) as channel:
        channel.open()
        first, second = channel.receive(2, 0)
        channel.settle(first, worker.decisions.Decision(worker.decisions.Action.ACKNOWLEDGE, 0, {}))
        wait_until(lambda: acknowledge.called, "the acknowledgement")
        with pytest.raises(ConnectionResetError):
            channel.begin([second])
    assert worker.settled("release") == ["second"]


def test_a_handler_that_outlasts_the_shutdown_settles_nothing(worker):
    channel = worker.channel()
    worker.send("slow")
    (slow,) = channel.receive(1, 0)
    channel.begin([slow])
    channel.close()
    with pytest.raises(ConnectionError, match="closed"):
        channel.settle(slow, worker.decisions.Decision(worker.decisions.Action.RETRY, 0, {}))
    assert worker.calls == [("close", "credit")]


def test_a_failure_to_disconnect_is_only_logged(worker, caplog):
    worker.override(close=Mock(side_effect=BrokenPipeError))
    worker.channel().close()
    assert "cannot close the connection: BrokenPipeError" in caplog.text


def test_receiving_pauses_while_too_many_messages_are_held(worker, monkeypatch, caplog):
    monkeypatch.setattr(worker.module("_core.worker.loop_sync"), "_MAX_HELD", 1)
    worker.send("held")
    worker.send("next")
    worker.fail("held", worker.module("runtime").PermanentFailure())
    worker.rejects = True
    with worker.running("credit"):
        wait_until(lambda: caplog.text.count("cannot settle a message") >= 3, "repeated rejections")
        assert len(worker.queue) == 1
        worker.rejects = False
        worker.wait_for("acknowledge", "next")


@pytest.mark.filterwarnings("ignore::pytest.PytestUnhandledThreadExceptionWarning")
def test_a_handler_that_ends_its_thread_stops_the_worker(worker):
    worker.send("m")
    worker.fail("m", SystemExit())
    with pytest.raises(worker.decisions.Unusable, match="a handler ended its thread"):
        list(worker.serve(["credit"]))
    assert worker.calls == [("open", "credit"), ("close", "credit")]


def test_the_brokers_count_may_include_another_messages_crash(worker):
    limit = worker.definition.deliveries.max_failures
    worker.send("bystander", lost=limit + 1)
    worker.send("poison", lost=limit + 2)
    with worker.running("bulk"):
        worker.wait_for("dead_letter", "poison")
    assert worker.attempts == worker.settled("acknowledge") == ["bystander"]


def test_two_consumers_cannot_share_a_queue(worker):
    worker.send("m")
    with pytest.raises(worker.decisions.Unusable, match="credit and bulk share queue orders"):
        next(worker.serve(["credit", "bulk"]))
    assert sorted(worker.settled("close")) == ["bulk", "credit"]
    assert len(worker.queue) == 1


def test_a_finished_suspect_is_acknowledged_at_once(worker):
    """Otherwise the crash of another loop's suspect would count against it again."""
    channel = worker.channel()
    worker.send("suspect", lost=1)
    worker.send("ordinary")
    for message in channel.receive(2, 0):
        channel.settle(message, worker.decisions.Decision(worker.decisions.Action.ACKNOWLEDGE, 0, {}))
    assert worker.settled("acknowledge") == ["suspect"]


def test_a_receiver_error_is_logged_without_the_body(worker, caplog):
    worker.override(receive=lambda *_: b"confidential \xff".decode())
    with worker.running("credit"):
        wait_until(lambda: "UnicodeDecodeError" in caplog.text, "the error in the log")
    assert "confidential" not in caplog.text


@pytest.mark.parametrize("received_together", [True, False])
def test_messages_behind_a_poison_message_do_not_inherit_its_crashes(worker, received_together):
    lost = worker.definition.deliveries.max_failures + 2
    if received_together:
        worker.send("first")  # otherwise the worker takes the suspects one at a time
    for name in ("poison", "second", "third"):
        worker.send(name, group="a", lost=lost)
    with worker.running("bulk"):
        wait_until(lambda: any(name == "third" for _, name in worker.calls), "the last message")
    assert worker.calls[-4:-1] == [("dead_letter", "poison"), ("acknowledge", "second"), ("acknowledge", "third")]


def test_a_long_blocked_group_does_not_stop_receiving(worker, monkeypatch):
    monkeypatch.setattr(worker.module("_core.worker.loop_sync"), "_MAX_HELD", 3)
    for name in ("a1", "a2", "a3"):
        worker.send(name, group="a")
    worker.fail("a1", worker.module("runtime").PermanentFailure())
    worker.rejects = True
    with worker.running("bulk"):
        wait_until(lambda: worker.attempts, "the first attempt")
        worker.send("b1", group="b")
        worker.wait_for("acknowledge", "b1")
    assert worker.settled("release") == ["a1", "a2", "a3"]


def test_retries_that_are_always_due_do_not_starve_a_suspect(worker):
    worker.send("slow")
    worker.send("suspect", lost=1)
    channel = worker.channel()
    slow, suspect = channel.receive(2, 0)
    channel.backlog.hold(slow, 0)
    assert channel.backlog.ready(1) == [suspect]


@pytest.mark.parametrize(("counts_releases", "settlement"), [(True, "acknowledge"), (False, "release")])
def test_a_message_that_arrives_during_shutdown(worker, counts_releases, settlement):
    def receive(*_):
        worker.stop.set()
        return [worker.queue.popleft()]

    worker.send("late")
    worker.override(receive=receive, counts_releases=counts_releases)
    isolation = worker.module("_core.worker.isolation").Isolation(1)
    worker.module("_core.worker.loop_sync").Loop(worker.channel, worker.handle_all, isolation, worker.stop, 60).run()
    assert worker.calls == [(settlement, "late"), ("close", "credit")]


def test_a_partly_unreadable_source_is_unhealthy(worker):
    with closing(worker.serve(["credit"])) as reports:
        wait_until(lambda: next(reports), "a healthy report")
        with patch.object(worker.module("_core.worker.receiver_sync").Receiver, "is_fetching", False):
            wait_until(lambda: not next(reports), "an unhealthy report")
        wait_until(lambda: next(reports), "the recovery")


def test_a_stop_during_startup_opens_nothing_more(worker):
    opened = []

    def open_and_stop(receiver):
        opened.append(receiver)
        worker.stop.set()

    worker.send("m")
    worker.override(open=open_and_stop)
    list(worker.serve(["credit"] * 3))
    assert len(opened) == len(worker.queue) == 1


def test_an_interrupted_shutdown_still_disconnects(worker):
    def interrupt(_):
        raise CancelledError

    worker.override(stop_receiving=interrupt)
    with pytest.raises(CancelledError):
        worker.channel().close()
    assert worker.settled("close") == ["credit"]


def test_the_grace_period_can_be_unlimited():
    task = tasks.start(partial(time.sleep, 0.05))
    tasks.finish([task], float("inf"))
    assert not tasks.is_running(task)


def test_the_signal_handler_does_not_wait_for_the_interrupted_thread():
    handlers = {}
    with patch.object(signal, "signal", handlers.__setitem__):
        stop = tasks.stop_on_signal()
    with stop._cond:  # as when the signal arrives inside Event.wait()
        handler = Thread(target=handlers[signal.SIGTERM], args=(signal.SIGTERM, None))
        handler.start()
        wait_until(lambda: not handler.is_alive(), "the signal handler to return")
    wait_until(stop.is_set, "the stop event")
