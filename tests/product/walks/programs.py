"""The program that runs on each release. It is separate so that its process does not import the generator."""

import dataclasses

from tests.product.walks.edits import BACKFILL


def outcomes(inbox, sessions, message_ids):
    """Deliver messages with a value for every key column and extra column, and return the names of the outcomes."""
    fields = {field.name: BACKFILL for field in dataclasses.fields(inbox.MessageKey)}
    keys = [inbox.MessageKey(**fields | {"message_id": message_id}) for message_id in message_ids]
    return [inbox.consume_credit(sessions, key, {}).outcome.name for key in keys]
