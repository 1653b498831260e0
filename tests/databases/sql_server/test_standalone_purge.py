"""`purge` and `classify` of a package with `runtime: none`, with each driver on the stand-in."""

import pytest
import sqlalchemy as sa

from tests.databases.sql_server.deliveries import SPEC
from tests.support.generated import generated

# 100 years is more seconds than DATEADD accepts.
STANDALONE = SPEC + "runtime: none\nretention: 36500d\ndrivers: [pyodbc, pymssql, mssql-python]\n"
INSERT = "INSERT INTO inbox (message_id, consumer, received_at, processed_at) VALUES ('{0}', '{1}', {2}, {2})"


@pytest.mark.parametrize("setting", ["", "SET NOCOUNT ON"])
def test_purge(scripted, setting, syntax_errors):
    for message, consumer, years in (("a", "credit", 101), ("b", "credit", 99), ("c", "other", 101)):
        scripted.database.query(INSERT.format(message, consumer, f"datetime('now', '-{years} years')"))
    assert generated(STANDALONE).purge(scripted.sessions(setting)).rows == 1
    assert scripted.database.query("SELECT message_id FROM inbox ORDER BY id") == [("b",), ("c",)]
    assert [sql for sql, _ in scripted.database.batches() if syntax_errors(sql)] == []


def test_classify(scripted):
    marker = INSERT.format("a", "credit", "SYSUTCDATETIME()")
    for statement, verdict in ((marker, "DUPLICATE"), ("INSERT INTO orders (number) VALUES ('a')", "CONFLICT")):
        with scripted.sessions()() as session:
            session.execute(sa.text(statement))
            with pytest.raises(sa.exc.IntegrityError) as caught:
                session.execute(sa.text(statement))
        assert generated(STANDALONE).classify(caught.value).name == verdict
