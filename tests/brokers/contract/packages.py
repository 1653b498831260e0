"""The generated packages that the workers run."""

import json
import re
from typing import NamedTuple

from tests.brokers.contract.adapter import MAX_FAILURES, Feature
from tests.support.generated import Change, generated, package_sources

# Shorter delays for every transport, and for those that have a `run` command.
CONSTANTS = {
    "_core/deliveries/rules.MAX_DELAY_SECONDS": 0.1,
    "_core/support/repeats._REPEAT_SECONDS": 0,  # cases count attempts in the log
}
RUN_CONSTANTS = {
    "_core/worker/channel_{io}._BROKER_CHECK_SECONDS": 1,
    "_core/worker/channel_{io}._REJECTED_SECONDS": 0.2,
    "_core/worker/channel_{io}._RELEASE_SECONDS": 1,
    "_core/worker/loop_{io}.POLL_SECONDS": 0.1,
    "_core/worker/loop_{io}._MIN_RECONNECT_SECONDS": 0.1,
    "_core/worker/loop_{io}._MAX_PAUSE_SECONDS": 0.5,
    "_core/worker/startup_{io}._MAX_PAUSE_SECONDS": 0.2,
    "_core/worker/supervisor_{io}._REPORT_SECONDS": 0.05,
}


class Variant(NamedTuple):
    """How a spec differs from the default. Each variant is generated once per adapter, so keep their number small."""

    inbox: str = "orders"
    consumer: str = "credit"  # the stored name is always credit
    table: bool = False
    batch: bool = False
    external: bool = False
    connection: bool = False
    overrides: str = "{}"  # a JSON object of top-level spec keys
    legacy: tuple[str, ...] = ()  # the behaviors that an existing tree keeps
    changes: tuple[Change, ...] = ()  # planted faults


def package_for(adapter, variant):
    """Generate and import a package with the scripted handlers and short delays."""
    spec = _spec(adapter, variant)
    sources = package_sources(spec, variant.legacy)
    constants = dict(CONSTANTS)
    if adapter.supports(Feature.RUN_COMMAND):
        constants.update(RUN_CONSTANTS)
    constants.update(adapter.constants)
    io = adapter.api
    changes = [set_constant(sources, path.format(io=io), value) for path, value in constants.items()]
    for consumer in (variant.consumer, "email"):
        prefix = "handle_external" if variant.external and consumer == variant.consumer else "handle"
        handler = f"from tests.brokers.contract.handlers import {prefix}_{adapter.api} as handle\n"
        changes.append(replace_module(sources, f"handlers/{consumer}", handler))
    if variant.connection:
        changes.append(replace_module(sources, "connection", adapter.connection_module))
    changes += [change._replace(module=change.module.format(io=io)) for change in (*adapter.changes, *variant.changes)]
    return generated(spec, changes=tuple(changes), legacy=variant.legacy)


def _spec(adapter, variant):
    consumer = {}
    if variant.consumer != "credit":
        consumer["stored_as"] = "credit"
    if variant.batch:
        consumer["batch"] = "each"
    if variant.external:
        consumer.update(effect="external", lease="2m")
    spec = {
        "inbox": variant.inbox,
        "dialects": ["postgresql"],
        "api": adapter.api,
        "key": {"message_id": "string(128)"},
        "consumers": {variant.consumer: consumer, "email": {}},
        "broker": {"max_deliveries": MAX_FAILURES + 1, **adapter.broker},
    }
    if variant.table:
        spec["dead_letters"] = {"max_failures": MAX_FAILURES}
    if variant.connection:
        spec["broker"]["connection"] = "own"
    return json.dumps({**spec, **adapter.spec, **json.loads(variant.overrides)})


def set_constant(sources, path, value):
    module, name = path.split(".")
    assignment = re.search(rf"\n{name}(: [^=\n]+)? = .*", sources[f"{module}.py"])
    assert assignment, f"the generated {module}.py has no constant {name}"
    return Change(module, assignment[0], f"\n{name} = {value!r}")


def replace_module(sources, module, text):
    return Change(module, sources[f"{module}.py"], text)
