"""A retry cannot help if the driver rejects the parameters, even if its error resembles an outage."""

from uuid import UUID

import pytest
import sqlalchemy as sa


def test_too_many_parameters_for_psycopg(postgresql, build):
    engine = sa.create_engine(postgresql.set(drivername="postgresql+psycopg"), poolclass=sa.NullPool)
    values = ("a",) * 65_536
    placeholders = ", ".join(["%s"] * len(values))
    with engine.connect() as connection, pytest.raises(sa.exc.OperationalError) as caught:
        connection.exec_driver_sql(f"SELECT 'a' IN ({placeholders})", values)
    assert build().classify(caught.value).name == "OTHER"


@pytest.mark.parametrize("value", [{"a": 1}, UUID(int=1), "\ud83d"], ids=["dictionary", "UUID", "half an emoji"])
def test_value_that_mysql_connector_cannot_send(mariadb, build, value):
    pytest.importorskip("mysql.connector")
    url = mariadb.set(drivername="mysql+mysqlconnector")
    engine = sa.create_engine(url, poolclass=sa.NullPool, connect_args={"use_pure": True})
    classifier = build()
    for rows in (1, 2):  # executemany() has its own error handling.
        with engine.connect() as connection, pytest.raises(sa.exc.DBAPIError) as caught:
            connection.execute(sa.text("INSERT INTO note VALUES (:body)"), [{"body": value}] * rows)
        assert caught.value.orig.errno == -1
        assert classifier.classify(caught.value).name == "OTHER"
