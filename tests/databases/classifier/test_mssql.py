"""Classification of SQL Server driver errors, on constructed exceptions and without a server."""

from collections.abc import Callable

import pytest
from sqlalchemy import exc
from sqlalchemy.dialects import mssql

from inboxgen.runtime.claims.classifier import Classifier
from inboxgen.runtime.support.error_causes import is_timeout_or_conflict
from tests.databases.classifier import shapes
from tests.databases.classifier.shapes import DUPLICATE_KEY_ERRORS, KEY, NUMBERED, SQL_SERVER, duplicate_key_error
from tests.support.generated import generated

pytestmark = pytest.mark.tier("fast")

# Key values that a sender could use to confuse the parser: inbox names, error numbers and punctuation.
VALUES = (
    f"x' with unique index '{KEY}'. The duplicate key value is (y",
    f"Cannot insert duplicate key row in object 'dbo.inbox' with unique index '{KEY}'.",
    f"Violation of UNIQUE KEY constraint '{KEY}'. Cannot insert duplicate key in object 'dbo.inbox'.",
    f"dbo.inbox-Objekt mit dem eindeutigen {KEY}-Index nicht eingefügt werden.",
    "). (1205) (SQLExecDirectW); [x",
    "). (515) (SQLExecDirectW)",
    "NULL FOREIGN KEY CHECK",
    "<NULL>, 0x00",
    "]",
    "",
)


@pytest.fixture(scope="module")
def classifier(build: Callable[..., Classifier]) -> Classifier:
    return build(("mssql",))


@pytest.fixture(params=SQL_SERVER)
def shape(request: pytest.FixtureRequest) -> Callable[[int, str], Exception]:
    return SQL_SERVER[request.param]


@pytest.fixture(params=NUMBERED)
def numbered(request: pytest.FixtureRequest) -> Callable[[int, str], Exception]:
    return NUMBERED[request.param]


@pytest.mark.parametrize("language", DUPLICATE_KEY_ERRORS)
def test_inbox_key_is_distinguished_from_other_keys(
    language: str, shape: Callable[[int, str], Exception], classifier: Classifier
) -> None:
    def fault(**parts: str) -> str:
        return classifier.diagnose(shape(*duplicate_key_error(language, **parts))).name

    assert fault() == "UNIQUE_OURS"
    assert fault(table="inbox") == "UNIQUE_OURS"
    for value in VALUES:
        assert fault(value=value) == "UNIQUE_OURS"
        assert fault(table="dbo.orders", key="uq_orders", value=value) == "UNIQUE_OTHER"
        assert fault(key="uq_inbox_other", value=value) == "UNIQUE_OTHER"
    for table in ("dbo.inbox_archive", "dbo.xinbox", "dbo.inbo", "dbo.in.box", "dbo.INBOX"):
        assert fault(table=table) == "UNIQUE_OTHER"
    for key in (f"{KEY}_archive", f"x{KEY}", KEY[:-1], KEY.upper()):
        assert fault(key=key) == "UNIQUE_OTHER"


def test_message_without_the_duplicate_value_is_recognized(
    shape: Callable[[int, str], Exception], classifier: Classifier
) -> None:
    text = f"Cannot insert duplicate key row in object 'dbo.inbox' with unique index '{KEY}'."
    assert classifier.diagnose(shape(2601, text)).name == "UNIQUE_OURS"


def test_schema_is_compared_if_the_spec_names_one(
    shape: Callable[[int, str], Exception], build: Callable[..., Classifier]
) -> None:
    ours, theirs = (shape(*duplicate_key_error("en index", table=f"{schema}.inbox")) for schema in ("messaging", "dbo"))
    fixed = build(("mssql",), schema="messaging")
    assert (fixed.diagnose(ours).name, fixed.diagnose(theirs).name) == ("UNIQUE_OURS", "UNIQUE_OTHER")
    tenants = build(("mssql",), schema="messaging", per_tenant=True)
    assert tenants.diagnose(theirs).name == "UNIQUE_OURS"


def test_names_are_matched_literally(build: Callable[..., Classifier]) -> None:
    odd = build(("mssql",), table="in.box(1)", dedup_key="uq[a]+*{0}")
    text = "Cannot insert duplicate key row in object 'dbo.in.box(1)' with unique index 'uq[a]+*{0}'."
    assert odd.diagnose(shapes.pyodbc(2601, text)).name == "UNIQUE_OURS"
    assert odd.diagnose(shapes.pyodbc(2601, text.replace("in.box", "in-box"))).name == "UNIQUE_OTHER"


