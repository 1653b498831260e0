"""Run the route test's guide and its example."""

import ast
import re
import subprocess
import sys
from pathlib import Path

import pytest

import inboxgen.testing
from tests.product.docs.shop import write_application
from tests.product.docs.terminal import Terminal
from tests.support.pages import ROOT, blocks, read_page, snippets

MODULE = Path(inboxgen.testing.__file__)
STANDALONE_ROUTE, _ = read_page("standalone.md").split("## 1. Write the spec")[1].split("## 5. Delete old markers")
ROUTES = (
    """\
# shop/api.py
from fastapi import FastAPI

from shop.db import SessionLocal
from shop.payments import record_payment

app = FastAPI()

@app.post("/payments")
def receive(event: dict):
    with SessionLocal() as session:
        record_payment(session, **event)
""",
    """\
# shop/web.py
from flask import Flask, request
from flask_sqlalchemy import SQLAlchemy

from shop.payments import record_payment

def create_app(config):
    app = Flask(__name__)
    app.config.update(config)
    db = SQLAlchemy(app)
    app.post("/payments")(lambda: record_payment(db.session, **request.json) or "")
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


@pytest.fixture
def terminal(tmp_path):
    pytest.importorskip("fastapi")
    pytest.importorskip("celery")
    pytest.importorskip("pika")
    write_application(tmp_path)
    (tmp_path / "tests/routes").mkdir(parents=True)
    terminal = Terminal(tmp_path)
    terminal.environment["INBOXGEN_CHECKOUT"] = str(ROOT)
    for block in blocks(STANDALONE_ROUTE):
        terminal.follow(block._replace(text=block.text.replace("[sqlite]", "[sqlite, postgresql]")))
    for text in (*ROUTES, *snippets("route-test.md", "python")):
        terminal.write(text)
    return terminal


@pytest.mark.slow
def test_the_guides_tests_pass_and_fail_without_the_claim(terminal, postgresql_url):
    (command,) = (text.strip() for text in snippets("route-test.md", "sh") if "pytest" in text)
    terminal.run(command)
    assert "4 passed" in terminal.output

    payments = terminal.directory / "shop/payments.py"
    claim = "claim_credit(session, MessageKey(event_id=event_id))"
    payments.write_text(payments.read_text().replace(claim, "True"))
    terminal.environment["TEST_DATABASE_URL"] = postgresql_url.render_as_string(hide_password=False)
    terminal.run(f"{command} || true")
    assert "4 failed" in terminal.output
    assert terminal.output.count("REPEATED [twice]") >= 4


@pytest.mark.slow
def test_the_copied_module_works_without_inboxgen(terminal):
    (command,) = (text for text in snippets("route-test.md", "sh") if text.startswith("cp "))
    terminal.run(command)
    (terminal.directory / "tests/__init__.py").touch()  # Otherwise this repository's tests have that name.
    test = terminal.directory / "tests/routes/test_flask.py"
    blocked = "import sys\nsys.modules['inboxgen'] = None\n"
    test.write_text(blocked + test.read_text().replace("inboxgen_testing", "tests.applied_once"))
    terminal.run("python -m pytest -q tests/routes/test_flask.py")
    assert "1 passed" in terminal.output


@pytest.mark.slow
def test_the_guide_shows_the_examples_real_failure():
    output = subprocess.check_output([sys.executable, ROOT / "examples/route_test/run.py"], text=True)
    (failure,) = snippets("route-test.md", "text")
    assert f"by hand:\n{failure}" in output
    assert output.endswith("with the inbox:\nall 17 schedules passed\n")


def test_the_reference_lists_every_name_for_skip():
    table = read_page("reference/route-test.md").partition("\n## Faults\n")[2].partition("\n#")[0]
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
