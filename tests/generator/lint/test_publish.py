"""The outbox's `publish` is a write through its session, and needs a stable id in a natural consumer."""

from inboxgen.diagnostics.explain import explain
from tests.generator.lint.conftest import HANDLER, SPEC
from tests.support.pages import blocks

OUTBOX = SPEC + "messages: {Shipped: {order_id: int}}\noutbox: {broker: own, publishes: {Shipped: {to: shipments}}}\n"


def write_natural_handler(project, text):
    project.write("orders.yaml", OUTBOX + "consumers: {credit: {effect: natural}, email: {}}\n")
    project.write("orders_inbox/__init__.py", "")
    project.write("orders_inbox/handlers/email.py", "def handle(session, message): ...")
    project.write(HANDLER, text)


def test_a_natural_consumer_needs_a_stable_id(project):
    handler = """
        import uuid
        from .. import outbox, publish

        def announce(session, message, message_id=None):
            outbox.publish(session, message, message_id=message_id)  # L110

        def handle(session, message):
            announce(session, message)
            publish(session, message)  # L110
            publish(session, message, message_id=uuid.uuid4())  # L110
            publish(session, message, message_id=message.id)
            publish(session, message, **options)
            article.publish(session)
    """
    write_natural_handler(project, handler)
    project.assert_marked_lines_are_reported("orders.yaml")


def test_the_explain_page_shows_a_violation_and_its_fix(project):
    wrong, right = blocks(explain("L110"))
    assert "# L110" in wrong.text
    for block in (wrong, right):
        write_natural_handler(project, block.text)
        project.assert_marked_lines_are_reported("orders.yaml")


def test_publish_is_a_write_through_its_session(project):
    handler = """
        from shop.db import factory
        from .. import service_session
        from ..outbox import publish

        def handle(session, message):
            publish(session, message)
            with service_session(session) as inner:
                publish(inner, message)
                inner.commit()
            with factory.begin() as other:
                publish(message=message, session=other)  # L101
            try:
                publish(session, message)
            except ValueError:
                pass
            try:
                publish(session, message)
            except Exception:  # L104
                pass
    """
    project.write("orders.yaml", OUTBOX + "consumers: [credit]\n")
    project.write(HANDLER, handler)
    project.assert_marked_lines_are_reported("orders.yaml")


def test_a_block_must_not_publish_for_a_duplicate(project):
    task = """
        from orders_inbox import deduplicate_credit, publish

        def task(session, key, message):
            with deduplicate_credit(session, key) as is_new:  # L109
                publish(session, message)
            return is_new
    """
    project.write("orders.yaml", OUTBOX + "transaction: caller\nconsumers: [credit]\n")
    project.write("orders_inbox/__init__.py", "")
    project.write("shop/tasks.py", task)
    project.assert_marked_lines_are_reported("orders.yaml")
