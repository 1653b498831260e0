"""`new` prints what an outbox still needs."""

from tests.generator.repository.applications import repository

SPEC = """\
inbox: orders
runtime: copy
dialects: [postgresql]
transaction: caller
consumers: [credit]
migrations: none
"""
OUTBOX = """\
messages: {Noted: {note: text}}
outbox:
  publishes: {Noted: {to: notes}}
"""


def test_steps_of_a_new_outbox_and_of_another_broker(tmp_path):
    tree = repository(tmp_path, {"requirements.txt": "sqlalchemy\n"})
    assert "relay" not in tree.generate(spec=SPEC)

    added = tree.generate(spec=f"{SPEC}{OUTBOX}  broker: own\n")
    assert "fill in orders_inbox/sender.py" in added
    assert "run `python -m orders_inbox relay`" in added
    assert "--sessions" in added
    (migration,) = tmp_path.rglob("*add_outbox.sql")
    assert 'GRANT SELECT, UPDATE, DELETE ON "orders_outbox" TO relay_user;' in migration.read_text()

    changed = tree.generate(spec=f"{SPEC}{OUTBOX}  broker: kafka\n")
    assert "in your dependencies, add confluent-kafka>=" in changed
    assert "call publish" not in changed


def test_deployment_order_of_new_celery_tasks(tmp_path):
    tree = repository(tmp_path, {"tasks.py": "from celery import Celery\napp = Celery()\n"})
    spec = SPEC + """\
messages: {Noted: {note: text}, Billed: {note: text}, Paid: {note: text}}
outbox:
  broker: celery
  celery_app: tasks:app
  publishes:
    Paid: {to: tasks.pay}
    Noted: {to: tasks.note}
"""
    assert "every relay" not in tree.generate(spec=spec.replace(" Billed: {note: text},", ""))
    changed = tree.generate(spec=spec.replace("tasks.note", "tasks.memo") + "    Billed: {to: tasks.bill}\n")
    assert "sends tasks.bill, tasks.memo: deploy the Celery workers first, then every relay" in " ".join(
        changed.split()
    )


def test_the_relay_accepts_an_older_celery_than_a_worker(tmp_path):
    tree = repository(tmp_path, {"requirements.txt": "celery==5.5.3\n"})
    assert "in your dependencies" not in tree.generate(spec=f"{SPEC}{OUTBOX}  broker: celery\n")
