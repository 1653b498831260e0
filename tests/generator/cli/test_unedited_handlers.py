"""A handler that is still exactly the generated skeleton follows the spec. Any other handler is kept."""

import errno

import pytest

from inboxgen.repository.plan import apply
from tests.support.alembic_projects import write
from tests.support.releases import Tree, recorded

UNTYPED = """\
inbox: orders
runtime: none
dialects: [sqlite]
migrations: none
messages: {Paid: {amount: int}, Sent: {number: int}}
consumers: {credit: {}}
"""
TYPED = UNTYPED.replace("credit: {}", "credit: {handles: Paid}")
UNION = TYPED.replace("handles: Paid", "handles: [Paid, Sent]")
WITH_RUNTIME = TYPED.replace("runtime: none", "runtime: library")
ASYNC = "api: async\n"
MOVED = "package: shop/orders_inbox\n"
CREDIT = "orders_inbox/handlers/credit.py"


def generated(root, spec):
    root.mkdir(exist_ok=True)
    tree = Tree(root)
    tree.generate(spec=spec)
    return tree


def handlers(tree):
    return {path: text for path, text in tree.files().items() if "/handlers/" in path}


def interrupt(tree, spec, monkeypatch):
    """Run `new` until only the final lock file is left to write."""
    write_file = apply._write

    def fail_at_the_end(path, text, **options):
        if path.suffix == ".lock" and "\npending " not in text:
            raise OSError(errno.ENOSPC, "No space left on device")
        write_file(path, text, **options)

    with monkeypatch.context() as patch:
        patch.setattr(apply, "_write", fail_at_the_end)
        assert tree.new(spec).code == 3
    assert tree.lock.interrupted


@pytest.mark.parametrize(
    ("before", "after"),
    [
        pytest.param(UNTYPED, TYPED, id="message type"),
        pytest.param(TYPED, TYPED + ASYNC, id="async"),
        pytest.param(UNION, TYPED, id="fewer types"),
        pytest.param(TYPED, WITH_RUNTIME.replace("Paid}", "Paid, batch: whole}"), id="batch"),
        pytest.param(UNTYPED, TYPED + MOVED, id="moved too"),
    ],
)
def test_a_skeleton_becomes_that_of_a_first_run(tmp_path, before, after):
    tree = generated(tmp_path / "changed", before)
    assert "S307" not in tree.generate(spec=after)
    assert handlers(tree) == handlers(generated(tmp_path / "fresh", after))
    assert tree.inboxgen("check").code == 0


def test_diff_shows_the_replacement_which_keeps_the_line_endings(tmp_path):
    tree, handler = generated(tmp_path, UNTYPED), tmp_path / CREDIT
    handler.write_text(handler.read_text(), newline="\r\n")
    write(tmp_path, {"orders.yaml": TYPED})
    assert "+def handle(session: Session, message: Paid)" in tree.inboxgen("diff", "orders.yaml").output
    tree.generate()
    assert b"message: Paid) -> None:\r\n" in handler.read_bytes()


def test_a_released_skeleton_is_replaced_only_for_its_signature(tmp_path):
    tree = Tree.copy_of(recorded("0.15", "standalone_completed"), tmp_path)
    # The recorded tree has a body in place of the skeleton's last line.
    start, _, _ = tree.files()[CREDIT].partition("CALLS")
    skeleton = start + 'raise NotImplementedError("credit does not handle its messages yet")\n'
    write(tree.root, {CREDIT: skeleton})
    tree.generate()
    assert tree.files()[CREDIT] == skeleton
    tree.generate(spec=tree.spec + ASYNC)
    assert "async def handle" in tree.files()[CREDIT]


@pytest.mark.parametrize("edit", ["# Ask billing first.\n", "\n", "LIMIT = 3\n"])
def test_any_edit_keeps_the_handler_even_with_force(tmp_path, edit):
    tree = generated(tmp_path, UNTYPED)
    edited = tree.files()[CREDIT] + edit
    write(tmp_path, {CREDIT: edited})
    for spec in (TYPED, TYPED + ASYNC):
        assert "S307" in tree.generate("--force", spec=spec)
        assert tree.files()[CREDIT] == edited


def test_a_handler_from_before_the_first_run_is_kept(tmp_path):
    own = "def handle(session, message):\n    print(message)\n"
    write(tmp_path, {CREDIT: own})
    tree = generated(tmp_path, UNTYPED)
    assert "S307" in tree.generate(spec=UNTYPED + ASYNC)
    assert tree.files()[CREDIT] == own


@pytest.mark.parametrize("resumed", [TYPED, UNTYPED], ids=["same spec", "edit undone"])
def test_a_skeleton_still_follows_after_an_interrupted_run(tmp_path, monkeypatch, resumed):
    tree = generated(tmp_path, UNTYPED)
    interrupt(tree, TYPED, monkeypatch)
    assert "S307" not in tree.generate(spec=resumed)
    tree.generate(spec=TYPED + ASYNC)
    assert "async def handle(session: AsyncSession, message: Paid)" in tree.files()[CREDIT]


def test_a_comment_is_still_an_edit_after_an_interrupted_move(tmp_path, monkeypatch):
    tree = generated(tmp_path, UNTYPED)
    edited = tree.files()[CREDIT] + "# Ask billing first.\n"
    write(tmp_path, {CREDIT: edited})
    interrupt(tree, UNTYPED + MOVED, monkeypatch)
    tree.generate()
    tree.generate(spec=TYPED + MOVED)
    assert tree.files()[f"shop/{CREDIT}"] == edited
