"""An application whose alembic.ini has several sections that share one env.py."""

from tests.generator.repository.applications import repository

ENV = """import sqlalchemy as sa
from alembic import context

target_metadata = sa.MetaData()
with sa.create_engine(context.config.get_main_option("sqlalchemy.url")).begin() as connection:
    context.configure(connection=connection, target_metadata=target_metadata)
    context.run_migrations()
"""
SHARED = "[DEFAULT]\nscript_location = db\npath_separator = os\nprepend_sys_path = .\n"


def section(name, history=""):
    return f"[{name}]\nversion_locations = db/{history or name}\nsqlalchemy.url = sqlite:///{name}.db\n"


def application(root, ini):
    revisions = {
        f"db/{name}/first.py": f"revision = '{name}'\ndown_revision = None\ndef upgrade(): pass\n"
        for name in ("accounts", "billing")
    }
    return repository(root, {"alembic.ini": SHARED + ini, "db/env.py": ENV, **revisions})
