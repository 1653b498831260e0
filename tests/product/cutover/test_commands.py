"""Follow the guide from `adopt` to the first deliveries."""

import sqlite3
from contextlib import closing

import pytest
import yaml

from tests.product.cutover.instances import ADOPT, GENERATE, RECIPE, SPEC
from tests.product.docs.shop import write_application
from tests.product.docs.terminal import Terminal
from tests.support.pages import blocks, section

(OLD_TABLE,) = (block.text for block in blocks(section("adoption.md", "Replace your own table")))
OLD_CODE = """\
# shop/events.py
from sqlalchemy import text

def handle_event(session, event, defer):
    if session.scalar(text("SELECT id FROM webhook_events WHERE event_id = :id"), event):
        return "duplicate"
    session.execute(text("INSERT INTO webhook_events (event_id, status) VALUES (:id, 'done')"), event)
    session.commit()
    defer(lambda: print("mail for", event["id"]))
    return "processed"
"""
DELIVERIES = """\
# main.py
from shop.db import SessionLocal
from shop.webhooks import receive

for event_id in ("old", "new", "new"):
    with SessionLocal() as session:
        assert receive(session, {"id": event_id, "type": "invoice.paid"})
"""


@pytest.fixture
def terminal(tmp_path):
    write_application(tmp_path)
    with closing(sqlite3.connect(tmp_path / "shop.db")) as database:
        database.executescript(OLD_TABLE + "INSERT INTO webhook_events (event_id, status) VALUES ('old', 'done');")
    return Terminal(tmp_path)


def test_adopt_writes_the_settings_that_the_guide_shows(terminal):
    def settings():
        spec = yaml.safe_load((terminal.directory / "orders.yaml").read_text(encoding="utf-8"))
        return [spec[name] for name in ("runtime", "transaction", "dialects", "table", "key", "extra_columns")]

    terminal.run(ADOPT)
    adopted = settings()
    terminal.write(SPEC)
    assert adopted == settings()


def test_only_a_new_event_gets_a_marker_and_a_mail(terminal):
    terminal.write(SPEC)
    terminal.run(GENERATE)
    for module in (OLD_CODE, RECIPE, DELIVERIES):
        terminal.write(module)
    terminal.run("python main.py")
    assert terminal.output == "mail for new\n"
    with closing(sqlite3.connect(terminal.directory / "shop.db")) as database:
        markers = database.execute("SELECT event_id, event_type FROM webhook_events_inbox").fetchall()
    assert markers == [("new", "invoice.paid")]
    terminal.run("inboxgen lint orders.yaml shop")
    assert terminal.output.startswith("no problems in 1 handler")
