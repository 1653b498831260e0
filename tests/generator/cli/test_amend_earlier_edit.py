"""`--amend` stops if the last schema change wrote no revision, instead of replacing that of an earlier edit."""

import pytest
from sqlalchemy import make_url

from tests.support.printed import commit_all, printed_command, run_command, run_printed
from tests.support.releases import Tree
from tests.support.repositories import value
from tests.support.tree_copies import copy_generated


def spec(columns="event_type: string(50)", *, consumers="credit", dialect="sqlite"):
    return (
        f"inbox: orders\nruntime: none\ndialects: [{dialect}]\nconsumers: [{consumers}]\n"
        f"extra_columns: {{{columns}}}\n"
    )


FIRST = spec()
WIDER = spec("event_type: string(200)")
TOO_WIDE = spec("event_type: string(2000)")
ADDED = spec("event_type: string(50), topic: string(50)")
REPLACED = spec("topic: string(50)")
REMOVED = spec("")


@pytest.fixture
def tree(tmp_path):
    tree = Tree(tmp_path / "service")
    copy_generated(tree.root, (FIRST, "--init-alembic"))
    return tree


def revision_files(tree):
    return {path.name: path.read_text() for path in tree.root.glob("migrations/versions/*.py")}


def stopped_amend(tree, text, *options):
    """Check that `--amend` names the last revision and writes nothing, and return its output."""
    before = tree.files()
    answer = tree.new(text, "--amend", *options)
    assert (answer.code, "error[R428]" in answer.output) == (3, True), answer.output
    assert f"{tree.lock.head} of an earlier edit" in answer.output
    assert tree.files() == {**before, "orders.yaml": text}
    return answer.output


def restore_all_but_the_spec(tree):
    run_command('git restore -- . ":!orders.yaml"', cwd=tree.root)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(FIRST, TOO_WIDE, id="wider extra column"),
        pytest.param(spec(dialect="postgresql"), spec("", dialect="postgresql"), id="removed extra column"),
        pytest.param(
            FIRST.replace("runtime: none", "dead_letters: {max_failures: 5}"),
            FIRST.replace("runtime: none\n", ""),
            id="removed option",
        ),
        pytest.param(FIRST + "migrations: none\n", REMOVED + "migrations: none\n", id="SQL scripts"),
    ],
)
def test_amend_stops_after_a_change_without_a_revision(tmp_path, before, after):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=before)
    head = tree.lock.head
    tree.generate(spec=after)
    assert tree.lock.head == head
    assert tree.inboxgen("check").code == 0
    stopped_amend(tree, before)
    stopped_amend(tree, before, "--force")


def test_the_printed_fix_corrects_the_change_and_keeps_the_deployed_revision(tree, tmp_path_factory):
    url = make_url(f"sqlite:///{tmp_path_factory.mktemp('database')}/shop.db")
    tree.migrate(url)
    deployed = revision_files(tree)
    commit_all(tree.root.parent)
    tree.generate(spec=TOO_WIDE)

    output = stopped_amend(tree, WIDER)

    assert "restore the lock file and the generated files from before that change" in output
    restore_all_but_the_spec(tree)
    run_printed(output, "inboxgen new", cwd=tree.root)
    assert revision_files(tree) == deployed
    assert tree.inboxgen("check").code == 0
    tree.migrate(url)


def test_the_printed_fix_replaces_the_revision_on_purpose(tree, tmp_path_factory):
    first = tree.lock.head
    tree.generate(spec=TOO_WIDE)

    output = run_printed(stopped_amend(tree, WIDER), "inboxgen new", "--replace", cwd=tree.root)

    assert f"revision {first} was replaced by {tree.lock.head}" in output
    straight = Tree(tmp_path_factory.mktemp("straight"))
    straight.generate("--init-alembic", spec=WIDER)
    assert tree.files() == straight.files()


