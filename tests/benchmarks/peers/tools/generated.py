"""A package that inboxgen has generated, with or without the runtime."""

import sys
from importlib import import_module
from uuid import UUID

from tests.benchmarks.calls import PACKAGE
from tests.benchmarks.peers.tools.plain import NoInbox


class Generated(NoInbox):
    def __init__(self, setup):
        super().__init__(setup)
        sys.path.insert(0, setup.folder)
        self._inbox = import_module(PACKAGE)

    def create_tables(self):
        self._inbox.Marker.metadata.create_all(self.engine)

    def deliver(self, message):
        self._inbox.consume_credit(self.sessions, self._inbox.MessageKey(message_id=UUID(message["id"])), message)
