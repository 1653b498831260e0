"""`hold_cursor: false`, for servers and proxies that cannot have the cursor.

test_escaped_commit.py covers the commits that PostgreSQL then accepts.
"""

from contextlib import closing

import pytest

from tests.runtime.claims.hold.application import BLOCK, CONSUME, EXPLICIT, GUARDED_FORMS, RETURNED, Result, write
from tests.runtime.claims.hold.drivers import POSTGRESQL, on
from tests.runtime.claims.hold.limits import REPEATED_ONCE, REPEATS_WORK, guarded_result
from tests.runtime.claims.hold.mistakes import mistakes_on, send_with_mistake
from tests.runtime.claims.hold.packages import WITHOUT_CURSOR
from tests.runtime.claims.hold.proxy import NOT_SUPPORTED, SYNTAX_ERROR, StatementProxy
from tests.runtime.claims.hold.tables import NOTHING

pytestmark = pytest.mark.filterwarnings("ignore:transaction already deassociated")
without_cursor = pytest.mark.parametrize("spec", [WITHOUT_CURSOR], ids=["without cursor"])
EVERY_FORM = (*GUARDED_FORMS, EXPLICIT)
# As on MySQL, these repeat work, and lose none.
LIMITS = REPEATS_WORK | {
    "driver's commit()": (POSTGRESQL, REPEATED_ONCE),
    "StaticPool, unused session commits": (POSTGRESQL, REPEATED_ONCE),
}


@pytest.fixture
def proxy(url):
    with closing(StatementProxy(url)) as proxy:
        yield proxy


@on(*POSTGRESQL)
def test_the_default_declares_a_cursor(proxy, app):
    for form in EVERY_FORM:
        app.connect(proxy.url)  # asyncpg sends a cached statement's text only once.
        proxy.statements.clear()
        app.deliver(form, write, form)
        assert proxy.declarations(), form
    assert app.stored() == ("aaaa", 4)


@on(*POSTGRESQL)
@pytest.mark.parametrize("replacement", [NOT_SUPPORTED, SYNTAX_ERROR], ids=["not supported", "syntax error"])
def test_error_of_a_server_that_rejects_the_cursor_names_the_key(proxy, app, replacement):
    app.connect(proxy.url)
    proxy.replacement = replacement
    for form in EVERY_FORM:
        with pytest.raises(app.package_of(form).AtomicityError, match="hold_cursor"):
            app.deliver(form)
        assert app.stored() == NOTHING
    proxy.replacement = None


@on(*POSTGRESQL)
@without_cursor
def test_no_cursor_is_declared(proxy, app):
    app.connect(proxy.url)
    proxy.replacement = NOT_SUPPORTED
    for form in EVERY_FORM:
        app.tables.clear()
        assert [app.send(form, write) for _copy in range(2)] == 2 * [Result((RETURNED,), "a", 1)]
    assert any(b"INSERT INTO work" in statement for statement in proxy.statements)
    assert proxy.declarations() == []


@without_cursor
@pytest.mark.parametrize(
    ("name", "driver"),
    [(name, driver) for name, driver in mistakes_on("psycopg", "asyncpg") if driver in POSTGRESQL],
)
def test_mistakes_follow_the_rule_of_mysql(app, name):
    results = {}
    for form in (CONSUME, BLOCK):
        app.tables.clear()
        results[form] = send_with_mistake(app, form, name)
    assert results == {form: guarded_result(app, form, name, LIMITS) for form in results}
