"""statements.sql lists what a standalone package sends, in both transaction modes."""

from importlib import import_module
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from inboxgen.model import Dialect
from inboxgen.spec import load
from inboxgen.targets.sql.scripts import golden_files
from tests.databases.sql_server.stand_in import running
from tests.generator.golden_files.normalized_sql import normal
from tests.runtime.caller.conftest import connect
from tests.support.generated import SYNC, generated
from tests.support.sql_reader import split

SPEC = SYNC.replace("mariadb", "mariadb, mssql") + "runtime: none\n"
# For a new message and then its duplicate, as positions in the file.
SENT = {
    "psycopg": ([0], [0, 1]),
    "pg8000": ([0, 2], [0, 1, 2]),
    "sqlite3": ([0], [0, 1]),
    "pymysql": ([0], [0, 1]),
    "pymysql-on-mysql": ([0], [0, 1]),
    "pymssql": ([0, 1, 3], [0, 4]),
}


@pytest.fixture
def url(driver, observers, monkeypatch, tmp_path):
    if driver == "pymssql":
        with running(tmp_path) as server:
            yield server.url(driver, server.create_database([generated(SPEC).Marker.__table__]))
    else:
        observer, drivername, _ = connect(driver, observers, monkeypatch)
        yield observer.url.set(drivername=drivername)


@pytest.mark.parametrize("driver", SENT)
@pytest.mark.parametrize("is_managed", [False, True])
def test_deliveries_send_the_listed_statements(url, driver, is_managed, tmp_path, monkeypatch):
    spec = SPEC if is_managed else SPEC + "transaction: caller\n"
    package = generated(spec)
    key = package.MessageKey(message_id=uuid4().hex)
    engine = sa.create_engine(url, poolclass=sa.NullPool)
    sessions = sessionmaker(engine)
    sent = []
    sa.event.listen(engine, "before_cursor_execute", lambda *call: sent.append(normal(call[2])))
    for _ in range(2):
        if is_managed:
            monkeypatch.setattr(import_module(".handlers.credit", package.__name__), "handle", lambda *_: None)
            package.consume_credit(sessions, key, {})
        else:
            with sessions.begin() as session:
                package.claim_credit(session, key)

    (tmp_path / "spec.yaml").write_text(spec)
    files = golden_files(load(tmp_path / "spec.yaml"))
    (text,) = (file.text for file in files if file.path.endswith(f"/{engine.name}/statements.sql"))
    listed = [normal(sql) for sql in split(text, Dialect(engine.name))]
    new, duplicate = SENT[driver]
    if is_managed:  # A duplicate's transaction has nothing to lose, so it is not checked.
        duplicate = [position for position in duplicate if position < 2]
    assert [sql.replace("FOR SHARE", "LOCK IN SHARE MODE") for sql in sent] == [listed[n] for n in new + duplicate]
