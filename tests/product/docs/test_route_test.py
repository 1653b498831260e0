"""Run the route test's guide and its example."""

import ast
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import inboxgen.testing
from tests.product.docs.shop import write_application
from tests.product.docs.terminal import Terminal
from tests.support.pages import ROOT, blocks, section, whole_section
from tests.support.warm_start import warm

MODULE = Path(inboxgen.testing.__file__)
STEPS = ("1. Generate the inbox", "2. Claim each message")
STANDALONE_ROUTE = "".join(section("existing-code.md", step) for step in STEPS)
GUIDE = blocks(whole_section("testing.md", "The route test"))
ROUTES = (
    """\
# Add to shop/db.py
def get_db():
    with SessionLocal() as db:
        yield db
""",
    """\
# shop/api.py
from fastapi import Depends, FastAPI

from shop.db import get_db
from shop.payments import record_payment

app = FastAPI()

@app.post("/payments")
def receive(event: dict, db=Depends(get_db)):
    record_payment(db, **event)
""",
    """\
# shop/extensions.py
from flask_sqlalchemy import SQLAlchemy

from shop.models import Base

db = SQLAlchemy(metadata=Base.metadata)
""",
    """\
# shop/mail.py
def send_receipt(event_id, address):
    raise NotImplementedError
""",
    """\
# shop/web.py
from flask import Flask, request

from shop import mail
from shop.extensions import db
from shop.models import Payment
from shop.orders_inbox import MessageKey, claim_credit

def receive():
    session, event_id, account = db.session, request.json["event_id"], request.json["account"]
    with session.begin():
        if is_new := claim_credit(session, MessageKey(event_id=event_id)):
            session.add(Payment(account=account, amount=request.json["amount"]))
    if is_new:
        mail.send_receipt(event_id, account)
    return ""

def create_app(config):
    app = Flask(__name__)
    app.config.update(config)
    db.init_app(app)
    app.post("/payments")(receive)
    return app
""",
    """\
# shop/tasks.py
from celery import Celery

from shop.db import SessionLocal
from shop.payments import record_payment

app = Celery(broker="memory://")

@app.task(autoretry_for=(Exception,), acks_late=True, reject_on_worker_lost=True)
def record_payment_task(**event):
    with SessionLocal() as session:
        record_payment(session, **event)
""",
    """\
# shop/consumer.py
import json

from shop.db import SessionLocal
from shop.payments import record_payment

def on_message(channel, method, properties, body):
    try:
        with SessionLocal() as session:
            record_payment(session, **json.loads(body))
    except Exception:
        channel.basic_nack(method.delivery_tag, requeue=True)
    else:
        channel.basic_ack(method.delivery_tag)
""",
)
# The application's other tests. They run after the route tests, and still get their in-memory databases.
OTHER_TESTS = (
    """\
# tests/conftest.py
import pytest
from sqlalchemy import StaticPool, create_engine
from sqlalchemy.orm import Session

from shop import api
from shop.db import get_db
from shop.extensions import db
from shop.models import Base
from shop.web import create_app

engine = create_engine("sqlite://", poolclass=StaticPool, connect_args={"check_same_thread": False})
Base.metadata.create_all(engine)
shared = Session(engine)
api.app.dependency_overrides[get_db] = lambda: shared

@pytest.fixture
def app():
    return create_app({"SQLALCHEMY_DATABASE_URI": "sqlite://"})

@pytest.fixture(autouse=True)
def context(app):
    with app.app_context():
        db.create_all()
        yield
""",
    """\
# tests/test_others.py
from shop import api
from shop.db import get_db
from shop.extensions import db

def test_the_databases_are_in_memory():
    assert str(api.app.dependency_overrides[get_db]().bind.url) == "sqlite://"
    assert db.engine.url.database in (None, ":memory:")
""",
)
(COMMAND,) = (text.strip() for language, text in GUIDE if language == "sh" and "pytest" in text)
CLAIM = "claim_credit(session, MessageKey(event_id=event_id))"


@pytest.fixture(scope="module")
def followed(tmp_path_factory):
    pytest.importorskip("fastapi")
    pytest.importorskip("celery")
    pytest.importorskip("pika")
    terminal = Terminal(tmp_path_factory.mktemp("shop"))
    write_application(terminal.directory)
    for block in blocks(STANDALONE_ROUTE)[:-1]:  # ROUTES replaces the last block.
        terminal.follow(block._replace(text=block.text.replace("[sqlite]", "[sqlite, postgresql]")))
    for text in (*ROUTES, *(text for language, text in GUIDE if language == "python")):
        terminal.write(text)
    return terminal.directory


