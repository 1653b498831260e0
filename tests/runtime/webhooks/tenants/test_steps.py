"""What `new` prints when a spec starts to read a tenant, or gets a worker."""

import pytest

from tests.runtime.webhooks.tenants.service import spec_for
from tests.support.repositories import Repository

QUEUED = spec_for("fastapi-sync", worker=True).replace("postgresql, sqlite, mysql, mariadb", "sqlite")


def new(root, spec):
    answer = Repository(root).new(spec)
    assert answer.code == 0, answer.output
    return answer.output


@pytest.mark.parametrize(
    ("framework", "option"),
    [("fastapi-sync", 'prefix="/hooks/{tenant}"'), ("flask-sync", 'url_prefix="/hooks/<tenant>"')],
)
def test_the_first_run_prints_the_call(tmp_path, framework, option):
    output = new(tmp_path, spec_for(framework) + "migrations: none\n")
    assert f"(webhooks(sessions, verify=verify, secrets_of=secrets_of), {option})" in output


def test_the_steps_replace_a_verify_for_the_other_kind_of_spec(tmp_path):
    spec = spec_for("fastapi-sync", lines="producer: github\ntable: {schema: per-tenant}\nmigrations: none\n")
    spec = spec.replace("postgresql, sqlite, mysql, mariadb", "postgresql")
    plain = spec.replace("from: property.tenant", "from: header.tenant")
    verify = tmp_path / "orders_inbox/verify.py"
    new(tmp_path, plain)
    for changed, step in ((spec, "under a prefix with tenant, pass `secrets_of`"), (plain, "remove `secrets_of`")):
        output = new(tmp_path, changed)
        assert step in output and "delete verify.py, and run `inboxgen new` again" in output
        verify.unlink()
        new(tmp_path, changed)
        assert ("GITHUB_WEBHOOK_SECRET" in verify.read_text()) is (changed is plain)


def test_no_step_deletes_a_new_verify_or_asks_the_producer_for_the_urls_tenant(tmp_path):
    spec = spec_for(
        "fastapi-sync", worker=True, lines="producer: github\ntable: {schema: per-tenant}\nmigrations: none\n"
    )
    spec = spec.replace("postgresql, sqlite, mysql, mariadb", "postgresql")
    new(tmp_path, spec.replace("from: property.tenant", "from: header.tenant"))
    (tmp_path / "orders_inbox/verify.py").unlink()
    output = new(tmp_path, spec)
    assert "finish its stored events, which lack tenant" in output
    assert "delete verify.py" not in output
    assert "make the producer send" not in output


@pytest.mark.parametrize(
    ("old", "replacement", "advice"),
    [("sqlite", "sqlite", ""), ("sqlite", "mariadb", "max_allowed_packet"), ("github", "stripe", "invoice.created")],
)
def test_a_new_worker_comes_with_its_providers_limit(tmp_path, old, replacement, advice):
    output = new(tmp_path, QUEUED.replace(old, replacement).replace("push:", "ping:") + "migrations: none\n")
    assert "".join(word for word in ("max_allowed_packet", "invoice.created") if word in output) == advice
