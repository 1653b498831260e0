"""Delivers one message to two instances of a service concurrently, first without an inbox and then with one.

The example generates an inbox in a temporary folder, migrates a SQLite database, and starts two processes.
If BROKER_URL (RabbitMQ) and DATABASE_URL (PostgreSQL) are set, it runs the crash scenario in workers.py instead.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
import uuid
from pathlib import Path

from sqlalchemy import Engine, NullPool, create_engine, text

HERE = Path(__file__).parent
INSTANCES = 2


def main() -> int:
    """Return 0 if each message was applied exactly once."""
    return on_servers(os.environ["BROKER_URL"]) if "BROKER_URL" in os.environ else on_sqlite()


def on_servers(broker: str) -> int:
    """Send every message twice through RabbitMQ, and kill a worker while it consumes them."""
    import workers

    with (
        tempfile.TemporaryDirectory(prefix="orders-service-") as folder,
        workers.database(os.environ["DATABASE_URL"]) as url,
    ):
        environment = os.environ | {"DATABASE_URL": url, "PYTHONPATH": folder}
        build(Path(folder), environment, "broker: {kind: rabbitmq, client: pika}\ndead_letters: true\n")
        credited = workers.deliver(broker, Path(folder), environment)
    print(f"{workers.CREDITS} messages, each sent twice, a worker killed: credits applied = {credited}")
    return 0 if credited == workers.CREDITS else 1


def on_sqlite() -> int:
    """Deliver one message to two concurrent instances, without and with the inbox."""
    with tempfile.TemporaryDirectory(prefix="orders-service-") as folder:
        repository = Path(folder)
        environment = os.environ | {"DATABASE_URL": f"sqlite:///{repository / 'orders.db'}", "PYTHONPATH": folder}
        build(repository, environment)
        naive = race("no inbox", repository, environment)
        credited = race("inbox", repository, environment)
    print(f"without an inbox: credits applied = {naive}")
    print(f"with the inbox: credits applied = {credited}")
    return 0 if credited == 1 else 1


def build(repository: Path, environment: dict[str, str], options: str = "") -> None:
    """Set up the project: write the spec, generate the inbox, migrate, and add the handler."""
    (repository / "orders.yaml").write_text((HERE / "orders.yaml").read_text() + options)
    run_tool("inboxgen", "new", "orders.yaml", "--init-alembic", cwd=repository, env=environment)
    run_tool("alembic", "upgrade", "head", cwd=repository, env=environment)
    shutil.copy(HERE / "credit.py", repository / "orders_inbox" / "handlers")
    for name in ("ready", "done"):
        (repository / name).mkdir()
    with engine_for(environment).begin() as connection:
        connection.execute(text("CREATE TABLE account (id CHAR(32) PRIMARY KEY, cents INTEGER NOT NULL)"))


def race(mode: str, repository: Path, environment: dict[str, str]) -> int:
    """Deliver the same 1-cent credit to every instance, and return how many times it was applied."""
    account = uuid.uuid4()
    engine = engine_for(environment)
    with engine.begin() as connection:
        connection.execute(text("INSERT INTO account VALUES (:id, 0)"), {"id": account.hex})
    delivery = json.dumps({"message_id": str(uuid.uuid4()), "account_id": str(account), "cents": 1})
    print(f"{INSTANCES} instances, one message, {mode}:", flush=True)
    processes = [
        subprocess.Popen(
            [sys.executable, HERE / "instance.py", mode, str(number), str(INSTANCES), delivery],
            cwd=repository,
            env=environment,
        )
        for number in range(1, INSTANCES + 1)
    ]
    failed = [process.args for process in processes if process.wait()]
    if failed:
        raise SystemExit(f"an instance failed: {failed}")
    with engine.connect() as connection:
        balance = text("SELECT cents FROM account WHERE id = :id")
        return int(connection.execute(balance, {"id": account.hex}).scalar_one())


def engine_for(environment: dict[str, str]) -> Engine:
    """Return an engine that closes each connection after use, because Windows cannot delete an open file."""
    return create_engine(environment["DATABASE_URL"], poolclass=NullPool)


def run_tool(module: str, *arguments: str, cwd: Path, env: dict[str, str]) -> None:
    """Run a Python tool, and show its output only if it fails."""
    tool = subprocess.run([sys.executable, "-m", module, *arguments], cwd=cwd, env=env, capture_output=True, text=True)
    if tool.returncode:
        raise SystemExit(tool.stdout + tool.stderr)


if __name__ == "__main__":
    sys.exit(main())
