"""A command that another one advises reaches the same database and tenant, or fails."""

import ast
import re
import shlex
from datetime import UTC, datetime
from pathlib import Path

import pytest
from sqlalchemy import NullPool, create_engine, func, select, update
from sqlalchemy.orm import sessionmaker

import inboxgen.runtime
from tests.generator.changes.databases import url_of
from tests.runtime.operations.markers import create_with_expired_marker, left
from tests.support.generated import generated
from tests.support.printed import printed_command
from tests.support.repositories import execute

SPEC = """
inbox: orders
dialects: [postgresql]
table: {schema: per-tenant}
key: {message_id: string(100)}
consumers: [credit]
retention: 30d
dead_letters: {max_failures: 1}
"""
USERS_TEXT = "Run `dead-letters drop 7` or python -m orders_inbox purge"
RUNTIME = Path(inboxgen.runtime.__file__).parent
COMMAND = re.compile(r"`(dead-letters|outbox|park|probe|purge|relay|release|seed|stats|sweep|unfinished|why)[ `].*")
ACTION = re.compile(r"`(drop|list|replay|show|status|summary) .*")
# These name a command or a setting, and are not to be pasted.
MENTIONS = {
    "`drop ID`",
    "`outbox status`.",  # The parser reports this before the options are known.
    "`purge` ends deduplication.",
    "`relay` is running, and read its log.",
    "`seed` in the spec",
    "`sweep`, marks it as failed",
    "`sweep`, parks it for manual review",
}
sessions = sessionmaker()


@pytest.fixture
def package():
    return generated(SPEC)


@pytest.fixture
def engines(request, package):
    """Provide engines for the default schema and the tenant acme. Each has an expired marker and dead letter 1."""
    default = create_engine(url_of(request, "postgresql"), poolclass=NullPool)
    tenant = default.execution_options(schema_translate_map={None: "acme"})
    execute(default.url, "CREATE SCHEMA acme")
    for engine in (default, tenant):
        create_with_expired_marker(package, engine)
        key, error = package.MessageKey(message_id="dead"), package.PermanentFailure(USERS_TEXT)
        package.record_failure(sessionmaker(engine), "credit", key, USERS_TEXT.encode(), {}, error)
    return default, tenant


def count_letters(package, engine):
    with engine.connect() as connection:
        return connection.scalar(select(func.count()).select_from(package.models.DeadLetter))


def test_an_advised_drop_deletes_the_same_tenants_dead_letter(package, engines, call):
    default, tenant = engines
    with tenant.begin() as connection:
        connection.execute(update(package.Marker).values(message_id="dead"))
    advice = call(package, default.url, "why", "dead", "--schema", "acme").out
    call(package, default.url, *shlex.split(printed_command(advice, "dead-letters drop")))
    assert [count_letters(package, engine) for engine in engines] == [1, 0]


@pytest.mark.parametrize(
    "arguments",
    [
        "why dead",
        "why dead --json",
        "unfinished",
        "stats",
        "dead-letters show",
        "dead-letters show 9 --raw",
        "dead-letters replay 1",
    ],
)
def test_results_errors_and_notes_repeat_the_options(package, engines, call, arguments):
    sessions.configure(bind=engines[0])
    target = f"--schema acme --sessions {__name__}:sessions"
    result = call(package, None, *arguments.split(), *target.split())
    commands = re.findall(r"`([^`]+ [^`]+|purge|unfinished)`", (result.out + result.err).replace("`show` needs", ""))
    assert commands and [command for command in commands if not command.endswith(target)] == []


def test_a_command_that_needs_the_url_fails_until_it_is_filled_in(package, engines, call):
    default, tenant = engines
    with tenant.begin() as connection:
        connection.execute(update(package.Marker).values(received_at=datetime(2020, 1, 1, tzinfo=UTC)))
    url = default.url.render_as_string(hide_password=False)
    output = call(package, None, "probe", "--url", url, "--schema", "acme").out
    assert url not in output
    command = printed_command(output, "python -m")
    assert command.endswith(" purge --schema acme --url SAME_URL")
    assert call(package, url, *shlex.split(command)[3:]).code == 2
    assert call(package, None, *shlex.split(command.replace("SAME_URL", shlex.quote(url)))[3:]).code == 0
    assert [left(package, engine) for engine in engines] == [1, 0]


def test_a_users_text_that_looks_like_a_command_is_unchanged(package, engines, call, monkeypatch):
    def handle(session, message):
        raise KeyError(USERS_TEXT)

    def run(*arguments):
        return call(package, engines[0].url, "dead-letters", *arguments, "--schema", "acme").out

    assert run("show", "1", "--body").count(USERS_TEXT) == 2
    with engines[1].begin() as connection:
        connection.execute(update(package.models.DeadLetter).values(body=b"{}"))
    monkeypatch.setattr(f"{package.__name__}.handlers.credit.handle", handle)
    output = run("replay", "1")
    assert (USERS_TEXT in output, "--schema" in output) == (True, False)


def printed_strings(node):
    """Yield the string literals below `node`, except docstrings and the texts of --help."""
    match node:
        case ast.Expr(value=ast.Constant()) | ast.keyword(arg="help") | ast.Assign([ast.Name("description")]):
            return
        case ast.Constant(str(text)):
            yield text
    for child in ast.iter_child_nodes(node):
        yield from printed_strings(child)


def test_no_advised_command_is_a_literal():
    """Use `advised` from cli/advice.py instead, which adds the target."""
    patterns = ("cli/*", "operations/**/*", "*/commands/*", "*/*command*", "webhooks/queue/*requests")
    paths = {path for pattern in patterns for path in RUNTIME.glob(f"{pattern}.py")}
    texts = [text for path in paths for text in printed_strings(ast.parse(path.read_text(encoding="utf-8")))]
    found = [match[0] for text in texts for pattern in (COMMAND, ACTION) if (match := pattern.search(text))]
    assert [text for text in found if not text.startswith(tuple(MENTIONS))] == []
    # A command that is put between backticks later would also lack its target.
    assert [text for text in texts if text.endswith((" run `", "Run `", "See `", " with `"))] == []
