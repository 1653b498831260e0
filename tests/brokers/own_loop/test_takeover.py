"""Follow "Replace your own loop", from the manual's loop to a generated worker, and count the effects."""

import re
import shlex
from collections import Counter
from contextlib import closing
from uuid import uuid4

import pytest
import yaml

pytest.importorskip("pika")

from tests.brokers.own_loop.harness import EXAMPLE, edited, event
from tests.brokers.own_loop.kafka import Topic
from tests.brokers.own_loop.rabbitmq import quorum_queue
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
