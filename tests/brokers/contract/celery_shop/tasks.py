"""A task that names its own queue, and one that does not."""

from tests.brokers.contract.celery_shop.app import QUEUE, app


@app.task(name="shop.mail", queue=f"{QUEUE}-mail", bind=True, shared=False)
def mail(task, note):
    return {"note": note, "headers": task.request.headers}


@app.task(name="shop.other", shared=False)
def other(note):
    """No worker runs this."""
