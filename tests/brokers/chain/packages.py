"""The chain's generated packages: `orders` turns deposits into credits, and `audit` records the credits."""

import json

from tests.brokers.contract.packages import replace_module, set_constant
from tests.support.generated import generated, package_sources

MESSAGES = {
    "Deposit": {"account": "string", "note": "string"},
    "Credited": {"account": "string", "version": "bigint", "note": "string"},
}
CREDIT_HANDLER = """
from sqlalchemy import text

from ..messages import Credited
from ..outbox import publish

def handle(session, message):
    update = text("UPDATE account SET version = version + 1 WHERE name = :name RETURNING version")
    version = session.scalar(update, {"name": message.account})
    publish(session, Credited(account=message.account, version=version, note=message.note))
"""
RECORD_HANDLER = """
from sqlalchemy import text

def handle(session, message):
    insert = text("INSERT INTO effect (account, version) VALUES (:account, :version)")
    session.execute(insert, {"account": message.account, "version": message.version})
"""
CONSTANTS = {
    "_core/outbox/message.CONFIRM_SECONDS": 3,
    "_core/{io}/outbox/relay.CLAIM_SECONDS": 1,  # so that others soon take over from a killed or frozen relay
    "_core/{io}/outbox/relay._MAX_IDLE_SECONDS": 0.2,
    "_core/{io}/outbox/relay._MAX_RECONNECT_SECONDS": 0.5,
    "_core/{io}/outbox/relay._PAUSE_SECONDS": 0.5,
}


def orders_package(broker, api):
    """Generate the publishing service. The chain uses only the relay of the async package."""
    spec = _spec(
        broker,
        api,
        inbox="orders",
        consumers={"credit": {"handles": "Deposit", **broker.consumer_options(broker.deposits)}},
        outbox={"publishes": {"Credited": {"to": broker.destination, "key": "account"}}},
    )
    sources = package_sources(spec)
    io = "aio" if api == "async" else "sync"
    changes = [set_constant(sources, path.format(io=io), value) for path, value in CONSTANTS.items()]
    if api == "sync":
        changes.append(replace_module(sources, "handlers/credit", CREDIT_HANDLER))
    return generated(spec, changes=tuple(changes))


def audit_package(broker):
    """Generate the receiving service, which has the default key and decoder."""
    consumers = {"record": {"handles": "Credited", **broker.consumer_options(broker.credits)}}
    spec = _spec(broker, "sync", inbox="audit", table={"name": "audit_inbox"}, consumers=consumers)
    return generated(spec, changes=(replace_module(package_sources(spec), "handlers/record", RECORD_HANDLER),))


def _spec(broker, api, **keys):
    common = {
        "dialects": ["postgresql"],
        "api": api,
        "broker": {"kind": broker.kind, "client": broker.clients[api]},
        "dead_letters": True,
        "messages": MESSAGES,
    }
    return json.dumps(common | keys)
