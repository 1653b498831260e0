"""A worker and a relay as a team would write them without inboxgen, each in a plain and a fixed form.

Usage: python hand_written.py PROGRAM BROKER_URL SQLITE_FILE [QUEUE]
"""

import os
import signal
import sqlite3
import sys

import pika
from pika.exceptions import UnroutableError

SCHEMA = """
CREATE TABLE inbox (message_id text PRIMARY KEY);
CREATE TABLE effects (message_id text);
CREATE TABLE outbox (position integer PRIMARY KEY, queue text, body text);
"""


def handle(database, message_id):
    if message_id == "poison":
        os.kill(os.getpid(), signal.SIGKILL)  # as the kernel does when memory runs out
    database.execute("INSERT INTO effects VALUES (?)", [message_id])


def plain_worker(channel, database, queue):
    for method, properties, _body in channel.consume(queue):
        with database:
            if database.execute(
                "INSERT INTO inbox VALUES (?) ON CONFLICT DO NOTHING", [properties.message_id]
            ).rowcount:
                handle(database, properties.message_id)
        channel.basic_ack(method.delivery_tag)


def fixed_worker(channel, database, queue):
    """Consume a quorum queue that has a delivery limit and a dead-letter exchange."""
    channel.basic_qos(prefetch_count=1)  # a crash counts against every prefetched message
    plain_worker(channel, database, queue)


def send(channel, database, position, queue, body):
    channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
    with database:
        database.execute("DELETE FROM outbox WHERE position = ?", [position])


def plain_relay(channel, database):
    channel.confirm_delivery()
    for row in database.execute("SELECT * FROM outbox ORDER BY position").fetchall():
        send(channel, database, *row)


def fixed_relay(channel, database):
    channel.confirm_delivery()
    for row in database.execute("SELECT * FROM outbox ORDER BY position").fetchall():
        try:
            send(channel, database, *row)
        except UnroutableError:
            print(f"row {row[0]} cannot be routed, and stays for the next run", file=sys.stderr)


if __name__ == "__main__":
    program, url, path, *arguments = sys.argv[1:]
    with pika.BlockingConnection(pika.URLParameters(url)) as connection:
        globals()[program](connection.channel(), sqlite3.connect(path), *arguments)
