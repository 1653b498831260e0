"""`verify` and `probe` accept row-level security that hides no row from the user, and never turn it off."""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from uuid import uuid4

import pytest
from sqlalchemy import Engine, NullPool, create_engine
from sqlalchemy.orm import sessionmaker

from tests.databases.probe.conftest import Probed, probed, sql_of
from tests.runtime.guards.roles import grants
from tests.support.generated import consume, generated
from tests.support.repositories import Repository, count

SPEC = """
inbox: orders
dialects: [postgresql]
key: {message_id: string(100)}
consumers: [credit]
broker: {kind: none}
retention: 30d
"""
LETTERS = "dead_letters: {max_failures: 3}\n"
PARTITIONS = "table: {partition: {by: message_id, count: 2}}\n"
MISSING = "table {} has row-level security, but no policy that gives this user every row in all commands"
RESTRICTIVE = "table inbox has the restrictive policy Own rows, which applies to this user"


@dataclass
class Secured:
    """An inbox, and a user whose name needs quoting."""

    inbox: Probed
    repository: Repository
    engine: Engine
    user: str  # Quoted.
    other: str  # A role with the same grants.

    def fixes(self, engine: Engine | None = None) -> dict[str, str]:
        """Return the fix for each problem, which `probe` and `verify` must agree on."""
        engine = engine or self.engine
        findings = self.inbox.ask(engine).data["findings"]
        answer = self.repository.inboxgen("verify", "orders.yaml", "--url", engine.url.render_as_string())
        printed = [line.removeprefix("  fix: ") for line in answer.output.splitlines() if line.startswith("  fix: ")]
        assert (answer.code, printed) == (1 if findings else 0, [finding["mend"] for finding in findings])
        return {finding["found"]: finding["mend"] for finding in findings}

    def deliver_twice(self) -> list[str]:
        package = self.inbox.package
        arguments = (sessionmaker(self.engine), "credit", package.MessageKey(message_id="m1"), {}, lambda *_: None)
        return [consume(package, *arguments).outcome.name for _ in range(2)]


@contextmanager
def secured(spec: str, folder: Path) -> Iterator[Secured]:
    name = f"""{uuid4().hex[:8]} O'Neil "{{0}}"@example.com"""
    user = '"' + name.replace('"', '""') + '"'
    repository = Repository(folder)
    (folder / "orders.yaml").write_text(spec)
    with probed("postgresql", generated(spec), folder) as inbox, ExitStack() as stack:
        other = f"{inbox.account.url.username}"
        if PARTITIONS in spec:  # The models do not declare them.
            assert repository.new(spec + "migrations: none\n").code == 0
            schema = (folder / "golden/orders/postgresql/schema.sql").read_text()
            inbox.run("DROP TABLE inbox", schema.replace("%", "%%"), f"GRANT SELECT, INSERT ON inbox TO {other}")
        inbox.run(f"CREATE ROLE {user} LOGIN")
        stack.callback(inbox.run, f"DROP OWNED BY {user}", f"DROP ROLE {user}")
        inbox.run(
            f"ALTER ROLE {user} SET lock_timeout = '5s'",
            *(f"{grant} TO {user}" for grant in grants(inbox.package, "postgresql")),
            "ALTER TABLE inbox ENABLE ROW LEVEL SECURITY",
        )
        engine = create_engine(inbox.account.url.set(username=name), poolclass=NullPool)
        yield Secured(inbox, repository, engine, user, other)


@pytest.fixture
def table(tmp_path: Path) -> Iterator[Secured]:
    with secured(SPEC, tmp_path) as found:
        yield found


@pytest.mark.parametrize(
    ("settings", "names"),
    [("", ["inbox"]), (PARTITIONS, ["inbox"]), (LETTERS, ["inbox", "orders_dead_letters"])],
    ids=["markers", "partitions", "dead letters"],
)
def test_the_printed_policies_open_the_tables_to_this_user_only(
    settings: str, names: list[str], tmp_path: Path
) -> None:
    with secured(SPEC + settings, tmp_path) as table:
        inbox = table.inbox
        inbox.run(*(f"ALTER TABLE {name} ENABLE ROW LEVEL SECURITY" for name in names))
        fixes = table.fixes()
        assert list(fixes) == [MISSING.format(name) for name in names]
        inbox.apply(*fixes.values())
        assert table.fixes() == {}
        assert table.deliver_twice() == ["PROCESSED", "DUPLICATE"]
        assert count(inbox.account.url, "inbox") == 0

        inbox.apply(*table.fixes(inbox.account).values())
        assert table.fixes(inbox.account) == {}
        assert count(inbox.account.url, "inbox") == 1


