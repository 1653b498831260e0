"""Warnings about a nested Flask context or a `remove()` in the marker's transaction."""

from textwrap import dedent

import pytest

from inboxgen.diagnostics.explain import explain
from tests.generator.lint.conftest import HANDLER, SPEC
from tests.generator.lint.routes import check
from tests.support.pages import blocks

IMPORTS = """
import os
from flask import Flask, current_app
from orders_inbox import service_session
from shop.db import db, reporting, scoped

app = Flask(__name__)
"""
REPORTED = {
    "after a service": """
        def receive():
            if claim_credit(db.session, key):
                with service_session(db.session):
                    db.session.commit()
                with current_app.app_context():  # W118
                    pass
            db.session.commit()
    """,
    "context in a block": """
        def receive():
            with db.session.begin():
                if claim_credit(db.session, key):
                    with app.app_context():  # W118
                        db.session.add(row)
                        db.session.commit()
    """,
    "removal in a block, which fails only after the writes": """
        def receive():
            with scoped.begin():
                if claim_credit(scoped, key):
                    scoped.remove()  # W118
    """,
    "without a service": """
        def removes():
            if claim_credit(scoped(), key):
                scoped.remove()  # W118
            scoped.commit()

        def pushes():
            if claim_credit(db.session, key):
                app.app_context().push()  # W118
            db.session.commit()

        def commits_in_each_context():
            if claim_credit(db.session, key):
                for line in lines:
                    with app.app_context():  # W118
                        db.session.commit()
    """,
    "own context manager": """
        @contextmanager
        def in_application():
            with app.app_context():  # W118
                yield

        def receive():
            if claim_credit(db.session, key):
                with in_application():
                    db.session.add(row)
            db.session.commit()
    """,
}
ALLOWED = {
    "in a service": """
        def store():
            with app.app_context():
                db.session.add(row)
                db.session.commit()
            db.session.remove()

        def receive():
            if claim_credit(db.session, key):
                with service_session(db.session):
                    store()
            db.session.commit()
    """,
    "context around the claim": """
        @contextmanager
        def in_application():
            with app.app_context():
                yield
            db.session.remove()

        def before():
            app.app_context().push()
            db.session.remove()
            if claim_credit(db.session, key):
                db.session.add(row)
            db.session.commit()

        def loop():
            for key in keys:
                with app.app_context(), in_application():
                    if claim_credit(db.session, key):
                        if is_ignored:
                            continue
                        db.session.add(row)
                    db.session.commit()
            db.session.commit()
    """,
    "after the commit": """
        def receive():
            if claim_credit(db.session, key):
                with service_session(db.session):
                    db.session.commit()
            db.session.commit()
            db.session.remove()
            with app.app_context(), service_session(db.session):
                db.session.remove()
            db.session.commit()
    """,
    "cleanup": """
        @app.teardown_appcontext
        def clean_up(error):
            scoped.remove()

        def receive():
            try:
                if claim_credit(scoped, key):
                    if is_ignored:
                        return
                    scoped.add(row)
                scoped.commit()
            finally:
                scoped.remove()

        def loop():
            for key in keys:
                try:
                    if claim_credit(scoped, key):
                        if is_ignored:
                            continue
                        scoped.commit()
                finally:
                    scoped.remove()
            scoped.commit()
    """,
    "failure that is recorded separately": """
        def receive():
            try:
                if claim_credit(db.session, key):
                    db.session.add(row)
                db.session.commit()
            except ValueError:
                db.session.remove()
                with app.app_context():
                    db.session.commit()
                raise
    """,
    "duplicate": """
        def receive():
            if not claim_credit(scoped, key):
                scoped.remove()
            scoped.commit()
    """,
    "other objects": """
        def receive(items):
            if claim_credit(db.session, key):
                items.remove(item)
                os.remove(path)
                scheduler.get_job(name).remove()
                db.session.get(Order, 1).lines.remove(line)
                reporting.remove()
            db.session.commit()
    """,
}
HANDLER_CODE = """
def handle(session, message):
    with app.app_context():  # W118
        db.session.add(row)
    with service_session(session, db.session), app.app_context():
        db.session.commit()
        db.session.remove()
"""


def unmarked(code):
    return code.replace("# W118", "")


@pytest.mark.parametrize("runtime", ["none", "copy"])
@pytest.mark.parametrize("case", REPORTED)
def test_reported(project, case, runtime):
    check(project, IMPORTS + dedent(REPORTED[case]), f"runtime: {runtime}\n")


@pytest.mark.parametrize("case", ALLOWED)
def test_allowed(project, case):
    check(project, IMPORTS + dedent(ALLOWED[case]))


@pytest.mark.parametrize("runtime", ["none", "copy", "library"])
def test_handler(project, runtime):
    project.write("orders.yaml", f"{SPEC}consumers: [credit]\nruntime: {runtime}\n")
    project.write("orders_inbox/__init__.py", "")
    project.write(HANDLER, IMPORTS + (HANDLER_CODE if runtime == "none" else unmarked(HANDLER_CODE)))
    project.assert_marked_lines_are_reported("orders.yaml")


def test_the_explain_page_shows_a_violation_and_its_fix(project):
    wrong, right = blocks(explain("W118"))
    assert "# W118" in wrong.text
    for text in (right.text, wrong.text.replace("# W118", "# inboxgen: ignore[W118]"), wrong.text):
        check(project, text)
