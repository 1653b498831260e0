"""A first spec gets a worker if its provider needs one, and `new` says what to run."""

import pytest
import yaml

from inboxgen.cli.starter.completion import complete_spec, missing_settings
from inboxgen.spec import load
from tests.support.repositories import Repository
from tests.support.typed_producers import mapping_consumers

BROKER = "broker: {kind: webhook, client: fastapi}\n"
WORKER = BROKER.replace("}", ", worker: true}")
BUILDS = mapping_consumers("builds")
SPEC = f"dialects: [postgresql, sqlite]\n{BROKER}producer: github\n{BUILDS}migrations: none\n"
NAMED = "inbox: orders\ndead_letters: true\n" + SPEC
QUEUED = NAMED.replace(BROKER, WORKER)
REPLAY = "run `python -m orders_inbox dead-letters replay --all`"


def completed(folder, spec):
    path = folder / "orders.yaml"
    path.write_bytes(spec.encode())
    complete_spec(path, missing_settings(path), dry_run=False)
    return path


def new(root, spec):
    answer = Repository(root).new(spec)
    assert answer.code == 0, answer.output
    return answer.output


def test_the_first_run_writes_both_settings_and_prints_the_command(tmp_path):
    output = new(tmp_path, SPEC)
    assert "  broker: {..., worker: true}\n  dead_letters: true\n" in output
    assert "keep `python -m orders_inbox run builds` running" in output.partition("Before production")[0]
    assert "replay" not in output
    assert (tmp_path / "orders.yaml").read_text().startswith(SPEC.replace(BROKER, WORKER))
    assert Repository(tmp_path).inboxgen("check").code == 0


@pytest.mark.parametrize(
    ("old", "replacement", "has_worker", "max_failures"),
    [
        ("github", "shopify", True, 30),
        ("github", "slack", True, 30),
        ("postgresql, sqlite", "mysql", True, 30),
        ("migrations: none", "dead_letters: {max_failures: 4}", True, 4),
        ("github", "stripe", False, 0),
        ("postgresql, sqlite", "sqlite", False, 0),
        ("client: fastapi", "client: fastapi, worker: false", False, 0),
        ("migrations: none", "dead_letters: false", False, 0),
        ("[postgresql, sqlite]", "[postgresql]\ntable: {schema: per-tenant}", False, 0),
        ("webhook, client: fastapi", "sqs, client: boto3", False, 0),
    ],
)
def test_which_specs_get_a_worker(tmp_path, old, replacement, has_worker, max_failures):
    inbox = load(completed(tmp_path, SPEC.replace(old, replacement)))
    assert (inbox.queues_requests, inbox.max_failures) == (has_worker, max_failures)


@pytest.mark.parametrize(
    ("broker", "expected"),
    [
        ("broker: {client: 'flask', kind: webhook}\n", "broker: {client: 'flask', worker: true, kind: webhook}\n"),
        (
            "# client: mine\nbroker:\n    client: flask  # ours\n    kind: webhook\n",
            "# client: mine\nbroker:\n    client: flask  # ours\n    worker: true\n    kind: webhook\n",
        ),
        (
            "broker: {\n  kind: webhook,\n  client: flask,\n}\n",
            "broker: {\n  kind: webhook,\n  client: flask, worker: true,\n}\n",
        ),
    ],
)
@pytest.mark.parametrize("line_ending", ["\n", "\r\n"])
def test_the_brokers_form_is_kept(tmp_path, broker, expected, line_ending):
    path = completed(tmp_path, SPEC.replace(BROKER, broker).replace("\n", line_ending))
    assert path.read_bytes().decode().startswith(SPEC.replace(BROKER, expected).replace("\n", line_ending))


@pytest.mark.parametrize(
    ("producer", "url", "has_worker"),
    [
        ("github", "", True),
        ("slack", "mysql+pymysql://db/shop", True),
        ("shopify", "sqlite:///a", False),
        ("stripe", "", False),
    ],
)
def test_init_follows_the_same_rule(tmp_path, producer, url, has_worker):
    if url:
        (tmp_path / "pyproject.toml").write_text('[project]\nname = "shop"\n')
        (tmp_path / "db.py").write_text(f"from sqlalchemy import create_engine\nengine = create_engine({url!r})\n")
    assert Repository(tmp_path).inboxgen("init", "orders.yaml", "--producer", producer).code == 0
    assert load(tmp_path / "orders.yaml").queues_requests == has_worker
    assert yaml.safe_load((tmp_path / "orders.yaml").read_text())["dead_letters"] is True


def test_each_later_edit_prints_its_own_steps(tmp_path):
    assert "worker" not in new(tmp_path, NAMED).partition("Next:")[2]
    assert (tmp_path / "orders.yaml").read_text() == NAMED

    switched = new(tmp_path, QUEUED)
    assert switched.index("run builds` running") < switched.index(REPLAY)
    assert "`dead_letters.max_failures` changes from 9 to 30" in switched

    added = new(tmp_path, QUEUED.replace(BUILDS, mapping_consumers("builds", "audit")))
    assert "run audit` running" in added and REPLAY not in added

    removed = new(tmp_path, QUEUED)
    assert "remove the URL of audit at the provider, and let the old worker finish" in removed
    assert "running" not in removed

    (tmp_path / "orders_inbox/handlers/builds.py").rename(tmp_path / "orders_inbox/handlers/jobs.py")
    renamed = BUILDS.replace("builds: {", "jobs: {stored_as: builds, ")
    assert "in the worker's command, replace builds with jobs" in new(tmp_path, QUEUED.replace(BUILDS, renamed))

    assert f"Then stop it, and {REPLAY}" in new(tmp_path, NAMED.replace(BUILDS, renamed))
