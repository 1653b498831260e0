"""Lint a handler or a route whose lines are marked with the expected codes."""

from tests.generator.lint.conftest import HANDLER

INBOX = "consumers: [credit]\n"
CALLER = INBOX + "transaction: caller\n"
INCREMENT = "def handle(session, message):\n    account = session.get(Account, 1)\n    account.paid += 1"


def check(project, code, settings=INBOX, dialect="postgresql"):
    project.write("orders.yaml", f"inbox: orders\ndialects: [{dialect}]\n{settings}")
    project.write("orders_inbox/__init__.py", "")
    project.write("shop/routes.py" if "transaction: caller" in settings else HANDLER, code)
    project.assert_marked_lines_are_reported("orders.yaml")
