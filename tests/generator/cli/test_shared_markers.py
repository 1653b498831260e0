"""Two specs of one project do not share markers, and a pair that does can be separated without repeating a message."""

import re
import sqlite3
from contextlib import closing
from pathlib import Path

import pytest

from inboxgen.diagnostics.explain import explain
from tests.support.trees import files

SPEC = "dialects: [sqlite]\nmigrations: none\nkey: {message_id: bigint}\nconsumers: {ledger: {}}\n"
SEPARATED = SPEC.replace("{}", "{stored_as: refunds_ledger}")


@pytest.fixture
def new(tmp_path, monkeypatch, inboxgen):
    """Return a function that writes a spec and runs `new`, in a repository that has `orders.yaml`."""
    monkeypatch.chdir(tmp_path)
    Path(".git").mkdir()

    def write_and_generate(path, spec):
        Path(path).parent.mkdir(exist_ok=True)
        Path(path).write_text(f"inbox: {Path(path).stem}\n{spec}")
        return inboxgen("new", path)

    assert write_and_generate("orders.yaml", SPEC).code == 0
    return write_and_generate


def add_unnoticed(new, spec=SPEC):
    """Generate `refunds.yaml` as release 0.22 did, which did not compare it with `orders.yaml`."""
    hidden = Path("orders.lock").rename("orders.hidden")
    assert new("refunds.yaml", spec).code == 0
    hidden.rename("orders.lock")


@pytest.mark.parametrize("path", ["refunds.yaml", "specs/refunds.yaml"])
def test_a_new_pair_is_rejected(new, path):
    answer = new(path, SPEC)
    assert answer.code == 3
    assert "error[R431]: the consumer 'ledger' of orders.yaml has the same table" in answer.err
    assert not Path(path).with_suffix(".lock").exists()


def test_an_added_consumer_is_rejected(new):
    assert new("refunds.yaml", SPEC.replace("ledger", "email")).code == 0
    assert "error[R431]" in new("refunds.yaml", SPEC.replace("{ledger: {}}", "[email, ledger]")).err


@pytest.mark.parametrize(
    "spec",
    [
        SEPARATED,
        SPEC + "table: refunds_inbox\n",
        SPEC + "database_label: billing\n",
        SPEC.replace("sqlite", "postgresql"),
        SPEC.replace("{}", "{effect: natural}, email: {}"),
    ],
    ids=["stored name", "table", "label", "dialect", "no markers"],
)
def test_a_spec_with_other_markers_is_accepted(new, spec):
    assert new("refunds.yaml", spec).code == 0
    assert new("orders.yaml", f"{SPEC}# edited\n").code == 0


def test_another_project_is_not_compared(new):
    Path("billing").mkdir()
    Path("billing/pyproject.toml").touch()
    assert new("billing/refunds.yaml", SPEC).code == 0
    assert new("orders.yaml", f"{SPEC}# edited\n").code == 0


def test_an_existing_pair_is_reported_by_each_command(new, inboxgen):
    add_unnoticed(new)
    for spec in ("orders.yaml", "refunds.yaml"):
        Path(spec).write_text(Path(spec).read_text() + "# Like a new release, an edit prevents the quick check.\n")
    for command in (["new", "orders.yaml"], ["new", "refunds.yaml"], ["check"], ["regenerate"]):
        answer = inboxgen(*command)
        assert answer.code == 3
        assert "R432" in answer.out + answer.err


def test_renaming_the_shared_table_is_no_fix(new):
    add_unnoticed(new)
    assert "error[R432]" in new("refunds.yaml", SPEC + "table: {name: refunds_inbox, was: inbox}\n").err


def test_a_label_changes_only_the_lock_file(new, inboxgen, tmp_path):
    add_unnoticed(new)
    before = files(tmp_path)
    assert new("refunds.yaml", SPEC + "database_label: billing\n").code == 0
    changed = {str(path) for path, content in files(tmp_path).items() if before.get(path) != content}
    assert changed == {"refunds.yaml", "refunds.lock"}
    assert inboxgen("regenerate").code == 0
    assert "error[R432]" in new("orders.yaml", SPEC + "database_label: billing\n").err


def test_a_shared_consumer_can_get_a_new_stored_name(new, inboxgen):
    add_unnoticed(new)
    answer = new("refunds.yaml", SEPARATED)
    assert answer.code == 0
    assert "copy the markers of 'ledger' to 'refunds_ledger'" in answer.out + answer.err
    assert '"ledger"' not in Path("refunds.lock").read_text().replace('"identifier":"ledger"', "")
    assert inboxgen("regenerate").code == 0
    # The markers are no longer shared, so their name is fixed again.
    assert "error[R604]" in new("orders.yaml", SEPARATED.replace("refunds_", "orders_")).err

    [copy] = re.findall("`(INSERT .+?)`", explain("R432"))
    with closing(sqlite3.connect(":memory:")) as database:
        database.executescript(Path("golden/orders/sqlite/schema.sql").read_text())
        database.execute("INSERT INTO inbox (message_id, consumer, received_at) VALUES (1, 'ledger', '2027-01-01')")
        database.execute(copy)
        markers = database.execute("SELECT message_id, consumer FROM inbox ORDER BY id").fetchall()
    assert markers == [(1, "ledger"), (1, "refunds_ledger")]


def test_a_new_stored_name_reports_the_name_on_the_broker(new):
    broker = "retention: 90d\nbroker: {kind: kafka, client: confluent-kafka}\n"
    add_unnoticed(new, SPEC + broker)
    answer = new("refunds.yaml", SEPARATED + broker)
    assert "set `broker_name` to 'refunds-ledger'" in answer.out + answer.err
