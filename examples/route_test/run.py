"""Runs the route test on a hand-written handler, which fails, and on one with an inbox, which passes.

The example generates the inbox in a temporary folder, and uses a SQLite file there.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from uuid import uuid4

from inboxgen.testing import assert_applied_once
from sqlalchemy import Engine, create_engine, text
from sqlalchemy.orm import Session


def check(title: str, engine: Engine, handle: Callable[[Session, str], None]) -> bool:
    """Print the result of the route test, and return whether it passed."""

    def deliver(event_id: str) -> bool:
        with Session(engine) as session:
            handle(session, event_id)
        return True

    def count_payments(event_id: str) -> object:
        with engine.connect() as connection:
            return connection.scalar(text("SELECT count(*) FROM payment WHERE event_id = :id"), {"id": event_id})

    try:
        schedules = assert_applied_once(new_message=lambda: uuid4().hex, deliver=deliver, effects=count_payments)
    except AssertionError as failure:
        print(f"{title}:\n{failure}\n")
        return False
    print(f"{title}:\nall {schedules} schedules passed")
    return True


def main() -> int:
    """Return 0 if only the handler with the inbox passes."""
    with tempfile.TemporaryDirectory(prefix="route-test-") as folder:
        shutil.copy(Path(__file__).with_name("payments.yaml"), folder)
        generate = [sys.executable, "-m", "inboxgen", "new", "payments.yaml"]
        subprocess.run(generate, cwd=folder, check=True, capture_output=True)
        sys.path.append(folder)
        import shop
        from payments_inbox import Marker

        engine = create_engine(f"sqlite:///{Path(folder, 'shop.db')}")
        shop.Base.metadata.create_all(engine)
        Marker.metadata.create_all(engine)
        by_hand = check("by hand", engine, shop.handle_by_hand)
        with_inbox = check("with the inbox", engine, shop.handle_with_inbox)
        engine.dispose()
    return 0 if with_inbox and not by_hand else 1


if __name__ == "__main__":
    sys.exit(main())
