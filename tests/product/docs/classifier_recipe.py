"""Load the example under "Catch a duplicate" in api.md, and check it on any database."""

import sys
from contextlib import contextmanager
from types import ModuleType
from typing import get_type_hints
from uuid import uuid4

import pytest
from sqlalchemy import text
from sqlalchemy.exc import IntegrityError

from inboxgen.testing import assert_applied_once
from tests.support.pages import blocks, section

SPEC = """
inbox: orders
runtime: none
extras: []
transaction: caller
dialects: [postgresql, mssql, sqlite, mysql, mariadb]
consumers: [credit]
"""
SPECS = {
    "index": SPEC,
    "alternate-key": SPEC + "uniqueness: alternate-key\n",
    # EF Core's names allow no UUID key on SQLite or MySQL. A digest's stored value also differs from the field's.
    "ef-core": SPEC + "naming: ef-core\nkey: {message_id: digest}\n",
}


@contextmanager
def loaded_recipe(package, url):
    """Import the example, with `package` as its `orders_inbox`."""
    recipe = ModuleType("payments")
    with pytest.MonkeyPatch.context() as patch:
        patch.setitem(sys.modules, "orders_inbox", package)
        patch.setenv("DATABASE_URL", url.render_as_string(hide_password=False))
        code = blocks(section("api.md", "Catch a duplicate"))[0].text
        exec(code.replace('message_id=message["id"]', 'message_id=id_type(message["id"])'), vars(recipe))
    recipe.id_type = get_type_hints(package.MessageKey)["message_id"]  # A reader converts the id to the key's type.
    try:
        yield recipe
    finally:
        recipe.engine.dispose()


def new_message():
    return {"id": str(uuid4()), "receipt": uuid4().hex, "account": uuid4().hex}


def count_payments(recipe, message):
    with recipe.sessions() as session:
        return session.scalar(text("SELECT COUNT(*) FROM payment WHERE account = :account"), message)


def check_recipe(recipe, package):
    def deliver(message):
        recipe.receive(message)
        return True

    def is_new(message):
        with recipe.sessions.begin() as session:
            return package.claim_credit(session, package.MessageKey(message_id=recipe.id_type(message["id"])))

    assert_applied_once(new_message=new_message, deliver=deliver, effects=lambda sent: count_payments(recipe, sent))

    message = new_message()
    assert [recipe.receive(message), recipe.receive(message)] == ["processed", "duplicate"]
    assert not is_new(message)

    reused_receipt = message | {"id": str(uuid4())}
    with pytest.raises(IntegrityError) as raised:
        recipe.receive(reused_receipt)
    assert package.classify(raised.value) is package.Verdict.CONFLICT
    assert is_new(reused_receipt)