@pytest.mark.parametrize("kind", ["PERMISSIVE", "RESTRICTIVE"])
def test_the_fix_says_that_it_ends_a_tenants_isolation(table: Secured, kind: str) -> None:
    table.inbox.run(
        "INSERT INTO inbox (message_id, consumer, received_at) VALUES ('other tenant', 'credit', now())",
        f"CREATE POLICY tenant ON inbox AS {kind} USING (message_id = 'm1')",
    )
    assert count(table.engine.url, "inbox") == 0
    fixes = table.fixes().values()
    assert all("ends that isolation" in fix for fix in fixes)
    table.inbox.apply(*(fix.replace("<roles>", table.other) for fix in fixes))
    assert (table.fixes(), count(table.engine.url, "inbox")) == ({}, 1)


def test_an_owner_needs_a_policy_only_if_security_is_forced(table: Secured) -> None:
    table.inbox.run(f"ALTER TABLE inbox OWNER TO {table.user}")
    table.inbox.run("CREATE POLICY nothing ON inbox AS RESTRICTIVE USING (false)")
    assert table.fixes() == {}

    table.inbox.run("DROP POLICY nothing ON inbox", "ALTER TABLE inbox FORCE ROW LEVEL SECURITY")
    table.inbox.run(sql_of(table.fixes()[MISSING.format("inbox")]), engine=table.engine)
    assert table.fixes() == {}
    assert table.deliver_twice() == ["PROCESSED", "DUPLICATE"]


@pytest.mark.parametrize(
    "statements",
    [
        "CREATE POLICY own ON inbox USING (true)",
        "CREATE POLICY own ON inbox TO {other}, {user} USING (true) WITH CHECK (true)",
        "GRANT {other} TO {user}; CREATE POLICY own ON inbox TO {other} USING (true)",
        "CREATE POLICY own ON inbox USING (true); CREATE POLICY few ON inbox USING (false)",
        "CREATE POLICY own ON inbox USING (true); CREATE POLICY few ON inbox AS RESTRICTIVE TO {other} USING (false)",
    ],
    ids=["public", "check", "inherited", "another permissive policy", "another role's restrictive policy"],
)
def test_a_policy_for_every_row_is_accepted(statements: str, table: Secured) -> None:
    table.inbox.apply(statements.format(user=table.user, other=table.other))
    assert table.fixes() == {}
    assert table.deliver_twice() == ["PROCESSED", "DUPLICATE"]


@pytest.mark.parametrize(
    "statements",
    [
        "CREATE POLICY own ON inbox USING (consumer = 'email')",
        "CREATE POLICY own ON inbox USING (true) WITH CHECK (consumer = 'email')",
        "CREATE POLICY own ON inbox WITH CHECK (true)",
        "CREATE POLICY own ON inbox FOR SELECT USING (true)",
        "CREATE POLICY own ON credits USING (true)",
        "ALTER ROLE {user} NOINHERIT; GRANT {other} TO {user}; CREATE POLICY own ON inbox TO {other} USING (true)",
    ],
    ids=["some rows", "some new rows", "no using", "one command", "another table", "not inherited"],
)
def test_a_narrower_policy_is_not_enough(statements: str, table: Secured) -> None:
    table.inbox.apply(statements.format(user=table.user, other=table.other))
    fixes = table.fixes()
    assert list(fixes) == [MISSING.format("inbox")]
    table.inbox.apply(*fixes.values())
    assert table.fixes() == {}
    assert table.deliver_twice() == ["PROCESSED", "DUPLICATE"]


@pytest.mark.parametrize("role", ["PUBLIC", "{user}"])
def test_a_restrictive_policy_is_reported(role: str, table: Secured) -> None:
    table.inbox.apply(*table.fixes().values())
    restriction = "USING (consumer = 'email')"
    table.inbox.run(f'CREATE POLICY "Own rows" ON inbox AS RESTRICTIVE TO {role.format(user=table.user)} {restriction}')
    fixes = table.fixes()
    assert list(fixes) == [RESTRICTIVE]
    table.inbox.apply(fixes[RESTRICTIVE].replace("<roles>", table.other))
    assert table.fixes() == {}
    assert table.deliver_twice() == ["PROCESSED", "DUPLICATE"]
