"""The chain's generated packages: `orders` turns deposits into credits, and `audit` records the credits."""

import json

from tests.brokers.contract.packages import RUN_CONSTANTS, replace_module, set_constant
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
    "_core/outbox/relay_{io}.CLAIM_SECONDS": 1,  # so that others soon take over from a killed or frozen relay
    "_core/outbox/relay_{io}._MAX_IDLE_SECONDS": 0.2,
    "_core/outbox/relay_{io}._MAX_RECONNECT_SECONDS": 0.5,
    "_core/outbox/relay_{io}._PAUSE_SECONDS": 0.5,
}


def orders_package(broker, api):
    """Generate the publishing service. The chain uses only the relay of the async package."""
    spec = _orders_spec(broker, api)
    sources = package_sources(spec)
    changes = _set_constants(sources, api, CONSTANTS)
    if api == "sync":
        changes.append(replace_module(sources, "handlers/credit", CREDIT_HANDLER))
    return generated(spec, changes=tuple(changes))


def combined_package(broker, api, async_handler, **keys):
    """Generate the publishing service for `run --relay`, with a worker that recovers quickly."""
    # A UUID key would be sent as bytes, which aiomysql 0.3 cannot do with the newest PyMySQL.
    spec = _orders_spec(broker, api, key={"message_id": "string(64)"}, **keys)
    sources = package_sources(spec)
    constants = CONSTANTS | RUN_CONSTANTS | {"_core/deliveries/rules.MAX_DELAY_SECONDS": 0.1}
    handler = async_handler if api == "async" else async_handler.replace("async ", "").replace("await ", "")
    changes = (*_set_constants(sources, api, constants), replace_module(sources, "handlers/credit", handler))
    return generated(spec, changes=changes)


def audit_package(broker):
    """Generate the receiving service, which has the default key and decoder."""
    consumers = {"record": {"handles": "Credited", **broker.consumer_options(broker.credits)}}
    spec = _spec(broker, "sync", inbox="audit", table={"name": "audit_inbox"}, consumers=consumers)
    return generated(spec, changes=(replace_module(package_sources(spec), "handlers/record", RECORD_HANDLER),))


def _set_constants(sources, api, constants):
    return [set_constant(sources, path.format(io=api), value) for path, value in constants.items()]


def _orders_spec(broker, api, **keys):
    return _spec(
        broker,
        api,
        inbox="orders",
        consumers={"credit": {"handles": "Deposit", **broker.consumer_options(broker.deposits)}},
        outbox={"publishes": {"Credited": {"to": broker.destination, "key": "account"}}},
        **keys,
    )


def _spec(broker, api, **keys):
    common = {
        "dialects": ["postgresql"],
        "api": api,
        "broker": {"kind": broker.kind, "client": broker.clients[api]},
        "dead_letters": True,
        "messages": MESSAGES,
    }
    return json.dumps(common | keys)
