"""After a key change, following the printed steps gives code that builds its keys."""

import re

import pytest

from tests.generator.repository.applications import ENV
from tests.support.alembic_projects import run_python, write
from tests.support.repositories import Repository

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n"
RUNTIME = f"{SPEC}runtime: copy\n"
STANDALONE = f"{SPEC}runtime: none\ntransaction: caller\n"
KEY = "key: {event_id: string(36)}\n"
LONGER_KEY = "key: {event_id: string(36), tenant: {type: ascii(40), backfill: main}}\n"
RENAMED_KEY = "key: {message_id: {type: string(36), was: event_id}}\n"
EXTRA = f"{KEY}extra_columns: {{kind: string(9)}}\n"
WORKER = "broker: {kind: rabbitmq, client: pika}\nretention: 7d\n"
EDITS = {
    "added": (KEY, LONGER_KEY, {"event_id"}),
    "removed": (LONGER_KEY, KEY, {"event_id", "tenant"}),
    "renamed": (KEY, RENAMED_KEY, {"event_id"}),
    "only the field": (KEY, "key: {message_id: string(36)}\nnames: {message_id: event_id}\n", {"event_id"}),
    "removed extra": (EXTRA, KEY, {"event_id", "kind"}),
    "renamed extra": (EXTRA, f"{KEY}extra_columns: {{sort: string(9)}}\nnames: {{sort: kind}}\n", {"event_id", "kind"}),
}


def generate(repository, spec, *options):
    answer = repository.new(spec, *options)
    assert answer.code == 0, answer.output
    return answer.output


def first_step(output):
    return output.partition("Next:\n  1. ")[2].partition("\n")[0]


@pytest.mark.parametrize(
    ("head", "edit"), [*((STANDALONE, edit) for edit in EDITS), (RUNTIME, "added")], ids=[*EDITS, "runtime"]
)
def test_the_first_step_repairs_the_call(head, edit, tmp_path):
    before, after, fields = EDITS[edit]
    repository = Repository(tmp_path)
    generate(repository, head + before, "--init-alembic")
    step = first_step(generate(repository, head + after))
    renames = dict(re.findall(r"rename `(\w+)=` to `(\w+)=`", step))
    edited = {renames.get(field, field) for field in fields} - set(re.findall(r"remove `(\w+)=`", step))
    edited |= set(re.findall(r"pass `(\w+)=`", step))
    assert len(edited) == len(fields) + {"added": 1, "removed": -1, "removed extra": -1}.get(edit, 0)
    route = (
        "import pytest\nfrom orders_inbox import MessageKey\n"
        f"MessageKey(**dict.fromkeys({edited}, 'a'))\n"
        f"pytest.raises(TypeError, MessageKey, **dict.fromkeys({fields}, 'a'))\n"
    )
    done = run_python(tmp_path, route)
    assert done.status == 0, done.stderr


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (STANDALONE + KEY, STANDALONE + EXTRA),
        (STANDALONE + KEY, f"{STANDALONE}{KEY}names: {{event_id: EventId}}\n"),
        (RUNTIME + WORKER + KEY, RUNTIME + WORKER + LONGER_KEY),
    ],
    ids=["optional field", "only the column", "generated decoder"],
)
def test_no_step_if_the_calls_still_work(before, after, tmp_path):
    repository = Repository(tmp_path)
    generate(repository, before, "--init-alembic")
    output = generate(repository, after)
    assert "To migrate" in output
    assert "MessageKey" not in output


@pytest.mark.parametrize("before", [EXTRA, LONGER_KEY], ids=["extra column", "key column"])
def test_the_step_that_drops_a_column_warns_of_triggers_before_its_command(before, tmp_path):
    repository = Repository(tmp_path)
    generate(repository, STANDALONE + before, "--init-alembic")
    assert "your own triggers" not in generate(repository, STANDALONE + KEY)
    output = generate(repository, STANDALONE + KEY, "--settled")
    assert re.search(r"First check your own triggers.*\n +To migrate: ", output)


def test_later_releases_of_a_rename_repeat_nothing(tmp_path):
    repository = Repository(tmp_path)
    head = STANDALONE.replace("sqlite", "postgresql")
    generate(repository, head + KEY, "--init-alembic")
    generate(repository, head + RENAMED_KEY)
    for _ in range(2):
        output = generate(repository, head + RENAMED_KEY, "--settled")
        assert "To migrate" in output
        assert "MessageKey" not in output
        assert "aborts" not in output


def test_amend_compares_with_the_code_that_it_replaces(tmp_path):
    repository = Repository(tmp_path)
    generate(repository, STANDALONE + KEY, "--init-alembic")
    generate(repository, STANDALONE + LONGER_KEY)
    assert "MessageKey" not in generate(repository, STANDALONE + LONGER_KEY.replace("40", "50"), "--amend")
    output = generate(repository, STANDALONE + LONGER_KEY.replace("tenant", "shop"), "--amend")
    assert "pass `shop=` and remove `tenant=`." in first_step(output)


@pytest.mark.parametrize(
    ("files", "setting", "override"),
    [
        ({}, "migrations: none\n", "set settle_inbox to TRUE"),
        (
            {"db/env.py": f"{ENV}current_app.extensions['migrate']\n"},
            "",
            "flask db -x settle_inbox=inbox upgrade -d db",
        ),
        (
            {"app.py": "from flask_alembic import Alembic\nalembic = Alembic()\n", "db/script.py.mako": ""},
            "",
            "pass settle_inbox=inbox as shown by `inboxgen explain docs/migrations.md#overriding-a-check`",
        ),
    ],
    ids=["SQL files", "Flask-Migrate", "Flask-Alembic"],
)
def test_the_override_suits_the_migration_tool(files, setting, override, tmp_path):
    write(tmp_path, files)
    repository = Repository(tmp_path)
    head = STANDALONE + setting
    generate(repository, head + KEY)
    generate(repository, head + LONGER_KEY)
    assert f"skip this check: {override}" in generate(repository, head + LONGER_KEY, "--settled")


def test_a_kafka_fallback_needs_coordinates(tmp_path):
    repository = Repository(tmp_path)
    head = f"{RUNTIME}key: {{event_id: string(400)}}\nretention: 30d\nbroker: {{kind: kafka}}\n"
    generate(repository, head, "--init-alembic")
    assert "pass `coordinates=`." in first_step(generate(repository, f"{head}fallback: kafka\n"))
    assert "remove `coordinates=`." in first_step(generate(repository, head))
