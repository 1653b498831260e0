"""AWS Lambda on a stand-in: a sync function on a standard queue, and an async one on a FIFO queue."""

from typing import ClassVar

from tests.brokers.contract.adapter import Feature
from tests.brokers.contract.adapters.sqs import Fifo, Standard
from tests.support.stand_ins import sqs
from tests.support.stand_ins.server import serving

RUNTIME_MODULE = "tests.support.stand_ins.aws_lambda"
_UNSUPPORTED = {
    Feature.BROKER_DEAD_LETTERS: "a response can only delete or return a message",
    Feature.REJECTED_DEAD_LETTER: "a response can only delete or return a message",
    Feature.REJECTED_SETTLEMENT: "Lambda deletes the messages",
    Feature.BROKER_CONNECTION: "Lambda connects to SQS",
    Feature.LOCK_RENEWAL: "an invocation ends before the visibility timeout",
    Feature.PREFETCH: "Lambda fetches the messages",
    Feature.PRIVILEGES: "the function calls no AWS service",
    Feature.RUN_COMMAND: "Lambda owns the process",
}


class Lambda(Standard):
    name = "lambda"
    broker: ClassVar = {"kind": "sqs", "client": "lambda"}
    unsupported: ClassVar = {**Standard.unsupported, **_UNSUPPORTED}
    constants: ClassVar = {}
    changes = ()
    preload = (RUNTIME_MODULE,)

    def server(self):
        return serving(sqs.Handler, sqs.Sqs())

    def command(self, launch):
        return RUNTIME_MODULE, [str(launch.concurrency), launch.source.queue.url, launch.consumer, launch.database_url]


class AsyncFifoLambda(Lambda):
    name = "lambda-fifo-async"
    suffix = ".fifo"
    api = "async"
    unsupported: ClassVar = {**Fifo.unsupported, **_UNSUPPORTED}


ADAPTERS = [Lambda(), AsyncFifoLambda()]
