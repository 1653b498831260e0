"""A printed command fixes its diagnostic, from another directory than the spec's and with spaces in the paths.

The fake generator keeps these tests quick. Fixes that need real revisions are tested next to their features.
"""

import sys
from pathlib import Path

import pytest

from tests.support.fake_product import rewrite
from tests.support.printed import QUOTE, commit_all, printed_command, run_command, run_printed

FOLDER = Path("team's service")
SPEC = f"{FOLDER}/my orders.yml"
LOCK = f"{QUOTE}my orders.lock{QUOTE}"
MODELS = "orders_inbox/models.py"
SCRIPT = "golden/orders/sqlite/0001_*"
MOVE_PACKAGE = "echo 'package: shop/orders_inbox' >> 'my orders.yml'; rm -r orders_inbox/handlers"
RESTORABLE = {
    "R401": f"echo nonsense >> {LOCK}",
    "R404": f"rm {SCRIPT}",
    "R405": f"echo edited | tee {SCRIPT}",
    "R406": f"echo edited > {MODELS}",
}


@pytest.fixture
def spec(project):
    FOLDER.mkdir()
    return Path("orders.yaml").rename(SPEC)


@pytest.fixture
def generated(spec, inboxgen):
    assert inboxgen("new", SPEC, "--init-alembic").code == 0


@pytest.fixture
def reported(inboxgen):
    """Run a subcommand that must report `code`, and return the output from that diagnostic on."""

    def report(code, subcommand, *options):
        answer = inboxgen(subcommand, SPEC, *options)
        output = answer.out + answer.err
        assert answer.code != 0
        assert f"[{code}]" in output
        return output.partition(f"[{code}]")[2]

    return report


def assert_up_to_date():
    assert run_command("inboxgen check") == f"{SPEC}: up to date\n"


@pytest.mark.parametrize(
    ("code", "cause"),
    [
        ("R405", RESTORABLE["R405"]),
        ("R406", RESTORABLE["R406"]),
        ("R408", f"echo edited > {MODELS}; {MOVE_PACKAGE}"),
        ("R412", f"rm -r {LOCK} migrations alembic.ini"),
        ("S301", f"rm {LOCK} migrations/versions/*"),
        ("S302", f"echo pending derived {'a' * 64} orders_inbox/x.py >> {LOCK}"),
        ("S303", f"rm {MODELS}"),
        ("S304", "echo 'columns: id extra' >> 'my orders.yml'"),
        ("S305", MOVE_PACKAGE),
        ("S306", f"echo 'accepted obsolete' >> {LOCK}; echo >> 'my orders.yml'"),
    ],
    ids=lambda value: value[:4].strip(),
)
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_printed_run_brings_the_tree_up_to_date(generated, reported, code, cause):
    run_command(cause, cwd=FOLDER)
    run_printed(reported(code, "check"), "inboxgen new")
    assert_up_to_date()


@pytest.mark.combine("code", "is_committed")
@pytest.mark.parametrize("code", RESTORABLE)
@pytest.mark.parametrize("is_committed", [False, True])
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_file_is_restored(generated, reported, code, is_committed):
    commit_all()
    run_command(RESTORABLE[code], cwd=FOLDER)
    output = reported(code, "check")
    command = printed_command(output, "git restore")
    if is_committed:
        commit_all()
        command += " " + printed_command(output, "--source").replace("LAST_GOOD_COMMIT", "HEAD~")
    run_command(command)
    assert_up_to_date()


@pytest.mark.parametrize(("code", "program"), [("R403", "mkdir"), ("R407", "touch")])
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_first_run_is_repeated_with_its_options(spec, reported, code, program):
    run_command(f"mkdir orders_inbox; {program} {MODELS}", cwd=FOLDER)
    output = reported(code, "new", "--init-alembic")
    (FOLDER / MODELS).rename("mine")
    run_printed(output, "inboxgen new")
    assert_up_to_date()


def test_dry_run_stays_a_dry_run(spec, reported):
    Path("requirements.txt").touch()
    assert "create " in run_printed(reported("R412", "new", "--dry-run"), "inboxgen new")
    assert list(FOLDER.iterdir()) == [spec]


@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_second_edit_is_accepted_together_with_the_first(generated, reported):
    run_command(f"echo 'edited = 1' | tee -a {SCRIPT} migrations/versions/*", cwd=FOLDER)
    (script,) = FOLDER.glob(SCRIPT)
    run_printed(reported("R405", "new", "--accept", str(script), "--accept", "./typo"), "inboxgen new")
    assert_up_to_date()


def test_wrong_accept_points_to_check(generated, reported):
    assert "up to date" in run_printed(reported("R410", "new", "--accept", "typo"), "inboxgen check")


def test_uncommitted_handler_moves_into_a_new_folder(generated, spec, reported, inboxgen):
    (FOLDER / "orders_inbox/handlers/credit.py").write_text("mine\n")
    rewrite(spec, package="shop/orders_inbox")
    output = reported("R409", "new")
    assert "email.py" not in output
    run_printed(output, "mkdir", "credit.py")
    assert inboxgen("new", SPEC).code == 0
    assert (FOLDER / "shop/orders_inbox/handlers/credit.py").read_text() == "mine\n"


@pytest.mark.parametrize("start", ["inboxgen new", "(cd"])
@pytest.mark.skipif(sys.platform == "win32", reason="needs POSIX: shell scripts")
def test_head_is_chosen_or_the_heads_are_merged(generated, reported, inboxgen, start):
    run_command(f"rm -r {LOCK} golden migrations/versions/*", cwd=FOLDER)
    template = "revision = ${repr(up_revision)}\ndown_revision = ${repr(down_revision)}\n"
    (FOLDER / "migrations/script.py.mako").write_text(template)
    for name in ("aaa", "bbb"):
        (FOLDER / f"migrations/versions/{name}.py").write_text(f"revision = '{name}'\ndown_revision = None\n")
    run_printed(reported("R510", "new").replace("--after REV", "--after bbb"), start)
    assert inboxgen("new", SPEC).code == 0
