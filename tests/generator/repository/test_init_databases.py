"""`init` finds the databases and the metadata that the application uses."""

import subprocess
import sys

import pytest

from inboxgen.spec import load
from tests.generator.repository.applications import ENV, NEVER_IMPORTED, repository
from tests.support.generated import environment

ALL_DRIVERS = "asyncpg\npyodbc\naiomysql\naiosqlite\n"
MEMORY = "engine = create_engine('sqlite://')\n"
BASE = "from sqlalchemy.orm import DeclarativeBase\n\nclass Base(DeclarativeBase):\n    pass\n"
SHOP = {"requirements.txt": "", "shop/__init__.py": NEVER_IMPORTED}
TWO_BASES = {"shop/db.py": BASE, "shop/audit.py": BASE}


def init(root, files, *arguments):
    answer = repository(root, files).inboxgen("init", "orders.yaml", *arguments)
    assert answer.code == 0, answer.output
    return load(root / "orders.yaml"), answer.output


def env(imports, target):
    return {"db/env.py": f"{ENV}{imports}\ntarget_metadata = {target}\n"}


@pytest.mark.parametrize(
    ("drivers", "files", "expected"),
    [
        ("psycopg", {"tests/conftest.py": "URL = 'sqlite:///:memory:'"}, "postgresql sqlite"),
        ("psycopg", {"shop/billing/tests/unit/test_db.py": MEMORY}, "postgresql sqlite"),
        ("psycopg", {"pytest.ini": "[pytest]\nenv =\n    URL=sqlite+aiosqlite:///test.db"}, "postgresql sqlite"),
        ("psycopg", {"tests/test_urls.py": f"URL = 'mysql://host/shop'\n# {MEMORY}"}, "postgresql"),
        ("psycopg", {"examples/tests/conftest.py": MEMORY}, "postgresql"),
        ("psycopg", {"shop/db.py": "URL = getenv('URL', 'sqlite:///shop.db')"}, "postgresql sqlite"),
        ("pymysql", {"shop/db.py": "HELP = 'postgresql://host/shop'"}, "postgresql mysql"),
        ("", {"tests/conftest.py": MEMORY}, "postgresql sqlite"),
        (ALL_DRIVERS, {"shop/db.py": "URL.create('postgresql+asyncpg')\nurl.startswith('mysql://')"}, "postgresql"),
        (ALL_DRIVERS, {"shop/db.py": "from sqlalchemy.dialects.mysql import JSON"}, "mysql"),
        (ALL_DRIVERS, {"alembic.ini": "[alembic]\nsqlalchemy.url = mssql+pyodbc://host/shop"}, "mssql"),
        (ALL_DRIVERS, {".env.example": "URL=mysql://host/shop", "tests/conftest.py": MEMORY}, "sqlite mysql"),
        (ALL_DRIVERS, {}, "postgresql mssql sqlite mysql"),
    ],
    ids=[
        "tests",
        "nested tests",
        "pytest settings",
        "other URLs in tests",
        "tests of an example",
        "SQLite as the default",
        "the only driver",
        "only tests",
        "scheme",
        "dialect import",
        "alembic.ini",
        "example settings",
        "only drivers",
    ],
)
def test_dialects(tmp_path, drivers, files, expected):
    inbox, _ = init(tmp_path, SHOP | {"requirements.txt": drivers} | files)
    assert set(inbox.dialects) == set(expected.split())


