"""A spec moves to another directory. The printed steps add no revision, and leave the user's files unchanged."""

import os
import re
import shutil
import sys
from functools import partial
from pathlib import Path

import pytest
import yaml

from inboxgen.pipeline.workspace import open_workspace
from inboxgen.repository.plan import apply
from tests.support import releases
from tests.support.printed import commit_all, run_command, run_printed
from tests.support.shared_folders import shared_folder
from tests.support.trees import files, generate

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\nruntime: library\n"
MOVED = "specs/orders.yaml"
OUTPUT_ABOVE = ("package: ../orders_inbox", "golden: ../golden", "tests: ../tests")

inboxgen = releases.Tree(Path()).inboxgen


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path(".git").mkdir()


def add_service(folder="."):
    generated = shared_folder("moved_spec", partial(generate, SPEC.encode(), "orders.yaml"))
    shutil.copytree(generated, folder, dirs_exist_ok=True)
    with Path(folder, "orders_inbox/handlers/credit.py").open("a") as handler:
        handler.write("# edited\n")


def move(old, new, *, with_lock=True):
    Path(new).parent.mkdir(parents=True, exist_ok=True)
    Path(old).rename(new)
    if with_lock:
        Path(old).with_suffix(".lock").rename(Path(new).with_suffix(".lock"))


def edit(spec, *settings):
    merged = yaml.safe_load(Path(spec).read_text()) | yaml.safe_load("\n".join(settings))
    Path(spec).write_text(yaml.safe_dump(merged, sort_keys=False))


def output_files():
    return {path: content for path, content in files(Path()).items() if path.endswith((".py", ".sql"))}


def follow_steps(spec):
    """Do what R426 says, check that only generated files were updated, and return the printed settings."""
    before = output_files()
    answer = inboxgen("new", spec)
    assert answer.code == 3
    assert answer.output.startswith(f"{spec}: error[R426]: the spec has moved")
    assert answer.output.endswith("1 problem\n")
    if "git mv" in answer.output:
        commit_all()
        run_printed(answer.output, "git mv")
    settings = tuple(re.findall(r"`(\w+: [^`]+)`", answer.output))
    edit(spec, *settings)
    run_printed(answer.output, "inboxgen new")
    after = output_files()
    assert after.keys() == before.keys()
    assert all(b"Do not edit; change the spec" in before[path] for path in before if before[path] != after[path])
    assert inboxgen("check", spec).code == 0
    return settings


@pytest.mark.parametrize("with_lock", [True, False], ids=["with lock file", "alone"])
def test_spec_moves_in_every_direction(with_lock):
    add_service("shop")
    spec = "shop/orders.yaml"
    for destination in (
        "shop/my specs/inbox/orders.yaml",
        "orders.yaml",  # Its paths now leave the repository.
        "config/renamed.yml",
        "shop/orders_inbox/orders.yaml",  # `package` cannot be the shortest path, which is `.`.
        "shop/orders.yaml",
    ):
        move(spec, destination, with_lock=with_lock)
        spec = destination
        follow_steps(spec)
        assert open_workspace(spec).fresh


@pytest.mark.combine("with_lock", "migrations")
@pytest.mark.parametrize("with_lock", [True, False], ids=["with lock file", "alone"])
@pytest.mark.parametrize("migrations", ["", "migrations: none\n"], ids=["Alembic", "SQL alone"])
def test_every_command_reports_the_move(with_lock, migrations):
    generate((SPEC + migrations).encode(), "orders.yaml", Path())
    move("orders.yaml", MOVED, with_lock=with_lock)
    before = files(Path())
    for command in (["check"], ["regenerate"], ["diff", MOVED], ["new", MOVED, "--force", "--init-alembic"]):
        answer = inboxgen(*command)
        assert (answer.code, re.findall(r"error\[(\w+)", answer.output)) == (3, ["R426"])
    assert files(Path()) == before
    assert follow_steps(MOVED) == OUTPUT_ABOVE


def test_steps_work_from_the_new_directory(monkeypatch):
    add_service()
    commit_all()
    move("orders.yaml", MOVED, with_lock=False)
    edit(MOVED, *OUTPUT_ABOVE)
    monkeypatch.chdir("specs")
    output = inboxgen("new", "orders.yaml").output
    assert "package:" not in output
    run_printed(output, "git mv")
    assert (inboxgen("check").code, inboxgen("diff", "orders.yaml").code) == (1, 1)
    assert "create" not in run_printed(output, "inboxgen new")
    assert inboxgen("check").code == 0


def test_two_specs_move_together():
    add_service()
    Path("billing.yaml").write_text(SPEC.replace("orders", "billing") + "table: billing\n")
    run_command("inboxgen new billing.yaml --configure")
    for name in ("orders", "billing"):
        move(f"{name}.yaml", f"specs/{name}.yaml")
        edit(f"specs/{name}.yaml", *(setting.replace("orders", name) for setting in OUTPUT_ABOVE))
    assert not re.search("create|delete", run_command("inboxgen regenerate"))
    assert inboxgen("check").code == 0


def test_part_of_the_output_moves_with_the_spec():
    add_service()
    move("orders.yaml", MOVED)
    shutil.move("golden", "specs")
    shutil.move("tests", "specs")
    assert follow_steps(MOVED) == ("package: ../orders_inbox",)
    move("specs", "db/specs", with_lock=False)
    assert follow_steps(f"db/{MOVED}") == ("package: ../../orders_inbox",)


