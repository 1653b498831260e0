"""Every command runs in the caller's process, with standard streams that are not files."""

import io
import json
from contextlib import redirect_stderr, redirect_stdout
from importlib import import_module
from uuid import UUID

import pytest
import sqlalchemy as sa
from sqlalchemy.orm import sessionmaker

from inboxgen.runtime.cli.output import print_result, write_now
from inboxgen.runtime.support.command_results import CommandResult
from tests.support.command_line import command_line_of
from tests.support.databases import database
from tests.support.generated import generated
from tests.support.streams import TEXT_STREAMS, ClosedStream

SPEC = """
inbox: orders
dialects: [sqlite]
messages: {Noted: {note: text}}
consumers: {credit: {}, email: {effect: external, lease: 1m}}
broker: {kind: rabbitmq, client: pika, lock_duration: 5m}
retention: 30d
telemetry: true
dead_letters: {max_failures: 1}
outbox: {publishes: {Noted: {to: notes}}}
seed: {table: events, page_by: [id], key: {message_id: id}, consumer: handler, time: finished_at, processed: done}
"""
ID = str(UUID(int=1))
BODY = '{"note": "5 €"}'
# The arguments of each command, with its exit code and a part of its output.
COMMANDS = {
    "--help": (0, "usage:"),
    "run credit --broker unused": (0, "stopped"),
    "relay --broker amqp://127.0.0.1": (0, "stopped"),
    "outbox status": (0, "notes"),
    "outbox status --prometheus": (0, "# TYPE"),
    f"outbox drop {ID}": (0, "ropped"),
    f"decode - --property message_id={ID}": (0, ID),
    f"why {ID}": (1, "dead"),
    "unfinished": (1, ID),
    "stats": (0, "0 markers"),
    "stats --prometheus": (0, "# TYPE"),
    "purge": (0, "0"),
    "dead-letters summary": (0, "ValueError"),
    "dead-letters list": (0, ID),
    "dead-letters show 1 --body": (0, "note"),
    "dead-letters show 1 --raw": (0, BODY),
    "dead-letters replay 1": (1, "NotImplementedError"),
    "dead-letters drop 1": (0, "ropped"),
    "dead-letters check": (1, "1 dead letter"),
    "probe": (0, "no problems"),
    "sweep": (0, "0"),
    f"park {ID} --reason review": (1, "Nothing was changed"),
    f"release {ID} --reason review": (1, "Nothing was changed"),
    "seed": (0, "1 copied"),
}


@pytest.fixture
def main(tmp_path, monkeypatch):
    """Provide the command line's entry point, on a database with a dead letter, an unsent message and a row to seed."""
    package = generated(SPEC)
    commands = command_line_of(package).commands
    # These commands end where they would connect to the broker, and leave this process's loggers alone.
    for name, method in (("run", "_serve_until_signal"), ("relay", "_relay_until_signal")):
        monkeypatch.setattr(type(commands[name]), method, lambda *_: None)
        for function in ("configure_logging", "forward_client_errors"):
            monkeypatch.setattr(f"{type(commands[name]).run.__module__}.{function}", lambda *_: None)
    with database("sqlite", package, tmp_path) as engine:
        sessions = sessionmaker(engine)
        key = package.MessageKey(message_id=UUID(ID))
        package.record_failure(sessions, "credit", key, BODY.encode(), {}, ValueError("failed"))
        with sessions.begin() as session:
            package.publish(session, package.messages.Noted(note="unsent"), message_id=UUID(ID))
            session.execute(sa.text("CREATE TABLE events (id text PRIMARY KEY, handler, finished_at, done)"))
            session.execute(sa.text(f"INSERT INTO events VALUES ('{UUID(int=2)}', 'credit', CURRENT_TIMESTAMP, 1)"))
        monkeypatch.setenv("DATABASE_URL", str(engine.url))
        monkeypatch.setattr("sys.stdin", io.StringIO(BODY))

        def run(arguments, stream):
            if "--broker" in arguments:
                pytest.importorskip("pika")
            monkeypatch.setattr("sys.argv", ["orders", *arguments.split()])
            with redirect_stdout(stream()) as output, redirect_stderr(stream()) as errors:
                try:
                    code = import_module(f"{package.__name__}.__main__").main()
                except SystemExit as end:
                    code = end.code
            return code, output.getvalue(), errors.getvalue()

        yield run


def test_every_command_has_a_case():
    command_line = command_line_of(generated(SPEC))
    assert {arguments.split()[0] for arguments in COMMANDS} == {"--help", *command_line.commands}
    assert not command_line.disabled


@pytest.mark.parametrize("stream", TEXT_STREAMS)
@pytest.mark.parametrize("arguments", COMMANDS)
@pytest.mark.combine("arguments", "stream")
def test_a_command_prints_text(main, arguments, stream):
    expected_code, text = COMMANDS[arguments]
    code, output, errors = main(arguments, stream)
    assert code == expected_code, errors
    assert text in output


@pytest.mark.parametrize("arguments", [line for line in COMMANDS if line != "--help" and "--prometheus" not in line])
def test_a_command_prints_json(main, arguments):
    code, output, errors = main(f"{arguments} --json", io.StringIO)
    assert code == COMMANDS[arguments][0], errors
    assert isinstance(json.loads(output), dict | list)


def test_bytes_that_are_not_utf8_can_be_recovered_from_the_text():
    body = b"\xff\r\n\xe2\x82\xac"
    with redirect_stdout(io.StringIO()) as output:
        print_result(CommandResult([], "", raw=body), as_json=False)
    assert output.getvalue().encode(errors="surrogateescape") == body


def test_a_closed_stream_needs_no_file_descriptor():
    stream = ClosedStream()
    write_now(stream, "text")
    assert stream.rejected == ["text"]
