"""Job queues, with the message id as the job's unique key. A message is acknowledged when its job is stored.

The worker runs in the same process, with its default concurrency. It retries failed jobs and recovers stalled ones.
"""

import asyncio
import json
from contextlib import suppress
from datetime import timedelta
from threading import Semaphore

import asyncpg
import pgqueuer
import procrastinate

from tests.benchmarks.peers.process import RECOVERY_SECONDS, TIMEOUT_SECONDS
from tests.benchmarks.peers.tools.plain import NoInboxAsync

# A notification wakes a worker for a new job. The polls find the jobs to retry.
POLL_SECONDS = 1


class JobQueue(NoInboxAsync):
    def start(self):
        self.committed_jobs = Semaphore(0)
        self._worker = self.run(self.start_worker())

    async def start_worker(self):
        """Connect, and return the worker's task."""
        raise NotImplementedError

    def process_all(self, messages):
        super().process_all(messages)
        for _ in messages:
            if not self.committed_jobs.acquire(timeout=TIMEOUT_SECONDS):
                raise TimeoutError(f"a job was not processed by {self._worker}")


class Procrastinate(JobQueue):
    def create_tables(self):
        connector = procrastinate.SyncPsycopgConnector(conninfo=self.setup.url)
        with procrastinate.App(connector=connector).open() as app:
            app.schema_manager.apply_schema()

    async def start_worker(self):
        app = procrastinate.App(connector=procrastinate.PsycopgConnector(conninfo=self.setup.url))

        @app.task(name="consume", retry=3)
        def consume(message):
            self.apply(message)
            self.committed_jobs.release()

        self._task = consume
        await app.open_async()
        if self.setup.follows_crash:
            await asyncio.sleep(RECOVERY_SECONDS)
            for job in await app.job_manager.get_stalled_jobs(seconds_since_heartbeat=RECOVERY_SECONDS):
                await app.job_manager.retry_job(job)
        worker = app.run_worker_async(install_signal_handlers=False, fetch_job_polling_interval=POLL_SECONDS)
        return asyncio.create_task(worker)

    async def deliver_async(self, message):
        with suppress(procrastinate.exceptions.AlreadyEnqueued):
            await self._task.configure(queueing_lock=message["id"]).defer_async(message=message)


class PgQueuer(JobQueue):
    async def _connect(self):
        return pgqueuer.AsyncpgDriver(await asyncpg.connect(self.setup.url))

    def create_tables(self):
        self.run(pgqueuer.Queries(self.run(self._connect())).install())

    async def start_worker(self):
        self._queries = pgqueuer.Queries(await self._connect())
        worker = pgqueuer.PgQueuer(await self._connect())

        @worker.entrypoint("consume", executor_factory=pgqueuer.DatabaseRetryEntrypointExecutor)
        async def consume(job):
            await self.apply_async(json.loads(job.payload))
            self.committed_jobs.release()

        recovery = {"heartbeat_timeout": timedelta(seconds=RECOVERY_SECONDS)} if self.setup.follows_crash else {}
        return asyncio.create_task(worker.run(dequeue_timeout=timedelta(seconds=POLL_SECONDS), **recovery))

    async def deliver_async(self, message):
        payload = json.dumps(message).encode()
        await self._queries.enqueue("consume", payload, dedupe_key=message["id"], on_conflict="skip")
