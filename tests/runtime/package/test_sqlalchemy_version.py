"""A package fails clearly if the installed SQLAlchemy is too old for it or for its driver."""

import importlib.util
import sys

import pytest
import sqlalchemy
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.package.importing import temporary_listeners
from tests.support.generated import SYNC, generated

PACKAGE = SYNC.replace("orders", "versions")
ASYNC = PACKAGE + "api: async\n"
CALLER = PACKAGE + "transaction: caller\n"
SQL_SERVER = PACKAGE.replace("mariadb", "mssql")
PSYCOPG = "inbox: versions\ndialects: [postgresql, sqlite]\ndrivers: [psycopg]\nconsumers: [credit]\n"
MINIMUMS = pytest.mark.parametrize(
    ("spec", "minimum", "previous"),
    [(PACKAGE, "2.0.23", "2.0.22"), *((spec, "2.0.40", "2.0.39") for spec in (ASYNC, CALLER, SQL_SERVER, PSYCOPG))],
    ids=["sync", "async", "caller", "mssql", "psycopg"],
)


def import_with(version: str, spec: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Import another copy of the package, while SQLAlchemy claims to have `version`."""
    package = generated(spec)
    found = importlib.util.spec_from_file_location("another_copy", package.__file__)
    assert found and found.loader
    with monkeypatch.context() as patch, temporary_listeners():
        patch.setattr(sqlalchemy, "__version__", version)
        sys.modules[found.name] = importlib.util.module_from_spec(found)
        try:
            found.loader.exec_module(sys.modules[found.name])
        finally:
            for name in [name for name in sys.modules if name.partition(".")[0] == found.name]:
                del sys.modules[name]


@MINIMUMS
def test_old_version_is_rejected(spec: str, minimum: str, previous: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for version in ("2.0.0", "2.0.9", previous):
        with pytest.raises(ImportError, match=f"^SQLAlchemy {minimum} or later is required, found {version}$"):
            import_with(version, spec, monkeypatch)


@MINIMUMS
def test_supported_version_is_accepted(spec: str, minimum: str, previous: str, monkeypatch: pytest.MonkeyPatch) -> None:
    for version in (minimum, "2.0.40", "2.0.100", "2.1.0b1", "2.1.3", "3.0"):
        import_with(version, spec, monkeypatch)


def test_another_driver_is_rejected_at_startup_and_in_tests(monkeypatch: pytest.MonkeyPatch) -> None:
    package = generated(SYNC + "app: {}\n")
    wiring, testing = (importlib.import_module(f"{package.__name__}.{name}") for name in ("wiring", "testing"))
    monkeypatch.setattr(package._core.guards.driver_versions, "SQLALCHEMY_VERSION", (2, 0, 39))
    engine = sqlalchemy.create_engine("sqlite://", poolclass=sqlalchemy.NullPool)
    wiring.check_wiring(sessionmaker(engine), consumers=())
    monkeypatch.setattr(engine.dialect, "driver", "psycopg")
    expected = "the driver psycopg requires SQLAlchemy 2.0.40 or later"
    with pytest.raises(package.AtomicityError, match=expected):
        wiring.check_wiring(sessionmaker(engine), consumers=())
    with Session(engine) as session, pytest.raises(package.AtomicityError, match=expected):
        testing.sessions_in(session)
