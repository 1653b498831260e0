"""Generates a Stripe endpoint in a temporary folder, and posts signed events to it. Needs no Stripe account.

    pip install fastapi httpx stripe "sqlalchemy[aiosqlite]"
    python examples/stripe_service/run.py

It uses SQLite, unless DATABASE_URL names an empty PostgreSQL database (postgresql+psycopg://...).
"""

import asyncio
import json
import os
import secrets
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path

import httpx
from sqlalchemy import text
from stripe import WebhookSignature

SECRET = f"whsec_{secrets.token_hex()}"
LINES = [{"id": "il_1", "amount": 1500}, {"id": "il_2", "amount": 499}]
INVOICE = {"id": "in_1", "created": 1772360430, "lines": {"data": LINES}}
CHARGE = {"id": "ch_1", "amount_refunded": 500}


def main() -> None:
    """Build the project, and send it events."""
    with tempfile.TemporaryDirectory(prefix="stripe-service-") as folder:
        build(Path(folder))
        os.environ["STRIPE_WEBHOOK_SECRET"] = SECRET
        sys.path.insert(0, folder)
        # psycopg cannot use the default event loop of Windows.
        needs_selector = os.name == "nt" and "+psycopg" in os.environ["DATABASE_URL"]
        loop_factory = asyncio.SelectorEventLoop if needs_selector else None
        with asyncio.Runner(loop_factory=loop_factory) as runner:
            runner.run(send_events())


def build(project: Path) -> None:
    """Generate the inbox, migrate the database, and add the handler."""
    shutil.copytree(Path(__file__).parent, project, dirs_exist_ok=True)
    if "DATABASE_URL" not in os.environ:
        os.environ["DATABASE_URL"] = f"sqlite+aiosqlite:///{project / 'billing.db'}"
        spec = project / "billing.yaml"
        spec.write_text(spec.read_text().replace("[postgresql]", "[sqlite]"))
    for command in ("inboxgen new billing.yaml --init-alembic", "alembic upgrade head"):
        tool = subprocess.run([sys.executable, "-m", *command.split()], cwd=project, capture_output=True, text=True)
        if tool.returncode:
            raise SystemExit(tool.stdout + tool.stderr)
    shutil.copy(project / "ledger.py", project / "billing_inbox" / "handlers")


async def send_events() -> None:
    """Print the status of each request, and then the ledger."""
    from shop.app import app, engine  # imports the package that was just generated

    async def post(event_id: str, event_type: str, content: Mapping[str, object], secret: str = SECRET) -> int:
        body = json.dumps({"id": event_id, "type": event_type, "data": {"object": content}})
        headers = {"Stripe-Signature": WebhookSignature.generate_signature_header(body, secret)}
        async with httpx.AsyncClient(transport=httpx.ASGITransport(app), base_url="http://127.0.0.1") as client:
            response = await client.post("/stripe/ledger", content=body, headers=headers)
        return response.status_code

    async with engine.begin() as connection:
        await connection.execute(text("CREATE TABLE ledger (id TEXT PRIMARY KEY, cents INTEGER NOT NULL)"))
    print("invoice.paid:", await post("evt_1", "invoice.paid", INVOICE))
    print("invoice.paid again:", await post("evt_1", "invoice.paid", INVOICE))
    print("charge.refunded:", await post("evt_2", "charge.refunded", CHARGE))
    print("customer.created, which is ignored:", await post("evt_3", "customer.created", {}))
    print("payout.paid, which the spec does not list:", await post("evt_4", "payout.paid", {}))
    print("invoice.paid with a wrong signature:", await post("evt_5", "invoice.paid", INVOICE, "whsec_wrong"))
    async with engine.connect() as connection:
        entries = await connection.execute(text("SELECT id, cents FROM ledger ORDER BY id"))
        print("ledger:", entries.all())
    await engine.dispose()


if __name__ == "__main__":
    main()
