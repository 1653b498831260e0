"""Shows a worker what librdkafka reports after a leader election, which a single broker cannot hold.

The topic has the new leader's records from the start. Until the election, those named `new` are read as `lost`.
The cluster benchmark holds a real election.
"""

import os
from enum import Enum
from pathlib import Path
from unittest.mock import Mock

from confluent_kafka import Consumer, KafkaError, KafkaException, TopicPartition

FILE_VARIABLE = "CONTRACT_ELECTION_FILE"
FIRST_LOST_OFFSET = 2


class Election(Enum):
    CLEAN = "the new leader has every record"
    REGROWN = "the client returns to the first lost offset, and finds a new record"
    IDLE = "the client returns to the first lost offset, and finds the end of the log"

    def hold(self, file):
        draft = file.with_suffix(".draft")
        draft.write_text(self.name)
        draft.rename(file)


class ElectionConsumer(Consumer):
    def __init__(self, config):
        super().__init__(config)
        self._file = Path(os.environ[FILE_VARIABLE])
        self._leader_epoch = int(self._file.exists())
        self._events = []
        self._has_coordinator = True

    def poll(self, timeout):
        if not self._leader_epoch and self._file.exists():
            self._follow(Election[self._file.read_text()])
        if self._events:
            return self._events.pop()
        record = super().poll(timeout)
        if record is None or record.error():
            return record
        if not self._leader_epoch:
            record.set_value(record.value().replace(b"new", b"lost"))
        return Mock(wraps=record, leader_epoch=Mock(return_value=self._leader_epoch))

    def commit(self, **options):
        if not self._has_coordinator:
            self._has_coordinator = True
            raise KafkaException(KafkaError(KafkaError.NOT_COORDINATOR))
        return super().commit(**options)

    def _follow(self, election):
        self._leader_epoch = 1
        self._has_coordinator = False  # it was on the failed broker, too
        for entry in self.assignment():
            if election is Election.REGROWN:
                self.seek(TopicPartition(entry.topic, entry.partition, FIRST_LOST_OFFSET))
            elif election is Election.IDLE:
                self._events.append(_end_of_log(entry.partition))


def _end_of_log(partition):
    error = KafkaError(KafkaError._PARTITION_EOF)
    return Mock(partition=lambda: partition, offset=lambda: FIRST_LOST_OFFSET, error=lambda: error)
