"""Sends each kind of Celery workflow three times, and then runs its tasks.

It is a program, so that it can run on another version of Celery. Its producer does not call `add_tasks`.
"""

import json
import sys
from importlib import import_module
from uuid import uuid4

import celery
from celery import chain, chord, group
from celery.worker.request import Request
from sqlalchemy import create_engine
from sqlalchemy.orm import sessionmaker

SENDS = 3
app = celery.Celery(broker="memory://", set_as_current=False)
finished = []


@app.task(name="other", shared=False)
def other(*args):
    finished.extend(args)


def step():
    return other.si()


def sent(workflow):
    workflow.delay()
    return workflow


def frozen(workflow):
    workflow.freeze()
    return workflow


# Each function builds a workflow around a signature of the inbox's task.
APPLIED_EACH_TIME = {
    "alone": lambda task: task,
    "callback": lambda task: step().set(link=step() | task),
    "first in a chain": lambda task: task | step(),
    "last in a chain": lambda task: step() | task,
    "only step of a chain": chain,
    "nested chain": lambda task: chain([step(), chain(step(), task)], app=app),
    "before an empty group": lambda task: chain([step(), task, group([])], app=app),
    "after a chain that was sent": lambda task: sent(step() | step()) | task,
    "group of chains": lambda task: group(step() | task, step()),
    "chain to a group": lambda task: step() | group(task, step()),
    "chain to a group of one": lambda task: step() | group([task]),
    "chain to a chord's header": lambda task: step() | chord([task, step()], step()),
    "chain to a chord's body": lambda task: step() | group(step(), step()) | task,
    "header": lambda task: chord([task, step()], other.si("callback of a chord")),
    "header as a group": lambda task: group(task, step()) | step(),
    "lazy header": lambda task: chord((member for member in (task, step())), step()),
    "chain in a header": lambda task: chord([task | step(), step()], step()),
    "body": lambda task: chord([step(), step()], task),
    "chain as a body": lambda task: chord([step(), step()], task | step()),
}
APPLIED_ONCE = {
    "id of the task": lambda task: step() | task.set(task_id="task"),
    "id of the chain": lambda task: (step() | task).set(task_id="chain"),
    "id in a header": lambda task: chord([task.set(task_id="header"), step()], step()),
    "frozen chain": lambda task: frozen(step() | task),
}


def main(package, database_url, backend_url):
    app.set_current()
    app.conf.update(
        result_backend=backend_url,
        result_backend_transport_options={"global_keyprefix": f"{uuid4()}-"},
        result_expires=600,
    )
    transport = import_module(f"{package}.transport")

    def credit(name):
        return app.signature(transport.TASK_NAMES["credit"], kwargs={"id": name}, immutable=True)

    for name, build in (APPLIED_EACH_TIME | APPLIED_ONCE).items():
        workflow = build(credit(name))
        for _ in range(SENDS):
            workflow.delay()
    with_arguments = other.s() | credit("with arguments")
    with_arguments.args = ("argument of a chain",)
    with_arguments.delay()
    unrelated = sent(credit("unrelated") | step())

    transport.add_tasks(app, sessionmaker(create_engine(database_url)))
    with app.connection() as connection, connection.SimpleQueue("celery") as queue:
        while queue.qsize():
            Request(queue.get_nowait(), app=app).execute()
    report = {"version": celery.__version__, "finished": finished, "unrelated has an id": bool(unrelated.id)}
    print(json.dumps(report))


if __name__ == "__main__":
    main(*sys.argv[1:])
