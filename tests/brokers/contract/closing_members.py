"""Close Kafka members whose assignment has arrived since their last poll.

This is a program because a client that hangs there holds the GIL, and would stop the whole test process.
Usage: python -m tests.brokers.contract.closing_members PACKAGE_FOLDER TOPIC URL COUNT
"""

import sys
from contextlib import closing
from importlib import import_module
from pathlib import Path
from time import sleep

JOIN_SECONDS = 0.03  # a static member gets its former assignment without a rebalance


def main(folder, topic, url, count):
    package = Path(folder)
    sys.path.insert(0, str(package.parent))

    def module(name):
        return import_module(f"{package.name}.{name}")

    subscription = module("_core.worker.protocol").Subscription(module("worker").WORKER, "credit", topic, url)
    receiver_class = module("_core.brokers.kafka.receiver_sync").KafkaReceiver
    for _ in range(int(count)):
        with closing(receiver_class(module("transport").SETTINGS, subscription)) as receiver:
            receiver.open()
            receiver.receive(0, 0)
            sleep(JOIN_SECONDS)
        print("closed", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
