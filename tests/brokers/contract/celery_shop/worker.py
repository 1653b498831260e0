"""A worker for the queue of the task `shop.mail`."""


def main():
    from tests.brokers.contract.celery_shop.app import QUEUE, app  # after the fork, which sets the environment

    options = ["--pool=solo", "--without-mingle", "--without-gossip", "--without-heartbeat"]
    app.worker_main(["worker", f"--queues={QUEUE}-mail", *options])
