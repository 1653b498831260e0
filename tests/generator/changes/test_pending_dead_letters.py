"""A spec change either stops for waiting dead letters, or leaves them visible and recoverable."""

from importlib import import_module

import pytest
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker
from sqlalchemy.pool import NullPool

from tests.conftest import missing
from tests.databases.migrations.clients import run_script
from tests.databases.migrations.databases import Database
from tests.generator.changes.databases import except_on
from tests.support.command_line import caller
from tests.support.generated import generated
from tests.support.releases import Tree
from tests.support.repositories import count, execute, value
from tests.support.servers import NoServer

ORIGINAL = """\
inbox: orders
dialects: [postgresql, sqlite, mysql, mariadb]
key: {ref: ascii(40), source: ascii(40)}
dead_letters: {max_failures: 1}
consumers: {credit: {}, audit: {}}
"""
WITHOUT_SOURCE = ORIGINAL.replace(", source: ascii(40)", "")
NARROWER = ORIGINAL.replace("ref: ascii(40)", "ref: ascii(5)")
WITHOUT_CREDIT = ORIGINAL.replace("credit: {}, ", "")
STRICTER = ORIGINAL.replace("credit: {}", "credit: {handles: Credit}") + "messages: {Credit: {currency: string}}\n"
BODY = '{"amount": 1}'
LETTERS = "orders_dead_letters"


def build_revisions(root, spec):
    tree = Tree(root)
    tree.generate("--init-alembic", spec=ORIGINAL)
    heads = [tree.lock.head]
    for arguments in ((), ("--settled",)) if spec == WITHOUT_SOURCE else ((),):
        tree.generate(*arguments, spec=spec)
        heads.append(tree.lock.head)
    return tree, heads


@pytest.fixture(scope="module")
def removal(tmp_path_factory):
    return build_revisions(tmp_path_factory.mktemp("removal"), WITHOUT_SOURCE)


@pytest.fixture(scope="module")
def narrowing(tmp_path_factory):
    return build_revisions(tmp_path_factory.mktemp("narrowing"), NARROWER)


@pytest.fixture
def command(url, monkeypatch, capsys):
    """Run a command of a spec's package, with a handler that succeeds."""
    call = caller(monkeypatch, capsys)
    for spec in (ORIGINAL, WITHOUT_SOURCE):
        handler = import_module(f"{generated(spec).__name__}.handlers.credit")
        monkeypatch.setattr(handler, "handle", lambda session, message: None)
    return lambda spec, line: call(generated(spec), url, *line.split())


def store_letter(url, spec, **key):
    package = generated(spec)
    sessions = sessionmaker(create_engine(url, poolclass=NullPool))
    message_key = package.MessageKey(**key) if key else None
    assert package.record_failure(sessions, "credit", message_key, BODY.encode(), {}, ValueError("failed")).dead
    return value(url, f"SELECT MAX(id) FROM {LETTERS}")


def assert_aborts(tree, url, current, target, advice):
    """Try the revision online, as Alembic's offline script and as its SQL file."""
    assert advice in tree.alembic(url, f"upgrade {target}").error
    dialect = url.get_backend_name()
    (path,) = (path for path in tree.root.glob(f"golden/orders/{dialect}/*{target}*") if ".down" not in path.name)
    for script in (tree.alembic(url, f"upgrade {current}:{target} --sql").stdout, path.read_text()):
        try:
            assert run_script(Database(dialect, url, url), script)
        except NoServer as error:
            missing(str(error))
    assert value(url, "SELECT version_num FROM alembic_version") == current


def assert_recoverable(command, spec, letter, advice):
    replayed = command(spec, f"dead-letters replay {letter}")
    assert replayed.code == 1
    assert advice in replayed.out
    assert f"`dead-letters show {letter} --raw`" in replayed.out
    assert ("every consumer receives it" in replayed.err) == ("publish" in replayed.out)
    assert command(spec, "dead-letters check").code == 1
    assert [message["alert"] for message in command(spec, "unfinished --json").data["messages"]] == [True]
    assert command(spec, f"dead-letters show {letter} --raw").out == BODY


