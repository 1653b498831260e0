"""Lint a module of routes that claim messages."""

from textwrap import dedent

from tests.generator.lint.conftest import SPEC

PRELUDE = """
import asyncio, httpx, tenacity, orders_inbox
from contextlib import contextmanager, suppress
from typing import Annotated
from fastapi import Depends
from sqlalchemy.exc import IntegrityError, NoResultFound
from orders_inbox import claim_credit, claim_credit as first_time
from shop.db import db, factory

def get_db():
    with factory() as session:
        yield session
        session.commit()

@contextmanager
def session_scope():
    with factory.begin() as session:
        yield session

def finish(session):
    session.commit()
"""


def check(project, code, options=""):
    project.write("orders.yaml", SPEC + "transaction: caller\nconsumers: [credit]\n" + options)
    project.write("orders_inbox/__init__.py", "")
    project.write("shop/routes.py", PRELUDE + dedent(code))
    project.assert_marked_lines_are_reported("orders.yaml")
