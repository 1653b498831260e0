"""`new` prints the edits that the application still needs, and they work."""

import re
import shlex
import subprocess

import pytest
from ruff.__main__ import find_ruff_bin

from tests.generator.repository.applications import ENV, REVISION, WITH_RUNTIME, repository

MODULES = '"shop/orders_inbox/*.py", "shop/orders_inbox/_core/**"'
NESTED = f"{WITH_RUNTIME}package: shop/orders_inbox\n"


def test_printed_ruff_setting_excludes_the_new_files_except_handlers(tmp_path):
    files = {
        "pyproject.toml": "[tool.ruff]\n",
        "shop/__init__.py": "",
        "db/env.py": ENV,
        "db/versions/0123456789ab_add_orders_table.py": REVISION,
    }
    tree = repository(tmp_path, files)
    (setting,) = re.findall(r"pyproject.toml \[tool.ruff\]: (.*)", tree.generate(spec=NESTED))
    assert "exclude" not in tree.generate(spec=f"{NESTED}# A comment.\n")
    (tmp_path / "pyproject.toml").write_text(f"[tool.ruff]\n{setting}\n")
    checked = subprocess.check_output([find_ruff_bin(), "check", "--show-files"], cwd=tmp_path, text=True)
    handlers = list(tmp_path.glob("shop/orders_inbox/handlers/*.py"))
    assert set(checked.splitlines()) == {str(tmp_path / name) for name in (*files, *handlers)}
    assert "pyproject.toml" not in tree.generate("--configure", spec=NESTED)


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"pyproject.toml": "[project]\n", "tox.ini": "[tox]\n"}, []),
        ({"ruff.toml": "exclude = ['*_inbox', 'tests/']", "pyproject.toml": "[tool.ruff]"}, []),
        ({"shop/ruff.toml": ""}, ['shop/ruff.toml: extend-exclude = ["orders_inbox/[!h]*"]']),
        ({".flake8": "[flake8]\nexclude = .git,tests"}, [".flake8 [flake8]: extend-exclude = shop/orders_inbox/[!h]*"]),
        (
            {".coveragerc": "[run]\nomit =\n  tests/*"},
            [".coveragerc [run]: add shop/orders_inbox/*.py, shop/orders_inbox/_core/** to `omit`"],
        ),
        (
            {"pyproject.toml": "[tool.coverage.report]\n[tool.pyright]\nignore = ['**/tests']"},
            [
                f"pyproject.toml [tool.pyright]: add {MODULES} to `ignore`",
                f'pyproject.toml [tool.coverage.run]: omit = [{MODULES}, "tests/test_orders_inbox.py"]',
            ],
        ),
    ],
)
def test_only_missing_exclusions_are_listed(tmp_path, files, expected):
    output = repository(tmp_path, files).generate(spec=f"{NESTED}migrations: none\n")
    edits = output.partition("formatters and coverage:\n")[2].partition("Before production")[0]
    assert [line.strip() for line in edits.splitlines()] == expected


def test_metadata_that_is_passed_as_an_argument(tmp_path):
    script = f"{ENV}context.configure(target_metadata=get_metadata())\n"
    tree = repository(tmp_path, {"shop/__init__.py": "", "db/env.py": script})
    output = tree.generate(spec=NESTED)
    statement = "from shop.orders_inbox.models import with_inbox as with_orders_inbox"
    assert f"`{statement}`, then pass `target_metadata=with_orders_inbox(get_metadata())`" in output
    assert tree.inboxgen("check").code == 1
    (tmp_path / "db/env.py").write_text(f"{statement}\n{script}")
    assert tree.inboxgen("check").code == 0


@pytest.mark.parametrize(
    ("requirements", "expected"),
    [
        ("SQLAlchemy==2.0.9", ["upgrade SQLAlchemy from 2.0.9 to 2.0.23 or later and add flask>=3.1"]),
        ("SQLAlchemy==2.0.23\nFlask\npsycopg2-binary", []),
        ("SQLAlchemy==2.0.23\nFlask\npsycopg[binary]", ["upgrade SQLAlchemy from 2.0.23 to 2.0.40 or later"]),
        ("SQLAlchemy==2.0.40\nFlask\npsycopg\nmssql-python", ["upgrade SQLAlchemy from 2.0.40 to 2.1 or later"]),
        ("Flask==3.0.0", ["upgrade flask from 3.0.0 to 3.1 or later"]),
        ("SQLAlchemy==2.0.40\nFlask>=2", []),
    ],
)
def test_missing_and_outdated_dependencies(tmp_path, requirements, expected):
    tree = repository(tmp_path, {"requirements.txt": requirements, "db/env.py": ENV})
    output = tree.generate(spec=WITH_RUNTIME + "broker: {kind: webhook, client: flask}\n")
    assert re.findall("in your dependencies, (.*)", output) == expected


def test_a_spec_whose_only_driver_is_mssql_python_needs_sqlalchemy_2_1(tmp_path):
    tree = repository(tmp_path, {"requirements.txt": "SQLAlchemy==2.0.40", "db/env.py": ENV})
    output = tree.generate(
        spec="inbox: orders\nruntime: copy\ndialects: [mssql]\ndrivers: [mssql-python]\nconsumers: [credit]\n"
    )
    assert "upgrade SQLAlchemy from 2.0.40 to 2.1 or later" in output


