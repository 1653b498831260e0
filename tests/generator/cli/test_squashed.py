"""`--squashed` continues from the revision that replaced the generated ones."""

from pathlib import Path

import pytest
from sqlalchemy import URL

from inboxgen.repository.lock.file import parse_lock
from inboxgen.repository.plan import apply as writer
from tests.support.printed import commit_all, run_command, run_printed, step_before
from tests.support.repositories import Repository
from tests.support.tree_copies import copy_generated

# With only SQLite, a widening writes no revision.
DIALECTS = "sqlite, postgresql"
SPEC = f"inbox: orders\ndialects: [{DIALECTS}]\nconsumers: [credit]\nkey: {{message_id: string(100)}}\n"
WIDER = SPEC.replace("100", "200")
WIDEST = SPEC.replace("100", "300")
OTHER = "uniqueness: alternate-key\n"
OUTBOX = "messages: {Noted: {note: text}}\noutbox: {broker: own, publishes: {Noted: {to: notes}}}\n"
USER_REVISION = 'revision = "%s"\ndown_revision = %r\n'


@pytest.fixture
def repository(tmp_path: Path) -> Repository:
    """Create a repository with two inbox revisions."""
    copy_generated(tmp_path, (SPEC, "--init-alembic"), (WIDER,))
    return Repository(tmp_path)


def head(repository: Repository) -> str:
    return parse_lock((repository.root / "orders.lock").read_text(encoding="utf-8"), "orders.lock").head


def clear(repository: Repository) -> None:
    for path in repository.root.glob("migrations/versions/*.py"):
        path.unlink()


def add_user_revision(repository: Repository, revision: str, parent: str | None = None) -> Path:
    path = repository.root / f"migrations/versions/{revision}_all.py"
    path.write_text(USER_REVISION % (revision, parent))
    return path


def test_a_change_follows_the_squashed_revision(repository: Repository, tmp_path: Path, sqlite_url: URL) -> None:
    clear(repository)
    empty = URL.create("sqlite", database=str(tmp_path / "empty.sqlite"))
    completed = repository.alembic(empty, "revision --autogenerate -m all --rev-id abc")
    assert completed.status == 0, completed.stderr
    completed = repository.alembic(sqlite_url, "upgrade head", "check")
    assert completed.status == 0, completed.stderr
    rejected = repository.new(WIDER + OTHER)
    assert (rejected.code, "R513" in rejected.output, "--squashed" in rejected.output) == (3, True, True)

    (repository.root / "orders.yaml").write_text(WIDER)
    output = run_printed(rejected.output, "inboxgen new", cwd=repository.root)
    assert "update orders.lock\n" in output
    assert "has to create the table inbox" in output
    assert head(repository) == "abc"
    assert repository.inboxgen("check").output == "orders.yaml: up to date\n"
    assert "R419" in repository.new(WIDER + OTHER, "--amend").output

    made = repository.new(WIDER + OTHER)
    assert made.code == 0, made.output
    completed = repository.alembic(sqlite_url, "upgrade head", "check", "history")
    assert completed.status == 0, completed.stderr
    assert f"abc -> {head(repository)} (head), orders: " in completed.stdout
    assert repository.new(WIDER, "--amend").code == 0
    assert head(repository) == "abc"
    assert (repository.root / "migrations/versions/abc_all.py").exists()


@pytest.mark.parametrize(
    ("dialects", "has_outbox", "needs_edit"),
    [("sqlite, mysql", True, True), ("sqlite, postgresql", True, False), ("sqlite, mysql", False, False)],
)
def test_an_outbox_index_that_differs_by_dialect_is_mentioned(
    tmp_path: Path, dialects: str, has_outbox: bool, needs_edit: bool
) -> None:
    spec = SPEC.replace(DIALECTS, dialects) + (OUTBOX if has_outbox else "")
    repository = Repository(tmp_path)
    made = repository.new(spec, "--init-alembic")
    assert made.code == 0, made.output
    clear(repository)
    add_user_revision(repository, "abc")
    answer = repository.new(spec, "--squashed")
    assert answer.code == 0, answer.output
    assert ("R513" in answer.output) == needs_edit
    if needs_edit:
        assert "index ix_orders_outbox_failed differs" in answer.output
        assert "ix_orders_outbox_failed" in run_printed(answer.output, "inboxgen explain")


def test_env_py_is_still_inspected(repository: Repository) -> None:
    clear(repository)
    add_user_revision(repository, "abc")
    assert repository.new(WIDER, "--squashed").code == 0
    (repository.root / "migrations/env.py").write_text("target_metadata = None\n")
    assert "S308" in repository.inboxgen("check").output


