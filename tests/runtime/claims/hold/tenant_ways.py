"""The ways in which a request selects its tenant, north. Each takes a `Shop`, and returns the request's session.

The default schema has an order of south and then one of north. The schema north has only north's.
"""

from contextlib import ExitStack
from contextvars import ContextVar

import sqlalchemy as sa
from sqlalchemy.orm import DeclarativeBase, Mapped, Session, mapped_column, sessionmaker, with_loader_criteria

TENANT = ContextVar("tenant", default=None)
WAYS = {}
# These end with the transaction, or with the session's use of the connection.
LOST_AT_COMMIT = (
    "filter_by_set_config",
    "map_on_connection",
    "set_search_path",
    "set_local_search_path",
    "database_function",
    "use_database",
)


class Base(DeclarativeBase):
    pass


class Order(Base):
    __tablename__ = "tenant_order"
    id: Mapped[int] = mapped_column(primary_key=True, autoincrement=False)
    shop: Mapped[str] = mapped_column(sa.String(10))
    paid: Mapped[int] = mapped_column(default=0)


def pay(session):
    session.scalars(sa.select(Order).order_by(Order.id).limit(1)).one().paid += 1


class Shop(ExitStack):
    """Creates the tables, and removes them at the end. `schema` is the name of north's."""

    def __init__(self, url, marker):
        super().__init__()
        self.url, self.schema = url, f"north_{url.database}"[-60:]
        self.map = {"schema_translate_map": {None: self.schema}}
        self.observer, self.engine = self.new_engine(), self.new_engine()
        self.sessions = sessionmaker(self.engine)
        self.callback(TENANT.reset, TENANT.set("north"))
        with self.observer.begin() as connection:
            connection.exec_driver_sql(f"CREATE SCHEMA {self.schema}")
            self.callback(self._drop)
            for options, shops in (({}, ["south", "north"]), (self.map, ["north"])):
                connection.execution_options(**options)
                for table in (Order.__table__, marker.__table__):
                    table.create(connection, checkfirst=True)
                connection.execute(sa.insert(Order), [{"id": id, "shop": shop} for id, shop in enumerate(shops)])

    def new_engine(self, **options):
        engine = sa.create_engine(self.url, **options)
        self.callback(engine.dispose)
        return engine

    def paid(self):
        """Return the tenant of each payment."""
        query = sa.select(Order.shop, Order.paid)
        with self.observer.connect() as connection:
            rows = [row for options in ({}, self.map) for row in connection.execute(query, execution_options=options)]
        return [shop for shop, paid in rows for _ in range(paid)]

    def filter_by(self, tenant_of, target=None):
        def limit(state):
            if state.is_select and (tenant := tenant_of(state.session)) is not None:
                state.statement = state.statement.options(with_loader_criteria(Order, Order.shop == tenant))

        sa.event.listen(target or self.sessions, "do_orm_execute", limit)

    def after(self, statement):
        db = self.sessions()
        db.execute(sa.text(statement))
        return db

    def _drop(self):
        with self.observer.begin() as connection:
            cascade = " CASCADE" if connection.dialect.name == "postgresql" else ""
            connection.exec_driver_sql(f"DROP SCHEMA {self.schema}{cascade}")
            Order.__table__.drop(connection)


def way(function):
    WAYS[function.__name__] = function
    return function


@way
def filter_by_info(shop):
    shop.filter_by(lambda session: session.info.get("tenant"))
    return shop.sessions(info={"tenant": "north"})


@way
def filter_by_attribute(shop):
    shop.filter_by(lambda session: getattr(session, "tenant", None))
    db = shop.sessions()
    db.tenant = "north"
    return db


@way
def filter_on_one_session(shop):
    db = shop.sessions()
    shop.filter_by(lambda _: "north", db)
    return db


@way
def filter_by_argument_of_subclass(shop):
    class TenantSession(Session):
        def __init__(self, tenant=None, **options):
            super().__init__(**options)
            self.tenant = tenant

    shop.sessions = sessionmaker(shop.engine, class_=TenantSession)
    shop.filter_by(lambda session: session.tenant)
    return shop.sessions(tenant="north")


@way
def filter_by_context_variable(shop):
    shop.filter_by(lambda _: TENANT.get())
    return shop.sessions()


@way
def filter_by_set_config(shop):
    """Like row-level security, this shows no row without a tenant."""
    shop.filter_by(lambda _: sa.func.current_setting("app.tenant", True))
    return shop.after("SELECT set_config('app.tenant', 'north', true)")


@way
def engine_of_tenant(shop):
    return shop.sessions(bind=shop.new_engine(connect_args={"options": f"-c search_path={shop.schema}"}))


@way
def engine_by_get_bind(shop):
    class RoutingSession(Session):
        def get_bind(self, *_, **__):
            return engines[self.info.get("tenant")]

    engines = {None: shop.engine, "north": shop.engine.execution_options(**shop.map)}
    shop.sessions = sessionmaker(class_=RoutingSession)
    return shop.sessions(info={"tenant": "north"})


@way
def map_on_engine(shop):
    return shop.sessions(bind=shop.engine.execution_options(**shop.map))


@way
def map_on_connection(shop):
    db = shop.sessions()
    db.connection(execution_options=shop.map)
    return db


@way
def connection_of_tenant(shop):
    connection = shop.enter_context(shop.engine.connect())
    connection.exec_driver_sql(f"SET search_path = {shop.schema}")
    connection.commit()
    return shop.sessions(bind=connection)


@way
def set_search_path(shop):
    return shop.after(f"SET search_path = {shop.schema}")


@way
def set_local_search_path(shop):
    return shop.after(f"SET LOCAL search_path = {shop.schema}")


@way
def database_function(shop):
    with shop.observer.begin() as connection:
        body = "SELECT set_config('search_path', $1, true)"
        connection.exec_driver_sql(f"CREATE FUNCTION {shop.schema}.enter(text) RETURNS text AS $${body}$$ LANGUAGE sql")
    return shop.after(f"SELECT {shop.schema}.enter('{shop.schema}')")


@way
def use_database(shop):
    return shop.after(f"USE {shop.schema}")


def select_after_begin(shop, has_tenant):
    @sa.event.listens_for(shop.sessions, "after_begin")
    def select(session, _transaction, connection):
        if has_tenant(session):
            connection.exec_driver_sql(f"SET LOCAL search_path = {shop.schema}")


@way
def listener_with_info(shop):
    select_after_begin(shop, lambda session: session.info.get("tenant"))
    return shop.sessions(info={"tenant": "north"})


@way
def listener_with_context_variable(shop):
    select_after_begin(shop, lambda _: TENANT.get())
    return shop.sessions()


@way
def listener_on_checkout(shop):
    @sa.event.listens_for(shop.engine, "checkout")
    def select(driver, *_):
        if TENANT.get():
            driver.execute(f"SET search_path = {shop.schema}")

    return shop.sessions()