@pytest.fixture
def terminal(followed, tmp_path):
    terminal = Terminal(shutil.copytree(followed, tmp_path / "shop"))
    terminal.environment["INBOXGEN_CHECKOUT"] = str(ROOT)
    return terminal


@pytest.mark.tier("slow")
def test_the_guides_tests_pass_and_fail_without_the_claim(terminal, postgresql_url):
    for text in OTHER_TESTS:
        terminal.write(text)
    terminal.run(f"{COMMAND} tests/test_others.py")
    assert "5 passed" in terminal.output

    for name in ("shop/payments.py", "shop/web.py"):
        terminal.edit(name, CLAIM, "True")
    terminal.environment["TEST_DATABASE_URL"] = postgresql_url.render_as_string(hide_password=False)
    terminal.run(f"{COMMAND} || true")
    assert "4 failed" in terminal.output
    assert terminal.output.count("REPEATED [twice]") >= 4


@pytest.mark.tier("slow")
@pytest.mark.parametrize("session", ["db", "SessionLocal()"])
def test_the_first_test_needs_no_other_file_and_spares_the_real_database(terminal, session):
    terminal.edit("shop/api.py", "import get_db", "import SessionLocal, get_db")
    terminal.edit("shop/api.py", "record_payment(db,", f"record_payment({session},")
    real_database = terminal.directory / "shop.db"
    before = real_database.read_bytes()
    (terminal.directory / "tests/routes/conftest.py").unlink()
    terminal.run("python -m pytest -q tests/routes/test_fastapi.py")
    assert "1 passed" in terminal.output
    assert real_database.read_bytes() == before


@pytest.mark.tier("slow")
def test_both_web_tests_find_a_key_that_two_events_share(terminal):
    for name in ("shop/payments.py", "shop/web.py"):
        terminal.edit(name, "MessageKey(event_id=event_id)", "MessageKey(event_id=account)")
    terminal.run(f"{COMMAND} -k 'fastapi or flask' || true")
    assert "2 failed" in terminal.output
    assert terminal.output.count("LOST [related]") >= 2


@pytest.mark.tier("slow")
def test_the_flask_test_finds_a_repeated_send(terminal):
    terminal.edit("shop/web.py", "    if is_new:\n", "    if True:\n")
    terminal.run(f"{COMMAND} -k flask || true")
    assert "REPEATED [twice]" in terminal.output


@pytest.mark.tier("slow")
def test_the_copied_module_works_without_inboxgen(terminal):
    (command,) = (text for _, text in GUIDE if text.startswith("cp "))
    terminal.run(command)
    (terminal.directory / "tests/__init__.py").touch()  # Otherwise this repository's tests have that name.
    test = terminal.directory / "tests/routes/test_flask.py"
    blocked = "import sys\nsys.modules['inboxgen'] = None\n"
    test.write_text(blocked + test.read_text().replace("inboxgen_testing", "tests.applied_once"))
    terminal.run("python -m pytest -q tests/routes/test_flask.py")
    assert "1 passed" in terminal.output


@pytest.mark.tier("slow")
def test_the_guide_shows_the_examples_real_failure():
    output = subprocess.check_output([sys.executable, ROOT / "examples/route_test/run.py"], env=warm(), text=True)
    (failure,) = (text for language, text in GUIDE if language == "text")
    assert f"by hand:\n{failure}" in output
    assert output.endswith("with the inbox:\nall 17 schedules passed\n")


def test_the_guide_lists_every_name_for_skip():
    table = section("testing.md", "Faults")
    assert re.findall(r"^\| `(.+?)` \|", table, re.MULTILINE) == inboxgen.testing._SKIP_NAMES


def test_the_module_loads_nothing_of_the_generator():
    code = "import sys, inboxgen.testing; print(*sorted(name for name in sys.modules if 'inboxgen' in name))"
    assert subprocess.check_output([sys.executable, "-c", code], text=True).split() == ["inboxgen", "inboxgen.testing"]


def test_the_module_can_be_copied():
    source = MODULE.read_text(encoding="utf-8")
    nodes = list(ast.walk(ast.parse(source)))
    modules = {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    modules |= {node.module for node in nodes if isinstance(node, ast.ImportFrom)}
    assert {name.partition(".")[0] for name in modules} - sys.stdlib_module_names == {"sqlalchemy"}
    attributes = [node for node in nodes if isinstance(node, ast.Attribute) and ast.unparse(node.value) != "self"]
    assert [node.attr for node in attributes if node.attr.startswith("_") and not node.attr.endswith("__")] == []
    notice = "".join(f"# {line}".rstrip() + "\n" for line in (ROOT / "LICENSE").read_text().splitlines())
    assert source.startswith(notice)
