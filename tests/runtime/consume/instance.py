"""A consumer process that reads deliveries and reports events as JSON lines.

A delivery with `hold` pauses in its handler, after its writes, until it is told to commit or raise.
"""

import importlib
import json
import re
import sys
from functools import partial
from typing import Any

from sqlalchemy import Engine, create_engine, event, insert, select
from sqlalchemy.orm import Session, sessionmaker

import tests.support.mysql_tls  # noqa: F401
from tests.support import shop
from tests.support.features import if_newer, outcome_after
from tests.support.generated import consume


class Rejected(Exception):
    """The handler was told to fail."""


def report(event: str, **details: object) -> None:
    print(json.dumps({"event": event, **details}), flush=True)


def hold() -> None:
    report("holding")
    if sys.stdin.readline().strip() == "raise":
        raise Rejected


def deliver(job: dict[str, Any]) -> None:
    package = importlib.import_module(job["package"])
    engine = create_engine(job["url"], **job["options"])
    event.listen(engine, "before_cursor_execute", _report_claim)
    if job["settings"]:
        event.listen(engine, "connect", partial(_set, job["settings"]))
    try:
        outcome = _naive(engine, job) if job["naive"] else _generated(package, engine, job)
        report("ended", outcome=outcome)
    except Exception as error:
        report("ended", error=type(error).__name__, verdict=package.classify(error).name, text=str(error))
    finally:
        engine.dispose()


def _set(settings: str, driver: Any, _: object) -> None:
    driver.cursor().execute(settings)
    driver.commit()


def _report_claim(_connection: object, _cursor: object, sql: str, *_: object) -> None:
    if re.search(r"INSERT INTO \S*inbox", sql):
        report("claiming")


def _generated(package: Any, engine: Engine, job: dict[str, Any]) -> str:
    def handle(session: Session, message: str) -> None:
        session.execute(shop.credit(message))
        if job["order"]:
            report("ordering")
            session.execute(insert(shop.orders).values(number=job["order"]))
        if job["hold"]:
            hold()

    key = package.MessageKey(message_id=job["message"])
    newer = if_newer(package, job["consumer"], *job["change"], handle) if job["change"] else None
    handler = newer.handle if newer else handle
    handled = consume(package, sessionmaker(engine), job["consumer"], key, job["message"], handler)
    return str((outcome_after(package, newer, handled.outcome) if newer else handled.outcome).name)


def _naive(engine: Engine, job: dict[str, Any]) -> str:
    with Session(engine) as session, session.begin():
        if session.scalar(select(shop.naive.c.id).where(shop.naive.c.message == job["message"])):
            return "DUPLICATE"
        hold()
        session.execute(insert(shop.naive).values(message=job["message"]))
        session.execute(shop.credit(job["message"]))
    return "PROCESSED"


if __name__ == "__main__":
    report("ready")
    for line in iter(sys.stdin.readline, ""):
        deliver(json.loads(line))
