"""Celery and Dramatiq workers discard unknown tasks, so a change of consumers has a deployment order."""

import pytest

from inboxgen.repository.lock.file import Lock
from inboxgen.spec import load, normal_form
from inboxgen.targets.broker_notes import broker_notes
from tests.support.repositories import Repository

CLIENTS = {"celery": "celery", "dramatiq": "dramatiq", "kafka": "confluent-kafka"}


def spec(broker, consumers):
    return (
        "inbox: orders\ndialects: [sqlite]\nmigrations: none\ndead_letters: {max_failures: 3}\n"
        f"broker: {{kind: {broker}, client: {CLIENTS[broker]}}}\nconsumers: {consumers}\n"
    )


def notes(folder, before, after):
    path = folder / "orders.yaml"
    path.write_text(before)
    lock = Lock(normal_form(load(path)))
    path.write_text(after)
    return broker_notes(load(path), lock)


@pytest.mark.combine("broker", "order")
@pytest.mark.parametrize("broker", ["celery", "dramatiq"])
@pytest.mark.parametrize(
    ("before", "after", "order"),
    [
        ("[credit]", "[credit, email]", "Deploy to every worker on the queue before any producer"),
        ("[credit, email]", "[credit]", "drain the queued and delayed messages before you deploy"),
        ("[email]", "{email: {broker_name: mail}}", "deploy to every worker, then send to the new name"),
    ],
)
def test_each_edit_has_its_order(tmp_path, broker, before, after, order):
    (note,) = notes(tmp_path, spec(broker, before), spec(broker, after))
    assert order in note
    assert "'orders.email'" in note
    assert "credit" not in note


@pytest.mark.parametrize(("broker", "after"), [("celery", "{mail: {stored_as: email}}"), ("kafka", "[credit, email]")])
def test_an_edit_that_changes_no_task_has_no_order(tmp_path, broker, after):
    assert notes(tmp_path, spec(broker, "[email]"), spec(broker, after)) == ()


def test_the_first_run_prints_the_order_too(tmp_path):
    assert "adding the Celery task 'orders.email'" in Repository(tmp_path).new(spec("celery", "[email]")).output
