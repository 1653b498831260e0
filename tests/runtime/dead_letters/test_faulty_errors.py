"""An application's error whose str() and repr() raise is treated like any other."""

from importlib import import_module

import pytest

from inboxgen.runtime.application.named_sessions_async import session_error
from inboxgen.runtime.claims.errors import AtomicityError
from inboxgen.runtime.decoding.delivery import describe_error
from inboxgen.runtime.support.imports import import_setting
from tests.runtime.dead_letters.item_service import ITEMS_SPEC, NO_TABLE
from tests.support.faulty_error import FaultyError

NO_TEXT = "<str() failed>"


def fail(*_):
    raise FaultyError


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize("consumer", ["single", "bulk", "mail"])
def test_it_becomes_a_dead_letter_that_can_be_replayed(start, consumer, api):
    service = start(f"{ITEMS_SPEC}api: {api}\n")
    service.errors = {"bad": FaultyError(), "ordinary": ValueError("no such account")}
    actions = service.settle(consumer, service.delivery("good", "bad"))
    assert actions == service.settle(consumer, service.delivery("ordinary"))
    letter, ordinary = sorted(service.read(service.package.models.DeadLetter), key=lambda row: row.id)
    assert (letter.state, letter.attempts, letter.error.splitlines()[0]) == ("dead", ordinary.attempts, NO_TEXT)
    assert letter.error_class.endswith(".FaultyError")
    assert service.effects == ["good"]

    flags = ["--not-done"] if consumer == "mail" else []  # Its result is unknown after any error.
    assert f"failed again: FaultyError: {NO_TEXT}" in service.replay(*flags).out
    service.errors.clear()
    service.replay(*flags)
    assert service.effects == ["bad", "good", "ordinary"]


def test_it_reaches_the_dead_letter_queue_of_the_broker(start):
    service = start(NO_TABLE)
    service.errors["bad"] = FaultyError()
    assert service.settle("single", service.delivery("bad"))[-1] == "DEAD_LETTER"


def test_it_can_be_a_member_or_a_cause(harness_on):
    harness = harness_on("sqlite")
    group = ExceptionGroup("tasks", [FaultyError()])
    group.__cause__ = FaultyError()
    harness.record(group)
    (letter,) = harness.letters
    assert letter.error.splitlines()[1:] == [f"caused by FaultyError: {NO_TEXT}", f"member FaultyError: {NO_TEXT}"]


def test_a_decoder_that_raises_it_rejects_the_body(start, monkeypatch):
    service = start(f"{ITEMS_SPEC}decoder: own\n")
    parser = import_module(f"{service.harness.package.__name__}._core.decoding.own_decoder").OwnDecoder
    monkeypatch.setattr(parser, "decode", property(lambda _: fail), raising=False)
    assert service.settle("single", service.delivery("bad")) == ["ACKNOWLEDGE"]
    (letter,) = service.read(service.package.models.DeadLetter)
    assert letter.error.startswith(f"the body cannot be decoded: {NO_TEXT}")


def test_a_worker_can_log_it():
    assert describe_error(FaultyError()) == f"FaultyError: {NO_TEXT}"


def test_a_session_factory_that_raises_it_is_reported():
    assert f"cannot open a session: FaultyError: {NO_TEXT}" in str(session_error(FaultyError()))


def test_an_import_that_raises_it_is_reported(tmp_path, monkeypatch):
    (tmp_path / "faulty_application.py").write_text(f"from {__name__} import fail\nfail()")
    monkeypatch.syspath_prepend(tmp_path)
    with pytest.raises(AtomicityError, match=r"cannot import app.sessions .* FaultyError: <str\(\) failed>"):
        import_setting("app.sessions", "faulty_application:sessions")