def test_deleted_scripts_are_removed_from_the_lock_file(repository: Repository) -> None:
    clear(repository)
    add_user_revision(repository, "abc")
    for path in repository.root.glob("golden/orders/**/0*.sql"):
        path.unlink()
    assert repository.new(WIDER, "--squashed").code == 0
    before = repository.files()
    assert "R419" in repository.new(WIDER + OTHER, "--amend").output
    assert {**repository.files(), "orders.yaml": WIDER} == before
    assert repository.new(WIDER + OTHER).code == 0


def test_the_last_revision_can_survive_a_squash(repository: Repository) -> None:
    last = head(repository)
    (first,) = repository.root.glob("migrations/versions/*_create_inbox.py")
    first.unlink()
    add_user_revision(repository, first.name[:12])  # so that no other file has to change
    rejected = repository.new(WIDER)
    assert (rejected.code, "R404" in rejected.output, "--squashed" in rejected.output) == (3, True, True)
    run_printed(rejected.output, "inboxgen new", cwd=repository.root)
    assert head(repository) == last
    assert repository.inboxgen("check").code == 0
    assert repository.new(WIDEST, "--amend").code == 0
    assert repository.inboxgen("check").code == 0


def test_the_last_revision_can_follow_the_squashed_one(repository: Repository) -> None:
    (first,) = repository.root.glob("migrations/versions/*_create_inbox.py")
    (last,) = repository.root.glob("migrations/versions/*_widen_message_id.py")
    first.unlink()
    add_user_revision(repository, "abc")
    last.write_text(last.read_text().replace(first.name[:12], "abc"))
    edited = last.relative_to(repository.root).as_posix()
    assert repository.new(WIDER, "--squashed", "--accept", edited).code == 0
    assert repository.inboxgen("check").code == 0
    made = repository.new(WIDEST, "--amend", "--force")
    assert made.code == 0, made.output
    assert f"alembic downgrade {step_before(last.name[:12])}" in made.output
    assert len(list(repository.root.glob("migrations/versions/*.py"))) == 2
    assert repository.inboxgen("check").code == 0


def test_several_heads_need_after(repository: Repository) -> None:
    clear(repository)
    add_user_revision(repository, "abc")
    add_user_revision(repository, "def")
    output = repository.new(WIDER, "--squashed").output
    assert "R510" in output
    run_printed(output.replace("--after REV", "--after def"), "inboxgen new", cwd=repository.root)
    assert head(repository) == "def"


def test_squashed_is_rejected_where_nothing_was_squashed(repository: Repository) -> None:
    before = repository.files()
    answer = repository.new(WIDER, "--squashed")
    assert (answer.code, "R422" in answer.output, "still exist" in answer.output) == (3, True, True)
    assert "up to date" in run_printed(answer.output, "inboxgen check", cwd=repository.root)
    clear(repository)
    assert "no revision replaces" in repository.new(WIDER, "--squashed").output
    assert repository.new(WIDER, "--squashed", "--amend").code == 2
    assert repository.files()["orders.lock"] == before["orders.lock"]


def test_squashed_is_rejected_before_the_last_change_is_settled(repository: Repository) -> None:
    longer = WIDER.replace("}", ", tenant: {type: bigint, backfill: '0'}}")
    assert repository.new(longer).code == 0
    commit_all(repository.root)
    clear(repository)
    add_user_revision(repository, "abc")
    answer = repository.new(longer, "--squashed")
    assert (answer.code, "R423" in answer.output) == (3, True)

    run_command("git restore migrations && git clean --force migrations", cwd=repository.root)
    run_printed(answer.output, "inboxgen new", cwd=repository.root)
    clear(repository)
    add_user_revision(repository, "abc")
    assert repository.new(longer, "--squashed").code == 0


class Killed(BaseException):
    """Simulates a fatal signal, so `except Exception` must not catch it."""


def test_a_run_that_was_killed_is_finished_by_the_next(repository: Repository, monkeypatch: pytest.MonkeyPatch) -> None:
    clear(repository)
    add_user_revision(repository, "abc")

    def die(*_: object) -> None:
        raise Killed

    with monkeypatch.context() as patch, pytest.raises(Killed):
        patch.setattr(writer, "_apply_step", die)
        repository.new(WIDER + OTHER, "--squashed")
    assert repository.new(WIDER + OTHER, "--squashed").code == 0
    assert len(list(repository.root.glob("migrations/versions/*.py"))) == 2
    assert repository.inboxgen("check").code == 0
