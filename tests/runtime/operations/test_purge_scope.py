"""The command and the script keep other services' markers, and the markers that dead letters need."""

import re
from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from inboxgen.model import MYSQL_DIALECTS
from inboxgen.model.history import History
from inboxgen.spec import load
from inboxgen.targets.sql.purge import purge_scripts
from tests.runtime.dead_letters.harness import ASYNC_DRIVERS, SPEC, Harness, fail
from tests.runtime.external_effects.conftest import skip_without_server
from tests.runtime.guards.delivery import Counter
from tests.runtime.guards.roles import SERVERS, give, role, run
from tests.runtime.operations.markers import OLD, left, mark, purge
from tests.runtime.operations.tools import execute
from tests.support.databases import database
from tests.support.generated import generated

pytestmark = pytest.mark.tier("slow")

PLAIN = """
inbox: orders
runtime: copy
dialects: [postgresql, sqlite, mysql, mariadb]
consumers: [credit]
retention: 30d
"""


@pytest.fixture(scope="module")
def engine(request, tmp_path_factory):
    with skip_without_server(), database(request.param, generated(SPEC), tmp_path_factory.mktemp("purge")) as engine:
        yield engine


def on(*dialects):
    return pytest.mark.parametrize("engine", dialects, indirect=True)


everywhere = on(*SERVERS, "sqlite")


@pytest.fixture
def harness(engine):
    run(engine, ["DELETE FROM inbox", "DELETE FROM orders_dead_letters"])
    if engine.name in MYSQL_DIALECTS:
        run(engine, ["DROP PROCEDURE IF EXISTS purge_orders"])
    return Harness(generated(SPEC), engine)


@pytest.fixture
def script(engine, tmp_path):
    """Return a function that generates the purge.sql of a spec."""

    def generate(spec=SPEC, **fields):
        path = tmp_path / "orders.yaml"
        path.write_text(spec)
        return next(file.text for file in purge_scripts(replace(load(path), **fields)) if engine.name in file.path)

    return generate


def backdate(harness, *, markers, letters):
    """Set the age in days of all markers and all dead letters."""
    marked_at, failed_at = (datetime.now(UTC) - timedelta(days=days) for days in (markers, letters))
    with harness.engine.begin() as connection:
        connection.execute(sa.update(harness.package.Marker).values(received_at=marked_at, processed_at=marked_at))
        connection.execute(sa.update(harness.package.models.DeadLetter).values(first_at=failed_at, last_at=failed_at))


def remaining(harness):
    with harness.engine.connect() as connection:
        return set(connection.scalars(sa.select(harness.package.Marker.message_id)))


def store_mismatch(harness):
    assert harness.deliver() == "PROCESSED"
    assert replace(harness, amount=2, body=b'{"account": "a", "amount": 2}').deliver() == "dead"
    backdate(harness, markers=31, letters=5)


@everywhere
@pytest.mark.parametrize("by_script", [False, True])
def test_other_consumers_are_purged_only_on_request(harness, script, call, by_script):
    others = ["billing", "Credit", "credit notes", f"CREDIT {'a' * 32}"]
    kept = {mark(harness, OLD, consumer=name)[0] for name in others}
    for name in ("credit", "mail", f"credit {'a' * 32}"):
        mark(harness, OLD, consumer=name)
    if by_script:
        execute(harness.engine, script())
    else:
        assert purge(harness) == 3
    assert remaining(harness) == kept
    assert call(harness.package, harness.engine.url, "purge", "--consumer", "billing").out == "1 markers deleted\n"


@everywhere
def test_the_script_purges_former_consumers_with_any_name(harness, script):
    name = "it's $purge$ \\ é // 100%"
    mark(harness, OLD, consumer=name)
    mark(harness, OLD, consumer=f"{name} {'a' * 32}")
    execute(harness.engine, script(history=History(consumers=(name,))))
    assert not remaining(harness)


@everywhere
def test_a_marker_stays_until_its_dead_letter_is_resolved(harness, call):
    store_mismatch(harness)
    mark(harness, OLD, 2)
    assert call(harness.package, harness.engine.url, "stats", "--json").data[0]["can_be_purged"] == 2
    assert purge(harness, dry_run=True) == purge(harness) == 2
    assert remaining(harness) == {harness.id}
    assert call(harness.package, harness.engine.url, "dead-letters", "drop", str(harness.letters[0].id)).code == 0
    assert purge(harness) == 1


@everywhere
def test_a_replay_after_a_purge_does_not_apply_a_resent_message_again(harness, script, call):
    assert [harness.deliver(handler=fail) for _ in range(3)] == ["again", "again", "dead"]
    assert harness.deliver() == "PROCESSED"
    backdate(harness, markers=40, letters=41)
    purge(harness)
    execute(harness.engine, script())
    assert call(harness.package, harness.engine.url, "dead-letters", "replay", "--all", "--yes").code == 0
    assert (harness.effects, harness.letters) == (1, [])


@everywhere
def test_the_script_keeps_the_markers_that_a_dead_letter_could_need(harness, script):
    store_mismatch(harness)
    mark(harness, timedelta(days=36))
    mark(harness, OLD, consumer="mail")
    execute(harness.engine, script())
    assert remaining(harness) == {harness.id}


