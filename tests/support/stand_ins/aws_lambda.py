"""A model of Lambda's event source mapping, with ReportBatchItemFailures, on the SQS stand-in.

Each execution environment is a process that runs one invocation at a time, and is replaced after a crash.
"""

import json
import logging
import multiprocessing
import os
import signal
import sys
import time
from http.client import HTTPConnection
from importlib import import_module
from inspect import iscoroutinefunction
from types import SimpleNamespace
from urllib.parse import urlsplit

from sqlalchemy import create_engine
from sqlalchemy.ext.asyncio import async_sessionmaker, create_async_engine
from sqlalchemy.orm import sessionmaker

from tests.support.stand_ins.sqs import ACCOUNT

CONTEXT = SimpleNamespace(get_remaining_time_in_millis=lambda: 900_000)


def event_of(messages, queue_name):
    """Convert the messages of a ReceiveMessage response to an event."""
    return {"Records": [_record(message, queue_name) for message in messages]}


def _record(message, queue_name):
    attributes = {}
    for name, attribute in message.get("MessageAttributes", {}).items():
        attributes[name] = {field[0].lower() + field[1:]: value for field, value in attribute.items()}
        attributes[name].update(stringListValues=[], binaryListValues=[])
    return {
        "messageId": message["MessageId"],
        "receiptHandle": message["ReceiptHandle"],
        "body": message["Body"],
        "attributes": message["Attributes"],
        "messageAttributes": attributes,
        "eventSource": "aws:sqs",
        "eventSourceARN": f"arn:aws:sqs:eu-central-1:{ACCOUNT}:{queue_name}",
    }


def _load_handler(consumer, database_url):
    package = os.environ["CONTRACT_PACKAGE"]
    if iscoroutinefunction(import_module(f"{package}.deliveries").handle):
        sessions = async_sessionmaker(create_async_engine(database_url))
    else:
        sessions = sessionmaker(create_engine(database_url))
    return import_module(f"{package}.transport").sqs_handler(consumer, sessions, report_batch_item_failures=True)


def _run_environment(stopping, queue_url, consumer, database_url):
    handler = _load_handler(consumer, database_url)
    connection = HTTPConnection(urlsplit(queue_url).netloc)

    def call(operation, **request):
        body = json.dumps({"QueueUrl": queue_url, **request})
        connection.request("POST", "/", body, {"X-Amz-Target": f"AmazonSQS.{operation}"})
        return json.load(connection.getresponse())

    while not stopping.value:
        received = call("ReceiveMessage", MaxNumberOfMessages=10, WaitTimeSeconds=0.1, VisibilityTimeout=900)
        if not received:
            continue
        try:
            response = handler(event_of(received["Messages"], queue_url.rpartition("/")[2]), CONTEXT)
        except Exception as error:  # Lambda keeps the environment, and deletes nothing
            print(f"the invocation failed: {error!r}", file=sys.stderr)
            failed = {message["MessageId"] for message in received["Messages"]}
        else:
            failed = {failure["itemIdentifier"] for failure in response["batchItemFailures"]}
        for message in received["Messages"]:
            entry = {"Id": "0", "ReceiptHandle": message["ReceiptHandle"]}
            if message["MessageId"] in failed:  # Lambda would let the visibility timeout run out
                call("ChangeMessageVisibilityBatch", Entries=[{**entry, "VisibilityTimeout": 0.05}])
            else:
                call("DeleteMessageBatch", Entries=[entry])


def main():
    concurrency, *arguments = sys.argv[1:]
    logging.basicConfig(level=logging.INFO)
    processes = multiprocessing.get_context("fork")
    stopping = processes.RawValue("b", False)
    signal.signal(signal.SIGTERM, lambda *_: setattr(stopping, "value", True))
    while not stopping.value:
        for _ in range(int(concurrency) - len(processes.active_children())):
            processes.Process(target=_run_environment, args=(stopping, *arguments)).start()
        time.sleep(0.05)
    for environment in processes.active_children():
        environment.join()
