"""The spec, the generated files, and switching between the two modes."""

import re
import subprocess
import sys
from collections import Counter

import pytest
from sqlalchemy import URL

from inboxgen.cli import run
from tests.generator.spec.specs import findings
from tests.product.examples.concurrency_test_runner import migrate, repository, run_concurrency_test, write_handler
from tests.runtime.caller.application import SPEC, with_one_dialect
from tests.support.generated import generated, package_sources
from tests.support.trees import files, generate, inbox
from tests.support.warm_start import warm

MANAGED = """\
inbox: orders
runtime: copy
dialects: [sqlite]
key: {message_id: string(9)}
retention: 30d
consumers:
  credit: {}
"""
CALLER = MANAGED + "transaction: caller\n"
POSTGRESQL = CALLER.replace("sqlite", "postgresql").replace("retention: 30d\n", "")
ALL_DATABASES = SPEC.replace("sqlite", "sqlite, mssql")
LIST_LISTENERS = """
fresh = (create_engine("sqlite://"), create_engine("sqlite://").dialect, orm.Session())
print([name for target in fresh for name in target.dispatch._event_names if getattr(target.dispatch, name)])
"""
PRELUDE = """
from sqlalchemy import create_engine, orm
from orders_inbox import *
sessions = orm.sessionmaker(create_engine("sqlite:///test.sqlite"))
for name in {names!r}:
    key = MessageKey(message_id=name)
"""
CONSUME = "    print(consume_credit(sessions, key, {}).outcome.name)"
DEDUPLICATE = "    with sessions.begin() as session, deduplicate_credit(session, key) as is_new: print(is_new)"


@pytest.mark.parametrize(
    ("spec", "option"),
    [
        (CALLER + "dead_letters: true", "dead_letters"),
        (CALLER + "decoder: own", "decoder"),
        (CALLER + "telemetry: true", "telemetry"),
        (CALLER + "max_retry_age: 1h", "max_retry_age"),
        (CALLER + "messages: {Paid: {amount: int}}", "messages"),
        (CALLER + "broker: {kind: rabbitmq, client: pika}", "client"),
        (CALLER.replace("{}", "{fast_path: true}"), "fast_path"),
        (CALLER.replace("{}", "{batch: each}"), "batch: each"),
        (CALLER.replace("{}", "{effect: external}"), "effect"),
        (CALLER.replace("{}", "{effect: natural}\n  email: {}"), "effect"),
        (CALLER.replace("{}", "{fingerprint: all}"), "fingerprint"),
        (CALLER.replace("{}", "{tombstones: ignore}"), "tombstones"),
        (CALLER.replace("{}", "{tombstones: Deleted}"), "tombstones"),
    ],
    ids=lambda value: "" if "\n" in value else value,
)
def test_managed_option_is_rejected(spec, option, tmp_path):
    reported = [(found.code, found.what) for found in findings(tmp_path, spec)]
    assert reported == [("E326", f"`{option}` cannot be combined with `transaction: caller`")]


def test_disabled_options_and_consumers_named_like_options_are_accepted(tmp_path):
    spec = CALLER.replace("credit: {}", "batch: {effect: transaction, stored_as: old}") + "telemetry: false"
    assert findings(tmp_path, spec) == ()


@pytest.mark.parametrize("spec", [ALL_DATABASES, POSTGRESQL], ids=["all databases", "postgresql"])
def test_package_defines_nothing_that_it_does_not_use(spec):
    sources = package_sources(spec)
    source = "\n".join(text for path, text in sources.items() if not path.startswith("_core/"))
    defined = re.findall(r"^(?:def |class )(\w+)|^(\w+)(?: =|: )", source, re.MULTILINE)
    words = Counter(re.findall(r"\w+", source))
    unused = {name for name in map("".join, defined) if words[name] == 1}
    assert unused <= {"__all__", "include_in_create_all", "with_inbox"}


def test_nothing_of_the_managed_mode_is_copied(tmp_path):
    seed = "seed: {table: old, page_by: [id], key: {message_id: id}, consumer: name, processed: 1 = 1}"
    generate((CALLER + seed).encode(), "orders.yaml", tmp_path)
    managed = r"guards/|claims/(other_sessions|consume)"
    managed += r"|consume/(marking|transactions)|testing/fixture|dead_letters/|deliveries|decoding/|worker/"
    assert [path for path in files(tmp_path / "orders_inbox/_core") if re.search(managed, path)] == []


