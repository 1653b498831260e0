"""An application with Alembic's stock environment, and revisions of its own."""

import re
from textwrap import indent

from inboxgen.model import Migrations
from inboxgen.repository.revisions.environment import find_environment
from tests.generator.repository.applications import repository
from tests.support.alembic_projects import write, write_stock_environment

STANDALONE = "inbox: orders\nruntime: none\nextras: []\ndialects: [sqlite]\nconsumers: [credit]\n"
REVISION = """import sqlalchemy as sa
from alembic import op

revision = {id!r}
down_revision = {parent!r}


def upgrade():
{upgrade}


def downgrade():
{downgrade}
"""


def application(root, url):
    """Create a repository whose env.py has empty metadata."""
    write_stock_environment(root, "generic", url)
    env = root / "migrations/env.py"
    text = env.read_text().replace("from orders_inbox.models import Base", "import sqlalchemy as sa")
    env.write_text(text.replace("= Base.metadata", "= sa.MetaData()"))
    ini = root / "alembic.ini"
    # The path is absolute, so a copy of the repository would use the original's revisions.
    ini.write_text(re.sub(r"(?m)^script_location = .*", "script_location = %(here)s/migrations", ini.read_text()))
    return repository(root, {})


def revisions(tree):
    return find_environment(tree.root, Migrations()).revisions


def add_revision(tree, upgrade, downgrade="pass", *, parent="head"):
    """Write a revision of the user's, and return its id."""
    environment = find_environment(tree.root, Migrations())
    name = f"mine{len(environment.revisions)}"
    text = REVISION.format(
        id=name,
        parent=environment.first_parent() if parent == "head" else parent,
        upgrade=indent(upgrade, "    "),
        downgrade=indent(downgrade, "    "),
    )
    write(tree.root, {f"migrations/versions/{name}.py": text})
    return name


def add_table(tree, name, *, parent="head"):
    """Write a revision that creates a table with one row, and return its id."""
    upgrade = f"op.create_table({name!r}, sa.Column('id', sa.Integer))\nop.execute('INSERT INTO {name} VALUES (1)')"
    return add_revision(tree, upgrade, f"op.drop_table({name!r})", parent=parent)
