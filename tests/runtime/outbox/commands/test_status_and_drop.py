"""Operators see the backlog without its content, and can drop rows."""

import json
import re
import shutil
import subprocess
from uuid import UUID

import pytest
from sqlalchemy.orm import Session

from tests.runtime.outbox.commands.harness import SECRET
from tests.support import trees
from tests.support.pages import snippets

HOUR = 3600
AN_ID = "0b9f3c1e-6f0a-4d55-9a53-2f6c1d7e8a10"


def test_status(deploy, engine_url):
    outbox = deploy(engine_url)
    assert outbox.run("outbox", "status") == (0, "The outbox is empty.\n", "")
    failing = outbox.add(11, age=HOUR, error="full\n\x1b[2J")
    outbox.add(2)
    outbox.add(to="notes")

    as_text, as_json = outbox.run("outbox", "status"), outbox.run("outbox", "status", "--json")
    rows = as_json.data["destinations"]
    counts = [(row["destination"], row["waiting"], row["failing"], row["age_seconds"] // HOUR) for row in rows]
    assert counts == [("credits", 13, 11, 1), ("notes", 1, 0, 0)]
    assert [row["id"] for row in as_json.data["errors"]] == failing[:10]
    assert rf"{failing[0]} (Credited to credits), attempt 2: full\n\x1b[2J" in as_text.out
    assert SECRET not in as_text.out + as_json.out
    assert "This list omits 1 of 11 failing rows." in as_text.out
    assert as_text.code == 1
    assert outbox.run("outbox", "status", "--max-age", "2h").code == 0


def test_drop_prints_the_content_only_on_request(deploy, engine_url):
    outbox = deploy(engine_url)
    first, second, kept = outbox.add(3)
    dropped = outbox.run("outbox", "drop", first.upper())
    assert dropped.code == 0 and f"id: {first}\n" in dropped.out
    assert SECRET not in dropped.out
    (saved,) = outbox.run("outbox", "drop", "--body", second, "--json").data["messages"]
    assert json.loads(saved["body"]) == {"account": SECRET, "amount": 1}
    assert outbox.run("outbox", "drop", first).code == 1
    assert outbox.ids() == [kept]


def test_a_dropped_message_that_the_broker_had_stored_can_keep_its_id(deploy, sqlite_url):
    outbox = deploy(sqlite_url)
    (dropped,) = outbox.add(error="no confirmation")
    assert "pass its id as `message_id`" in outbox.run("outbox", "drop", dropped).err
    with Session(outbox.engine) as session, session.begin():
        outbox.package.publish(session, outbox.package.Noted(note="again"), message_id=UUID(dropped))
    assert outbox.ids() == [dropped]


def test_drop_by_age_needs_confirmation(deploy, engine_url, monkeypatch):
    outbox = deploy(engine_url)
    monkeypatch.setattr(outbox.module("_core.outbox.commands.dropping"), "_BATCH_SIZE", 40)
    recent = outbox.add(age=HOUR)
    old = outbox.add(50, age=3 * HOUR)
    refused = outbox.run("outbox", "drop", "--older-than", "2h")
    assert refused.code == 3 and re.search("50 rows.*Debezium.*--yes", refused.err)
    assert outbox.ids() == recent + old
    assert outbox.run("outbox", "drop", "--older-than", "36500d", "--yes").out == "0 dropped\n"
    with Session(outbox.engine) as open_writer:
        if outbox.engine.dialect.name != "sqlite":  # SQLite has only one writer.
            outbox.package.publish(open_writer, outbox.package.Noted(note="uncommitted"))
        assert outbox.run("outbox", "drop", "--older-than", "2h", "--yes") == (0, "50 dropped\n", "")
    assert outbox.ids() == recent


def test_status_names_a_stuck_row_behind_other_failures(deploy, sqlite_url):
    outbox = deploy(sqlite_url)
    outbox.add(300, error="refused")
    reason = "no result within --stall-timeout"
    (stuck,) = outbox.add(error=reason)
    assert f"{stuck} (Credited to credits), attempt 2: {reason}" in outbox.run("outbox", "status").out


def test_status_counts_the_omitted_rows_of_all_destinations(deploy, sqlite_url):
    outbox = deploy(sqlite_url)
    outbox.add(10, error="refused")
    outbox.add(error="no result within --stall-timeout")
    assert "omits" not in outbox.run("outbox", "status").out
    outbox.add(3, to="notes", error="refused")
    result = outbox.run("outbox", "status")
    assert result.code == 0
    assert "This list omits 3 of 14 failing rows." in result.out


def test_drop_by_destination_and_error(deploy, engine_url, monkeypatch):
    outbox = deploy(engine_url)
    monkeypatch.setattr(outbox.module("_core.outbox.commands.dropping"), "_BATCH_SIZE", 2)
    error = r"OSError: [Errno 5] a_b/c\d 9% Łódź full"
    waiting = outbox.add()
    elsewhere = outbox.add(to="Credits", error=error)
    similar = outbox.add(error=error.replace("_", "-")) + outbox.add(error=error.replace("%", "0"))
    selected = outbox.add(3, error=error)
    drop = ("outbox", "drop", "--destination", "credits")
    by_error = (*drop, "--error", r"[errno 5] a_b/c\d 9% Łódź", "--error", "another")

    refused = outbox.run(*by_error)
    assert refused.code == 3 and "3 would be dropped" in refused.err
    assert outbox.run(*by_error, "--dry-run", "--yes") == (0, "3 would be dropped\n", "")
    assert outbox.run("outbox", "drop", selected[0], "--dry-run", "--json").data["would_drop"] == 1
    assert outbox.run(*by_error, "--older-than", "1h") == (0, "0 dropped\n", "")
    dropped = outbox.run(*by_error, "--yes")
    assert (dropped.code, dropped.out, "may still have reached the broker" in dropped.err) == (0, "3 dropped\n", True)
    assert outbox.ids() == waiting + elsewhere + similar
    assert outbox.run(*drop, "--yes").out == "2 dropped\n"
    assert outbox.ids() == waiting + elsewhere


@pytest.mark.parametrize(("example", "driver"), [("outbox_async", "asyncpg"), ("outbox_caller", "psycopg")])
def test_async_and_caller_packages(deploy, call, postgresql_url, example, driver):
    pytest.importorskip(driver)
    outbox = deploy(postgresql_url.set(drivername="postgresql+psycopg"), trees.package(example))
    command = (outbox.package, postgresql_url.set(drivername=f"postgresql+{driver}"), "outbox")
    first, _ = outbox.add(2, age=HOUR)
    assert 'destination="credits"} 2\n' in call(*command, "status", "--prometheus").out
    assert call(*command, "drop", first).code == 0
    assert call(*command, "drop", "--older-than", "1m", "--yes").out == "1 dropped\n"
    assert call(*command, "status").out == "The outbox is empty.\n"


@pytest.mark.parametrize(
    ("arguments", "error"),
    [
        ("outbox drop --yes", "needs an ID"),
        ("outbox drop --error= --yes", "is blank"),
        (f"outbox drop {AN_ID} --error full", "not both"),
        ("outbox status --dry-run", "an option of `drop`"),
        ("outbox drop 7", "invalid UUID"),
        (f"outbox drop {AN_ID} --older-than 0s --yes", "not both"),
        (f"outbox drop {AN_ID} --prometheus", "an option of `status`"),
        ("outbox drop --older-than 7 --yes", "not a valid age"),
        ("outbox drop --older-than 999999w --yes", "at most 36500d"),
        ("outbox status --older-than 0s --yes", "takes neither"),
        ("outbox status --body", "an option of `drop ID`"),
    ],
)
def test_usage_error_deletes_nothing(deploy, sqlite_url, arguments, error):
    outbox = deploy(sqlite_url)
    ids = outbox.add(age=HOUR)
    result = outbox.run(*arguments.split())
    assert result.code == 2 and error in result.err
    assert outbox.ids() == ids


def test_gauges_cover_empty_and_removed_destinations(deploy, sqlite_url):
    outbox = deploy(sqlite_url)
    outbox.add(2, to='old "queue"', error="full")
    lines = outbox.run("stats", "--prometheus").out.splitlines()
    assert r'outbox_failing_messages{inbox="outbox",destination="old \"queue\""} 2' in lines
    assert 'outbox_oldest_age_seconds{inbox="outbox",destination="notes"} 0' in lines
    assert "# TYPE inbox_markers gauge" in lines


def test_documented_alert_fires_for_the_late_destination(deploy, sqlite_url, tmp_path):
    if not shutil.which("promtool"):
        pytest.skip("promtool is not installed")
    outbox = deploy(sqlite_url)
    outbox.add(age=HOUR)
    gauges = outbox.run("outbox", "status", "--prometheus").out
    subprocess.run(["promtool", "check", "metrics"], input=gauges, text=True, check=True)

    (rules,) = [text for text in snippets("outbox.md", "yaml") if text.startswith("groups:")]
    samples = [line.split() for line in gauges.splitlines() if not line.startswith("#")]
    alert = {
        "exp_labels": {"inbox": "outbox", "destination": "credits"},
        "exp_annotations": {"summary": "Messages from outbox to credits are waiting. Run `outbox status`."},
    }
    case = {
        "interval": "1m",
        "input_series": [{"series": series, "values": f"{value}+0x5"} for series, value in samples],
        "alert_rule_test": [{"eval_time": "5m", "alertname": "OutboxDelayed", "exp_alerts": [alert]}],
    }
    (tmp_path / "rules.yaml").write_text(rules)
    (tmp_path / "test.yaml").write_text(json.dumps({"rule_files": ["rules.yaml"], "tests": [case]}))
    subprocess.run(["promtool", "test", "rules", "test.yaml"], cwd=tmp_path, check=True)