def test_unused_drivers_are_reported(tmp_path):
    _, output = init(tmp_path, {"requirements.txt": ALL_DRIVERS, "db.py": "URL = 'postgresql://host/shop'"})
    assert "found a driver but no URL for mssql, sqlite, mysql:" in output


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"shop/db.py": BASE}, "shop.db:Base.metadata"),
        ({"shop/db.py": "meta = MetaData()\nModel = orm.declarative_base(metadata=meta)"}, "shop.db:Model.metadata"),
        ({"shop/db.py": "@as_declarative()\nclass Base: ..."}, "shop.db:Base.metadata"),
        ({"shop/db.py": f"{BASE}db = SQLAlchemy(model_class=Base)"}, "shop.db:db.metadata"),
        ({"shop/__init__.py": "app = Flask(__name__)\ndb = SQLAlchemy(app)"}, "shop:db.metadata"),
        (
            {"shop/db.py": "import sqlmodel\nclass Hero(sqlmodel.SQLModel, table=True): ..."},
            "sqlmodel:SQLModel.metadata",
        ),
        ({"shop/db.py": "metadata = sa.MetaData()"} | env("from shop import db", "db.metadata"), "shop.db:metadata"),
        (TWO_BASES | env("from shop.db import Base", "Base.metadata"), "shop.db:Base.metadata"),
        ({"shop/db.py": BASE} | env("from shop import models", "models.Base.metadata"), "shop.db:Base.metadata"),
        ({"shop/db.py": BASE} | env("import shop", "with_other_inbox(Base.metadata)"), "shop.db:Base.metadata"),
        ({"shop/db.py": BASE} | env("", "None"), "shop.db:Base.metadata"),
        (
            {"shop/db.py": "db = SQLAlchemy()"} | env("", "current_app.extensions['migrate'].db.metadata"),
            "shop.db:db.metadata",
        ),
    ],
    ids=[
        "class",
        "function",
        "decorator",
        "Flask-SQLAlchemy",
        "Flask package",
        "SQLModel",
        "Core",
        "chosen by env.py",
        "imported elsewhere",
        "another inbox",
        "no autogenerate",
        "Flask-Migrate",
    ],
)
def test_metadata(tmp_path, files, expected):
    assert init(tmp_path, SHOP | files, "--standalone")[0].app_metadata == expected


@pytest.mark.parametrize(
    ("files", "candidates"),
    [
        (TWO_BASES, "shop.audit:Base.metadata, shop.db:Base.metadata"),
        ({"shop/db.py": BASE} | env("from company.db import Base", "Base.metadata"), "shop.db:Base.metadata"),
        ({"shop/db.py": "metadata = MetaData()"} | env("import shop", "Other.metadata"), "shop.db:metadata"),
        ({"shop/db.py": BASE, "main/env.py": ENV, "audit/env.py": ENV}, "shop.db:Base.metadata"),
        ({"main.py": f"{BASE}app = FastAPI()"}, "main:Base.metadata"),
        ({"lib/store/db.py": BASE}, "lib/store/db.py:Base.metadata"),
    ],
    ids=["several", "installed base", "other base", "several environments", "with the routes", "unknown import name"],
)
def test_doubtful_metadata_is_only_suggested(tmp_path, files, candidates):
    inbox, output = init(tmp_path, SHOP | files)
    assert not inbox.app_metadata
    assert f"for `app.metadata` ({candidates})" in output


@pytest.mark.parametrize("arguments", [(), ("--producer", "stripe")])
def test_metadata_is_written_with_the_sessions(tmp_path, arguments):
    source = f"{BASE}Local = async_sessionmaker(engine)\n"
    inbox, _ = init(tmp_path, SHOP | {"shop/db.py": source}, *arguments)
    assert inbox.app_metadata == "shop.db:Base.metadata"
    assert inbox.app.sessions == "shop.db:Local"


def test_detected_spec_works_with_the_create_all_of_the_tests(tmp_path):
    conftest = (
        "from sqlalchemy import create_engine, inspect\nimport shop.orders_inbox\nfrom shop.db import Base\n"
        f"{MEMORY}Base.metadata.create_all(engine)\nprint(inspect(engine).get_table_names())\n"
    )
    files = {"requirements.txt": "psycopg", "shop/__init__.py": "", "shop/db.py": BASE, "tests/conftest.py": conftest}
    tree = repository(tmp_path, files)
    tree.inboxgen("init", "orders.yaml", "--standalone")
    tree.generate("--init-alembic")
    command = [sys.executable, "tests/conftest.py"]
    completed = subprocess.run(
        command, cwd=tmp_path, env=environment(tmp_path), capture_output=True, text=True, check=False
    )
    assert completed.stdout == "['inbox']\n", completed.stderr
