"""A handler's uncommitted writes in another session."""

from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import Session

from tests.runtime.application.conftest import on_postgresql
from tests.runtime.application.flask_shop import Post

pytestmark = on_postgresql

WRITES = {
    "add": lambda other, post: other.add(Post(title="new")),
    "flush": lambda other, post: (other.add(Post(title="new")), other.flush()),
    "assign": lambda other, post: setattr(post, "title", "new"),
    "delete": lambda other, post: other.delete(post),
    "core": lambda other, post: other.connection().execute(sa.insert(Post).values(title="new")),
    "text": lambda other, post: other.execute(sa.text("/* it's */ update \"post\" set title = 'new'")),
    "cte": lambda other, post: other.execute(sa.text("WITH d AS (DELETE FROM post RETURNING id) SELECT * FROM d")),
}


@pytest.fixture
def other(shop):
    with Session(shop.engine) as session:
        yield session


@pytest.fixture
def post(other):
    post = Post(title="old")
    other.add(post)
    other.commit()
    return post


def deliver(shop, *steps):
    def handler(session, message):
        for step in steps:
            step()

    shop.handle(handler)
    return shop.deliver()


@pytest.mark.parametrize("write", WRITES)
def test_a_write_is_rejected_and_rolled_back(shop, other, post, write):
    with pytest.raises(shop.package.AtomicityError, match="another session"):
        deliver(shop, lambda: WRITES[write](other, post))
    other.commit()
    assert shop.committed() == (["old"], 0)


@pytest.mark.parametrize("write", WRITES)
def test_a_write_in_the_callers_transaction_is_rejected_without_a_rollback(shop, other, post, write):
    post.title = "earlier"
    transaction = other.get_transaction()
    with pytest.raises(shop.package.AtomicityError, match="another session"):
        deliver(shop, lambda: WRITES[write](other, post))
    assert transaction.is_active
    assert shop.committed() == (["old"], 0)


@pytest.mark.parametrize("write", WRITES)
def test_earlier_writes_do_not_count_even_if_autoflushed(shop, other, post, write):
    WRITES[write](other, post)
    assert deliver(shop, other.query(Post).with_for_update().all) == "PROCESSED"


@pytest.mark.parametrize("end", ["commit", "rollback", "close"])
def test_an_ended_transaction_does_not_count(shop, other, end):
    assert deliver(shop, lambda: WRITES["flush"](other, None), getattr(other, end)) == "PROCESSED"


def test_autocommit_does_not_count(shop, other):
    other.connection(execution_options={"isolation_level": "AUTOCOMMIT"})
    assert deliver(shop, lambda: WRITES["core"](other, None)) == "PROCESSED"


@pytest.mark.parametrize("write", ["add", "flush", "assign"])
def test_another_thread_does_not_count(shop, other, post, write):
    with ThreadPoolExecutor(1) as pool:
        outcome = deliver(shop, lambda: pool.submit(copy_context().run, WRITES[write], other, post).result())
    assert outcome == "PROCESSED"
