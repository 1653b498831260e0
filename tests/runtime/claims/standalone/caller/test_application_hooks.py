"""Claims in an application that rewrites every INSERT, or runs its own statements on the cursor of one."""

import pytest
import sqlalchemy as sa

from tests.runtime.caller.application import SPEC
from tests.runtime.caller.conftest import on
from tests.runtime.claims.standalone.specs import NO_EXTRAS
from tests.runtime.guards.cursor_listeners import NO_ROWS, ONE_ROW, listening, reusing_the_cursor
from tests.support.databases import database
from tests.support.generated import generated

NO_CHANGE = "DELETE FROM setting WHERE 1 = 0"


def assert_applied_once(app, mode):
    assert mode.deliver(lambda session: app.insert(session, "effect")) is True
    assert mode.deliver(lambda session: app.insert(session, "again")) is False
    assert app.committed() == {"credit", "effect"}


def rewriting_inserts(replacement):
    def rewrite(_connection, _cursor, sql, parameters, *_):
        return sql.replace("INSERT INTO", f"{replacement} INTO"), parameters

    return listening("before_cursor_execute", rewrite, retval=True)


@pytest.mark.parametrize("sql", [NO_ROWS, ONE_ROW, NO_CHANGE], ids=["no rows", "one row", "no change"])
def test_listener_may_reuse_the_cursor(app, mode, sql):
    with listening("after_cursor_execute", reusing_the_cursor(sql)):
        assert_applied_once(app, mode)


@on("mariadb", "mysql")
def test_listener_may_show_warnings(app, mode):
    with listening("after_cursor_execute", reusing_the_cursor("SHOW WARNINGS")):
        assert_applied_once(app, mode)


@on("mariadb", "mysql")
@pytest.mark.parametrize("runtime", ["none"])
def test_package_that_also_supports_sql_server(app):
    spec = SPEC.replace("mariadb]", "mariadb, mssql]") + "runtime: none\n" + NO_EXTRAS
    app.package = generated(spec + ("api: async\n" if app.is_async else ""))
    with listening("after_cursor_execute", reusing_the_cursor("SHOW WARNINGS")), app.session() as session:
        for is_new in (True, False):
            assert app.deliver(session) is is_new
            session.commit()
        with rewriting_inserts("REPLACE"), pytest.raises(app.package.AtomicityError, match="REPLACE"):
            app.claim(session)


def test_the_count_is_read_before_a_connections_listener(app, mode):
    listener = reusing_the_cursor(ONE_ROW)
    with listening("engine_connect", lambda connection: sa.event.listen(connection, "after_cursor_execute", listener)):
        assert_applied_once(app, mode)


def test_listener_that_precedes_the_inboxs_loses_no_message(app):
    with app.session() as session:
        for is_new in (True, False):
            sa.event.listen(session.connection(), "after_cursor_execute", reusing_the_cursor(NO_ROWS))
            assert app.claim(session) is is_new
            session.commit()
    assert app.committed() == {"credit"}


@on("mariadb", "mysql")
@pytest.mark.parametrize("replacement", ["INSERT IGNORE", "REPLACE"])
def test_rewritten_claim_applies_no_duplicate(app, mode, replacement):
    with rewriting_inserts(replacement):
        if replacement == "INSERT IGNORE":
            assert_applied_once(app, mode)
            return
        assert mode.deliver(lambda session: app.insert(session, "effect")) is True
        with pytest.raises(mode.package.AtomicityError, match=replacement):
            mode.deliver(lambda session: app.insert(session, "again"))
    assert app.committed() == {"credit", "effect"}


@on("mariadb", "mysql")
@pytest.mark.parametrize("runtime", ["none"])
def test_trigger_and_view_are_not_taken_for_a_hook(app, mode, tmp_path):
    table = app.package.Marker.__table__.name
    with database(app.database, generated(SPEC), tmp_path) as engine:
        app.url = engine.url.set(drivername=app.url.drivername)
        with engine.begin() as connection:
            for sql in (
                "CREATE TABLE audit (id bigint)",
                f"RENAME TABLE {table} TO renamed",
                "CREATE TRIGGER audited AFTER INSERT ON renamed FOR EACH ROW INSERT INTO audit VALUES (1)",
                f"CREATE VIEW {table} AS SELECT * FROM renamed",
            ):
                connection.exec_driver_sql(sql)
        assert [mode.deliver(lambda _: None) for _ in range(2)] == [True, False]
