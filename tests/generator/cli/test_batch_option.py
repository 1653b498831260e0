"""What `new` prints about a consumer's `batch`, and where that advice leads."""

import re
import subprocess
import sys
from pathlib import Path

import pytest
import yaml

from tests.product.steps.steps import read_steps
from tests.support.printed import run_printed
from tests.support.warm_start import warm

SPEC = Path("orders.yaml")
FIRST = "dialects: [sqlite]\nkey: {message_id: string(40)}\n"
BATCH = "consumers: {credit: {batch: whole}}\n"
NOTE = "note: without `transaction: caller`, `batch` needs the runtime"
CLAIM_A_BATCH = """
from sqlalchemy import create_engine
from sqlalchemy.orm import Session
from orders_inbox import Marker, MessageKey, claim_credit_batch

engine = create_engine("sqlite://")
Marker.metadata.create_all(engine)
for names in ("aba", "bc"):
    batch = [(MessageKey(message_id=name), name) for name in names]
    with Session(engine) as session, session.begin(), claim_credit_batch(session, batch) as new:
        print(*new)
"""


@pytest.fixture(autouse=True)
def empty_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def new(inboxgen):
    def generate(text):
        SPEC.write_text(text)
        answer = inboxgen("new", SPEC.name)
        assert answer.code == 0, answer.err
        return answer

    return generate


def assert_claims_batches():
    done = subprocess.run(
        [sys.executable, "-c", CLAIM_A_BATCH], env=warm(), capture_output=True, text=True, check=False
    )
    assert done.stdout.splitlines() == ["a b", "c"], done.stderr


def generated_files():
    return {path: path.read_bytes() for path in Path().rglob("*") if path.suffix in (".py", ".sql")}


@pytest.mark.parametrize(
    "lines",
    [BATCH, "inbox: orders\nmessages: {Paid: {amount: int}}\nconsumers: {credit: {batch: each, handles: Paid}}\n"],
    ids=["whole", "each with messages"],
)
def test_the_note_leads_to_a_standalone_batch_claim(inboxgen, new, lines):
    (note,) = [line for line in new(FIRST + lines).err.splitlines() if line.startswith(NOTE)]
    assert Path("orders_inbox/runtime.py").exists()
    assert "claim_credit_batch" in run_printed(note, "inboxgen explain")

    spec = yaml.safe_load(SPEC.read_text())
    consumer = spec["consumers"]["credit"]
    for key, value in re.findall(r"`(\w+): (\w+)`", note.partition(", set ")[2]):
        (consumer if key in consumer else spec)[key] = value
    if "remove `messages` and `handles`" in note:
        del spec["messages"], consumer["handles"]

    assert NOTE not in new(yaml.safe_dump(spec)).err
    assert not Path("orders_inbox/runtime.py").exists()
    assert inboxgen("check").code == 0
    assert_claims_batches()


@pytest.mark.parametrize(
    "lines", ["runtime: copy\n", "telemetry: true\n", "transaction: caller\n", "inbox: orders\ntransaction: caller\n"]
)
def test_no_note_if_batch_is_not_what_selects_the_runtime(new, lines):
    assert NOTE not in new(FIRST + BATCH + lines).err


def test_no_note_after_the_first_run(new):
    new(f"{FIRST}inbox: orders\nconsumers: [credit]\n")
    assert NOTE not in new(f"{FIRST}inbox: orders\nconsumers: {{credit: {{batch: each}}}}\n").err


@pytest.mark.parametrize("runtime", ["none", "copy"])
def test_an_existing_inbox_gains_and_loses_only_the_batch_claim(new, runtime):
    common = f"{FIRST}inbox: orders\nruntime: {runtime}\ntransaction: caller\n"
    assert "_batch" not in new(f"{common}consumers: [credit]\n").err
    before = generated_files()

    added = new(common + BATCH)
    assert "call claim_credit_batch instead" in added.err
    assert read_steps(added.err) == []  # There is nothing to migrate.
    assert "claim_credit_batch" in run_printed(added.err, "inboxgen explain")
    assert_claims_batches()
    assert "claim_credit_batch" not in new(f"{common}{BATCH}tests: checks\n").err

    removed = new(f"{common}consumers: [credit]\n")
    assert re.search(r"loses:\n +- these names in orders_inbox: claim_credit_batch$", removed.err, re.MULTILINE)
    assert generated_files() == before
