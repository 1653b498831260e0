"""The Redis worker's configuration errors and supported entry formats."""

import ast
import asyncio
import json
import socket
from functools import partial

from faststream.redis import RedisBroker
from sqlalchemy import Engine, text

from tests.brokers.transport.blocking import refusal
from tests.brokers.transport.conftest import Service
from tests.brokers.transport.redis import QUICK, SPEC, URL, place
from tests.brokers.transport.scenarios import end
from tests.brokers.transport.work import package
from tests.brokers.transport.workers import wait_until
from tests.support.databases import database


def test_configuration_errors_are_reported_in_one_line() -> None:
    refused = partial(refusal, package(*QUICK, spec=SPEC))
    assert "must have the form redis://" in refused("orders", "amqp://guest:secret@localhost")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{closed.getsockname()[1]}"
        assert f"connecting to {address}" in refused("orders", f"redis://guest:secret@{address}")
    wrong = refused("orders", URL.replace("//", "//guest:secret@"))
    assert "invalid username-password" in wrong and "secret" not in wrong
    assert "decode_responses cannot read" in refused("orders", f"{URL}?decode_responses=True")
    assert refused("misspelt", URL).endswith("no stream misspelt: add a message, or give --declare")
    with place() as target:
        target.client.set(f"{target.name}:text", "", ex=9)
        assert "WRONGTYPE" in refused(f"{target.name}:text", URL)


async def publish(stream: str) -> None:
    async with RedisBroker(URL) as broker:
        await broker.publish({"id": "m"}, stream=stream, headers={"message_id": "m"})


def test_producer_entry_formats_are_decoded(engine: Engine) -> None:
    """This covers FastStream messages, plain field entries and undecodable entries."""
    with place() as target:
        service = Service(engine, target, partial(package, *QUICK, spec=SPEC))
        asyncio.run(publish(target.name))
        target.client.xadd(target.name, {"message_id": "plain", "id": "plain"})
        target.client.xadd(target.name, {b"\xff": b"\xff"})
        with service(service.package()):
            assert end(service) == (1, 1)
        assert service.effects("plain") == 1


def test_distinct_id_fields_are_distinct_keys(engine):
    envelope = json.dumps({"data": '{"id": "m"}', "headers": {"message_id": "upstream"}})
    with place() as target:
        for message_id in (b"a", b"b", b"\xfe", b"\xff"):
            target.client.xadd(target.name, {"message_id": message_id, "__data__": envelope})
        service = Service(engine, target)
        with service(package(*QUICK, spec=SPEC)):
            assert end(service) == (4, 0)


def test_forwarded_counters_in_a_json_envelope_are_not_trusted(engine):
    """Unlike an entry's fields, these headers can be integers."""
    headers = {"message_id": "m", "x-inbox-failures": 99, "x-inbox-attempts": 99}
    with place() as target:
        target.client.xadd(target.name, {"__data__": json.dumps({"data": '{"id": "m"}', "headers": headers})})
        service = Service(engine, target)
        with service(package(*QUICK, spec=SPEC)):
            assert end(service) == (1, 0)


def test_an_unparsable_entry_is_logged_and_stored(tmp_path, caplog):
    made = package(*QUICK, spec=SPEC + "dead_letters: {max_failures: 5}\n")
    fields = {b"message_id": b"m", b"image": b"confidential \xff"}
    with place() as target, database("sqlite", made, tmp_path, "wal") as engine:
        target.client.xadd(target.name, fields)
        service = Service(engine, target)
        with service(made):
            end(service)
        with engine.connect() as connection:
            body = connection.scalar(text("SELECT body FROM orders_dead_letters"))
    assert "cannot parse entry" in caplog.text and "confidential" not in caplog.text
    assert ast.literal_eval(body.decode()) == fields


def test_a_field_named_data_does_not_hide_the_others(engine):
    with place() as target:
        target.client.xadd(target.name, {"message_id": "m", "id": "m", "data": '{"id": "inner"}'})
        service = Service(engine, target)
        with service(package(*QUICK, spec=SPEC)):
            assert end(service) == (1, 0)


def test_existing_tree_keeps_the_data_field_as_the_body(engine, caplog):
    with place() as target:
        target.client.xadd(target.name, {"message_id": "m", "id": "outer", "data": '{"id": "m"}'})
        service = Service(engine, target)
        with service(package(*QUICK, spec=SPEC, legacy=("redis_data_field",))):
            assert end(service) == (1, 0)
    assert "other fields are only headers" in caplog.text


def test_trimmed_entries_are_logged(engine, caplog):
    with place() as target:
        target.send({"id": "pending"})
        ((entry_id, _),) = target.client.xrange(target.name)
        target.client.xreadgroup("orders-credit", "waiting", {target.name: ">"})
        target.send({"id": "unread"})
        target.send({"id": "m"})
        target.client.xtrim(target.name, 1, approximate=False)
        with Service(engine, target)(package(*QUICK, spec=SPEC)):
            wait_until(lambda: f"entry {entry_id.decode()} was trimmed" in caplog.text, "the log record")
    assert "1 entries were trimmed before orders-credit read them" in caplog.text


def test_an_entry_that_is_trimmed_while_it_fails_is_dead_lettered(engine):
    def trim_and_handle(handle, *arguments):
        target.client.xtrim(target.name, 0, approximate=False)
        return handle(*arguments)

    with place() as target:
        target.send({"id": "m", "fails": "always"})
        service = Service(engine, target)
        with service(package(*QUICK, spec=SPEC), around=lambda handle: partial(trim_and_handle, handle)):
            wait_until(lambda: target.client.exists(f"{target.name}:orders-credit:dead"), "a dead letter")
        assert target.dead() == ["m"]
