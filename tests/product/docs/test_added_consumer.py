"""An added consumer receives nothing until its RabbitMQ queue is bound, or its webhook's URL is registered."""

import pytest

from tests.brokers.transport.conftest import target as target
from tests.brokers.transport.workers import wait_until
from tests.product.docs.running_worker import worker
from tests.product.docs.terminal import Terminal
from tests.product.steps.steps import read_steps
from tests.support.repositories import Repository

RABBITMQ = "{kind: rabbitmq, client: pika}"
STEP = "a queue of its own"


def new(root, consumers, broker=RABBITMQ):
    spec = (
        f"inbox: orders\nruntime: copy\ndialects: [sqlite]\nkey: {{message_id: string(100)}}\nconsumers: {consumers}\n"
    )
    (root / "orders.yaml").write_text(f"{spec}broker: {broker}\n")
    options = [] if (root / "orders.lock").exists() else ["--init-alembic"]
    answer = Repository(root).inboxgen("new", "orders.yaml", *options)
    assert answer.code == 0, answer.output
    return answer.output


@pytest.mark.parametrize(("added", "subject"), [("email", "email"), ("audit, email", "each of audit, email")])
def test_the_step_names_the_added_consumers_once(added, subject, tmp_path):
    assert STEP not in new(tmp_path, "[credit]")
    step = new(tmp_path, f"[credit, {added}]").partition("  2. ")[2].partition("  3. run python -m")[0]
    assert step.startswith(f"give {subject} {STEP}, and bind it")
    assert read_steps(step) == []
    assert STEP not in new(tmp_path, f"[credit, {added}]")


def test_a_handler_that_was_written_first_still_needs_a_queue(tmp_path):
    new(tmp_path, "[credit]")
    (tmp_path / "orders_inbox/handlers/email.py").write_text("def handle(session, message):\n    pass\n")
    assert f"give email {STEP}" in new(tmp_path, "[credit, email]")


def test_a_renamed_consumer_keeps_its_queue(tmp_path):
    new(tmp_path, "[credit]")
    (tmp_path / "orders_inbox/handlers/credit.py").rename(tmp_path / "orders_inbox/handlers/booking.py")
    assert STEP not in new(tmp_path, "{booking: {stored_as: credit}}")


@pytest.mark.parametrize("broker", ["{kind: kafka, client: confluent-kafka}", "{kind: none}"])
def test_other_brokers_need_no_binding(broker, tmp_path):
    new(tmp_path, "[credit]", broker)
    assert STEP not in new(tmp_path, "[credit, email]", broker)


def test_an_added_webhook_consumer_needs_its_url_registered_and_no_second_router(tmp_path):
    webhook = "{kind: webhook, client: fastapi}"
    first = new(tmp_path, "[audit, credit]", webhook)
    assert first.index("include_router") < first.index("register the URL of each of /audit, /credit with")
    added = new(tmp_path, "[audit, credit, email]", webhook)
    assert "include_router" not in added
    step = added.partition("  2. ")[2].partition("  3. ")[0]
    assert step.startswith("register the URL of /email with the provider")
    assert "register the URL" not in new(tmp_path, "[audit, credit, email]", webhook)


@pytest.mark.tier("slow")
def test_the_worker_logs_its_queue_and_receives_once_that_is_bound(target, tmp_path):
    pika = pytest.importorskip("pika")
    new(tmp_path, "[credit]")
    new(tmp_path, "[credit, email]")
    (tmp_path / "orders_inbox/handlers/email.py").write_text("def handle(session, message):\n    pass\n")
    terminal = Terminal(tmp_path)
    terminal.environment |= {"DATABASE_URL": "sqlite:///shop.db", "BROKER_URL": target.url}
    terminal.run("alembic upgrade head")
    target.delete()
    channel = target.connection.channel()
    log = tmp_path / "worker.log"
    command = f"python -m orders_inbox run email={target.name} --declare --concurrency 2 2> worker.log"

    def publish(message_id):
        channel.basic_publish("amq.direct", target.name, b"{}", pika.BasicProperties(message_id=message_id))

    with worker(terminal, command, target):
        publish("unbound")
        channel.queue_bind(target.name, "amq.direct", target.name)
        publish("bound")
        wait_until(lambda: "'bound'): processed" in log.read_text(), "the message after the binding")
    assert "unbound" not in log.read_text()
    assert log.read_text().count(f"created queue {target.name}\n") == 1
    assert log.read_text().count(f"email: consuming from {target.name}\n") == 1

    with worker(terminal, command, target):
        wait_until(lambda: "consuming from" in log.read_text(), "the second start")
    assert "created queue" not in log.read_text()
