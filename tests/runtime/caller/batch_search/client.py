"""Random messages, and an application that claims them as a batch or one by one."""

from contextlib import contextmanager
from hashlib import sha256
from importlib import import_module
from itertools import product
from typing import NamedTuple
from uuid import UUID

from sqlalchemy.ext.asyncio import async_session
from sqlalchemy.util import await_only

from tests.runtime.caller.application import Application
from tests.support import shop
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
transaction: caller
retention: 30d
extra_columns: {delivery: string(40)}
consumers: {credit: {batch: whole}, email: {batch: whole}}
"""
CONSUMERS = ("credit", "email")
# Array literals, placeholders and collations give these a meaning. UTF-16 sorts the last two in the other order.
ODD_TEXTS = ["null", "NULL", 'a"b', "a'b", "a\\b", "{a,b}", "%s", ":a", "a", "A", "a ", " ", "e", "é", "\uffee", "😀"]
# For each kind of key: the type of each column, and the values to choose from.
KEYS = {
    # A key's only column cannot have a placeholder. The other kinds of key cover those.
    "text": {"name": ("string(20)", [text for text in ODD_TEXTS if text not in ("null", " ")])},
    "hashed": {"shop": ("bigint", [-(2**63), -1, 9, 10, 2**63 - 1]), "ref": ("digest", ODD_TEXTS)},
    "binary": {
        "tenant": ("uuid", [UUID(int=1), UUID(int=2**64), UUID(int=2**127)]),
        "code": ("ascii(8)", ["null", "a", "B", " a"]),
        "raw": ("bytes(4)", [b"\0", b"\0\0", b"\\x", b"\xff", b"NULL"]),
    },
}


class Message(NamedTuple):
    """One delivery. Its unique name is stored in the marker's extra column, and as its effect."""

    key: tuple
    delivery: str


class StoredMarker(NamedTuple):
    key: tuple
    consumer: str
    delivery: str

    @property
    def identity(self):
        return self.key, self.consumer


def package_for(kind, runtime, is_async):
    columns = ", ".join(f"{name}: {column_type}" for name, (column_type, _) in KEYS[kind].items())
    return generated(f"{SPEC}key: {{{columns}}}\nruntime: {runtime}\napi: {'async' if is_async else 'sync'}\n")


def all_keys(kind):
    return list(product(*(values for _, values in KEYS[kind].values())))


def stored_key(kind, key):
    """Return the values of a key's columns. Markers must be locked in the order of these."""
    types = [column_type for column_type, _ in KEYS[kind].values()]
    return tuple(
        sha256(value.encode()).digest() if column_type == "digest" else value
        for column_type, value in zip(types, key, strict=True)
    )


def first_copies(messages):
    keys = [message.key for message in messages]
    return [message for position, message in enumerate(messages) if keys.index(message.key) == position]


class Client(Application):
    """Takes a package's name, so that another process can use the package without generating it again."""

    def __init__(self, package_name, url, kind):
        self.package = import_module(package_name)
        self.url = url
        self.kind = kind
        self.database = url.get_backend_name()
        self.is_async = url.get_dialect().is_async

    def as_batch(self, session, consumer, messages):
        claim = getattr(self.package, f"claim_{consumer}_batch")
        pairs = [(self._key(message), message) for message in messages]
        return self.entered(claim(async_session(session) or session, pairs))

    @contextmanager
    def one_by_one(self, session, consumer, messages):
        """Do with single claims what a batch must do."""
        claim = getattr(self.package, f"claim_{consumer}")
        distinct = first_copies(messages)
        new = set()
        for message in sorted(distinct, key=lambda message: stored_key(self.kind, message.key)):
            if self._result(claim(async_session(session) or session, self._key(message))):
                new.add(message)
        yield [message for message in distinct if message in new]

    def purge(self, session):
        return self._result(self.package.purge(lambda: async_session(session) or session)).rows

    def _key(self, message):
        return self.package.MessageKey(
            **dict(zip(KEYS[self.kind], message.key, strict=True)), delivery=message.delivery
        )

    def _result(self, returned):
        return await_only(returned) if self.is_async else returned


def write_effects(session, messages):
    if messages:
        session.execute(shop.credits.insert(), [{"message": message.delivery} for message in messages])
