"""After a change of `package`, a user-owned module is moved or reported, and never replaced."""

import shutil

import pytest

from tests.support.alembic_projects import write
from tests.support.printed import run_printed
from tests.support.releases import Tree
from tests.support.tree_copies import copy_generated

SPEC = """\
inbox: orders
runtime: library
dialects: [sqlite]
migrations: none
consumers: [credit]
dead_letters: {max_failures: 5}
decoder: own
messages: {Credited: {amount: int}}
outbox: {broker: own, publishes: {Credited: {to: credits}}}
"""
MODULES = ("handlers/credit.py", "decoder.py", "sender.py")


@pytest.fixture
def tree(tmp_path):
    copy_generated(tmp_path, (SPEC,))
    return Tree(tmp_path)


def append(tree, module, content):
    path = tree.root / "orders_inbox" / module
    path.write_bytes(path.read_bytes() + content)
    return path.read_bytes()


def assert_moved(tree, contents, package="moved"):
    assert {module: (tree.root / package / module).read_bytes() for module in contents} == contents
    assert not (tree.root / "orders_inbox").exists()
    assert not [entry for entry in tree.lock.entries if entry.path.startswith("orders_inbox/")]
    assert tree.inboxgen("check").code == 0


def test_unedited_modules_move_with_their_comments_and_line_endings(tree):
    contents = {module: append(tree, module, b"# A note.\r\n") for module in MODULES}
    for package in ("interim", "moved"):
        assert "no longer called" not in tree.generate(spec=f"{SPEC}package: {package}\n")
        assert_moved(tree, contents, package)


def test_a_dry_run_moves_nothing(tree):
    before = tree.files()
    output = tree.generate("--dry-run", spec=f"{SPEC}package: moved\n")
    assert "create moved/decoder.py\n" in output
    assert "delete orders_inbox/decoder.py\n" in output
    assert tree.files() == before | {"orders.yaml": tree.spec}


@pytest.mark.parametrize("module", MODULES)
def test_an_edited_module_is_moved_by_the_printed_command(tree, module):
    content = append(tree, module, b"EDITED = True\n")
    answer = tree.new(f"{SPEC}package: moved\n")
    assert (answer.code, answer.output.count("error[R409]")) == (3, 1)
    assert not (tree.root / "moved").exists()
    run_printed(answer.output, "mkdir", cwd=tree.root)
    tree.generate()
    assert_moved(tree, {module: content})


def test_a_module_that_became_a_package_is_moved_whole(tree):
    write(tree.root, {"orders_inbox/decoder/__init__.py": "EDITED = True"})
    run_printed(tree.new(f"{SPEC}package: moved\n").output, "mkdir", cwd=tree.root)
    tree.generate()
    assert_moved(tree, {"decoder/__init__.py": b"EDITED = True"})


@pytest.mark.parametrize("module", [*MODULES, "decoder/__init__.py"])
def test_a_skeleton_from_an_undone_move_replaces_no_edited_module(tree, module):
    before = tree.files()
    tree.generate(spec=f"{SPEC}package: moved\n")
    edited = before.get(f"orders_inbox/{module}", "") + "EDITED = True\n"
    write(tree.root, before | {f"orders_inbox/{module}": edited})
    answer = tree.new(f"{SPEC}package: moved\n")
    assert (answer.code, answer.output.count("error[R409]")) == (3, 1)
    run_printed(answer.output, "mkdir", cwd=tree.root)
    tree.generate()
    assert (tree.root / "moved" / module).read_text() == edited
    assert tree.inboxgen("check").code == 0


@pytest.mark.parametrize("module", ["decoder.py", "decoder/__init__.py"])
def test_an_edited_module_can_be_copied_instead(tree, module):
    write(tree.root, {f"orders_inbox/{module}": "EDITED = True\n"})
    decoder = {path: text for path, text in tree.files().items() if path.startswith("orders_inbox/decoder")}
    write(tree.root, {path.replace("orders_inbox", "moved"): text for path, text in decoder.items()})
    tree.generate(spec=f"{SPEC}package: moved\n")
    assert (tree.root / "moved" / module).read_text() == "EDITED = True\n"


def test_a_file_at_the_new_path_is_not_overwritten(tree):
    old = append(tree, "decoder.py", b"# A note.\n")
    write(tree.root, {"moved/decoder.py": "MINE = True\n"})
    tree.generate(spec=f"{SPEC}package: moved\n")
    assert (tree.root / "moved/decoder.py").read_text() == "MINE = True\n"
    assert (tree.root / "orders_inbox/decoder.py").read_bytes() == old


@pytest.mark.combine("package", "completed")
@pytest.mark.parametrize("package", ["moved", "shop_inbox"], ids=["sorts first", "sorts last"])
@pytest.mark.parametrize("completed", range(len(MODULES)))
def test_the_next_run_completes_an_interrupted_move(tree, monkeypatch, package, completed):
    contents = {module: append(tree, module, b"# A note.\n") for module in MODULES}
    moves = [shutil.move] * completed

    def move_or_fail(source, target):
        if not moves:
            raise OSError("the disk is full")
        moves.pop()(source, target)

    with monkeypatch.context() as patch:
        patch.setattr(shutil, "move", move_or_fail)
        assert "error[R411]" in tree.new(f"{SPEC}package: {package}\n").output
    tree.generate()
    assert_moved(tree, contents, package)
