"""Working copies of the trees that released versions generated."""

import shutil
from functools import partial
from pathlib import Path

from inboxgen.repository.lock.file import parse_lock
from tests.support.archives import archive_of, recorded_commits, unpack
from tests.support.deleted_keys import without_deleted_keys
from tests.support.repositories import SPEC, Repository
from tests.support.shared_folders import shared_folder

COMMITS = {
    "0.1": "8748de0",
    "0.2": "5a4c5879",
    "0.3": "ba4d4249",
    "0.4": "7a96ac09e",
    "0.5": "19fa489a0",
    "0.6": "cfc8a505c",
    "0.7": "83791d3d0",
    "0.8": "93e8f9b8e",
    "0.9": "916c5d4c4",
    "0.10": "dbea156fd",
    "0.11": "eef02c8f8",
    "0.12": "6551b7354",
    "0.13": "df448f571",
    "0.14": "cf14812eb",
    "0.15": "097c010ac",
    "0.16": "cc3c4054c",
    "0.17": "2c3baa075",
    "0.18": "690e3eba1",
    "0.19": "f370a8994",
    "0.20": "4fd31ad56",
    "0.21": "94822441b",
    "0.22": "c29a848d6",
    "0.23": "6b709ff76",
    "0.24": "4f1568fb7",
    "0.25": "d27acee30",
}
# Programs and public names are compared only with this release. Stored data is tested for all of them.
PREVIOUS = list(COMMITS)[-1]
BROKER_TREES = Path(__file__).parents[1] / "product/upgrades/broker_trees"


def recorded(version, folder):
    """Return the name of a folder in a release's archive, for `released_path`, `released_tree` and `Tree.copy_of`."""
    return f"{COMMITS[version]}/{folder}"


def latest(folder):
    """Return `recorded` for the previous release."""
    return recorded(PREVIOUS, folder)


def since(first, folder):
    """Return `recorded` for the first release that has the folder, and for the previous one."""
    return [recorded(first, folder), latest(folder)]


def version_of(released):
    """Return the release of a name from `recorded`."""
    (version,) = (version for version, commit in COMMITS.items() if released.startswith(f"{commit}/"))
    return version


# The oldest tree of each kind.
ALL_TABLES = recorded("0.2", "all_tables")
TABLE_RENAME = recorded("0.2", "table_rename")
COLUMN_RENAME = recorded("0.1", "column_rename")
KEY_CHANGE = recorded("0.1", "key_change")
CALLER = recorded("0.3", "caller")
WEBHOOK_EACH = recorded("0.3", "webhook_each")
WEBHOOK_OWN_DECODER = recorded("0.3", "webhook_own_decoder")


def released_path(name):
    """Return the read-only path of `COMMIT` or `COMMIT/MEMBER`. The release's archive is unpacked on first use."""
    commit, _, member = name.partition("/")
    return shared_folder(f".released/{commit}", partial(unpack, archive_of(commit))) / member


def find_released(pattern):
    """Return the paths that match a glob pattern in any release. This unpacks every archive."""
    return sorted(path for commit in recorded_commits() for path in released_path(commit).glob(pattern))


def released_tree(name):
    """Return a read-only tree as its release wrote it, with the modules of `_core/` that its lock file lists."""
    source = released_path(name)

    def assemble(folder):
        shutil.copytree(source, folder, dirs_exist_ok=True)
        for entry in Tree(source).lock.entries:
            if entry.path.startswith("orders_inbox/_core/"):
                (folder / entry.path).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy(source.parent / entry.path.removeprefix("orders_inbox/"), folder / entry.path)

    return shared_folder(name, assemble)


class Tree(Repository):
    """A repository whose commands must succeed."""

    @classmethod
    def copy_of(cls, released, tmp_path):
        """Copy a released tree, and delete the keys of its spec that 0.24 has removed."""
        tree = cls(shutil.copytree(released_tree(released), tmp_path / "tree"))
        if (spec := without_deleted_keys(tree.spec)) != tree.spec:
            (tree.root / SPEC).write_text(spec, encoding="utf-8", newline="")
        return tree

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
