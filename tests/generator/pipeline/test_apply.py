import errno
import os
import signal
import stat
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from inboxgen.diagnostics import RepositoryError
from inboxgen.repository.plan.apply import apply
from tests.generator.pipeline.conftest import Planner
from tests.support.fake_product import rewrite
from tests.support.privileges import unprivileged

SYSTEM_CALLS = [
    (os, "open"),
    (os, "fsync"),
    *((Path, method) for method in ("mkdir", "unlink", "rmdir", "replace", "chmod")),
]
Killed = Callable[..., bool]


@pytest.fixture
def killed(planned: Planner) -> Killed:
    """Apply the plan in a process that dies before or after its nth write, and return whether it died."""

    def run(number: int, after: bool, **arguments: Any) -> bool:
        child = os.fork()
        if child == 0:
            try:
                _die_at(number, after)
                apply(planned(**arguments))
                os._exit(0)
            finally:
                os._exit(1)
        status = os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])
        assert status in (0, 9)
        return status == 9

    return run


def _die_at(number: int, after: bool) -> None:
    calls = iter(range(1_000_000))

    def wrap(call: Callable[..., Any]) -> Callable[..., Any]:
        def counted(*args: Any, **kwargs: Any) -> Any:
            last = next(calls) == number
            if last and not after:
                os._exit(9)
            try:
                return call(*args, **kwargs)
            finally:
                if last:
                    os._exit(9)

        return counted

    for owner, name in SYSTEM_CALLS:
        setattr(owner, name, wrap(getattr(owner, name)))


def snapshot(project: Path) -> dict[str, str]:
    return {path.relative_to(project).as_posix(): path.read_text() for path in project.rglob("*") if path.is_file()}


def clean(project: Path, files: dict[str, str]) -> None:
    for path in sorted(project.rglob("*"), reverse=True):
        path.rmdir() if path.is_dir() else path.unlink()
    for name, text in files.items():
        (project / name).parent.mkdir(parents=True, exist_ok=True)
        (project / name).write_text(text)


def change(project: Path) -> None:
    """Change the spec so that the plan has a revision, updates, a deleted directory and a new handler."""
    for path in (project / "orders_inbox" / "handlers").iterdir():
        path.unlink()
    rewrite(project / "orders.yaml", columns="id extra", package="renamed", consumers="credit refund")


@pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
@pytest.mark.parametrize("first", [True, False], ids=["first-run", "change"])
@pytest.mark.tier("slow")
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")
def test_a_run_killed_at_any_write_is_finished_by_the_next(
    project: Path, planned: Planner, killed: Killed, first: bool, after: bool
) -> None:
    if not first:
        apply(planned())
        change(project)
    start = snapshot(project)
    apply(planned())
    expected = snapshot(project)
    number = 0
    while True:
        clean(project, start)
        if not killed(number, after):
            break
        assert not planned().rejections
        apply(planned())
        assert snapshot(project) == expected, f"killed at write {number}"
        number += 1
    assert number > 30


@pytest.mark.parametrize("limit", [0, 40])
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")
def test_a_run_killed_inside_a_write_leaves_the_old_file(project: Path, planned: Planner, limit: int) -> None:
    import resource

    apply(planned())
    change(project)
    before = snapshot(project)
    plan = planned()
    if (child := os.fork()) == 0:
        try:
            # The kernel stores the bytes up to this size, and then kills the process.
            signal.signal(signal.SIGXFSZ, signal.SIG_DFL)
            resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
            resource.setrlimit(resource.RLIMIT_FSIZE, (limit, limit))
            apply(plan)
        finally:
            os._exit(1)
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == -signal.SIGXFSZ
    assert {name: text for name, text in snapshot(project).items() if name in before} == before
    assert not planned().rejections


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")
def test_killed_init_alembic_is_completed_without_the_flag(project: Path, planned: Planner, killed: Killed) -> None:
    start = {"orders.yaml": (project / "orders.yaml").read_text()}
    clean(project, start)
    apply(planned(init_alembic=True))
    expected = snapshot(project)
    number = 5  # the lock file does not exist before this write
    while True:
        clean(project, start)
        killed(number, True, init_alembic=True)
        if "pending" not in (project / "orders.lock").read_text():
            break
        apply(planned())
        assert snapshot(project) == expected, f"killed at write {number}"
        number += 1
    assert number > 30


