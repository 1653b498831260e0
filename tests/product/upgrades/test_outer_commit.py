"""An inbox from 0.17 may still commit inside `service_session` after `begin()`. Others may not."""

import subprocess
import sys

import pytest

from tests.support.releases import Tree, recorded
from tests.support.repositories import drop_checksum

PROGRAM = """\
from sqlalchemy import create_engine, text
from sqlalchemy.orm import sessionmaker

from orders_inbox import AtomicityError, Marker, MessageKey, claim_credit, service_session

engine = create_engine("sqlite://")
Marker.metadata.create_all(engine)
sessions = sessionmaker(engine)
with sessions.begin() as db:
    db.execute(text("CREATE TABLE payment (amount INTEGER)"))
for _ in range(2):
    try:
        with sessions.begin() as db:
            if claim_credit(db, MessageKey(message_id="evt_1")):
                with service_session(db):
                    db.execute(text("INSERT INTO payment VALUES (5)"))
                    db.commit()
    except AtomicityError:
        print("refused")
with sessions() as db:
    print(db.scalar(text("SELECT count(*) FROM payment")))
"""


def output_of_program(tree):
    return subprocess.check_output([sys.executable, "-B", "-c", PROGRAM], cwd=tree.root, text=True).split()


@pytest.mark.parametrize("name", ["standalone_caller", "caller"])
def test_only_a_new_inbox_refuses_the_commit(name, tmp_path):
    tree = Tree.copy_of(recorded("0.17", name), tmp_path)
    assert output_of_program(tree) == ["1"]
    for _ in range(2):  # The second run reads the lock file's `legacy` line.
        tree.generate(spec=f"{tree.spec}# edited\n")
        assert output_of_program(tree) == ["1"]

    (tmp_path / "new").mkdir()
    new = Tree(tmp_path / "new")
    new.generate("--init-alembic", spec=tree.spec)
    assert output_of_program(new) == ["refused", "refused", "0"]


@pytest.mark.parametrize("recorded_by_last_release", [False, True])
def test_an_inbox_that_lacked_service_session_refuses_the_commit(recorded_by_last_release, tmp_path):
    tree = Tree.copy_of(recorded("0.17", "standalone_caller_no_extras"), tmp_path)
    if recorded_by_last_release:  # 0.18 added this line to every older inbox.
        with drop_checksum(tree.root / "orders.lock").open("a") as lock:
            lock.write("legacy outer_commit\n")
        assert tree.lock.features.legacy == ("outer_commit",)
    tree.generate(spec=tree.spec.replace("extras: []", "extras: [service_session]"))
    assert output_of_program(tree) == ["refused", "refused", "0"]
