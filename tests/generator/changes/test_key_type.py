"""A key column changes type in the two steps that R608 describes: add the new column, then remove the old one."""

from pathlib import Path

import pytest

from tests.generator.changes.databases import url_of
from tests.generator.changes.upgrading import ROUND, SILENT, up
from tests.support.repositories import ROWS, Repository, count, execute, fill

SPEC = "inbox: orders\ndialects: [postgresql, sqlite, mysql, mariadb]\nkey: {key}\nconsumers: [credit, email]\n"
TYPES = {"bigint": "string(40)", "string(40)": "uuid", "uuid": "bigint"}
BACKFILL = {"string(40)": "none", "uuid": "00000000-0000-0000-0000-000000000000", "bigint": "-1"}


# PostgreSQL and MySQL store a UUID differently, so both get the backfill with one. The other types take turns.
@pytest.mark.parametrize(
    ("before", "engine"),
    [("string(40)", "postgresql"), ("string(40)", "mysql"), ("bigint", "mariadb"), ("uuid", "sqlite")],
)
def test_key_column_is_replaced_by_one_of_another_type(
    before: str, engine: str, tmp_path: Path, request: pytest.FixtureRequest
) -> None:
    url = url_of(request, engine)
    after = TYPES[before]
    keys = (
        f"{{message_id: {before}}}",
        f"{{message_id: {before}, event_id: {{type: {after}, backfill: '{BACKFILL[after]}'}}}}",
        f"{{event_id: {after}}}",
    )
    repository = Repository(tmp_path)
    assert repository.new(SPEC.replace("{key}", keys[0]), "--init-alembic").code == 0
    up(repository, url, "upgrade head")
    fill(url, repository.inbox())
    at_once = repository.new(SPEC.replace("{key}", f"{{message_id: {after}}}"))
    assert (at_once.code, "R608" in at_once.output) == (3, True)
    made = repository.new(SPEC.replace("{key}", keys[1]))
    assert made.code == 0, made.output
    assert repository.new(SPEC.replace("{key}", keys[1]), "--settled").code == 0
    assert up(repository, url, "-x settle_inbox=inbox upgrade head", "check").count(SILENT) == 1
    assert repository.new(SPEC.replace("{key}", keys[2])).code == 0
    # Markers from the old code hold only the backfill value. Their messages are no longer redelivered.
    assert "several markers" in repository.alembic(url, "upgrade head").error
    execute(url, "DELETE FROM inbox")
    assert up(repository, url, "upgrade head", "check").count(SILENT) == 1
    assert repository.new(SPEC.replace("{key}", keys[2]), "--settled").code == 0
    assert up(repository, url, *ROUND).count(SILENT) == 2
    fill(url, repository.inbox())
    assert count(url, "inbox") == ROWS
