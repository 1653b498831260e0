"""Claims in the sessions of web frameworks and other libraries."""

import flask
import pytest
import sqlmodel
import transaction
import zope.sqlalchemy
from flask_sqlalchemy import SQLAlchemy
from sqlalchemy.orm import Session, sessionmaker

from tests.runtime.claims.hold.application import write
from tests.runtime.claims.hold.drivers import MAIN_DRIVERS, on_sync
from tests.runtime.claims.hold.services import pay

pytestmark = on_sync(*MAIN_DRIVERS)


def test_fastapi_dependency_and_injected_service(app):
    fastapi = pytest.importorskip("fastapi")
    api = fastapi.FastAPI()

    def get_session():
        with app.sessions() as db:
            yield db
            db.commit()

    injected = fastapi.Depends(get_session)

    @api.post("/plain/{message}")
    def plain(message: str, db=injected):
        with db.begin():
            if app.claim(db, message):
                if message == "unknown":
                    raise fastapi.HTTPException(503)
                write(db, message)

    @api.post("/service")
    def with_service(db=injected):
        with Session(db.bind) as session, session.begin():
            if app.claim(session, "2"):
                with app.caller.service_session(session, lambda: db):
                    pay(db)

    with pytest.importorskip("fastapi.testclient").TestClient(api) as client:
        statuses = [client.post(path).status_code for path in 2 * ("/plain/1", "/plain/unknown", "/service")]
    assert statuses == 2 * [200, 503, 200]
    assert app.stored() == ("1a", 2)


def test_flask_sqlalchemy(app):
    api = flask.Flask(__name__)
    api.config.update(SQLALCHEMY_DATABASE_URI=app.engine.url, TESTING=True)
    db = SQLAlchemy(api)
    with api.app_context():
        db.engines[None] = app.engine

    @api.post("/")
    def receive():
        with db.session.begin():
            if app.caller.claim_credit(db.session, app.key()):
                with app.caller.service_session(db.session):
                    pay(db.session)
        return "", 204

    assert [api.test_client().post("/").status_code for _ in range(2)] == [204, 204]
    assert app.stored() == ("a", 1)


def test_zope_transaction_manager(app):
    zope.sqlalchemy.register(app.sessions)
    for _ in range(2):
        with transaction.manager:
            db = app.sessions()
            is_new = app.claim(db)
            zope.sqlalchemy.mark_changed(db)
            if is_new:
                write(db)
    app.sessions = sessionmaker(app.engine)
    assert app.stored() == ("a", 1)


def test_sqlmodel_session(app):
    for _ in range(2):
        app.deliver(sessions=sessionmaker(app.engine, class_=sqlmodel.Session))
    assert app.stored() == ("a", 1)
