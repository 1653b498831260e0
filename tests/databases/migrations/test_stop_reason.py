"""With every driver, the output of a revision that fails a check ends with the whole reason and the fix."""

import pytest

from inboxgen.dialects.drivers import DRIVERS
from inboxgen.dialects.ownership import NAME_IS_TAKEN
from inboxgen.model import MYSQL_DIALECTS, Dialect
from tests.generator.changes.adopted_table import INSTANT, SPEC, create, generate
from tests.generator.changes.databases import url_of
from tests.support.alembic_projects import ProcessResult
from tests.support.forks import alembic
from tests.support.repositories import execute, fill

# With these names, the refusals are longer than MySQL's errors.
TABLE = "messages_that_the_order_service_has_processed_already"
COLUMN = "time_at_which_the_order_service_finished_the_message"
CREATED = f"""\
inbox: orders
runtime: copy
api: async
dialects: [postgresql, sqlite, mysql, mariadb]
key: {{message_id: string(100)}}
table: {{name: {TABLE}}}
consumers: [credit, email]
"""

# A driver reports the errors of MySQL and MariaDB in the same way.
each_driver = pytest.mark.parametrize(
    ("dialect", "driver"),
    [
        *((driver.dialects[0], name) for name, driver in DRIVERS.items() if Dialect.MSSQL not in driver.dialects),
        (Dialect.MARIADB, "pymysql"),
    ],
)


def run(repository, url, command):
    """Run Alembic. These commands write only to stderr."""
    status, output = alembic(repository.root, url.render_as_string(hide_password=False), command)
    return ProcessResult(status, "", output)


@pytest.fixture(scope="module")
def adoption(tmp_path_factory):
    return generate(tmp_path_factory.mktemp("adoption"), SPEC.replace("done_at", COLUMN) + "api: async\n")


@pytest.fixture(scope="module")
def creation(tmp_path_factory):
    return generate(tmp_path_factory.mktemp("creation"), CREATED)


@pytest.fixture
def url(request, dialect):
    return url_of(request, dialect)


@pytest.fixture
def driver_url(url, dialect, driver):
    pytest.importorskip({"mysqlclient": "MySQLdb", "mysql-connector": "mysql.connector"}.get(driver, driver))
    return url.set(drivername=DRIVERS[driver].urls[dialect])


@each_driver
def test_adoption_ends_with_the_problem_and_its_fix(adoption, url, driver_url, dialect, driver):
    table = create(dialect).replace("done_at", COLUMN)
    execute(url, table.replace(f"{INSTANT[dialect]} NOT NULL", INSTANT[dialect]))

    reason = run(adoption, driver_url, "upgrade head").error

    fix = "not null, or change the spec's `key` or `names`."
    assert "Column created_at is " in reason
    # pg8000 reports all the fields of an error, as a dictionary.
    assert fix in reason if driver == "pg8000" else reason.endswith(fix)


@each_driver
def test_downgrade_ends_with_the_whole_refusal(creation, url, driver_url, driver):
    assert run(creation, url, "upgrade head").status == 0
    fill(url, creation.inbox(), rows=1)

    completed = run(creation, driver_url, "downgrade base")

    refusal = (
        f"{TABLE} holds markers. Their messages could be processed twice. "
        f"To skip this check, pass -x drop_inbox={TABLE} to Alembic."
    )
    last_line = completed.stderr.splitlines()[-1]
    assert refusal in last_line if driver == "pg8000" else last_line.endswith(f" stopped: {refusal}"), last_line
    assert f"{TABLE} holds markers" in completed.database_error


@pytest.mark.parametrize("dialect", MYSQL_DIALECTS)
def test_long_problem_of_an_adoption_is_not_cut(adoption, url, dialect):
    insert = "INSERT INTO processed_messages (message_id, handler, created_at) VALUES ('m', '100% é`s', NOW())"
    execute(url, create(dialect).replace("done_at", COLUMN), insert)

    completed = run(adoption, url, "upgrade head")

    assert completed.error.endswith("-x adopt_unprocessed=processed_messages to Alembic. Found 1 for 100% é`s.")
    assert "Found 1" not in completed.database_error


@pytest.mark.parametrize("dialect", MYSQL_DIALECTS)
def test_check_without_a_lock_timeout_ends_with_its_reason(creation, url):
    execute(url, f"CREATE TABLE {TABLE} (other INT)")
    assert run(creation, url, "upgrade head").error == f"Table {TABLE} {NAME_IS_TAKEN}"
