"""`probe` prescribes the migration, not a GRANT, for a missing table or column."""

import json

import pytest

from tests.databases.probe.conftest import probed
from tests.runtime.dead_letters.harness import SPEC
from tests.support.generated import generated
from tests.support.printed import run_command


@pytest.mark.tier("slow")
@pytest.mark.parametrize("on", ["sqlite", "postgresql", "mariadb", "mysql"])
def test_an_incomplete_side_table_is_reported_once(on, tmp_path):
    damages = {
        "ALTER TABLE orders_dead_letters DROP COLUMN raw_headers": "table orders_dead_letters lacks raw_headers",
        "DROP TABLE orders_dead_letters": "table orders_dead_letters is missing",
    }
    with probed(on, generated(SPEC), tmp_path) as inbox:
        for statement, found in damages.items():
            inbox.run(statement)
            (finding,) = inbox.ask().data["findings"]
            assert (finding["fault"], finding["found"], finding["mend"]) == ("schema", found, "alembic upgrade head")


@pytest.mark.tier("slow")
def test_the_printed_migration_runs_on_a_branch(tmp_path):
    def run(command):
        url = f"sqlite:///{tmp_path / 'app.sqlite'}"
        return run_command(command, cwd=tmp_path, env={"DATABASE_URL": url})

    spec = tmp_path / "orders.yaml"
    spec.write_text(
        "inbox: orders\nruntime: copy\ndialects: [sqlite]\nconsumers: [credit]\nmigrations: {branch: orders}\n"
    )
    run_command("inboxgen new orders.yaml --init-alembic", cwd=tmp_path)
    run("alembic upgrade head")
    run("alembic revision --head base --message application")
    spec.write_text(spec.read_text() + "dead_letters: {max_failures: 5}\n")
    run_command("inboxgen new orders.yaml", cwd=tmp_path)

    (finding,) = json.loads(run("! python -m orders_inbox probe --json"))["findings"]
    run(finding["mend"])
    assert run("python -m orders_inbox probe") == "no problems found\n"
    (generated_test,) = tmp_path.glob("tests/test_*.py")
    assert f"Run `{finding['mend']}`" in generated_test.read_text()
