"""Minimal applications, one for each way of laying out Alembic."""

from dataclasses import dataclass
from pathlib import Path

import alembic

from tests.support.alembic_projects import write
from tests.support.printed import by_system
from tests.support.releases import Tree

SPEC = "inbox: orders\ndialects: [sqlite]\nconsumers: [credit]\n"
WITH_RUNTIME = f"{SPEC}runtime: copy\n"
NEVER_IMPORTED = "raise SystemExit('imported')\n"
ENV = f"from alembic import context\n{NEVER_IMPORTED}"
REVISION = "revision = 'first'\ndown_revision = None\n"
SECTIONS = "[alembic]\n[main]\nscript_location = shop:db/main\n"
MULTIDB_TEMPLATE = Path(alembic.__file__).parent / "templates/multidb"
MULTIDB_ENV = (MULTIDB_TEMPLATE / "env.py").read_text()
MULTIDB_MAKO = (MULTIDB_TEMPLATE / "script.py.mako").read_text()


@dataclass(frozen=True)
class Layout:
    """The directory of env.py, the other files, and part of the migration step that `new` must print."""

    folder: str
    files: dict[str, str]
    command: str = "with your application's migration command"
    versions: str = "versions"

    def create(self, root):
        environment = {f"{self.folder}/env.py": ENV, f"{self.folder}/{self.versions}/first.py": REVISION}
        return repository(root, environment | self.files)


def repository(root, files):
    write(root, {".git/HEAD": "", **files})
    return Tree(root)


LAYOUTS = {
    "flask_migrate": Layout(
        "migrations",
        {"migrations/alembic.ini": "[alembic]\n", "migrations/env.py": f"{ENV}current_app.extensions['migrate']\n"},
        ". flask db upgrade\n",
    ),
    "location_overridden_in_code": Layout(
        "shop/db/scripts", {"shop/db/scripts/alembic.ini": "[alembic]\nscript_location = unused\n"}
    ),
    "only_version_locations": Layout(
        "db", {"alembic.ini": "[alembic]\nversion_locations = %(here)s/db/history\n"}, versions="history"
    ),
    "named_section": Layout(
        "lib/shop/db/main",
        {"lib/shop/alembic.ini": SECTIONS},
        ". alembic -c lib/shop/alembic.ini -n main upgrade head\n",
    ),
    "other_ini_name": Layout(
        "db",
        {"broken.ini": "no section", "site.ini": "[alembic]\nscript_location = db\n"},
        ". alembic -c site.ini upgrade head\n",
    ),
    "no_ini": Layout(
        "shop/migrations",
        {
            "shop/env.py": "import os\n",
            "build/lib/shop/migrations/env.py": ENV,
            "venv/pyvenv.cfg": "",
            "venv/template/env.py": ENV,
            "submodule/.git": "",
            "submodule/migrations/env.py": ENV,
        },
    ),
    "subproject": Layout(
        "backend/shop/db",
        {"backend/alembic.ini": "[alembic]\nscript_location = shop/db\n"},
        by_system(
            ". (cd backend && alembic upgrade head)\n", ". `pushd backend`, then `alembic upgrade head`, then `popd`\n"
        ),
    ),
}