@except_on("mariadb")
def test_removing_a_key_column(removal, url, command):
    tree, (created, expanded, contracted) = removal
    tree.migrate(url, f"upgrade {created}")
    store_letter(url, ORIGINAL, ref="a", source="shop")
    assert_aborts(tree, url, created, expanded, "Replay or drop them with the old code")
    assert command(ORIGINAL, "dead-letters replay --all").code == 0
    tree.migrate(url, f"upgrade {expanded}")

    # The previous release stores this one during the deployment.
    letter = store_letter(url, ORIGINAL, ref="a", source="app")
    assert_recoverable(command, WITHOUT_SOURCE, letter, "may belong to another message")
    assert "may belong to another message" in command(WITHOUT_SOURCE, "why a").out
    assert_aborts(tree, url, expanded, contracted, "a key that includes source")
    assert count(url, "inbox", "source = 'shop'") == 1

    assert command(WITHOUT_SOURCE, f"dead-letters drop {letter}").code == 0
    store_letter(url, WITHOUT_SOURCE, ref="source")
    tree.migrate(url)


@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
def test_a_marker_that_appears_during_a_replay_keeps_the_letter(removal, url, command, monkeypatch):
    tree, (created, *_) = removal
    tree.migrate(url, f"upgrade {created}")
    first, second = (store_letter(url, ORIGINAL, ref="a", source=source) for source in ("shop", "app"))
    tree.migrate(url, "-x keep_dead_letters=inbox upgrade head")
    assert command(WITHOUT_SOURCE, f"dead-letters replay {first}").code == 0
    # The replay reads the state as it was before that marker was committed.
    monkeypatch.setattr(f"{generated(WITHOUT_SOURCE).__name__}.operations.state.MARKERS.read", lambda *_: [])
    assert_recoverable(command, WITHOUT_SOURCE, second, "may belong to another message")


@except_on("mysql")
def test_narrowing_a_key_column(narrowing, url, command):
    tree, (created, narrowed) = narrowing
    tree.migrate(url, f"upgrade {created}")
    letter = store_letter(url, ORIGINAL, ref="too-long", source="shop")
    assert_recoverable(command, NARROWER, letter, "restore the key's type")
    if url.get_backend_name() != "sqlite":  # Its column type has no length.
        assert_aborts(tree, url, created, narrowed, "ref that may not fit the new type")
    assert command(NARROWER, f"dead-letters drop {letter}").code == 0
    store_letter(url, NARROWER)
    tree.migrate(url)


# The commands read the letter as in the tests above. Only its decoding and its consumer are different.
@pytest.mark.parametrize("url", ["sqlite"], indirect=True)
def test_changes_without_a_revision(removal, url, command):
    tree, (created, *_) = removal
    tree.migrate(url, f"upgrade {created}")
    letter = store_letter(url, ORIGINAL, ref="a", source="shop")
    assert_recoverable(command, STRICTER, letter, "a spec that accepts this body")
    assert_recoverable(command, WITHOUT_CREDIT, letter, "If it was removed, restore it")
    assert command(ORIGINAL, "dead-letters replay --all").out == f"{letter}: handled\n"

    with_marker = store_letter(url, ORIGINAL, ref="a", source="shop")
    assert_recoverable(command, WITHOUT_CREDIT, with_marker, "If it was removed, restore it")


@except_on("mariadb")
def test_the_inbox_is_not_dropped_with_its_dead_letters(removal, url):
    tree, (created, *_) = removal
    tree.migrate(url, f"upgrade {created}")
    store_letter(url, ORIGINAL)
    assert "Replay or drop them first" in tree.alembic(url, "downgrade base").error
    assert count(url, LETTERS) == 1
    execute(url, f"DELETE FROM {LETTERS}")
    tree.migrate(url, "downgrade base")
