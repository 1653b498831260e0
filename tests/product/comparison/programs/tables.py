"""The application's tables and routines."""

import sqlalchemy as sa
from sqlalchemy.orm import DeclarativeBase


class Base(DeclarativeBase):
    pass


class Effect(Base):
    __tablename__ = "effects"
    id = sa.Column(sa.Integer, primary_key=True)
    run = sa.Column(sa.String(50), index=True)
    name = sa.Column(sa.String(50))


class User(Base):
    __tablename__ = "users"
    id = sa.Column(sa.Integer, primary_key=True)


class Permission(Base):
    """Its columns are named like statements that write."""

    __tablename__ = "permissions"
    id = sa.Column(sa.Integer, primary_key=True)
    update = sa.Column(sa.Boolean)
    delete = sa.Column(sa.Boolean)


def create_tables(connection, marker):
    marker.__table__.create(connection)
    Base.metadata.create_all(connection)
    connection.execute(sa.insert(User).values(id=1))
    if connection.dialect.name == "mysql":
        connection.exec_driver_sql("CREATE PROCEDURE only_reads() DO 1")
        inserts = "BEGIN INSERT INTO effects (run, name) VALUES (run, 'b'); RETURN 1; END"
        connection.exec_driver_sql(f"CREATE FUNCTION put(run TEXT) RETURNS INT DETERMINISTIC {inserts}")
    elif connection.dialect.name == "postgresql":
        inserts = "(text) RETURNS void LANGUAGE sql AS $$INSERT INTO effects (run, name) VALUES ($1, 'b')$$"
        connection.exec_driver_sql("CREATE PROCEDURE only_reads() LANGUAGE sql AS 'SELECT 1'")
        connection.exec_driver_sql(f"CREATE FUNCTION put{inserts}")
        connection.exec_driver_sql(f"CREATE FUNCTION public.insert{inserts}")
