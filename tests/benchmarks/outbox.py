"""The relay on PostgreSQL: its throughput against direct publishing, and its latency, idle cost and memory.

Run: python -m tests.benchmarks.outbox
"""

from argparse import ArgumentParser
from contextlib import closing
from functools import partial
from random import Random
from statistics import median, quantiles
from time import perf_counter, sleep
from uuid import uuid4

import pika

from tests.benchmarks.figures import Ratio, print_header, print_row
from tests.benchmarks.outbox_rig import BODY, outbox_rig, peak_mebibytes
from tests.benchmarks.sources import KafkaTopic, RabbitQueue

MESSAGES = 5_000
HELD_ROWS = 50_000
BACKLOGS = (10_000, 1_000_000)
LATENCY_SAMPLES = 40
IDLE_SECONDS = 5
BASELINE = "Direct, confirmed in groups of 500"


def open_publisher(rig):
    publisher = rig.module("publisher").new_publisher(rig.source.url)
    publisher.open()
    return closing(publisher)


def new_message(rig):
    message_id = str(uuid4())
    headers = {"message_id": message_id, "id": message_id, "type": "Credited"}
    message_class = rig.module("outbox").OutgoingMessage
    return message_class(0, message_id, rig.source.name, message_id, "Credited", BODY.encode(), headers, 0)


def send_directly(rig, publisher, *, count, group_size):
    """Return the messages per second of the relay's publisher, without a database."""
    groups = [[new_message(rig) for _ in range(group_size)] for _ in range(count // group_size)]
    started = perf_counter()
    confirmed = sum(publisher.send(group).count(None) for group in groups)
    return rate(confirmed, count, started)


def send_by_relay(rig, publisher, *, count, keys, held=0):
    """Return the messages per second at which a relay empties a backlog."""
    rig.reset(held)
    rig.fill(count, keys)
    relay = rig.module("_core.outbox.relay_sync").Relay(rig.module("outbox").OUTBOX, publisher)
    with rig.engine.execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
        started = perf_counter()
        return rate(relay.drain(connection), count, started)


def rate(confirmed, expected, started):
    if confirmed != expected:
        raise RuntimeError(f"the broker confirmed {confirmed} of {expected} messages")
    return confirmed / (perf_counter() - started)


VARIANTS = {
    BASELINE: partial(send_directly, count=MESSAGES, group_size=500),
    "Direct, confirmed one by one": partial(send_directly, count=MESSAGES // 10, group_size=1),
    "Relay, distinct keys": partial(send_by_relay, count=MESSAGES, keys=MESSAGES),
    "Relay, 20 keys": partial(send_by_relay, count=MESSAGES, keys=20),
    "Relay, one key": partial(send_by_relay, count=MESSAGES // 10, keys=1),
    f"Relay, distinct keys, {HELD_ROWS:,} held rows": partial(
        send_by_relay, count=MESSAGES, keys=MESSAGES, held=HELD_ROWS
    ),
}


def measure_rates(source_class, rounds):
    """Return each variant's messages per second, one figure per round."""
    random = Random(0)
    rates = {name: [] for name in VARIANTS}
    with outbox_rig(source_class) as rig, open_publisher(rig) as publisher:
        VARIANTS[BASELINE](rig, publisher)  # warms up the broker
        for _ in range(rounds):
            for name in random.sample(list(VARIANTS), len(VARIANTS)):
                rates[name].append(VARIANTS[name](rig, publisher))
    return rates


def report_throughput(rounds):
    columns = [measure_rates(source_class, rounds) for source_class in (RabbitQueue, KafkaTopic)]
    print_header("Throughput relative to the first row", RabbitQueue.title, KafkaTopic.title)
    print_row(f"{BASELINE}, messages/s", *(f"{median(rates[BASELINE]):,.0f}" for rates in columns))
    for name in list(VARIANTS)[1:]:
        print_row(name, *(Ratio.of(rates[name], rates[BASELINE]) for rates in columns))


def measure_latencies(rig, send):
    """Return the milliseconds until a RabbitMQ consumer has each message. `send` returns the time to count from."""
    random = Random(0)
    latencies = []
    with pika.BlockingConnection(pika.URLParameters(rig.source.url)) as connection:
        channel = connection.channel()
        channel.queue_purge(rig.source.name)
        deliveries = channel.consume(rig.source.name, auto_ack=True)
        for _ in range(1 + LATENCY_SAMPLES):
            sleep(random.uniform(0, 0.2))  # to any point between two polls
            started = send()
            next(deliveries)
            latencies.append(1000 * (perf_counter() - started))
    return latencies[1:]  # The first includes subscribing.


def measure_idle_cpu(*processes):
    for process in processes:
        process.cpu_percent()
    sleep(IDLE_SECONDS)
    return ", ".join(f"{process.cpu_percent():.1f}%" for process in processes)


def report_latency():
    with outbox_rig(RabbitQueue) as rig, open_publisher(rig) as publisher:

        def send_now():
            started = perf_counter()
            publisher.send([new_message(rig)])
            return started

        def commit():
            rig.publish()
            return perf_counter()

        def print_latencies(name, latencies, idle_cpu):
            typical, slow = median(latencies), quantiles(latencies, n=20)[-1]
            print_row(name, f"{typical:.0f}, {slow:.0f}", f"{typical / median(direct):.0f}", idle_cpu)

        print_header("Sender", "Latency in ms: median, 95th percentile", "Median ratio", "Idle CPU: relay, database")
        direct = measure_latencies(rig, send_now)
        print_latencies("Direct", direct, "")
        for name, arguments, held in (
            ("Relay", (), 0),
            ("Relay, `--poll 0.02`", ("--poll", "0.02"), 0),
            (f"Relay, {HELD_ROWS:,} held rows", (), HELD_ROWS),
        ):
            rig.reset(held)
            with rig.relay(*arguments) as process:
                print_latencies(name, measure_latencies(rig, commit), measure_idle_cpu(process, rig.relay_backend()))


def report_memory():
    print_header("Backlog", "The relay's peak memory in MiB", "Ratio", "Seconds to start and send it to Kafka")
    peaks = []
    with outbox_rig(KafkaTopic) as rig:
        for backlog in BACKLOGS:
            rig.reset()
            rig.fill(backlog, keys=backlog)
            started = perf_counter()
            with rig.relay() as process:
                peaks.append(peak_mebibytes(process))
            seconds = perf_counter() - started
            print_row(f"{backlog:,}", f"{peaks[-1]:.1f}", f"{peaks[-1] / peaks[0]:.2f}", f"{seconds:.0f}")


def main():
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="for throughput (default: %(default)s)")
    parser.add_argument("--only", choices=("throughput", "latency", "memory"))
    options = parser.parse_args()

    reports = {
        "throughput": partial(report_throughput, options.rounds),
        "latency": report_latency,
        "memory": report_memory,
    }
    for name, report in reports.items():
        if options.only in (None, name):
            report()


if __name__ == "__main__":
    main()
