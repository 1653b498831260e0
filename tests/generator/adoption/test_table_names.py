"""A dot in `--table` can separate the schema or be a part of the name."""

import shlex

import pytest
import yaml

from tests.generator.adoption.inboxes import install, is_new
from tests.generator.changes.databases import except_on, url_of
from tests.support.repositories import execute

COLUMNS = "(event_id int NOT NULL PRIMARY KEY)"
SPELLINGS = ("bus.received", '"bus.received"', "`bus.received`", "[bus.received]")


def source(result):
    assert result.code == 0, result.err
    seed = yaml.safe_load(result.out)["seed"]
    return seed.get("schema"), seed["table"]


@except_on("mariadb")
def test_table_with_a_dot_is_found_and_seeded(url, adopt, adopt_live, call):
    engine = url.get_backend_name()
    name = "`bus.received`" if engine in ("mysql", "mariadb") else '"bus.received"'
    schema = {"postgresql": "public", "sqlite": "main"}.get(engine, url.database)
    execute(url, f"CREATE TABLE {name} {COLUMNS}", f"INSERT INTO {name} VALUES (1)")
    for spelling in (*SPELLINGS, f"{schema}.bus.received", f'{schema}."bus.received"'):
        assert source(adopt_live(url, spelling)) == (None, "bus.received")
    for spelling in SPELLINGS:
        assert source(adopt(f"CREATE TABLE {name} {COLUMNS}", engine, "--table", spelling)) == (None, "bus.received")
    assert "did you mean `bus.received`?" in adopt_live(url, "bus.receive").err

    package = install(adopt_live(url, "bus.received").out, url)
    assert call(package, url, "seed").code == 0
    assert [is_new(package, url, "main", event_id=key) for key in (1, 2)] == [False, True]


@pytest.mark.parametrize("is_live", [False, True])
def test_name_with_two_meanings_needs_quotes(request, adopt, adopt_live, is_live):
    url = url_of(request, "postgresql")
    script = f'CREATE SCHEMA bus; CREATE TABLE bus.received {COLUMNS}; CREATE TABLE "bus.received" {COLUMNS}'
    execute(url, *script.split(";"))

    def run(table):
        return adopt_live(url, table) if is_live else adopt(script, "postgresql", "--table", table)

    result = run("bus.received")
    assert result.code == 2
    choices = result.err.rpartition(": ")[2].split(", ")
    assert {source(run(*shlex.split(choice))) for choice in choices} == {("bus", "received"), (None, "bus.received")}
