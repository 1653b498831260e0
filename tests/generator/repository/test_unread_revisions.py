"""The first run warns if its revision may fork a history whose directories only the application's code lists."""

import os

import pytest

from tests.generator.repository import histories
from tests.support.alembic_projects import write
from tests.support.printed import run_printed

CHILD = histories.REVISION.format(id="coupons", parent="mine0", upgrade="    pass", downgrade="    pass")


@pytest.fixture
def tree(tmp_path, sqlite_url):
    tree = histories.application(tmp_path, sqlite_url)
    assert histories.add_table(tree, "account") == "mine0"
    return tree


def test_the_printed_fix_leaves_one_head(tree, sqlite_url):
    write(tree.root, {"migrations/versions/spring/coupons.py": CHILD})
    output = tree.generate("--configure", spec=histories.STANDALONE)
    assert "warning: migrations/versions/spring/coupons.py also follows mine0" in output

    ini = tree.root / "alembic.ini"
    setting = f"version_locations = migrations/versions{os.pathsep}migrations/versions/spring\n"
    ini.write_text(ini.read_text().replace("[alembic]\n", f"[alembic]\n{setting}"))
    assert "also follows" not in run_printed(output, "inboxgen new", "--amend", cwd=tree.root)
    (head,) = tree.alembic(sqlite_url, "heads").stdout.splitlines()
    assert histories.revisions(tree)[head.split()[0]].parents == ("coupons",)


@pytest.mark.parametrize(
    ("path", "text"),
    [
        (".ipynb_checkpoints/coupons.py", CHILD),
        ("__pycache__/coupons.py", CHILD),
        ("archive/coupons.py", CHILD.replace("mine0", "mine00")),
    ],
    ids=["hidden", "cache", "another parent"],
)
def test_other_files_get_no_warning(tree, path, text):
    write(tree.root, {f"migrations/versions/{path}": text})
    assert "warning" not in tree.generate("--configure", spec=histories.STANDALONE)


def test_an_amended_first_revision_gets_no_warning(tree):
    tree.generate("--configure", spec=histories.STANDALONE)
    assert "warning" not in tree.generate("--amend", spec=f"{histories.STANDALONE}key: {{message_id: bigint}}\n")
