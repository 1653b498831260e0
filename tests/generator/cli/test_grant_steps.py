"""`new` prints the GRANT statements of the new revisions. tests/product/steps/test_grants.py follows them."""

import ast
import re

import pytest

from tests.support.repositories import Repository

HEAD = "inbox: orders\nruntime: copy\ndialects: [postgresql, mysql, mssql]\n"
SPEC = HEAD + "consumers: [credit]\n"
EXTERNAL = HEAD + "consumers: {credit: {effect: external, lease: 30s}}\nbroker: {kind: rabbitmq, lock_duration: 5m}\n"
DEAD_LETTERS = "dead_letters: {max_failures: 2}\n"
OUTBOX = "messages: {Paid: {amount: int}}\noutbox: {broker: own, publishes: {Paid: {to: paid}}}\n"


@pytest.fixture
def repository(tmp_path, without_package):
    return Repository(tmp_path)


def generate(repository, spec, *options):
    """Return the output of `new`, and the docstring of each revision that it adds."""
    earlier = set(repository.root.glob("migrations/versions/*.py"))
    answer = repository.new(spec, *options)
    assert answer.code == 0, answer.output
    added = set(repository.root.glob("migrations/versions/*.py")) - earlier
    return answer.output, [ast.get_docstring(ast.parse(path.read_text())) for path in added]


def grants(*texts):
    return sorted(grant for text in texts for grant in re.findall(r"GRANT .*", text))


@pytest.mark.parametrize(
    ("edited", "revisions"),
    [
        (SPEC + DEAD_LETTERS, 1),
        (SPEC + OUTBOX, 1),
        (EXTERNAL, 1),
        (SPEC + "table: {name: seen, was: inbox}\n", 1),
        (SPEC + "table: {schema: messaging, was: inbox}\n", 1),
        (SPEC.replace("mssql", "mssql, mariadb") + DEAD_LETTERS, 2),
    ],
    ids=["dead letters", "outbox", "claims", "rename", "move", "several revisions"],
)
def test_the_output_has_the_grants_of_the_docstrings(repository, edited, revisions):
    output, docstrings = generate(repository, SPEC, "--init-alembic")
    assert grants(output) == grants(*docstrings) == []

    output, docstrings = generate(repository, edited)

    assert len(docstrings) == revisions
    assert grants(output) == grants(*docstrings) != []
    assert grants(generate(repository, edited)[0]) == []


def test_sql_files_get_the_same_steps(repository):
    spec = SPEC + "migrations: none\n"
    generate(repository, spec)
    output, _ = generate(repository, spec + DEAD_LETTERS)
    scripts = [path.read_text() for path in repository.root.glob("golden/orders/*/0002*.sql")]
    assert grants(output) == grants(*scripts) != []


def test_each_grant_is_printed_when_it_must_run(repository):
    generate(repository, SPEC, "--init-alembic")
    output, _ = generate(repository, SPEC + "table: {schema: messaging, was: inbox}\n")
    steps = ["CREATE SCHEMA", "PostgreSQL: Before migrating", "To migrate:", "MySQL: Before deploying"]
    assert sorted(steps, key=output.index) == steps


def test_a_renamed_table_gets_every_privilege_that_its_users_need(repository):
    generate(repository, EXTERNAL, "--init-alembic")
    output, _ = generate(repository, EXTERNAL + "table: {name: seen, was: inbox}\n")
    assert grants(output) == [
        "GRANT SELECT, INSERT, UPDATE, DELETE ON `seen` TO consumer_user;",
        "GRANT SELECT, UPDATE ON `seen` TO operator_user;",
    ]


@pytest.mark.parametrize(
    ("spec", "addition"),
    [
        (SPEC, "table: {schema: messaging, was: inbox}\n"),
        (SPEC + "retention: 30d\n", OUTBOX),
        (SPEC + "retention: 30d\ntelemetry: true\n" + OUTBOX, "extra_columns: {note: string(20)}\n"),
    ],
    ids=["no maintenance", "unused table", "same privileges"],
)
def test_the_operator_gets_no_needless_step(repository, spec, addition):
    generate(repository, spec, "--init-alembic")
    output, docstrings = generate(repository, spec + addition)
    assert docstrings
    assert "operator_user" not in output


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ("", "hold_cursor: false\n", ['SELECT, INSERT, DELETE ON "inbox" TO consumer_user']),
        (
            "",
            "retention: 30d\n",
            ['SELECT, UPDATE, DELETE ON "inbox" TO operator_user', "SELECT, DELETE ON `inbox` TO operator_user"],
        ),
        (
            "",
            "hold_cursor: false\nkey: {message_id: uuid}\nuniqueness: alternate-key\n",
            ['SELECT, INSERT, DELETE ON "inbox" TO consumer_user'],
        ),
        (
            "",
            "hold_cursor: false\ntable: {name: seen, was: inbox}\n",
            ['SELECT, INSERT, DELETE ON "seen" TO consumer_user', "SELECT, INSERT, DELETE ON `seen` TO consumer_user"],
        ),
        ("hold_cursor: false\nretention: 30d\n", "", []),
    ],
    ids=["no revision", "first purge", "unrelated revision", "rename", "fewer privileges"],
)
def test_any_edit_prints_the_privileges_that_it_adds_once(repository, before, after, expected):
    spec = "inbox: orders\ndialects: [postgresql, mysql]\nconsumers: [credit]\nmigrations: none\n"
    generate(repository, spec + before)
    output, _ = generate(repository, spec + after)
    assert grants(output) == sorted(f"GRANT {grant};" for grant in expected)
    assert ("PostgreSQL: Before deploying" in output) == bool(expected)
    assert grants(generate(repository, spec + after)[0]) == []
