"""Run the guide's recipe for a service that commits Flask-SQLAlchemy's `db.session`."""

import pytest

from tests.runtime.application import flask_shop
from tests.runtime.application.conftest import module
from tests.runtime.application.flask_shop import Post, db
from tests.support.pages import snippets


def publish_post(message):
    db.session.add(Post(title="undone"))
    db.session.flush()
    db.session.rollback()
    db.session.add(Post(**message))
    db.session.commit()
    if Post.query.filter_by(title="rejected").count():
        raise LookupError


@pytest.fixture(autouse=True)
def recipe(shop):
    (scoped,) = (code for code in snippets("existing-code.md", "python") if "publish_post" in code)
    names = {"db": db, "publish_post": publish_post, "service_session": shop.package.service_session}
    exec(scoped, names)
    shop.handle(names["handle"])


def test_the_services_commit_is_stored_only_with_the_marker(shop):
    with pytest.raises(LookupError):
        shop.deliver(title="rejected")
    assert shop.committed() == ([], 0)
    assert [shop.deliver() for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
    assert shop.committed() == (["hello"], 1)


def test_a_scoped_session_is_its_own_factory(shop):
    seen = []

    def handle(session, message):
        with shop.package.service_session(db.session):
            publish_post(message)
            shop.package.after_commit(db.session, lambda: seen.append(shop.committed()))
        assert db.session() is session

    shop.handle(handle)
    assert shop.deliver() == "PROCESSED"
    assert seen == [(["hello"], 1)]


def test_a_batch_undoes_only_the_message_that_failed(shop):
    batch = [(shop.package.MessageKey(message_id=title), {"title": title}) for title in ("a", "rejected", "z")]
    shop.package.consume_publish_batch(shop.package.app_sessions, batch)
    assert shop.committed() == (["a", "z"], 2)


def test_the_recipe_works_in_a_tests_transaction(shop):
    with flask_shop.app.app_context():
        sessions = module(shop.package, "testing").sessions_in(db.session)
        assert [shop.deliver(sessions) for _ in range(2)] == ["PROCESSED", "DUPLICATE"]
        assert Post.query.one().title == "hello"
    assert shop.committed() == ([], 0)


def publish_in_new_context(title):
    with flask_shop.app.app_context():
        publish_post({"title": title})


def test_a_nested_context_stays_in_the_transaction(shop):
    def handle(session, message):
        with shop.package.service_session(session, db.session):
            db.session.add(Post(title="a"))
            db.session.flush()
            with flask_shop.app.app_context():
                db.session.add(Post(title="discarded by the teardown"))
                db.session.flush()
            publish_in_new_context(message["title"])
        assert db.session() is session

    shop.handle(handle)
    with pytest.raises(LookupError):
        shop.deliver(title="rejected")
    assert shop.committed() == ([], 0)
    assert shop.deliver() == "PROCESSED"
    assert shop.committed() == (["a", "hello"], 1)


def undo_a_nested_commit(_inner):
    publish_in_new_context("lost")
    db.session.remove()


def undo_an_enclosing_write(inner):
    with flask_shop.app.app_context():
        Post.query.count()
        inner.add(Post(title="lost"))
        inner.flush()


@pytest.mark.parametrize("service", [undo_a_nested_commit, undo_an_enclosing_write])
def test_undoing_the_work_of_another_context_raises(shop, service):
    def handle(session, message):
        with shop.package.service_session(session, db.session) as inner:
            Post.query.count()
            service(inner)

    shop.handle(handle)
    with pytest.raises(shop.package.AtomicityError, match="also undid the work"):
        shop.deliver()
    assert shop.committed() == ([], 0)
