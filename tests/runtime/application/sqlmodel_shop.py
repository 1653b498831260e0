"""An async SQLModel application that has an engine but no session factory."""

from contextlib import asynccontextmanager
from contextvars import ContextVar

from sqlalchemy.ext.asyncio import create_async_engine
from sqlmodel import Field, SQLModel

SPEC = """
inbox: sqlmodel_shop
dialects: [postgresql, sqlite]
api: async
key: {message_id: string(100)}
app:
  sessions: tests.runtime.application.sqlmodel_shop:engine
  session_class: sqlmodel.ext.asyncio.session:AsyncSession
  context: tests.runtime.application.sqlmodel_shop:context
consumers: [publish]
migrations: none
"""

engine = create_async_engine("sqlite+aiosqlite://")
tenant = ContextVar("tenant")


class Article(SQLModel, table=True):
    title: str = Field(primary_key=True)


@asynccontextmanager
async def context(message):
    token = tenant.set(message and message["tenant"])
    try:
        yield
    finally:
        tenant.reset(token)
