"""Every argument has help text, because the command-line reference is generated from it."""

from argparse import _SubParsersAction

import pytest

from tests.support.command_line import command_line_of
from tests.support.generated import generated

EVERY_OPTION = """
inbox: orders
dialects: [postgresql]
consumers: {credit: {}, email: {effect: external, lease: 1m}}
broker: {kind: rabbitmq, client: pika, lock_duration: 5m}
retention: 30d
dead_letters: true
telemetry: true
seed: {table: events, page_by: [id], key: {message_id: id}, consumer: handler, time: finished_at, processed: done}
"""
# A spec cannot have both.
PER_TENANT = "table: {schema: per-tenant}\n"
OUTBOX = "messages: {Noted: {note: text}}\noutbox: {publishes: {Noted: {to: notes}}}\n"


def help_texts(parser):
    for action in parser._actions:
        if isinstance(action, _SubParsersAction):
            for command in action.choices.values():
                yield from help_texts(command)
        else:
            yield f"{parser.prog} {action.dest}", action.help


@pytest.mark.parametrize(
    ("setting", "disabled"), [(PER_TENANT, ["relay", "outbox"]), (OUTBOX, [])], ids=["per-tenant", "outbox"]
)
def test_every_argument_has_help(setting, disabled):
    command_line = command_line_of(generated(EVERY_OPTION + setting))
    assert list(command_line.disabled) == disabled
    assert [argument for argument, text in help_texts(command_line.parser()) if not text] == []
