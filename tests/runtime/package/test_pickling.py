"""Task queues and process pools pickle the exceptions that a task raises."""

import pickle
import subprocess
import sys
from importlib import import_module
from threading import Lock

import pytest

from inboxgen.runtime.decoding import Undecodable
from tests.support.generated import environment, generated
from tests.support.library import LIBRARY, runtime_module
from tests.support.warm_start import warm

SPEC = """
inbox: orders
dialects: [sqlite]
key: {message_id: string(100)}
consumers:
  credit: {batch: each}
  email: {effect: external, lease: 1m}
broker: {kind: azure-service-bus, client: azure-servicebus, lock_duration: 5m, max_deliveries: 10}
retention: 30d
"""
ECHO = "import pickle, sys; pickle.dump(pickle.load(sys.stdin.buffer), sys.stdout.buffer)"


class UnknownSchema(Undecodable):
    """An application's own kind of decoding error."""


@pytest.fixture(params=["", LIBRARY], ids=["copy", "library"])
def package(request):
    return generated(SPEC + request.param)


def described(error):
    return type(error), error.args, {name: value for name, value in vars(error).items() if value is not None}


def test_errors_survive_a_trip_through_another_process(package):
    errors = [
        import_module(f"{package.__name__}.decoding").Undecodable("malformed"),
        runtime_module(package, "decoding.errors").TooLarge("too many items"),
        runtime_module(package, "deliveries.old_records_sync").OlderThanRetention("too old"),
        package.AtomicityError("autocommit", misconfigured=True),
        package.RefusedWithoutMarker("no marker"),
        package.PermanentFailure("no such account"),
        package.external.NotApplied("not sent"),
        package.external.LeaseLost("expired"),
        package.batches.MarkersCommitted("committed", keys=[package.MessageKey(message_id="a")]),
        runtime_module(package, "batches").Postponed("behind another"),
    ]
    for error in errors:
        error.add_note("while crediting")
    echoed = subprocess.check_output([sys.executable, "-c", ECHO], input=pickle.dumps(errors), env=warm(environment()))
    assert list(map(described, pickle.loads(echoed))) == list(map(described, errors))


def test_a_subclass_keeps_its_path_but_not_the_rejected_value():
    error = UnknownSchema("body.schema is unknown")
    error.path = "body.schema"
    error.found = Lock()  # cannot be pickled
    copy = pickle.loads(pickle.dumps(error))
    assert (type(copy), copy.args, copy.path, copy.found) == (UnknownSchema, error.args, "body.schema", None)
