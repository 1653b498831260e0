"""The user-owned file that `broker.connection: own` creates."""

import runpy
from dataclasses import replace

from inboxgen.repository.lock.file import format_lock
from tests.support.releases import Tree

SPEC = """\
inbox: orders
dialects: [sqlite]
consumers: [credit]
broker: {kind: kafka, client: confluent-kafka, connection: own}
"""
CONNECTION = "orders_inbox/connection.py"


def test_the_skeleton_adds_no_settings_and_edits_are_kept(tmp_path):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=SPEC)
    path = tmp_path / CONNECTION
    assert runpy.run_path(str(path))["connection_settings"]("kafka://127.0.0.1") == {}
    edited = path.read_text().replace("return {}", 'return {"client.id": "orders"}')
    path.write_text(edited)
    tree.generate("--amend")
    assert path.read_text() == edited


def test_a_pending_skeleton_is_not_mistaken_for_an_interrupted_alembic_setup(tmp_path):
    tree = Tree(tmp_path)
    tree.generate("--init-alembic", spec=SPEC)
    (tmp_path / "alembic.ini").rename(tmp_path / "database.ini")
    (tmp_path / CONNECTION).unlink()
    interrupted = replace(tree.lock, pending=(tree.lock.entry(CONNECTION),))
    (tmp_path / "orders.lock").write_text(format_lock(interrupted))
    tree.generate(spec=SPEC + "migrations: {alembic: database.ini}\n")
    assert (tmp_path / CONNECTION).exists()
    assert not (tmp_path / "alembic.ini").exists()
