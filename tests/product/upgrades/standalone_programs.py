"""Programs written against the standalone packages of release 0.6. They must run unchanged with every runtime."""

import asyncio
import importlib
import inspect
import pickle
import pkgutil
import typing
from uuid import NAMESPACE_OID, UUID, uuid5

import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from tests.product.upgrades.interface import defined_in, of_package

ASYNC_DRIVERS = {"sqlite": "aiosqlite", "postgresql": "psycopg", "mysql": "asyncmy", "mariadb": "asyncmy"}


def receive(inbox, sessions, *names):
    """Receive one message for each name, as the package's mode requires, and return the names of the new ones."""
    if inspect.iscoroutinefunction(inbox.purge):
        # psycopg cannot use the default event loop of Windows.
        with asyncio.Runner(loop_factory=asyncio.SelectorEventLoop) as runner:
            return runner.run(_receive_async(inbox, sessions.kw["bind"].url, names))
    new = []
    for name in names:
        if hasattr(inbox, "claim_credit"):
            with sessions.begin() as session:
                is_new = inbox.claim_credit(session, _key(inbox, name))
        else:
            is_new = _was_applied(inbox, inbox.consume_credit(sessions, _key(inbox, name), {"id": name}), name)
        if is_new:
            new.append(name)
    assert inbox.purge(sessions).rows == 0
    return new


async def _receive_async(inbox, url, names):
    backend = url.get_backend_name()
    engine = create_async_engine(url.set(drivername=f"{backend}+{ASYNC_DRIVERS[backend]}"), poolclass=sa.NullPool)
    sessions = async_sessionmaker(engine)
    new = []
    for name in names:
        if hasattr(inbox, "claim_credit"):
            async with sessions.begin() as session:
                is_new = await inbox.claim_credit(session, _key(inbox, name))
        else:
            is_new = _was_applied(inbox, await inbox.consume_credit(sessions, _key(inbox, name), {"id": name}), name)
        if is_new:
            new.append(name)
    assert (await inbox.purge(sessions)).rows == 0
    return new


def _key(inbox, name):
    is_uuid = typing.get_type_hints(inbox.MessageKey)["message_id"] is UUID
    return inbox.MessageKey(message_id=uuid5(NAMESPACE_OID, name) if is_uuid else name)


def _was_applied(inbox, handled, name):
    was_applied = {"id": name} in importlib.import_module("orders_inbox.handlers.credit").CALLS
    assert handled.outcome is (inbox.Outcome.PROCESSED if was_applied else inbox.Outcome.DUPLICATE), handled
    return was_applied


def public_interface(inbox, _sessions):
    """Describe the package's interface, with the path of every class and function that its public modules offer."""
    present = {module.name for module in pkgutil.iter_modules(inbox.__path__)}
    modules = [importlib.import_module(f"orders_inbox.{name}") for name in present & {"column_types", "models"}]
    paths = {f"{module.__name__}.{name}": [] for module in modules for name in defined_in(module, inbox)}
    return of_package(inbox) | paths


def pickle_key(inbox, _sessions):
    """Pickle a key with an extra column, as a task queue would."""
    return pickle.dumps(inbox.MessageKey(message_id="m", event_type="paid"))


def unpickle_key(inbox, _sessions, data):
    """Return the values of that key."""
    key = pickle.loads(data)
    assert key == inbox.MessageKey(message_id="m")
    return key.message_id, key.event_type


def create_application_tables(_inbox, sessions):
    """Build the database from the application's metadata, as its tests would."""
    importlib.import_module("shop.models").Base.metadata.create_all(sessions.kw["bind"])
