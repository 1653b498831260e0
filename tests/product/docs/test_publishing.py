"""Run the code of the page "The outbox"."""

import subprocess
import sys
from importlib import import_module

import pytest
import yaml
from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

from tests.product.docs.mail_server import mail_server
from tests.support.generated import generated
from tests.support.pages import snippets
from tests.support.trees import generate
from tests.support.warm_start import warm

PAGE = "outbox.md"
CONFTEST = """
import pytest
from alembic.config import main
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker


@pytest.fixture
def sessions(monkeypatch):
    monkeypatch.setenv("DATABASE_URL", "sqlite:///orders.db")
    main(["upgrade", "head"])
    return sessionmaker(create_engine("sqlite:///orders.db"))
"""


def snippet(language, part):
    (found,) = [each for each in snippets(PAGE, language) if part in each]
    return found


@pytest.mark.parametrize("key_from", [PAGE, "../README.md"])
def test_the_handler_passes_its_test(key_from, tmp_path):
    spec = yaml.safe_load(snippet("yaml", "# orders.yaml"))
    spec["key"] = yaml.safe_load(snippets(key_from, "yaml")[0])["key"]
    generate(yaml.safe_dump(spec).encode(), "orders.yaml", tmp_path)
    (tmp_path / "orders_inbox/handlers/credit.py").write_text(snippet("python", "handlers/credit.py"))
    (tmp_path / "test_page.py").write_text(snippet("python", "def test_"))
    (tmp_path / "conftest.py").write_text(CONFTEST)

    command = [sys.executable, "-m", "pytest", "--disable-plugin-autoload", "test_page.py"]
    result = subprocess.run(command, cwd=tmp_path, env=warm(), capture_output=True, text=True, check=False)

    assert "1 passed" in result.stdout, result.stdout + result.stderr


@pytest.fixture(scope="module")
def package():
    return generated("inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n" + snippet("yaml", "broker: own"))


@pytest.fixture
def sessions(package, tmp_path):
    engine = create_engine(f"sqlite:///{tmp_path}/orders.db")
    package.models.Base.metadata.create_all(engine)
    yield sessionmaker(engine)
    engine.dispose()


def mail_receipt(package, sessions, server, address):
    """Publish a receipt, and relay with the page's function. Return the receipt's id and the number of mails sent."""
    outbox = import_module(f"{package.__name__}.outbox")
    with sessions.begin() as session:
        message_id = outbox.publish(session, package.messages.Receipt(address=address, amount=5))

    before, after = snippet("python", "def send").split('"localhost", 25')
    sender = {"__package__": package.__name__}
    exec(f"{before}*{server.server_address}{after}", sender)
    return message_id, outbox.relay_once(sessions, sender["send"])


def test_the_sender_mails_a_receipt(package, sessions):
    with mail_server() as server:
        message_id, sent = mail_receipt(package, sessions, server, "buyer@example.com")

    assert sent == 1
    (mail,) = server.mails
    assert mail["To"] == "buyer@example.com"
    assert mail["Message-ID"] == f"<{message_id}@example.com>"
    assert mail.get_payload().strip() == "We have received 5."


@pytest.mark.parametrize("reply", ["554 5.7.1 Relay access denied", "550 5.1.1 No such user"])
def test_a_refused_receipt_stays_in_the_outbox(package, sessions, reply):
    with mail_server() as server:
        server.refusals.append(reply)
        mail_receipt(package, sessions, server, "buyer@example.com")

    with sessions() as session:
        assert session.scalars(text("SELECT attempts FROM orders_outbox")).all() == [1]


def test_an_unsendable_address_blocks_no_other_receipt(package, sessions):
    with mail_server() as server:
        for address in ("josé@example.com", "buyer\n@example.com", "buyer@example.com"):
            mail_receipt(package, sessions, server, address)

    assert [mail["To"] for mail in server.mails] == ["buyer@example.com"]