@pytest.mark.parametrize(
    ("schema", "table", "key"),
    [
        (None, "users' inbox", KEY),
        (None, "my inbox", KEY),
        (None, "inbox", 'the "dedup" key'),
        (None, "«inbox»", "users'"),
        ("users' data", "inbox", KEY),
    ],
)
def test_names_may_contain_quotes_and_spaces(
    schema: str | None, table: str, key: str, build: Callable[..., Classifier]
) -> None:
    classifier = build(("mssql",), schema=schema, table=table, dedup_key=key)
    ours = {"table": f"{schema or 'dbo'}.{table}", "key": key}

    def fault(language: str, **parts: str) -> str:
        return classifier.diagnose(shapes.pyodbc(*duplicate_key_error(language, **ours | parts))).name

    for language in DUPLICATE_KEY_ERRORS:
        _, imitation = duplicate_key_error(language, **ours)
        assert fault(language) == "UNIQUE_OURS"
        assert fault(language, table=f"{ours['table']}_archive", value=imitation) == "UNIQUE_OTHER"
        assert fault(language, key=f"{key}_old", value=imitation) == "UNIQUE_OTHER"
    primary_key = shapes.PRIMARY_KEY.format(T=ours["table"], K=key, V="1")
    assert classifier.diagnose(shapes.pyodbc(2627, primary_key)).name == "UNIQUE_OTHER"


def test_primary_key_and_unknown_language_are_not_the_inbox_key(
    shape: Callable[[int, str], Exception], classifier: Classifier
) -> None:
    """The runtime reads the marker before it reports a duplicate in either case."""
    for template in (shapes.PRIMARY_KEY, shapes.UNKNOWN_LANGUAGE):
        text = template.format(T="dbo.inbox", K=KEY, V="NULL FOREIGN KEY CHECK")
        assert classifier.diagnose(shape(2627, text)).name == "UNIQUE_OTHER"


@pytest.mark.parametrize(
    ("number", "text"),
    [
        (515, "Cannot insert the value NULL into column 'consumer', table 'd.dbo.inbox'; INSERT fails."),
        (515, "Der Wert NULL kann in die Spalte 'a', Tabelle 'd.dbo.inbox' nicht eingefügt werden. Fehler bei INSERT."),
        (547, f'The INSERT statement conflicted with the FOREIGN KEY constraint "{KEY}". The conflict occurred (2627)'),
        (547, f'The INSERT statement conflicted with the CHECK constraint "{KEY}". The conflict occurred in "inbox"'),
        (547, 'Die INSERT-Anweisung steht in Konflikt mit der FOREIGN KEY-Einschränkung "fk".'),
        (
            1505,
            "The CREATE UNIQUE INDEX statement terminated because a duplicate key was found for the object name"
            f" 'dbo.inbox' and the index name '{KEY}'. The duplicate key value is (m, c).",
        ),
    ],
)
def test_other_integrity_errors_are_other(
    number: int, text: str, shape: Callable[[int, str], Exception], classifier: Classifier
) -> None:
    assert classifier.diagnose(shape(number, text)).name == "OTHER"


def test_raiserror_text_is_not_parsed(numbered: Callable[[int, str], Exception], classifier: Classifier) -> None:
    """RAISERROR with a message always has the number 50000."""
    text = f"{duplicate_key_error('en constraint')[1]} (2627)"
    assert classifier.diagnose(numbered(50000, text)).name == "OTHER"


