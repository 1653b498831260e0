"""Regenerating leaves user-owned files alone, so those that a release wrote must keep working."""

import ast
import hmac
from importlib import import_module

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from tests.support.deleted_keys import without_deleted_keys
from tests.support.generated import Change, generated, package_sources
from tests.support.releases import find_released, released_path

SKELETONS = sorted(path.parent for path in find_released("skeletons/*/orders.yaml"))


@pytest.mark.parametrize("folder", SKELETONS, ids=lambda folder: "/".join(folder.parts[-3:]))
def test_every_imported_name_still_exists(folder):
    package = generated(without_deleted_keys((folder / "orders.yaml").read_text())).__name__
    imported = []
    for path in folder.rglob("*.py"):
        importer = ".".join((package, *path.relative_to(folder).parent.parts))
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.ImportFrom) and node.level:
                module = import_module("." * node.level + node.module, importer)
                imported += [(module, alias.name) for alias in node.names]
    assert imported
    assert [f"{module.__name__}.{name}" for module, name in imported if not hasattr(module, name)] == []


def test_released_verify_module_guards_the_endpoint(tmp_path, monkeypatch):
    flask = pytest.importorskip("flask")
    folder = released_path("ba4d4249/skeletons/github")
    spec = (folder / "orders.yaml").read_text()
    released = Change("verify", package_sources(spec)["verify.py"], (folder / "verify.py").read_text())
    package = generated(spec, changes=(released,))
    monkeypatch.setenv("GITHUB_WEBHOOK_SECRET", "secret")
    verify = import_module(".verify", package.__name__).verify
    webhooks = import_module(".transport", package.__name__).webhooks
    app = flask.Flask(__name__)
    app.register_blueprint(webhooks(sessionmaker(create_engine(f"sqlite:///{tmp_path}/shop.db")), verify=verify))

    def ping(secret):
        signature = "sha256=" + hmac.new(secret, b"{}", "sha256").hexdigest()
        headers = {"x-github-event": "ping", "x-hub-signature-256": signature}
        return app.test_client().post("/credit", data=b"{}", headers=headers).status_code

    assert (ping(b"secret"), ping(b"other")) == (204, 401)
