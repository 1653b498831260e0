"""`lint` follows code that uses the syntax of Python 3.15."""

from tests.generator.lint.conftest import HANDLER


def test_lazy_imports_are_followed(project):
    project.write("shop/billing.py", "def save(session):\n    session.commit()  # L102\n")
    project.write(
        HANDLER,
        """
        lazy from shop.billing import save

        def handle(session, message):
            save(session)
        """,
    )
    project.assert_marked_lines_are_reported("orders.yaml")


def test_unpacking_in_comprehensions_is_followed(project):
    project.write(
        HANDLER,
        """
        def rows(session):
            session.commit()  # L102

        def columns(session):
            session.commit()  # L102

        def handle(session, message):
            [*rows(session) for _ in message]
            {**columns(session) for _ in message}
        """,
    )
    project.assert_marked_lines_are_reported("orders.yaml")