@pytest.mark.parametrize(
    ("error", "expected"),
    [
        (shapes.pyodbc(1205, "deadlocked", state="40001"), "RETRY"),
        (shapes.pyodbc(1222, "Lock request", state="42000"), "LOCK_WAIT"),
        (shapes.pyodbc(0, "TCP Provider: Error code 0x68", state="08S01"), "UNAVAILABLE"),
        (shapes.pyodbc(0, "Login timeout expired", state="HYT00"), "UNAVAILABLE"),
        (shapes.pyodbc(2601, duplicate_key_error("en index")[1], function="SQLExecute"), "UNIQUE_OURS"),
        (shapes._class("pyodbc", "ProgrammingError")("The SQL contains 0 parameter markers", "HY000"), "OTHER"),
        (shapes._class("pyodbc", "Error")(), "OTHER"),
        (shapes._class("pymssql.exceptions", "OperationalError")((20009, b"Unable to connect")), "UNAVAILABLE"),
        (shapes._class("pymssql.exceptions", "OperationalError")((20009, "Unable to connect")), "UNAVAILABLE"),
        (shapes.pyodbc(3971, "The server failed to resume the transaction.", state="42000"), "UNAVAILABLE"),
        (shapes.pyodbc(0, "The connection is broken", state="IMC06"), "UNAVAILABLE"),
        (shapes.mssql_python("The connection is broken", "An error occurred with SQLSTATE code: IMC01"), "UNAVAILABLE"),
        (shapes.pymssql_begin(10928), "UNAVAILABLE"),
        (shapes.pymssql_begin(50000), "OTHER"),
        (shapes.pymssql_commit(1205), "RETRY"),
        (shapes.pymssql_commit(1205, as_bytes=True), "RETRY"),
        (shapes.mssql_python("Transaction (Process ID 5) was deadlocked", "Serialization failure"), "RETRY"),
        (shapes.mssql_python("TCP Provider: Error code 0x68", "Communication link failure"), "UNAVAILABLE"),
        (shapes.mssql_python_numbered(104, "TCP Provider", "Communication link failure"), "UNAVAILABLE"),
        (shapes.mssql_python("Login timeout expired", "Timeout expired"), "UNAVAILABLE"),
        (
            shapes.mssql_python("Lock request time out period exceeded.", "Syntax error or access violation"),
            "LOCK_WAIT",
        ),
        (
            shapes.mssql_python(
                'Failed to update database "d" because the database is read-only.', "Syntax error or access violation"
            ),
            "UNAVAILABLE",
        ),
        (
            shapes.mssql_python("Said: Lock request time out period exceeded.", "Syntax error or access violation"),
            "OTHER",
        ),
        (shapes.mssql_python(duplicate_key_error("en index")[1], "Syntax error or access violation"), "OTHER"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_driver_specific_error_formats(error: Exception, expected: str, classifier: Classifier) -> None:
    assert classifier.diagnose(error).name == expected
    wrapped = exc.DBAPIError("INSERT INTO [inbox] ([a]) VALUES (1)", {}, error)
    assert classifier.diagnose(wrapped).name == expected


def test_missing_inbox_table_is_undeployed(shape: Callable[[int, str], Exception], classifier: Classifier) -> None:
    error = shape(208, "Invalid object name 'inbox'.")
    if "mssql_python" in type(error).__module__:
        error = shapes.mssql_python("Invalid object name 'inbox'.", "Base table or view not found")
    ours = (
        "INSERT INTO [inbox] ([message_id]) VALUES (?)",
        "SELECT 1 \nFROM [inbox] WITH (READCOMMITTEDLOCK) \nWHERE [inbox].[message_id] = ?",
    )
    for statement in ours:
        assert classifier.diagnose(exc.DBAPIError(statement, {}, error)).name == "UNDEPLOYED"
    for statement in ("INSERT INTO [inbox_archive] ([a]) VALUES (?)", "UPDATE [inbox] SET [a] = 1", ""):
        assert classifier.diagnose(exc.DBAPIError(statement, {}, error)).name == "OTHER"
    assert classifier.diagnose(error).name == "OTHER"


@pytest.mark.parametrize(
    ("error", "is_timeout"),
    [
        (shapes.pyodbc(0, "Query timeout expired", state="HYT00"), True),
        (shapes.pymssql_fetch(20003, "Adaptive Server connection timed out"), True),
        (shapes.mssql_python("Query timeout expired", "Timeout expired"), True),
        *((shapes.pyodbc(number), True) for number in (40549, 40551, 40552)),
        *((shapes.pyodbc(number), False) for number in (40197, 40501, 40613)),
        (shapes.pyodbc(0, "Connection timeout expired", state="HYT01"), False),
        (shapes.pymssql_fetch(20009, "Unable to connect"), False),
        (shapes.mssql_python("TCP Provider: Error code 0x68", "Communication link failure"), False),
    ],
)
def test_a_timeout_or_oversized_transaction_has_an_age_limit_only_in_the_handlers_sql(error, is_timeout):
    package = generated(
        "inbox: orders\ndialects: [mssql]\ndrivers: [pyodbc, pymssql, mssql-python]\n"
        "consumers: [credit]\ndead_letters: {max_failures: 3}\n"
    )
    claim = str(package.runtime.INBOX.backends["mssql"].claim.compile(dialect=mssql.dialect()))
    wrapped = [exc.OperationalError(statement, None, error) for statement in ("EXEC settle", claim, None)]
    classifier = package.classifier.CLASSIFIER
    assert [is_timeout_or_conflict(classifier, error) for error in wrapped] == [is_timeout, False, False]
