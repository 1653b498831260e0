"""Follow "Replace your own loop", from the manual's loop to a generated worker, and count the effects."""

import json
import re
import shlex
import warnings
from collections import Counter
from contextlib import ExitStack, closing
from uuid import uuid4

import pytest
import yaml

pytest.importorskip("pika")

import pika

from tests.brokers.own_loop.harness import EXAMPLE, KILLED_BEFORE_COMMIT, edited, event
from tests.brokers.own_loop.kafka import Topic
from tests.brokers.own_loop.rabbitmq import quorum_queue
from tests.brokers.transport import rabbitmq
from tests.brokers.transport.servers import server_url
from tests.support.alembic_projects import write
from tests.support.library import install_runtime
from tests.support.pages import section
from tests.support.printed import printed_command, run_printed
from tests.support.releases import Tree

GUIDE = section("runtime.md", "Replace your own loop")
WARNING = "warning: adding `broker.client` can apply earlier messages a second time"
SPEC = (EXAMPLE / "orders.yaml").read_text()
HANDLER = """\
from sqlalchemy import text


def handle(session, message):
    session.execute(text("INSERT INTO payment VALUES (:amount)"), dict(message))
"""
PURGED, RESENT, NEW = 1, 2, 3

# The first word of each, in the guide's order.
QUEUE_STEPS = re.findall(r"(?m)^\d\. (\w+)", section("runtime.md", "If the loop calls several consumers"))
MAIL = """
import os


def send_mail(amount):
    with open(os.environ["MAILBOX"], "a") as mailbox:
        print(amount, file=mailbox)
"""
RECEIPT_STEP = f"""\
    with sessions.begin() as session:
        if claim_receipt(session, key):
            if event["amount"] in refused_once:
                refused_once.clear()
                raise ConnectionError("the mail server is down")
            send_mail(event["amount"])


from orders_inbox import claim_receipt

refused_once = [{RESENT}]
{MAIL}"""
OUTBOX = {
    "messages": {"Receipt": {"amount": "int"}},
    "outbox": {"broker": "own", "publishes": {"Receipt": {"to": "mail"}}},
}
MERGED_FILES = {
    # It publishes first, so only the rollback keeps the mail of a failed credit from being sent.
    "orders_inbox/handlers/credit.py": "from ..messages import Receipt\nfrom ..outbox import publish\n"
    + HANDLER.replace("):\n", '):\n    publish(session, Receipt(amount=message["amount"]))\n'),
    "orders_inbox/sender.py": MAIL + 'def send(message):\n    send_mail(message.fields()["amount"])\n',
}
SEPARATE_FILES = {
    "orders_inbox/handlers/receipt.py": MAIL + 'def handle(session, message):\n    send_mail(message["amount"])\n'
}
FAILS_IN_LOOP, FAILS_IN_WORKER = -1, -2


def setting(name, old="", new=""):
    """Return the guide's line for a key of the spec, with one replacement."""
    (line,) = re.findall(rf"`({name}: .+?)`", GUIDE)
    return yaml.safe_load(line.replace(old, new, 1))


def add_worker(root, loops_spec, settings):
    """Generate the loops' inbox, and edit its spec. Return the tree and the output of the second run."""
    write(root, {"orders.yaml": loops_spec})
    tree = Tree(root)
    assert WARNING not in tree.generate()
    spec = yaml.safe_load(tree.spec) | setting("runtime") | settings
    assert {"transaction": spec.pop("transaction")} == setting("transaction")
    write(root, {"orders.yaml": yaml.safe_dump(spec)})
    output = run_printed(GUIDE, "inboxgen new", cwd=root)
    assert WARNING in output
    install_runtime(root)
    write(root, {"orders_inbox/handlers/credit.py": HANDLER})
    return tree, output


def run_loop(service, send):
    service.start()
    send(PURGED)
    send(RESENT)
    service.expect_once([PURGED, RESENT])
    service.database.execute("DELETE FROM inbox WHERE id = (SELECT min(id) FROM inbox)")
    service.close()


def run_worker(service, send, tree, **variables):
    """Return how often each message has taken effect. They arrive in order, so the new one is the last."""
    send(RESENT)
    send(NEW)
    command = printed_command(GUIDE, "python -m").replace("SOURCE", service.broker.settings["SOURCE"])
    service.start(arguments=shlex.split(command)[1:], cwd=tree.root, **variables)
    service.wait(lambda: NEW in service.payments(), "the worker")
    service.close()
    return service.payments()


