"""Consume a Redis stream with FastStream."""

import asyncio
from typing import Any

from faststream import FastStream
from faststream.redis import RedisBroker, StreamSub
from redis.exceptions import ResponseError

import settings
from payments_async import credit

broker = RedisBroker(settings.URL)
app = FastStream(broker)

new_entries = StreamSub(
    settings.SOURCE,
    # Without a group, Redis does not track which entries are unacknowledged.
    group=settings.GROUP,
    consumer=settings.INSTANCE,
    # By default, one instance reads the whole backlog.
    max_records=1,
)
unacknowledged_entries = StreamSub(
    settings.SOURCE,
    group=settings.GROUP,
    consumer=settings.INSTANCE,
    # Redis never redelivers by itself. This subscription claims the entries that
    # failed or whose instance crashed, and reads no new ones.
    min_idle_time=settings.TIMEOUT_SECONDS * 1000,
)


@app.on_startup
async def create_group() -> None:
    """Start the group at the first entry. FastStream would skip the existing ones."""
    client = await broker.connect()
    try:
        await client.xgroup_create(
            settings.SOURCE, settings.GROUP, id="0", mkstream=True
        )
    except ResponseError as error:
        group_exists = str(error).startswith("BUSYGROUP")
        if not group_exists:
            raise


@broker.subscriber(stream=new_entries)
@broker.subscriber(stream=unacknowledged_entries)
async def receive(event: dict[str, Any]) -> None:
    await credit(event)


if __name__ == "__main__":
    asyncio.run(app.run())