def test_spec_keeps_its_files_and_history_next_to_an_identical_service():
    for service in ("archive", "billing", "shop"):
        add_service(service)
    # The same spec gives the same revision id, so this service needs a history of its own.
    shutil.rmtree("billing/migrations/versions")
    move("shop/orders.yaml", "billing/shop.yaml")
    edit("billing/shop.yaml", "database_label: shop")
    other_files = files(Path("billing/orders_inbox"))
    settings = follow_steps("billing/shop.yaml")
    assert {"package: ../shop/orders_inbox", "migrations: {alembic: ../shop/alembic.ini}"} < set(settings)
    assert files(Path("billing/orders_inbox")) == other_files


def test_named_environment_is_followed():
    add_service()
    edit("orders.yaml", "migrations: {alembic: alembic.ini}")
    run_command("inboxgen new orders.yaml")
    move("orders.yaml", MOVED)
    assert "migrations: {alembic: ../alembic.ini}" in follow_steps(MOVED)
    move(MOVED, "orders.yaml")
    assert "migrations: {alembic: alembic.ini}" in follow_steps("orders.yaml")


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_copies_of_deleted_files_are_not_taken_for_a_move():
    add_service()
    add_service("other")
    edit("orders.yaml", "database_label: shop")
    run_command("mkdir build archive && mv orders_inbox golden build && cp -r migrations archive")
    run_command("rm migrations/versions/*.py")
    output = inboxgen("new", "orders.yaml").output
    assert re.search(r"error\[R(404|513)", output)
    assert "R426" not in output


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_problems_are_reported_where_the_files_are():
    add_service()
    move("orders.yaml", MOVED)
    edit(MOVED, *OUTPUT_ABOVE, "consumers: {debit: {stored_as: credit}}")
    run_command("echo 'EDITED = True' >> orders_inbox/models.py && rm golden/orders/sqlite/0001*")
    found = re.findall(r"(?m)^(\w+)/.*error\[(\w+)", inboxgen("new", MOVED).output)
    assert found == [("golden", "R404"), ("orders_inbox", "R409"), ("orders_inbox", "R406")]


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_renamed_and_edited_revision_and_earlier_scripts_are_followed():
    add_service()
    revision = "migrations/versions/first.py"
    run_command(f"mv migrations/versions/*.py {revision} && echo 'EDITED = True' >> {revision}")
    edit("orders.yaml", "golden: sql")
    run_command(f"inboxgen new orders.yaml --accept {revision}")
    move("orders.yaml", MOVED)
    assert "golden: ../sql" in follow_steps(MOVED)
    assert f"{revision}: error[R420]" in inboxgen("new", MOVED, "--amend").output


def test_last_revision_is_amended_in_the_run_that_follows_the_move():
    add_service()
    edit("orders.yaml", "retention: 30d")
    run_command("inboxgen new orders.yaml")
    move("orders.yaml", MOVED)
    edit(MOVED, *OUTPUT_ABOVE, "uniqueness: alternate-key")
    assert "was replaced by" in run_command(f"inboxgen new {MOVED} --amend")
    assert files(Path("specs")).keys() == {"orders.lock", "orders.yaml"}
    assert inboxgen("check").code == 0


def test_interrupted_move_is_completed(monkeypatch):
    def fail(*_):
        raise OSError("the disk is full")

    add_service()
    spec = "orders_inbox/shop.yaml"
    move("orders.yaml", spec)
    edit(spec, *OUTPUT_ABOVE)
    with monkeypatch.context() as patch:
        patch.setattr(apply, "_apply_step", fail)
        output = inboxgen("new", spec).output
    assert "error[R411]" in output
    assert not re.search("create|delete", run_printed(output, "inboxgen new"))
    assert inboxgen("check").code == 0


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: named pipes")
def test_search_does_not_wait_for_a_named_pipe():
    add_service()
    move("orders.yaml", MOVED, with_lock=False)
    os.mkfifo("worker.lock")
    assert "its lock file is still at orders.lock" in inboxgen("new", MOVED).output


def test_path_that_a_spec_cannot_hold_is_not_suggested():
    add_service("my shop")
    move("my shop/orders.yaml", MOVED)
    assert "rename the directories in ../my shop/orders_inbox" in inboxgen("new", MOVED).output
    Path("my shop").rename("shop")
    follow_steps(MOVED)


@pytest.mark.tier("slow")
@pytest.mark.parametrize(
    "released",
    [
        releases.KEY_CHANGE,
        releases.TABLE_RENAME,
        releases.recorded("0.3", "key_change"),
        releases.recorded("0.4", "key_change"),
    ],
)
def test_released_tree_moves_during_an_unsettled_change(released):
    shutil.copytree(releases.released_tree(released), ".", dirs_exist_ok=True)
    new_revisions = re.compile(r"create migrations/versions/(.+)")
    upgrades = new_revisions.findall(run_command("inboxgen new orders.yaml --dry-run"))
    move("orders.yaml", MOVED)
    output = inboxgen("new", MOVED).output
    edit(MOVED, *re.findall(r"`(\w+: [^`]+)`", output))
    assert new_revisions.findall(run_printed(output, "inboxgen new")) == upgrades
    assert new_revisions.findall(run_command(f"inboxgen new {MOVED} --settled"))
    assert files(Path("specs")).keys() == {"orders.lock", "orders.yaml"}