@pytest.mark.parametrize(("key_path", "doubled"), [("at once", []), ("after the warning", []), ("never", [RESENT])])
def test_a_rabbitmq_worker_needs_the_loops_key(own_loop, tmp_path, key_path, doubled):
    def send(amount):
        queue.publish(event(amount), message_id=uuid4().hex)  # aio-pika invents such an id for each send.

    # Only a column with the README's name is read from that id. Without a path, any other gives dead letters.
    spec = SPEC.replace("event_id", "message_id")
    files = {"payments.py": edited("payments.py", "(event_id=", "(message_id=")}
    producer = setting("producer", "event_id", "message_id")
    with quorum_queue() as queue:
        service = own_loop("on_pika", queue, spec=spec, files=files)
        run_loop(service, send)
        settings = {"broker": {"kind": "rabbitmq", "client": "pika"}} | (producer if key_path == "at once" else {})
        tree, output = add_worker(tmp_path / "worker", spec, settings)
        if key_path == "after the warning":
            rejected = tree.new(tree.spec + yaml.safe_dump(producer))
            assert "fix: if there are no markers, or they all hold the new source's values" in rejected.output
            assert WARNING not in run_printed(output, "inboxgen new", "--accept-key-paths", cwd=tree.root)
        assert run_worker(service, send, tree) == Counter([PURGED, RESENT, NEW, *doubled])


@pytest.mark.parametrize(("keeps_group", "doubled"), [(True, []), (False, [PURGED])])
def test_a_kafka_worker_needs_the_loops_group(own_loop, tmp_path, keeps_group, doubled):
    def send(amount):
        topic.publish(event(amount))

    with closing(Topic()) as topic, closing(Topic(f"{topic.settings['SOURCE']}.dead")):
        service = own_loop("on_confluent_kafka", topic)
        run_loop(service, send)
        settings = {"broker": {"kind": "kafka", "client": "confluent-kafka"}} | setting("producer")
        if keeps_group:
            settings |= setting("consumers", "GROUP", f"{topic.settings['SOURCE']}_credit")
        tree, output = add_worker(tmp_path / "worker", SPEC, settings)
        assert ("set the consumer's `broker_name`" in output) is not keeps_group
        if not keeps_group:  # Other tests use the default group, so take another new one.
            tree.generate(spec=yaml.safe_dump(yaml.safe_load(tree.spec) | setting("consumers", "GROUP", f"g{uuid4()}")))
        url = printed_command(GUIDE, "kafka://").replace("HOST:PORT", topic.settings["BROKER_URL"])
        assert run_worker(service, send, tree, BROKER_URL=url) == Counter([PURGED, RESENT, NEW, *doubled])


