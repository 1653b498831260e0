"""Dead letters name the runtime's exceptions as release 0.24 does, so that the commands group old and new rows."""

from importlib import import_module

import pytest

from inboxgen.names import RUNTIME_PACKAGE
from inboxgen.runtime.dead_letters.attempts.stored_errors import stored_error
from inboxgen.runtime.decoding import Undecodable
from tests.support.generated import generated
from tests.support.library import LIBRARY, runtime_module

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


@pytest.mark.parametrize(("api", "folder"), [("sync", "sync"), ("async", "aio")])
@pytest.mark.parametrize("runtime", ["", LIBRARY], ids=["copy", "library"])
@pytest.mark.combine("runtime", "api")
def test_the_names_do_not_follow_the_modules(runtime, api, folder):
    package = generated(f"{SPEC}api: {api}\n{runtime}")
    root = RUNTIME_PACKAGE if runtime else package.__name__
    core = RUNTIME_PACKAGE if runtime else f"{root}._core"
    modules = {
        package.AtomicityError: f"{core}.guards",
        package.RefusedWithoutMarker: f"{core}.errors",
        package.batches.MarkersCommitted: f"{core}.features.batches",
        package.external.LeaseLost: f"{core}.{folder}.features.external.lease",
        import_module(f"{package.__name__}.decoding").Undecodable: f"{root}.decoding",
        runtime_module(package, "decoding.errors").TooLarge: f"{root}.decoding.errors",
        runtime_module(package, f"deliveries.old_records_{api}").OlderThanRetention: f"{root}.old_records",
    }
    for error_class, module in modules.items():
        assert stored_error(error_class("a reason")).error_class == f"{module}.{error_class.__name__}"


def test_an_applications_class_keeps_its_module_even_if_it_has_the_same_name():
    rejected = type("Rejected", (Undecodable,), {"__module__": "shop.errors"})
    assert stored_error(rejected("a reason")).error_class == "shop.errors.Rejected"
