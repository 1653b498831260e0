"""Where downgrade scripts are written: a loop over the upgrade scripts must not run them."""

import subprocess

from sqlalchemy import make_url

from tests.support.releases import ALL_TABLES, Tree, released_broker_tree
from tests.support.repositories import count

SPEC = "inbox: orders\nmigrations: none\ndialects: [sqlite]\nconsumers: [credit]\nkey: {{message_id: string({})}}\n"


def names(folder, pattern):
    return sorted(path.name.partition(".")[0] for path in folder.glob(pattern))


def test_a_loop_over_the_scripts_of_a_new_tree_only_upgrades(tmp_path):
    tree = Tree(tmp_path)
    tree.generate(spec=SPEC.format(100))
    tree.generate(spec=SPEC.format(50))
    folder = tmp_path / "golden/orders/sqlite"

    loop = 'for file in 0*.sql; do sqlite3 "$1" < "$file"; done'
    subprocess.run(["sh", "-ec", loop, "sh", tmp_path / "inbox.db"], cwd=folder, check=True)
    assert count(make_url(f"sqlite:///{tmp_path / 'inbox.db'}"), "sqlite_master", "sql LIKE '%VARCHAR(50)%'") == 1
    assert len(names(folder, "0*.sql")) == 2
    assert names(folder, "down/*.down.sql") == names(folder, "0*.sql")


def test_amend_replaces_the_downgrade_script(tmp_path):
    tree = Tree(tmp_path)
    tree.generate(spec=SPEC.format(100))
    tree.generate("--amend", spec=SPEC.format(200))
    assert names(tmp_path, "golden/**/*.down.sql") == [f"0001_{tree.lock.head}_create_inbox"]
    assert names(tmp_path, "golden/orders/sqlite/down/*") == [f"0001_{tree.lock.head}_create_inbox"]


def test_a_released_tree_keeps_its_scripts_and_gets_new_ones_in_the_folder(tmp_path):
    tree = Tree.copy_of(ALL_TABLES, tmp_path)
    folder = tree.root / "golden/orders/postgresql"
    released = {path: text for path, text in tree.files().items() if path.endswith(".down.sql")}
    tree.generate()
    tree.generate(spec=tree.spec + "names: {dedup_key: other_key}\n")

    assert released
    assert released.items() <= tree.files().items()
    assert released.keys() <= {entry.path for entry in tree.lock.entries}
    assert len(names(folder, "down/*.down.sql")) == 2  # the schema upgrade and the edit
    assert tree.inboxgen("check").code == 0


def test_amending_a_released_revision_leaves_one_downgrade_script(tmp_path):
    tree = released_broker_tree("kafka", tmp_path)
    tree.generate("--amend", spec=tree.spec + "key: {message_id: string(200)}\n")
    scripts = [path for path in tree.files() if path.endswith(".down.sql")]
    assert scripts == [f"golden/orders/sqlite/down/0001_{tree.lock.head}_create_inbox.down.sql"]
