"""Consume a Kafka topic with confluent-kafka, in one transaction for each batch."""

import json
import logging
import time
from collections import defaultdict

from confluent_kafka import Consumer, Message, TopicPartition

from payments_batch import credit_all
from settings import GROUP, RETRY_SECONDS, SOURCE, TIMEOUT_SECONDS, URL


def read_batch(consumer: Consumer) -> list[Message]:
    """Return the next records, without the errors that the client puts among them."""
    records = []
    for record in consumer.consume(500, timeout=1):
        if error := record.error():
            if error.fatal():
                raise SystemExit(error)
            logging.warning("Kafka: %s", error)
        else:
            records.append(record)
    return records


def process(records: list[Message]) -> None:
    values = [record.value() for record in records]
    # A tombstone has no event to process.
    credit_all([json.loads(value) for value in values if value is not None])


def process_each(records: list[Message]) -> tuple[list[Message], list[Message]]:
    """Return the finished records, and the rest. A failure stops only its partition."""
    done: list[Message] = []
    rest: list[Message] = []
    blocked = set()
    for record in records:
        place = record.topic(), record.partition()
        if place not in blocked:
            try:
                process([record])
            except Exception:
                logging.exception("Offset %s of %s failed", record.offset(), place)
                blocked.add(place)
        if place in blocked:
            rest.append(record)
        else:
            done.append(record)
    return done, rest


def process_batch(records: list[Message]) -> tuple[list[Message], list[Message]]:
    """Return the finished records, and the rest, after one transaction if possible."""
    try:
        process(records)
    except Exception:
        logging.exception("The batch failed, so each record is tried alone")
        return process_each(records)
    return records, []


def offsets_by_partition(records: list[Message]) -> dict[tuple[str, int], list[int]]:
    offsets = defaultdict(list)
    for record in records:
        topic, partition, offset = record.topic(), record.partition(), record.offset()
        # For the type checker: only errors lack these.
        assert topic and partition is not None and offset is not None
        offsets[topic, partition].append(offset)
    return offsets


def seek_back(consumer: Consumer, records: list[Message]) -> None:
    """Read these records again, or the next commit would acknowledge them too."""
    assigned = {(place.topic, place.partition) for place in consumer.assignment()}
    for (topic, partition), offsets in offsets_by_partition(records).items():
        # After a rebalance, a partition's new owner starts at its committed offset.
        if (topic, partition) in assigned:
            # Do not catch an error from this call. A restart reads them again.
            consumer.seek(TopicPartition(topic, partition, min(offsets)))


def acknowledge(consumer: Consumer, records: list[Message]) -> None:
    """Commit the offset that follows these records in each of their partitions."""
    next_offsets = [
        TopicPartition(topic, partition, offsets[-1] + 1)
        for (topic, partition), offsets in offsets_by_partition(records).items()
    ]
    # If this commit is lost, the inbox skips the redelivered records.
    consumer.commit(offsets=next_offsets)


def main() -> None:
    consumer = Consumer(
        {
            "bootstrap.servers": URL,
            "group.id": GROUP,
            # The default skips the records from before the group's first start.
            "auto.offset.reset": "earliest",
            # The default commits records that are still being processed.
            "enable.auto.commit": False,
            # After this time, another instance takes over from one that died.
            "session.timeout.ms": TIMEOUT_SECONDS * 1000,
        }
    )
    consumer.subscribe([SOURCE])
    while True:
        records = read_batch(consumer)
        if not records:
            continue
        done, rest = process_batch(records)
        if done:
            acknowledge(consumer, done)
        if rest:
            seek_back(consumer, rest)
            time.sleep(RETRY_SECONDS)


if __name__ == "__main__":
    main()
