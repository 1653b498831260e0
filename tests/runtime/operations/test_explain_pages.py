"""Run the snippets of the `explain` pages natural, probe, purge and telemetry."""

import json
import re
import shlex
import sqlite3
import subprocess
import sys
from contextlib import closing
from pathlib import Path

import pytest
import yaml

from inboxgen.diagnostics.explain import explain
from inboxgen.runtime.operations.probe.texts import CONSEQUENCES
from inboxgen.runtime.telemetry import telemetry
from tests.runtime.operations.markers import OLD, YOUNG, left, mark
from tests.runtime.operations.tools import run_tool
from tests.support.generated import environment

SHOP = """
CREATE TABLE orders AS SELECT 1 AS id, 'new' AS status;
CREATE TABLE carts AS SELECT 1 AS id;
CREATE TABLE accounts AS SELECT 1 AS id, 0 AS balance;
CREATE TABLE prices (sku PRIMARY KEY, price);
CREATE TABLE payments (id INTEGER PRIMARY KEY, amount);
CREATE TABLE outbox (order_id, event);
"""
MESSAGE = {"order_id": 1, "cart_id": 1, "account_id": 1, "status": "paid", "sku": "a", "price": 2, "amount": 3}


def snippets(topic, language):
    blocks = re.findall(rf"```{language}\n(.*?)```", explain(topic), re.DOTALL)
    assert blocks
    return blocks


@pytest.fixture(params=["sqlite"])
def inbox(request, inbox_on):
    """Return an inbox with two expired markers and a recent one."""
    seeded = inbox_on(request.param)
    mark(seeded, OLD, 2)
    mark(seeded, YOUNG)
    return seeded


@pytest.fixture
def run(inbox, call):
    """Return a function that runs a documented command, and returns the number of remaining markers."""

    def run_command(words):
        assert [Path(words[0]).name, *words[1:3]] == ["python", "-m", "orders_inbox"]
        result = call(inbox.package, inbox.engine.url, *words[3:])
        assert (result.code, result.err) == (0, ""), result
        return left(inbox.package, inbox.engine)

    return run_command


@pytest.mark.parametrize(("block", "is_idempotent"), [(0, True), (1, False)])
def test_natural_statements(block, is_idempotent):
    statements = snippets("natural", "sql")[block].split(";")[:-1]
    assert len(statements) == 3
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.executescript(SHOP)
        for statement in statements:
            before = list(connection.iterdump())
            connection.execute(statement, MESSAGE)
            after_first_run = list(connection.iterdump())
            connection.execute(statement, MESSAGE)
            assert after_first_run != before
            assert (list(connection.iterdump()) == after_first_run) is is_idempotent


@pytest.mark.parametrize(("topic", "remaining"), [("purge", [3, 1, 1]), ("probe", [3, 3])])
def test_shell_commands(run, topic, remaining):
    (script,) = snippets(topic, "sh")
    assert [run(shlex.split(line, comments=True)) for line in script.splitlines()] == remaining


def test_the_probe_page_lists_every_check():
    first_column = "".join(re.findall(r"^\|(.*?)\|", explain("probe"), re.MULTILINE))
    assert set(re.findall("`(.*?)`", first_column)) == set(CONSEQUENCES)


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: cron runs the command in sh")
def test_the_crontab_command(inbox, tmp_path):
    (line,) = snippets("purge", "crontab")
    command = line.split(maxsplit=6)[-1]  # Skip the five time fields and the user.
    # The systemd unit reads the same file, so it cannot use `export`.
    (tmp_path / "env").write_text(f"DATABASE_URL={inbox.engine.url}\n")
    command = re.sub("/etc/shop|/srv/shop", shlex.quote(str(tmp_path)), command)
    command = command.replace(".venv/bin/python", shlex.quote(sys.executable))
    command = command.replace("orders_inbox", inbox.package.__name__)
    variables = environment()
    variables.pop("DATABASE_URL", None)
    subprocess.run(["sh", "-c", command], env=variables, check=True)
    assert left(inbox.package, inbox.engine) == 1


def test_the_systemd_command(run):
    service, _ = snippets("purge", "ini")
    assert run(shlex.split(re.search("ExecStart=(.*)", service)[1])) == 1


@pytest.mark.tier("slow")
def test_the_systemd_units_are_valid(tmp_path):
    units = [tmp_path / "purge-inbox.service", tmp_path / "purge-inbox.timer"]
    for unit, text in zip(units, snippets("purge", "ini"), strict=True):
        unit.write_text(text.replace("/srv/shop/.venv/bin/python", sys.executable))
    assert "purge-inbox" not in run_tool("systemd-analyze", "verify", *units).stderr


def test_the_kubernetes_command(run):
    (manifest,) = snippets("purge", "yaml")
    (container,) = yaml.safe_load(manifest)["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]
    assert run(container["command"]) == 1


def test_the_documented_metrics_exist():
    source = Path(telemetry.__file__).read_text()
    documented = {name.removesuffix("_bucket") for name in re.findall(r"inbox_\w+", explain("telemetry"))}
    assert documented == set(re.findall(r'"(inbox_\w+)"', source))


@pytest.mark.tier("slow")
def test_the_prometheus_queries(tmp_path):
    duplicate_rate, duration = snippets("telemetry", "promql")
    per_minute = {
        'inbox_messages_total{consumer="credit",outcome="duplicate"}': 60,
        'inbox_messages_total{consumer="credit",outcome="processed"}': 180,
        'inbox_message_duration_seconds_bucket{outcome="processed",le="1"}': 60,
        'inbox_message_duration_seconds_bucket{outcome="processed",le="+Inf"}': 60,
    }
    expected = [(duplicate_rate, '{consumer="credit"}', 25), (duration, "{}", 99)]
    case = {
        "interval": "1m",
        "input_series": [{"series": name, "values": f"0+{step}x60"} for name, step in per_minute.items()],
        "promql_expr_test": [
            {"expr": f"round(100 * ({query}))", "eval_time": "1h", "exp_samples": [{"labels": labels, "value": value}]}
            for query, labels, value in expected
        ],
    }
    file = tmp_path / "queries.yaml"
    file.write_text(json.dumps({"tests": [case]}))
    run_tool("promtool", "test", "rules", file)