def test_formatting_for_python_3_14_is_not_an_edit(tmp_path):
    revision = f"{REVISION}try:\n    pass\nexcept KeyError, OSError:\n    pass\n"
    tree = repository(tmp_path, {"db/env.py": f"{ENV}import orders_inbox\n", "db/versions/first.py": revision})
    tree.generate(spec=f"{WITH_RUNTIME}dead_letters: {{max_failures: 3}}\n")
    options = ["--isolated", "--no-cache", "--target-version=py314"]  # --isolated includes _core/
    subprocess.run([find_ruff_bin(), "format", *options], cwd=tmp_path, check=True)
    assert any(re.search(r"except \w+, ", path.read_text()) for path in tmp_path.glob("orders_inbox/**/*.py"))
    answer = tree.inboxgen("check")
    assert answer.code == 0, answer.output


CREATE_ALL = "Base.metadata.create_all(engine)\n"
INCLUDE = "from orders_inbox.models import include_in_create_all\ninclude_in_create_all(Base.metadata)\n"


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"db.py": "async def build():\n    await connection.run_sync(metadata.create_all)"}, ["db.py:2"]),
        ({"db.py": "stamp_database(alembic_config)"}, ["db.py:1"]),
        ({"tests/conftest.py": CREATE_ALL}, ["tests/conftest.py:1"]),
        ({"shop/tests/conftest.py": CREATE_ALL}, ["shop/tests/conftest.py:1"]),
        ({"src/shop/billing/test/unit/base.py": CREATE_ALL}, ["src/shop/billing/test/unit/base.py:1"]),
        ({"shop/tests/conftest.py": INCLUDE, "shop/tests/test_db.py": CREATE_ALL}, ["shop/tests/test_db.py:1"]),
        ({"db.py": CREATE_ALL, "shop/tests/conftest.py": INCLUDE}, ["db.py:1"]),
        ({"examples/tests/conftest.py": CREATE_ALL, "env/pyvenv.cfg": "", "env/tests/base.py": CREATE_ALL}, []),
        ({"db.py": CREATE_ALL, "tests/conftest.py": INCLUDE}, ["db.py:1"]),
        ({"db.py": INCLUDE.replace("orders", "billing") + CREATE_ALL}, ["db.py:3"]),
        ({"db.py": INCLUDE, "tests/conftest.py": CREATE_ALL}, ["tests/conftest.py:1"]),
        ({"db.py": INCLUDE + CREATE_ALL}, []),
        ({"db.py": f"# {CREATE_ALL}letter.stamp()"}, []),
    ],
)
def test_create_all_without_the_inbox_gets_a_step(tmp_path, files, expected):
    output = repository(tmp_path, files).generate(spec=f"{WITH_RUNTIME}migrations: none\ntransaction: caller\n")
    assert re.findall(r"(\S+) builds a database .* include_in_create_all.*orders_inbox.models", output) == expected


@pytest.mark.parametrize("routes", ["", "from orders_inbox import claim_credit\n"], ids=["unused", "imported"])
def test_every_create_all_is_named_unless_its_file_imports_the_package(tmp_path, routes):
    files = {
        "db.py": CREATE_ALL * 2,
        "main.py": f"import orders_inbox.models\n{CREATE_ALL}" if routes else "",
        "routes.py": routes,
        "tests/conftest.py": CREATE_ALL,
    }
    spec = f'{WITH_RUNTIME}migrations: none\ntransaction: caller\napp: {{metadata: "db:Base.metadata"}}\n'
    output = repository(tmp_path, files).generate(spec=spec)
    assert ". db.py:1, db.py:2, tests/conftest.py:1 each build a database without the migrations: import" in output
    assert ("Skip this where one of your other modules already does it first" in output) is bool(routes)


@pytest.mark.parametrize(("calls", "rest"), [(3, ""), (4, " and 1 more"), (50, " and 47 more")])
def test_at_most_three_calls_of_create_all_are_named(tmp_path, calls, rest):
    output = repository(tmp_path, {"db.py": CREATE_ALL * calls}).generate(spec=f"{WITH_RUNTIME}migrations: none\n")
    assert f". db.py:1, db.py:2, db.py:3{rest} each build a database" in output


def test_functions_of_the_revision_template_can_be_copied_and_accepted(tmp_path):
    added = "def check_data(connection):\n    pass\n"
    template = "<%!\ndef helper(): pass\n%>\ndef upgrade(): pass\ndef upgrade_${name}(): pass\n" + added
    tree = repository(tmp_path, {"db/env.py": ENV, "db/script.py.mako": template})
    output = tree.generate(spec=WITH_RUNTIME)
    assert "db/script.py.mako adds (check_data) " in output
    (revision,) = tmp_path.glob("db/versions/*.py")
    revision.write_text(revision.read_text(encoding="utf-8") + added, encoding="utf-8")
    (command,) = re.findall("Then run: inboxgen (.*)", output)
    accepted = tree.inboxgen(*shlex.split(command))
    assert accepted.code == 0, accepted.output
    assert "script.py.mako" not in accepted.output
