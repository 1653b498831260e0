"""With `api: async` and a table per tenant, each tenant's effect has an idempotency key of its own."""

import asyncio
from uuid import uuid4

import pytest
import sqlalchemy as sa
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine

from tests.support.features import claim_and_work
from tests.support.generated import generated

SPEC = """
inbox: orders
dialects: [postgresql]
api: async
table: {schema: per-tenant}
consumers: {email: {effect: external, lease: 1m}}
broker: {kind: none}
"""


def test_tenants_do_not_share_an_idempotency_key(postgresql_url):
    pytest.importorskip("asyncpg")
    package = generated(SPEC)
    engine = create_async_engine(postgresql_url.set(drivername="postgresql+asyncpg"), poolclass=sa.NullPool)
    key = package.MessageKey(message_id=uuid4())
    idempotency_keys = set()

    async def send(message, claim):
        idempotency_keys.add(claim.idempotency_key)

    async def deliver(tenant):
        of_tenant = engine.execution_options(schema_translate_map={None: tenant})
        async with of_tenant.begin() as connection:
            await connection.execute(sa.schema.CreateSchema(tenant))
            await connection.run_sync(package.Marker.metadata.create_all)
        return await claim_and_work(package, async_sessionmaker(of_tenant), "email", key, None, send)

    assert [asyncio.run(deliver(tenant)).outcome.name for tenant in ("acme", "globex")] == ["PROCESSED"] * 2
    assert len(idempotency_keys) == 2
