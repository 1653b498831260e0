"""Consume a RabbitMQ queue with aio-pika."""

import asyncio
import json
import logging

import aio_pika

import settings
from payments_async import credit

logger = logging.getLogger(__name__)


async def main() -> None:
    async with await aio_pika.connect_robust(settings.URL) as connection:
        channel = await connection.channel()
        # By default, one instance can receive the whole backlog.
        await channel.set_qos(prefetch_count=1)
        # Only check that the queue exists. Declaring it with other arguments fails.
        queue = await channel.declare_queue(settings.SOURCE, passive=True)
        async with queue.iterator() as messages:
            async for message in messages:
                try:
                    # By default, a message that fails is discarded.
                    async with message.process(requeue=True):
                        await credit(json.loads(message.body))
                except Exception:
                    logger.exception("The message failed and will be retried")
                    # RabbitMQ redelivers at once.
                    await asyncio.sleep(settings.RETRY_SECONDS)


if __name__ == "__main__":
    asyncio.run(main())
