"""`new` warns of files that Git ignores, and R414 suggests `git restore` only if that can work."""

import subprocess

import pytest

from tests.support.alembic_projects import write
from tests.support.printed import QUOTE, commit_all, run_command, run_printed
from tests.support.releases import Tree

SPEC = "inbox: orders\nruntime: none\ntransaction: caller\ndialects: [sqlite]\nconsumers: [credit]\n"
WARNING = "warning: Git ignores"


def project(root, rules):
    write(root, {".gitignore": rules})
    run_command("git init", cwd=root)
    return Tree(root)


def test_ignored_files_are_named_until_they_are_tracked(tmp_path):
    tree = project(tmp_path, "*.lock\n*.sql\n!schema.sql\n!0*.sql\n")
    expected = (
        f"{WARNING} these files, so other checkouts would lack them:\n"
        "  orders.lock (rule .gitignore:1:*.lock)\n"
        "  golden/orders/sqlite/statements.sql (rule .gitignore:2:*.sql)\n"
        "  fix: "
    )
    assert expected in tree.generate("--init-alembic", "--dry-run", spec=SPEC)
    assert expected in tree.generate("--init-alembic")
    assert expected in tree.generate()
    assert expected in tree.inboxgen("regenerate").output
    write(tmp_path, {"orders.yaml": f"{SPEC}tests: false\n"})
    assert expected in tree.inboxgen("regenerate").output
    run_command("git add --force orders.lock golden/orders/sqlite/statements.sql", cwd=tmp_path)
    assert tree.generate() == "orders.yaml: up to date\n"


def test_unusual_names_in_a_subdirectory_during_a_hook(tmp_path, monkeypatch):
    tree = project(tmp_path, "*\n")
    spec = "my specs/заказы é.yaml"
    write(tmp_path, {spec: f"{SPEC}migrations: none\npackage: ../orders_inbox\n"})
    monkeypatch.setenv("GIT_DIR", str(tmp_path / ".git"))
    answer = tree.inboxgen("new", spec)
    assert answer.code == 0, answer.output
    assert f"  {QUOTE}{spec}{QUOTE} {QUOTE}my specs/заказы é.lock{QUOTE} orders_inbox/__init__.py " in answer.output
    assert " more (rule .gitignore:1:*)\n" in answer.output


def test_new_asks_git_once_and_only_in_a_repository(tmp_path, monkeypatch):
    commands = []
    run = subprocess.run
    monkeypatch.setattr(
        subprocess, "run", lambda command, **options: commands.append(command) or run(command, **options)
    )
    tree = Tree(tmp_path)
    write(tmp_path, {".gitignore": "*\n"})
    assert WARNING not in tree.generate("--init-alembic", spec=SPEC)
    run_command("git init", cwd=tmp_path)
    assert tree.inboxgen("check", "orders.yaml").code == 0
    assert [command for command in commands if command[0] == "git"] == []
    assert tree.inboxgen("check").code == 0  # A search asks for the specs in hidden folders.
    assert [command[1] for command in commands if command[0] == "git"] == ["ls-files"]
    commands.clear()
    assert WARNING in tree.generate("--configure")
    assert [command[1] for command in commands if command[0] == "git"] == ["check-ignore"]


@pytest.mark.parametrize("obstacle", ["no Git", "invalid repository"])
def test_no_warning_if_git_cannot_answer(tmp_path, monkeypatch, obstacle):
    tree = project(tmp_path, "*\n")
    assert WARNING in tree.generate("--init-alembic", spec=SPEC)
    if obstacle == "no Git":
        monkeypatch.setenv("PATH", str(tmp_path / "nothing"))
    else:
        (tmp_path / ".git/HEAD").unlink()
    assert tree.generate() == "orders.yaml: up to date\n"


def test_lost_lock_file_is_restored_only_if_it_was_committed(tmp_path):
    tree = project(tmp_path, "*.lock\n")
    tree.generate("--init-alembic", spec=SPEC)
    commit_all(tmp_path)
    lock = tmp_path / "orders.lock"
    authors_copy = lock.read_bytes()
    lock.unlink()
    output = tree.new(SPEC).output
    assert "error[R414]" in output
    assert "git restore" not in output

    lock.write_bytes(authors_copy)
    run_printed(output, "git add", cwd=tmp_path)
    commit_all(tmp_path)
    lock.unlink()
    commit_all(tmp_path)
    assert "`git restore orders.lock`" in tree.new(SPEC).output
