"""IN and NOT IN on MySQL's key columns select the same rows as on any other column."""

import pytest
import sqlalchemy as sa

from inboxgen.runtime.claims.mysql_types import BinaryText

STORED = {"a", "A", "0", "1", "\0", "", "😀", "', %s\\", None}
# Lists of different lengths share one cached statement.
LISTS = ([], ["a"], [], ["😀", "', %s\\", "", "missing"])
BINARY_TEXT = BinaryText(20, "utf8mb4", "utf8mb4_0900_bin", "utf8mb4_nopad_bin")
NAME = sa.Column("name", sa.String(20).with_variant(BINARY_TEXT, "mysql", "mariadb"))
TABLE = sa.Table("listed_names", sa.MetaData(), NAME, prefixes=["TEMPORARY"])


@pytest.fixture(params=("mariadb", "mysql"))
def connection(request, counter_on):
    engine = sa.create_engine(counter_on(request.param).engine.url, poolclass=sa.NullPool)
    with engine.connect() as connection:
        connection.exec_driver_sql("SET character_set_connection = latin1")
        TABLE.create(connection)
        connection.execute(TABLE.insert(), [{"name": name} for name in STORED])
        yield connection


def with_values(connection, condition, values):
    return set(connection.scalars(sa.select(NAME).where(condition(values))))


def with_parameter(connection, condition, values):
    parameter = sa.bindparam("values", expanding=isinstance(values, list))
    return set(connection.scalars(sa.select(NAME).where(condition(parameter)), {"values": values}))


def with_literals(connection, condition, values):
    query = sa.select(NAME).where(condition(values)).compile(connection, compile_kwargs={"literal_binds": True})
    return set(connection.exec_driver_sql(str(query)).scalars())


@pytest.mark.parametrize("select", [with_values, with_parameter, with_literals])
def test_a_list_of_any_length_selects_its_rows(connection, select):
    for values in LISTS:
        others = STORED - {*values, None} if values else STORED
        assert select(connection, NAME.in_, values) == STORED & set(values)
        assert select(connection, NAME.not_in, values) == others
        assert select(connection, lambda listed: ~NAME.in_(listed), values) == others
    assert select(connection, NAME.__eq__, "😀") == {"😀"}


def test_an_empty_list_deletes_nothing(connection):
    assert connection.execute(TABLE.delete().where(NAME.in_([]))).rowcount == 0


def test_a_statement_can_repeat_a_condition(connection):
    for values in LISTS:
        is_listed = NAME.in_(values)
        rows = connection.execute(sa.select(NAME, is_listed).where(is_listed)).all()
        assert dict(rows) == dict.fromkeys(STORED & set(values), True)