def test_only_the_listeners_for_begin_apply_to_the_whole_process(sqlite_url, tmp_path):
    generate(CALLER.encode(), "orders.yaml", tmp_path)
    migrate(tmp_path, sqlite_url)
    is_new, *listeners = deliver(tmp_path, DEDUPLICATE + LIST_LISTENERS, "a")
    assert is_new == "True"
    for_begin = {"do_execute", "do_executemany", "do_execute_no_params", "after_transaction_create"}
    assert set(re.findall(r"\w+", " ".join(listeners))) == for_begin

    generate(MANAGED.encode(), "orders.yaml", tmp_path)
    write_handler(tmp_path / "orders_inbox/handlers/credit.py", "return None")
    assert "'before_attach'" in " ".join(deliver(tmp_path, CONSUME + LIST_LISTENERS, "b"))


@pytest.mark.parametrize("dialect", ["postgresql", "sqlite", "mysql", "mariadb", "mssql"])
def test_package_for_one_dialect_has_the_same_statements(dialect):
    general = generated(ALL_DATABASES)
    package = generated(with_one_dialect(SPEC, dialect))
    assert package.faults.Fault.RETRY.value == general.faults.Fault.RETRY.value
    options = {"dialect": URL.create(dialect).get_dialect()(), "column_keys": ["message_id", "consumer"]}
    for name in ("claim", "find"):
        statement = getattr(package.runtime.INBOX.backends[dialect], name)
        expected = getattr(general.runtime.INBOX.backends[dialect], name)
        sql = str(statement.compile(**options))
        assert sql == str(expected.compile(**options))
        assert statement.get_execution_options() == expected.get_execution_options()
        assert package.classifier.CLASSIFIER.is_own(sql)
        assert not package.classifier.CLASSIFIER.is_own(sql.replace("inbox", "inbox_archive"))


def test_autogenerate_needs_no_global_listener_on_postgresql(postgresql_url, tmp_path):
    generate(POSTGRESQL.encode(), "orders.yaml", tmp_path)
    assert "ignore_id_generation" not in (tmp_path / "orders_inbox/models.py").read_text()
    env = tmp_path / "migrations/env.py"
    env.write_text(env.read_text().replace("target_metadata=", "compare_server_default=True, target_metadata="))
    migrate(tmp_path, postgresql_url, "check")


def deliver(folder, call, names):
    command = [sys.executable, "-c", PRELUDE.format(names=names) + call]
    done = subprocess.run(command, cwd=folder, env=warm(), capture_output=True, text=True, check=False)
    return done.stdout.split() if done.returncode == 0 else done.stderr


def test_switching_modes_keeps_the_markers_without_a_migration(sqlite_url, tmp_path, monkeypatch, capsys):
    def switch(spec):
        (tmp_path / "orders.yaml").write_text(spec)
        assert run(["new", "orders.yaml"]) == 0
        assert run(["check", "orders.yaml"]) == 0
        assert files(tmp_path / "migrations") == revisions

    generate(CALLER.encode(), "orders.yaml", tmp_path)
    monkeypatch.chdir(tmp_path)
    migrate(tmp_path, sqlite_url)
    revisions = files(tmp_path / "migrations")
    package = files(tmp_path / "orders_inbox")
    assert not [path for path in package if re.search("handlers|__main__", path)]
    assert deliver(tmp_path, DEDUPLICATE, "a") == ["True"]

    switch(MANAGED)
    write_handler(tmp_path / "orders_inbox/handlers/credit.py", "return None")
    assert deliver(tmp_path, CONSUME, "ab") == ["DUPLICATE", "PROCESSED"]

    switch(CALLER)
    assert "instead of `python -m orders_inbox purge`" in capsys.readouterr().err
    assert files(tmp_path / "orders_inbox").keys() == {*package, "handlers/credit.py"}
    assert deliver(tmp_path, DEDUPLICATE, "abc") == ["False", "False", "True"]


def test_unfinished_external_effect_is_not_a_duplicate_after_a_switch(sqlite_url, tmp_path):
    external = MANAGED.replace("{}", "{effect: external, lease: 1m}") + "broker: {kind: rabbitmq, lock_duration: 5m}"
    generate(external.encode(), "orders.yaml", tmp_path)
    migrate(tmp_path, sqlite_url)
    write_handler(tmp_path / "orders_inbox/handlers/credit.py", "import os; os._exit(0)")
    assert deliver(tmp_path, CONSUME, "a") == []
    generate(CALLER.encode(), "orders.yaml", tmp_path)
    assert "an external effect is unfinished" in deliver(tmp_path, DEDUPLICATE, "a")


@pytest.mark.parametrize("example", ["caller", "caller_async"])
def test_generated_test_passes(example, tmp_path):
    done = run_concurrency_test(inbox(example), repository(example, tmp_path))
    assert done.returncode == 0, done.stdout
    assert "4 passed" in done.stdout