def test_every_revision_of_the_earlier_edit_is_named(tmp_path):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=spec(dialect="postgresql"))
    tree.generate(spec=spec("event_type: string(80), topic: string(50)", dialect="postgresql"))
    (between,), head = tree.lock.earlier.between, tree.lock.head
    tree.generate(spec=spec("event_type: string(80)", dialect="postgresql"))

    output = stopped_amend(tree, tree.spec)

    assert f"revisions {between}, {head} of an earlier edit" in output
    assert f"{between}, {head} were replaced" in run_printed(output, "inboxgen new", "--replace", cwd=tree.root)


def test_r602_does_not_suggest_amend_for_a_change_without_a_revision(tree, tmp_path_factory):
    deployed = revision_files(tree)
    commit_all(tree.root.parent)
    tree.generate(spec=REMOVED)

    answer = tree.new(REPLACED)

    assert (answer.code, "R602" in answer.output, "--amend" in answer.output) == (3, True, False)
    restore_all_but_the_spec(tree)
    run_printed(answer.output.partition("restore the lock file")[2], "inboxgen new", cwd=tree.root)
    assert revision_files(tree).items() > deployed.items()
    url = make_url(f"sqlite:///{tmp_path_factory.mktemp('database')}/shop.db")
    tree.migrate(url)
    assert value(url, "SELECT count(*) FROM pragma_table_info('inbox') WHERE name IN ('event_type', 'topic')") == 2


@pytest.mark.parametrize(
    "edited",
    [
        pytest.param(ADDED.replace("credit", "credit, email"), id="consumer"),
        pytest.param(ADDED + "retention: 10d\n", id="retention"),
        pytest.param(ADDED + "api: async\n", id="api"),
        pytest.param(ADDED + "# A comment\n", id="comment"),
    ],
)
def test_amend_works_after_an_edit_that_does_not_touch_the_schema(tree, edited):
    tree.generate(spec=ADDED)
    second = tree.lock.head
    tree.generate(spec=edited)
    assert f"revision {second} was replaced by" in tree.generate("--amend", spec=edited.replace("topic", "subject"))


def test_an_edit_that_does_not_touch_the_schema_keeps_the_protection(tree):
    tree.generate(spec=TOO_WIDE)
    tree.generate(spec=TOO_WIDE.replace("credit", "credit, email"))
    stopped_amend(tree, WIDER.replace("credit", "credit, email"))


@pytest.mark.parametrize(
    ("without_revision", "with_revision", "options"),
    [
        pytest.param(WIDER, spec("event_type: string(200), topic: string(50)"), (), id="new column"),
        pytest.param(REMOVED, REMOVED, ("--settled",), id="contract migration"),
    ],
)
def test_the_next_revision_can_be_amended(tree, without_revision, with_revision, options):
    tree.generate(spec=without_revision)
    tree.generate(*options, spec=with_revision)
    second = tree.lock.head
    assert f"revision {second} was regenerated" in tree.generate("--amend", *options)

    assert f"revision {second} was removed" in tree.generate("--amend", spec=without_revision)
    stopped_amend(tree, without_revision)


def test_replace_does_not_discard_an_edit_to_the_revision(tree):
    tree.generate(spec=TOO_WIDE)
    head = tree.lock.head
    (revision,) = tree.root.glob("migrations/versions/*.py")
    revision.write_text(revision.read_text() + "EDITED = True\n")

    output = tree.new(TOO_WIDE, "--amend", "--replace", head).output

    assert "R420" in output
    assert f"--replace {head}" in printed_command(output, "inboxgen new", "--force")
    run_printed(output, "inboxgen new", "--accept", cwd=tree.root)
    assert "EDITED" in revision.read_text()


def test_replace_needs_amend_and_the_last_revision(tree):
    tree.generate(spec=TOO_WIDE)
    before = tree.files()
    alone = tree.new(TOO_WIDE, "--replace", tree.lock.head)
    assert (alone.code, "Add --amend" in alone.output) == (2, True)
    other = tree.new(TOO_WIDE, "--amend", "--replace", "0123456789ab")
    assert (other.code, f"which is {tree.lock.head}" in other.output) == (2, True)
    assert tree.files() == before