class Switch:
    """A loop that credits and then sends a receipt, and the guide's steps that move it to new queues.

    A failed message waits in a retry queue until the test returns it. A producer sends a message after each step.
    """

    def __init__(self, stack, own_loop, folder, route, consumers):
        url = server_url("rabbitmq4")
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning):
            # Unlike its successor, this class waits for each confirmation, which keeps the steps in order.
            connection = pika.BlockingConnection(pika.URLParameters(f"{url}?heartbeat=0"))
        self._channel = stack.enter_context(connection).channel()
        self._channel.confirm_delivery()
        self._route = route
        self._old = self._exchange = f"inboxgen-test-{uuid4().hex[:12]}"
        self._retries = f"{self._old}.retries"
        self._channel.exchange_declare(self._exchange, "direct")
        stack.callback(self._channel.exchange_delete, self._exchange)
        way_back = self._exchange if route == "retries through the exchange" else ""
        for name, exchange, key in ((self._old, "", self._retries), (self._retries, way_back, self._old)):
            arguments = {"x-dead-letter-exchange": exchange, "x-dead-letter-routing-key": key}
            self._channel.queue_declare(name, durable=True, arguments=arguments)
            stack.callback(self._channel.queue_delete, name)
        self._target = "" if route == "queue's name" else self._exchange
        if self._target:
            self._bind(self._old)
        self._queues = {name: stack.enter_context(rabbitmq.queue(url)).name for name in consumers}
        self._is_paused = False
        self._mailbox = folder / "mailbox"
        self._mailbox.touch()
        self.sent = []

        self.settings = {"BROKER_URL": url, "SOURCE": self._old, "MAILBOX": str(self._mailbox)}
        spec = SPEC.replace("[credit]", "[credit, receipt]")
        files = {
            "payments.py": (EXAMPLE / "payments.py").read_text() + RECEIPT_STEP,
            "on_pika.py": edited("on_pika.py", "requeue=True", "requeue=False"),
        }
        self.service = own_loop("on_pika", self, spec=spec, files=files)
        stack.callback(self.service.close)
        self.service.database.execute("ALTER TABLE payment ADD CHECK (amount > 0)")

        is_merged = "receipt" not in consumers
        settings = {"broker": {"kind": "rabbitmq", "client": "pika"}, "consumers": consumers} | setting("producer")
        self._tree, output = add_worker(folder / "worker", spec, settings | (OUTBOX if is_merged else {}))
        write(self._tree.root, MERGED_FILES if is_merged else SEPARATE_FILES)
        self._relay = printed_command(output, "python -m orders_inbox relay") if is_merged else None
        for migration in self._tree.root.glob("golden/orders/postgresql/0002_*.sql"):
            self.service.database.execute(migration.read_text())

    def mails(self):
        return Counter(map(int, self._mailbox.read_text().split()))

    def follow(self, *, waits_for_retries=True):
        """Leave the loop with two pending retries and a backlog, follow the steps, and let the worker finish."""
        self.service.start()
        self.service.database.execute("SELECT pg_advisory_lock(%s)", [KILLED_BEFORE_COMMIT])
        self._send(FAILS_IN_LOOP, RESENT, KILLED_BEFORE_COMMIT, 10, 11)
        self.service.wait(lambda: self._length(self._retries) == 2, "the failures")
        steps = {
            "If": self._switch_producers,
            "Create": lambda: self._bind(*self._queues.values()),
            "Unbind": self._unbind_or_pause,
            "Wait": lambda: self._drain(waits_for_retries),
            "Stop": self._remove_loop,
        }
        for amount, step in enumerate(QUEUE_STEPS, 20):
            steps.pop(step)()
            if not self._is_paused:
                self._send(amount)
        assert not steps
        self._send(FAILS_IN_WORKER, NEW)
        self._run_worker()

    def has_other_bindings(self):
        """Return whether the exchange routes to any queue but the new ones."""
        for queue in self._queues.values():
            self._channel.queue_unbind(queue, self._exchange, self._old)
        try:
            self._channel.basic_publish(self._exchange, self._old, b"", mandatory=True)
        except pika.exceptions.UnroutableError:
            return False
        return True

    def _send(self, *amounts):
        for amount in amounts:
            self._channel.basic_publish(self._target, self._old, event(amount))
        self.sent += [amount for amount in amounts if amount > 0]

    def _length(self, queue):
        return self._channel.queue_declare(queue, passive=True).method.message_count

    def _bind(self, *queues):
        for queue in queues:
            self._channel.queue_bind(queue, self._exchange, self._old)

    def _switch_producers(self):
        if not self._target:
            self._bind(self._old)
            self._target = self._exchange

    def _unbind_or_pause(self):
        if self._route == "retries through the exchange":
            self._is_paused = True
        else:
            self._channel.queue_unbind(self._old, self._exchange, self._old)

    def _drain(self, waits_for_retries):
        self.service.database.execute("SELECT pg_advisory_unlock_all()")
        # AMQP does not report unacknowledged messages, so wait for one at the end of the queue.
        self._channel.basic_publish("", self._old, event(30))
        self.sent.append(30)
        self.service.wait(lambda: 30 in self.mails(), "the backlog")
        if waits_for_retries:
            self._return_retries()
            self.service.wait(lambda: RESENT in self.mails(), "the retry")

    def _return_retries(self):
        """End the delay, as a TTL would. Give up on the credit that can never succeed."""
        for _ in range(self._length(self._retries)):
            method, _, body = self._channel.basic_get(self._retries)
            if json.loads(body)["amount"] == FAILS_IN_LOOP:
                self._channel.basic_ack(method.delivery_tag)
            else:
                self._channel.basic_reject(method.delivery_tag, requeue=False)

    def _remove_loop(self):
        self.service.close()
        self._channel.queue_delete(self._old)
        self._is_paused = False
        self._return_retries()

    def _run_worker(self):
        sources = " ".join(map("=".join, self._queues.items()))
        worker = printed_command(GUIDE, "python -m").replace("credit=SOURCE", sources)
        for command in filter(None, (worker, self._relay)):
            self.service.start(arguments=shlex.split(command)[1:], cwd=self._tree.root)
        self.service.wait(lambda: NEW in self.service.payments() and NEW in self.mails(), "the worker")
        if self._relay:
            waiting = "SELECT 1 FROM orders_outbox"
            self.service.wait(lambda: not self.service.database.execute(waiting).fetchone(), "the relay")
        self.service.close()


@pytest.fixture
def switch(own_loop, tmp_path):
    with ExitStack() as stack:
        yield lambda route, consumers: Switch(stack, own_loop, tmp_path, route, consumers)


@pytest.mark.parametrize("route", ["exchange", "queue's name", "retries through the exchange"])
def test_merged_consumers_send_one_mail_for_each_credit(switch, route):
    switched = switch(route, ["credit"])
    switched.follow()
    assert switched.service.payments() == Counter(switched.sent)
    assert switched.mails() == Counter(switched.sent)
    assert not switched.has_other_bindings()


def test_separate_consumers_get_every_message_even_if_the_first_fails(switch):
    switched = switch("queue's name", ["credit", "receipt"])
    switched.follow()
    assert switched.service.payments() == Counter(switched.sent)
    assert switched.mails() == Counter([*switched.sent, FAILS_IN_WORKER])
    assert not switched.has_other_bindings()


def test_a_retry_that_returns_after_the_switch_loses_its_mail(switch):
    switched = switch("retries through the exchange", ["credit"])
    switched.follow(waits_for_retries=False)
    assert switched.service.payments() == Counter(switched.sent)
    assert switched.mails() == Counter(switched.sent) - Counter([RESENT])
