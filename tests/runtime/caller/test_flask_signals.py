"""Flask-SQLAlchemy's commit listener fails a service only if its signal has a receiver."""

import pytest
import sqlalchemy as sa
from flask import Flask
from flask_sqlalchemy import SQLAlchemy
from flask_sqlalchemy.track_modifications import models_committed

from tests.runtime.caller.service_modes import assert_fails, mode_named


@pytest.mark.parametrize("app", ["sqlite3"], indirect=True)
def test_the_listener_counts_only_if_its_signal_has_a_receiver(app):
    mode = mode_named("standalone claim", app)
    web = Flask(__name__)
    web.config.update(SQLALCHEMY_DATABASE_URI=app.url, SQLALCHEMY_TRACK_MODIFICATIONS=True)
    db = SQLAlchemy(web, engine_options={"poolclass": sa.NullPool})

    def handle(session):
        with mode.service_session(session, db.session):
            app.add(db.session, "effect")

    with web.app_context():
        with models_committed.connected_to(lambda *_, **__: None):
            assert_fails(mode, handle, "track_modifications._after_commit would run")
        assert mode.deliver(handle)
