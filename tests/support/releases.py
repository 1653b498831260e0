"""Working copies of the trees that released versions generated."""

import shutil
from functools import partial
from pathlib import Path

from inboxgen.repository.lock.file import parse_lock
from tests.support.archives import archive_of, recorded_commits, unpack
from tests.support.repositories import SPEC, Repository
from tests.support.shared_folders import shared_folder

ALL_TABLES = "5a4c5879/all_tables"
TABLE_RENAME = "5a4c5879/table_rename"
COLUMN_RENAME = "8748de0/column_rename"
KEY_CHANGE = "8748de0/key_change"
ALL_TABLES_0_3 = "ba4d4249/all_tables"
KEY_CHANGE_0_3 = "ba4d4249/key_change"
CALLER = "ba4d4249/caller"
WEBHOOK_EACH = "ba4d4249/webhook_each"
WEBHOOK_OWN_DECODER = "ba4d4249/webhook_own_decoder"
ALL_TABLES_0_4 = "7a96ac09e/all_tables"
KEY_CHANGE_0_4 = "7a96ac09e/key_change"
CALLER_0_4 = "7a96ac09e/caller"
WEBHOOK_EACH_0_4 = "7a96ac09e/webhook_each"
WEBHOOK_OWN_DECODER_0_4 = "7a96ac09e/webhook_own_decoder"
ALL_TABLES_0_5 = "19fa489a0/all_tables"
KEY_CHANGE_0_5 = "19fa489a0/key_change"
CALLER_0_5 = "19fa489a0/caller"
WEBHOOK_EACH_0_5 = "19fa489a0/webhook_each"
WEBHOOK_OWN_DECODER_0_5 = "19fa489a0/webhook_own_decoder"
OUTBOX_0_5 = "19fa489a0/outbox"
LIBRARY_0_5 = "19fa489a0/library"
RUNTIME_0_5 = "19fa489a0/runtime"
ALL_TABLES_0_6 = "cfc8a505c/all_tables"
KEY_CHANGE_0_6 = "cfc8a505c/key_change"
CALLER_0_6 = "cfc8a505c/caller"
WEBHOOK_EACH_0_6 = "cfc8a505c/webhook_each"
WEBHOOK_OWN_DECODER_0_6 = "cfc8a505c/webhook_own_decoder"
OUTBOX_0_6 = "cfc8a505c/outbox"
OUTBOX_TRACED_0_6 = "cfc8a505c/outbox_traced"
LIBRARY_0_6 = "cfc8a505c/library"
STANDALONE_CALLER_0_6 = "cfc8a505c/standalone_caller"
STANDALONE_CALLER_ASYNC_0_6 = "cfc8a505c/standalone_caller_async"
STANDALONE_MANAGED_0_6 = "cfc8a505c/standalone_managed"
STANDALONE_MANAGED_ASYNC_0_6 = "cfc8a505c/standalone_managed_async"
STANDALONE_APP_0_6 = "cfc8a505c/standalone_app"
STANDALONE_KEY_CHANGE_0_6 = "cfc8a505c/standalone_key_change"
STANDALONE_SQL_FILES_0_6 = "cfc8a505c/standalone_sql_files"
RUNTIME_0_6 = "cfc8a505c/runtime"
ALL_TABLES_0_7 = "83791d3d0/all_tables"
KEY_CHANGE_0_7 = "83791d3d0/key_change"
CALLER_0_7 = "83791d3d0/caller"
WEBHOOK_EACH_0_7 = "83791d3d0/webhook_each"
OUTBOX_0_7 = "83791d3d0/outbox"
LIBRARY_0_7 = "83791d3d0/library"
EXTRA_COLUMN_ADDED_0_7 = "83791d3d0/extra_column_added"
STANDALONE_CALLER_0_7 = "83791d3d0/standalone_caller"
STANDALONE_CALLER_ASYNC_0_7 = "83791d3d0/standalone_caller_async"
STANDALONE_MANAGED_0_7 = "83791d3d0/standalone_managed"
STANDALONE_MANAGED_ASYNC_0_7 = "83791d3d0/standalone_managed_async"
STANDALONE_APP_0_7 = "83791d3d0/standalone_app"
STANDALONE_KEY_CHANGE_0_7 = "83791d3d0/standalone_key_change"
STANDALONE_SQL_FILES_0_7 = "83791d3d0/standalone_sql_files"
STANDALONE_EXTRA_COLUMN_0_7 = "83791d3d0/standalone_extra_column"
STANDALONE_EXTRA_COLUMN_ADDED_0_7 = "83791d3d0/standalone_extra_column_added"
RUNTIME_0_7 = "83791d3d0/runtime"
ALL_TABLES_0_8 = "93e8f9b8e/all_tables"
KEY_CHANGE_0_8 = "93e8f9b8e/key_change"
CALLER_0_8 = "93e8f9b8e/caller"
WEBHOOK_EACH_0_8 = "93e8f9b8e/webhook_each"
OUTBOX_0_8 = "93e8f9b8e/outbox"
LIBRARY_0_8 = "93e8f9b8e/library"
EXTRA_COLUMN_ADDED_0_8 = "93e8f9b8e/extra_column_added"
STANDALONE_CALLER_0_8 = "93e8f9b8e/standalone_caller"
STANDALONE_CALLER_ASYNC_0_8 = "93e8f9b8e/standalone_caller_async"
STANDALONE_CALLER_UNSCOPED_0_8 = "93e8f9b8e/standalone_caller_unscoped"
STANDALONE_MANAGED_0_8 = "93e8f9b8e/standalone_managed"
STANDALONE_MANAGED_ASYNC_0_8 = "93e8f9b8e/standalone_managed_async"
STANDALONE_MANAGED_UNSCOPED_0_8 = "93e8f9b8e/standalone_managed_unscoped"
STANDALONE_APP_0_8 = "93e8f9b8e/standalone_app"
STANDALONE_KEY_CHANGE_0_8 = "93e8f9b8e/standalone_key_change"
STANDALONE_SQL_FILES_0_8 = "93e8f9b8e/standalone_sql_files"
STANDALONE_EXTRA_COLUMN_0_8 = "93e8f9b8e/standalone_extra_column"
STANDALONE_EXTRA_COLUMN_ADDED_0_8 = "93e8f9b8e/standalone_extra_column_added"
STANDALONE_EXTRA_COLUMN_REMOVED_0_8 = "93e8f9b8e/standalone_extra_column_removed"
RUNTIME_0_8 = "93e8f9b8e/runtime"
KEY_CHANGE_0_9 = "916c5d4c4/key_change"
LIBRARY_0_9 = "916c5d4c4/library"
STANDALONE_CALLER_0_9 = "916c5d4c4/standalone_caller"
STANDALONE_CALLER_NO_EXTRAS_0_9 = "916c5d4c4/standalone_caller_no_extras"
STANDALONE_MANAGED_ASYNC_0_9 = "916c5d4c4/standalone_managed_async"
STANDALONE_MANAGED_NO_EXTRAS_0_9 = "916c5d4c4/standalone_managed_no_extras"
STANDALONE_EXTRA_COLUMN_REMOVED_0_9 = "916c5d4c4/standalone_extra_column_removed"
RUNTIME_0_9 = "916c5d4c4/runtime"
BROKER_TREES = Path(__file__).parents[1] / "product/upgrades/broker_trees"


