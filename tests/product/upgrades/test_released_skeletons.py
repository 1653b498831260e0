"""Regenerating leaves user-owned files alone, so those that a release wrote must keep working."""

import ast
import hmac
from collections import defaultdict
from functools import cache
from importlib import import_module
from importlib.util import resolve_name

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

from tests.support.deleted_keys import without_deleted_keys
from tests.support.generated import Change, generated, package_sources
from tests.support.releases import COMMITS, released_path


@cache
def relative_imports(source):
    """Return the module and the name of each relative import."""
    nodes = [node for node in ast.walk(ast.parse(source)) if isinstance(node, ast.ImportFrom) and node.level]
    return [("." * node.level + node.module, alias.name) for node in nodes for alias in node.names]


def imports_of(folder):
    """Yield the module, as a path from the package, and the name of each import in one example's skeletons."""
    for path in folder.rglob("*.py"):
        importer = ".".join(("package", *path.relative_to(folder).parent.parts))
        for module, name in relative_imports(path.read_text()):
            yield resolve_name(module, importer).removeprefix("package"), name


def test_every_imported_name_still_exists():
    """The package of an example's newest spec must have the names that any release's skeletons for it import."""
    specs, imports = {}, defaultdict(set)
    for commit in reversed(COMMITS.values()):
        for folder in released_path(commit).glob("skeletons/*"):
            spec = (folder / "orders.yaml").read_text()
            newest = specs.setdefault(folder.name, spec)
            imports[folder.name] |= {
                (module, name)
                for module, name in imports_of(folder)
                # The example no longer declares such a message.
                if not (module == ".messages" and name in spec and name not in newest)
            }
    assert specs
    assert all(imports.values())

    missing = []
    for example, spec in specs.items():
        package = generated(without_deleted_keys(spec)).__name__
        for module, name in sorted(imports[example]):
            if not hasattr(import_module(package + module), name):
                missing.append(f"{example}: {module}.{name}")
    assert missing == []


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
