"""A Flask-SQLAlchemy application. Tests replace `app` with one for their database."""

from contextlib import contextmanager, suppress

from flask import Flask
from flask_sqlalchemy import SQLAlchemy

SPEC = """
inbox: flask_shop
dialects: [postgresql, sqlite, mariadb]
key: {message_id: string(100)}
app:
  sessions: tests.runtime.application.flask_shop:db.session
  context: tests.runtime.application.flask_shop:context
consumers:
  publish: {batch: each}
  email: {effect: external, lease: 1m}
broker: {kind: rabbitmq, client: pika, lock_duration: 5m}
dead_letters: true
migrations: none
"""
NAMED_APPLICATION = SPEC.replace(f"context: {__name__}:context", f"flask: {__name__}:app")

db = SQLAlchemy()
app = Flask(__name__)


class Post(db.Model):
    id = db.Column(db.Integer, primary_key=True)
    title = db.Column(db.String(50), unique=True)


def create_app(url):
    created = Flask(__name__)
    created.config["SQLALCHEMY_DATABASE_URI"] = url
    db.init_app(created)
    return created


@contextmanager
def context():
    with app.app_context(), suppress(ZeroDivisionError):
        yield
