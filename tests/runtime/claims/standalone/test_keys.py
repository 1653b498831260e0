"""A standalone package stores and rejects the same keys as the runtime. Only its error messages are shorter."""

from itertools import chain

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import Session

from inboxgen.spec.keys import PRESETS
from tests.generator.changes.databases import DRIVERS, url_of
from tests.runtime.claims.standalone.specs import ALL_TYPES, SERVERS
from tests.runtime.package.key_values import ID, UNSTORABLE, VALID, WRONG_TYPE
from tests.support.generated import generated

KEY = {"dict": ID, "type": "ä😀", "code": "a", "raw": b"\0\xff", "number": -(2**63), "url": "ä" * 999, "token": b"a\0"}
VALUES = [
    *chain(*VALID.values(), *WRONG_TYPE.values(), *UNSTORABLE.values()),
    *("a ", " a", "a\t", "😀" * 5, "😀" * 6, "a\\\nb", "a\\\r\nb", "a\\b", b"a\0", b"ab", -1, -1001),
    *("a" * length for length in (40, 41, 42, 200, 201, 249, 250, 251, 255, 256)),
]


def packages(key, databases):
    spec = f"inbox: orders\n{databases}\nkey: {key}\nconsumers: [credit]\ntransaction: caller\n"
    return generated(spec + "runtime: none\n"), generated(spec)


def stored(package, fields):
    try:
        return package.MessageKey(**fields).columns()
    except (TypeError, ValueError) as error:
        return error


def assert_same_keys(standalone, full, valid):
    assert standalone.MessageKey(**valid).columns() == full.MessageKey(**valid).columns()
    for field in full.MessageKey.__dataclass_fields__:
        for value in VALUES:
            actual, expected = (stored(package, valid | {field: value}) for package in (standalone, full))
            assert type(actual) is type(expected), (field, value)
            if isinstance(expected, Exception):
                assert str(expected).startswith(str(actual))
            else:
                assert actual == expected


@pytest.mark.parametrize(
    "databases",
    [
        SERVERS,
        "dialects: [postgresql]",
        "dialects: [mssql]\ndrivers: [pyodbc]",
        "dialects: [mssql]\ndrivers: [pymssql]",
    ],
    ids=["mixed", "single", "single with ODBC", "single with TDS"],  # An id that names a server is slow.
)
def test_key_types(databases):
    assert_same_keys(*packages(ALL_TYPES, databases), KEY)


@pytest.mark.parametrize("preset", PRESETS)
def test_presets(preset):
    samples = {"uuid": ID, "bigint": 1}
    valid = {field: samples.get(kind, "a") for field, kind in PRESETS[preset].items() if field != "epoch"}
    assert_same_keys(*packages(preset, "dialects: [postgresql]"), valid)


@pytest.mark.parametrize("server", DRIVERS)
def test_each_recognizes_the_markers_of_the_other(request, server):
    standalone, full = packages(ALL_TYPES, SERVERS)
    engine = create_engine(url_of(request, server))
    request.addfinalizer(engine.dispose)
    standalone.Marker.metadata.create_all(engine)

    def claim(package, code):
        with Session(engine) as session, session.begin():
            return package.claim_credit(session, package.MessageKey(**KEY | {"code": code}))

    assert [claim(standalone, "a"), claim(full, "a")] == [True, False]
    assert [claim(full, "A"), claim(standalone, "A")] == [True, False]


def test_the_error_for_a_subclass_names_its_type():
    class EventId(str):
        __slots__ = ()

    for package in packages("{message_id: string(10)}", "dialects: [sqlite]"):
        with pytest.raises(TypeError, match=r"must be of type str, not 'evt_1' \(EventId\)"):
            package.MessageKey(message_id=EventId("evt_1"))
