"""The generated helpers for the application's own tests."""

import pytest
import sqlalchemy as sa

from tests.runtime.application import flask_shop
from tests.runtime.application.conftest import module, publish
from tests.runtime.application.flask_shop import Post, db
from tests.support.generated import generated

pytestmark = pytest.mark.filterwarnings("error::sqlalchemy.exc.SAWarning")


@pytest.fixture
def sessions(shop):
    with flask_shop.app.app_context():
        db.session.add(Post(title="fixture"))
        yield module(shop.package, "testing").sessions_in(db.session)
    assert shop.committed() == ([], 0)


def titles():
    return sorted(db.session.scalars(sa.select(Post.title)))


def test_the_handler_and_the_test_see_each_others_rows(shop, sessions):
    def rename(session, message):
        with session.begin_nested():
            Post.query.one().title += " renamed"

    post = Post.query.one()
    shop.handle(rename)
    assert [shop.deliver(sessions) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
    assert post.title == "fixture renamed"


@pytest.mark.parametrize("end", ["commit", "rollback"])
def test_the_handler_cannot_end_the_transaction(shop, sessions, end):
    shop.handle(lambda session, message: publish(session, message) or getattr(session, end)())
    with pytest.raises(shop.package.AtomicityError, match=end):
        shop.deliver(sessions)
    assert titles() == ["fixture"]
    shop.handle(publish)
    assert shop.deliver(sessions) == "PROCESSED"


def test_a_batch_with_a_failure_and_an_external_effect(shop, sessions):
    batch = [(shop.package.MessageKey(message_id=title), {"title": title}) for title in ("a", "fixture", "z")]
    results = shop.package.consume_publish_batch(sessions, batch)
    assert isinstance(results[1].error, sa.exc.IntegrityError)
    assert titles() == ["a", "fixture", "z"]
    shop.handle(lambda message, claim: None, "email")
    assert [shop.deliver(sessions, consumer="email") for _ in range(2)] == ["PROCESSED", "DUPLICATE"]


def test_an_unused_connection_commits_nothing(shop):
    with shop.engine.connect() as connection:
        assert shop.deliver(module(shop.package, "testing").sessions_in(connection)) == "PROCESSED"
        assert connection.scalar(sa.select(Post.title)) == "hello"
    assert shop.committed() == ([], 0)


def test_create_all_and_drop_all_include_the_inbox():
    metadata = sa.MetaData()
    module(generated(), "testing").include_in_create_all(metadata)
    with sa.create_engine("sqlite://", poolclass=sa.NullPool).connect() as connection:
        metadata.create_all(connection)
        assert sa.inspect(connection).get_table_names() == ["inbox"]
        metadata.drop_all(connection)
        assert sa.inspect(connection).get_table_names() == []
