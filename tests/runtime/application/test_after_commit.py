"""`after_commit` with an application's context, batches, the delivery pipeline and `sessions_in`."""

import pytest
import sqlalchemy as sa

from tests.runtime.application import flask_shop
from tests.runtime.application.conftest import module, publish
from tests.runtime.application.flask_shop import Post, db


@pytest.fixture
def sent(shop):
    """Install a handler whose callback needs the application's context, and return the titles that it sends."""
    titles = []

    def handle(session, message):
        publish(session, message)
        shop.package.after_commit(db.session, lambda: titles.append(Post.query.filter_by(**message).one().title))
        if message["title"] == "rejected":
            raise LookupError

    shop.handle(handle)
    return titles


def test_a_callback_runs_inside_the_context(shop, sent):
    assert [shop.deliver() for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
    assert sent == ["hello"]


def test_a_retried_batch_runs_each_committed_callback_once(shop, sent, caplog):
    titles = ("b", "a", "rejected", "z", "a")
    batch = [(shop.package.MessageKey(message_id=title), {"title": title}) for title in titles]
    shop.package.consume_publish_batch(shop.package.app_sessions, batch)
    assert sent == ["b", "a", "z"]
    assert "after_commit callback" not in caplog.text


def test_a_failing_callback_precedes_the_acknowledgement_and_is_not_counted(shop, caplog):
    def send():
        raise shop.package.PermanentFailure("no such address")

    shop.handle(lambda session, _: shop.package.after_commit(session, send))
    delivery = module(shop.package, "_core.decoding.delivery").Delivery(b"{}", {"message_id": "a"})
    decision = module(shop.package, "deliveries").handle(shop.package.app_sessions, "publish", delivery)
    assert "no such address" in caplog.text
    assert decision.action.name == "ACKNOWLEDGE"
    with shop.engine.connect() as connection:
        assert connection.execute(sa.select(shop.package.models.DeadLetter)).all() == []


def test_under_sessions_in_callbacks_run_when_the_delivery_succeeds(shop, sent, caplog):
    with flask_shop.app.app_context():
        sessions = module(shop.package, "testing").sessions_in(db.session)
        with pytest.raises(LookupError):
            shop.deliver(sessions, "rejected")
        assert [shop.deliver(sessions) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
        assert sent == ["hello"]
    assert shop.committed() == ([], 0)
    assert "after_commit callback" not in caplog.text