@everywhere
def test_the_script_keeps_a_marker_for_as_long_as_that_of_its_accepted_payload(harness, script, call):
    store_mismatch(harness)
    assert call(harness.package, harness.engine.url, "dead-letters", "replay", "--all", "--accept-payload").code == 0
    mark(harness, OLD)
    execute(harness.engine, script())
    assert remaining(harness) == {harness.id}
    assert replace(harness, amount=2, body=b'{"account": "a", "amount": 2}').deliver() == "dead"

    backdate(harness, markers=31, letters=5)  # Both have expired, but the second copy is waiting.
    execute(harness.engine, script())
    assert call(harness.package, harness.engine.url, "dead-letters", "replay", "--all", "--accept-payload").code == 0
    assert harness.effects == 2
    execute(harness.engine, script())
    assert not remaining(harness)


@everywhere
def test_a_dead_letter_without_a_key_delays_the_purge_for_one_retention_period(harness):
    replace(harness, id="").record(ValueError("no id"))
    kept = mark(harness, OLD)
    backdate(harness, markers=34, letters=5)
    mark(harness, timedelta(days=36))
    mark(harness, OLD, consumer="mail")
    assert purge(harness) == 2
    assert remaining(harness) == set(kept)
    backdate(harness, markers=60, letters=31)
    assert purge(harness) == 1


@everywhere
def test_a_script_from_before_an_external_effect_keeps_unfinished_claims(harness, script):
    kept = mark(harness, OLD, state="parked", processed_at=None)
    mark(harness, OLD)
    execute(harness.engine, script(PLAIN))
    assert remaining(harness) == set(kept)


@on(*SERVERS)
def test_reading_dead_letters_is_the_only_additional_privilege(harness, call):
    store_mismatch(harness)
    mark(harness, OLD)
    counter = Counter(harness.package, harness.engine)
    with role(counter) as limited:
        give(counter, limited, ["GRANT SELECT, UPDATE, DELETE ON inbox"])
        denied = call(harness.package, limited.url, "purge")
        assert (denied.code, left(harness.package, harness.engine)) == (3, 2)
        assert "orders_dead_letters" in denied.err.partition("GRANT")[2]
        assert not findings(harness, call, "schema", limited)
        give(counter, limited, ["GRANT SELECT ON orders_dead_letters"])
        assert harness.package.purge(sessionmaker(limited)).rows == 1


def findings(harness, call, check, engine=None):
    report = call(harness.package, (engine or harness.engine).url, "probe", "--json").data
    assert check not in report["unseen"]
    return [finding for finding in report["findings"] if finding["fault"] == check]


@on("mariadb", "mysql")
def test_the_procedure_runs_without_autocommit(harness, script):
    mark(harness, OLD)
    execute(harness.engine, script() + "SET autocommit = 0;")
    assert not remaining(harness)


@on("mariadb", "mysql")
def test_the_grants_in_the_header_suffice(harness, script):
    mark(harness, OLD)
    counter = Counter(harness.package, harness.engine)
    with role(counter) as operator:
        give(counter, operator, re.findall(r"-- (GRANT .*) TO account;", script()))
        execute(operator, script())
    assert not remaining(harness)


@on("mariadb", "mysql")
def test_probe_reports_an_outdated_procedure(harness, script, call):
    execute(harness.engine, script(SPEC.replace("30d", "20d")))
    (finding,) = findings(harness, call, "purge-script")
    assert finding["mend"] == f"Reinstall golden/orders/{harness.engine.name}/purge.sql"
    execute(harness.engine, script())
    assert not findings(harness, call, "purge-script")
    execute(harness.engine, script().replace("\nCOMMENT ", "\n-- "))  # Earlier releases wrote no stamp.
    assert findings(harness, call, "purge-script") == [finding]


@on("postgresql")
def test_probe_reports_outdated_pg_cron_jobs(harness, script, call):
    """A table stands in for the extension, which has to be loaded when the server starts."""
    outdated = script(SPEC.replace("30d", "20d"))
    unstamped = script().replace("inboxgen purge rules", "")
    commands = [outdated, unstamped, script(), script(name="billing"), "VACUUM inbox"]
    run(
        harness.engine, ["CREATE SCHEMA cron CREATE TABLE job (command text, database text, active bool, jobid serial)"]
    )
    with harness.engine.begin() as connection:
        insert = sa.text("INSERT INTO cron.job VALUES (:command, current_database(), true)")
        connection.execute(insert, [{"command": command} for command in commands])
    found = [finding["found"] for finding in findings(harness, call, "purge-script")]
    run(harness.engine, ["DROP SCHEMA cron CASCADE"])
    assert found == [f"an installed purge script is outdated (pg_cron job: {job})" for job in (1, 2)]


@everywhere
def test_probe_ignores_the_old_markers_of_other_services(harness, call):
    mark(harness, 2 * OLD, consumer="billing")
    assert not findings(harness, call, "old-markers")
    mark(harness, 2 * OLD)
    assert findings(harness, call, "old-markers")


@on("postgresql", "mariadb", "sqlite")
def test_the_async_command_keeps_the_same_markers(harness, call):
    driver = ASYNC_DRIVERS[harness.engine.name]
    pytest.importorskip(driver.partition("+")[2])
    store_mismatch(harness)
    mark(harness, OLD, consumer=f"credit {'a' * 32}")
    package = generated(f"{SPEC}api: async\n")
    assert call(package, harness.engine.url.set(drivername=driver), "purge").out == "1 markers deleted\n"
    assert remaining(harness) == {harness.id}
