"""The business write of the throughput benchmarks. Baselines and handlers call the same functions."""

from sqlalchemy import Column, Integer, MetaData, Table, bindparam, text

WRITE = text("INSERT INTO ledger (amount) VALUES (:amount)")
# SQLAlchemy casts a typed parameter on asyncpg, as it does in Core and ORM statements.
TYPED_WRITE = WRITE.bindparams(bindparam("amount", type_=Integer))
# With `text()`, psycopg2 would send each row separately.
WRITE_MANY = Table("ledger", MetaData(), Column("amount", Integer)).insert()


def handle(session, message):
    session.execute(WRITE, {"amount": int(message["amount"])})


async def handle_async(session, message):
    await session.execute(WRITE, {"amount": int(message["amount"])})


def handle_batch(session, messages):
    session.execute(WRITE_MANY, [{"amount": int(message["amount"])} for message in messages])


async def handle_batch_async(session, messages):
    await session.execute(WRITE_MANY, [{"amount": int(message["amount"])} for message in messages])


def install_handler(package_folder, consumer, function):
    """Make a function, such as one of those above, the handler of a generated consumer."""
    name = "handle_batch" if function in (handle_batch, handle_batch_async) else "handle"
    source = f"from {function.__module__} import {function.__name__} as {name}\n"
    (package_folder / "handlers" / f"{consumer}.py").write_text(source)
