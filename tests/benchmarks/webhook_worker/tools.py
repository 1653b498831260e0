"""How each tool is set up, started and given a backlog."""

import sys
from importlib import import_module

import procrastinate
from sqlalchemy import text

from tests.support.generated import package_sources, packages_folder

SPEC = """
inbox: repos
dialects: [postgresql]
api: {api}
broker: {{kind: webhook, client: fastapi, worker: true}}
producer: github
dead_letters: true
consumers: [credit]
"""
HANDLER = """
from sqlalchemy import text

INSERT = text("INSERT INTO effects (ref) VALUES (:ref)")

{prefix}def handle(session, message):
    {wait}session.execute(INSERT, {{"ref": message["ref"]}})
"""
PROCESSES = (sys.executable, "-m", "tests.benchmarks.webhook_worker.processes")
# The id of the request that `fill` copies, because sending 100,000 would take minutes.
MODEL_ID = "the-model-request"


def write_package(api):
    name = f"repos_{api}"
    prefix, wait = ("async ", "await ") if api == "async" else ("", "")
    files = package_sources(SPEC.format(api=api)) | {"handlers/credit.py": HANDLER.format(prefix=prefix, wait=wait)}
    for path, source in files.items():
        target = packages_folder() / name / path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(source, encoding="utf-8")
    return name


class Inboxgen:
    table = "repos_dead_letters"

    def __init__(self, api):
        self.title = f"inboxgen, {api}"
        self.package = write_package(api)

    def create_tables(self, engine):
        import_module(f"{self.package}.models").DeadLetter.metadata.create_all(engine)

    def route(self, descriptor):
        return [*PROCESSES, "inboxgen_route", self.package, str(descriptor)]

    def worker(self, concurrency):
        return [
            sys.executable,
            "-m",
            self.package,
            "run",
            "credit",
            f"--concurrency={concurrency}",
            "--no-delivery-log",
        ]

    def fill(self, connection, first, last):
        connection.execute(
            text(f"""
                INSERT INTO {self.table} (
                    identity, consumer, state, reason, attempts, first_at, last_at, body_size,
                    message_key, key_columns, headers, raw_headers, body
                )
                SELECT
                    substring(identity for 24) || int8send(n),
                    consumer, state, reason, attempts, now(), now(), body_size,
                    replace(message_key, :id, n::text), replace(key_columns, :id, n::text),
                    replace(headers, :id, n::text), replace(raw_headers, :id, n::text),
                    convert_to(replace(convert_from(body, 'UTF8'), :id, n::text), 'UTF8')
                FROM model, generate_series(CAST(:first AS bigint), :last) AS n
            """),
            {"id": MODEL_ID, "first": first, "last": last},
        )


class Procrastinate:
    title = "Procrastinate"
    table = "procrastinate_jobs"

    def __init__(self):
        self.package = write_package("async")  # for its `verify`

    def create_tables(self, engine):
        conninfo = engine.url.set(drivername="postgresql").render_as_string(hide_password=False)
        with procrastinate.App(connector=procrastinate.SyncPsycopgConnector(conninfo=conninfo)).open() as app:
            app.schema_manager.apply_schema()

    def route(self, descriptor):
        return [*PROCESSES, "procrastinate_route", self.package, str(descriptor)]

    def worker(self, concurrency):
        return [*PROCESSES, "procrastinate_worker", self.package, str(concurrency)]

    def fill(self, connection, first, last):
        connection.execute(
            text(f"""
                INSERT INTO {self.table} (queue_name, task_name, args)
                SELECT queue_name, task_name, replace(args::text, :id, n::text)::jsonb
                FROM model, generate_series(CAST(:first AS bigint), :last) AS n
            """),
            {"id": MODEL_ID, "first": first, "last": last},
        )