@pytest.mark.parametrize("second", [14, 33])
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: fork")
def test_another_spec_after_two_killed_runs_leaves_one_revision(
    project: Path, planned: Planner, killed: Killed, second: int
) -> None:
    start = snapshot(project)
    rewrite(project / "orders.yaml", columns="third")
    apply(planned())
    expected = snapshot(project)
    number = 5  # the lock file does not exist before this write
    while True:
        clean(project, start)
        killed(number, True)
        if "pending" not in (project / "orders.lock").read_text():
            break
        rewrite(project / "orders.yaml", columns="second")
        killed(second, True)
        rewrite(project / "orders.yaml", columns="third")
        assert "pending" in (project / "orders.lock").read_text()
        assert not planned().rejections
        apply(planned())
        assert snapshot(project) == expected, f"killed at write {number}"
        number += 5
    assert number > 30


def test_full_disk_is_reported_once_and_the_next_run_finishes(
    project: Path, planned: Planner, monkeypatch: pytest.MonkeyPatch
) -> None:
    replace = Path.replace

    def full(self: Path, target: Path) -> Path:
        if target.name == "models.py":
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))
        return replace(self, target)

    with monkeypatch.context() as patch:
        patch.setattr(Path, "replace", full)
        with pytest.raises(RepositoryError) as raised:
            apply(planned())
    (finding,) = raised.value.diagnostics
    assert (finding.code, finding.location.path) == ("R411", "orders_inbox/models.py")
    assert "No space left" in finding.what
    assert "pending" in (project / "orders.lock").read_text()
    assert not list(project.rglob(".*"))
    apply(planned())
    assert "pending" not in (project / "orders.lock").read_text()


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: file modes")
def test_read_only_directory_is_reported(project: Path, planned: Planner) -> None:
    plan = planned()
    project.chmod(0o555)
    try:
        with unprivileged(project), pytest.raises(RepositoryError, match="Permission denied"):
            apply(plan)
    finally:
        project.chmod(0o700)
    assert not (project / "orders.lock").exists()


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: file modes")
def test_a_rewritten_file_keeps_its_mode(project: Path, planned: Planner) -> None:
    apply(planned())
    path = project / "orders_inbox" / "models.py"
    path.chmod(0o640)
    rewrite(project / "orders.yaml", columns="id extra")
    apply(planned())
    assert stat.S_IMODE(path.stat().st_mode) == 0o640


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: symbolic links")
def test_the_lock_file_that_is_a_link_is_not_written_through(project: Path, planned: Planner) -> None:
    plan = planned()
    (project / "elsewhere").touch()
    (project / "orders.lock").symlink_to("elsewhere")
    with pytest.raises(RepositoryError, match="symbolic link"):
        apply(plan)
    assert (project / "elsewhere").read_text() == ""


def test_chosen_parent_survives_a_killed_run(project: Path, planned: Planner, killed: Killed) -> None:
    for name in ("aaa", "bbb"):
        text = f'revision = "{name}"\ndown_revision = None\n'
        (project / "migrations" / "versions" / f"{name}.py").write_text(text)
    with pytest.raises(RepositoryError, match="R510"):
        planned()
    apply(planned(after="bbb"))
    expected = snapshot(project)
    lock = (project / "orders.lock").read_text()
    head = next(line.split()[1] for line in lock.splitlines() if line.startswith("head "))
    (project / "orders.lock").write_text(lock.splitlines()[0] + f"\npending head {head} bbb\n")
    apply(planned())
    assert snapshot(project) == expected