def released_path(name):
    """Return the read-only path of `COMMIT` or `COMMIT/MEMBER`. The release's archive is unpacked on first use."""
    commit, _, member = name.partition("/")
    return shared_folder(f".released/{commit}", partial(unpack, archive_of(commit))) / member


def find_released(pattern):
    """Return the paths that match a glob pattern in any release. This unpacks every archive."""
    return sorted(path for commit in recorded_commits() for path in released_path(commit).glob(pattern))


def released_tree(name):
    """Return a read-only tree as its release wrote it, with the modules of `_core/` that its lock file lists."""
    recorded = released_path(name)

    def assemble(folder):
        shutil.copytree(recorded, folder, dirs_exist_ok=True)
        for entry in Tree(recorded).lock.entries:
            if entry.path.startswith("orders_inbox/_core/"):
                (folder / entry.path).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(recorded.parent / entry.path.removeprefix("orders_inbox/"), folder / entry.path)

    return shared_folder(name, assemble)


class Tree(Repository):
    """A repository whose commands must succeed."""

    @classmethod
    def copy_of(cls, released, tmp_path):
        return cls(shutil.copytree(released_tree(released), tmp_path / "tree"))

    @property
    def spec(self):
        return (self.root / SPEC).read_text()

    @property
    def lock(self):
        return parse_lock((self.root / "orders.lock").read_text(encoding="utf-8"), "orders.lock")

    def generate(self, *arguments, spec=None):
        """Run `inboxgen new`, and return its output."""
        answer = self.new(spec or self.spec, *arguments)
        assert answer.code == 0, answer.output
        return answer.output

    def migrate(self, url, *commands):
        """Run Alembic commands: by default, upgrade the database and compare it with the models."""
        completed = self.alembic(url, *(commands or ("upgrade head", "check")))
        assert completed.status == 0, completed.stdout + completed.stderr

    def revisions(self):
        """List the slugs of the revisions that have SQL for PostgreSQL, oldest first."""
        scripts = sorted(self.root.glob("golden/orders/postgresql/0*.sql"))
        return [path.stem.split("_", 2)[2] for path in scripts if not path.stem.endswith(".down")]


def released_broker_tree(broker, tmp_path):
    return Tree(shutil.copytree(BROKER_TREES / broker, tmp_path / "tree"))
