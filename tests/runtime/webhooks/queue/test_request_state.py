"""A handler never silently lacks a tenant or a header that it would have had in the request."""

import json
import re
from collections import Counter
from contextvars import ContextVar, copy_context

import pytest
from sqlalchemy.orm import sessionmaker

from tests.runtime.webhooks import batches
from tests.runtime.webhooks.queue.queued import GITHUB, SPECS

TENANT = ContextVar("current_tenant", default=None)
REQUEST_ID = ContextVar("request_id")


def use_sessions(server, schema=None, **info):
    """Give the next request or worker these sessions."""
    engine = server.engine.execution_options(schema_translate_map={"tenant": schema}) if schema else server.engine
    server._harness.call = lambda function: function(sessionmaker(engine, info=info))


def push_with(variable, server, id):
    context = copy_context()
    context.run(variable.set, "north")
    return context.run(server.push, id)


@pytest.mark.parametrize(
    ("route", "worker", "error"),
    [
        ({"org": "north"}, {}, "the `info` entry org was north in the route, but is unset in the worker"),
        ({"org": 1}, {"org": 2}, "the `info` entry org was 1 in the route, but is 2 in the worker"),
        ({"schema": "north"}, {}, "the schema map's entry tenant was north in the route, but is unset"),
    ],
)
def test_a_request_whose_tenant_the_worker_lacks_is_a_dead_letter(queued, caplog, route, worker, error):
    server = queued(GITHUB)
    server.push("shared")
    use_sessions(server, **route)
    assert server.push("a") == 204
    use_sessions(server, **worker)
    server.work()
    assert (server.calls, server.requests) == (["shared"], [])
    (letter,) = server.letters
    assert letter.state == "dead" and error in letter.error and error in caplog.text

    rejected = server.command(f"dead-letters replay {letter.id}")
    assert rejected.code == 1 and error.partition(", but")[0] + ", but is unset here" in rejected.out
    assert server.calls == ["shared"]
    assert server.command(f"dead-letters replay {letter.id} --ignore-tenant").code == 0
    assert (server.effects, server.rows) == (Counter(["shared", "a"]), [])


@pytest.mark.parametrize("api", ["sync", "async"])
def test_a_tenant_in_a_context_variable_is_noticed(queued, api):
    server = queued(GITHUB + f"api: {api}\n")
    assert (push_with(TENANT, server, "a"), push_with(REQUEST_ID, server, "b")) == (204, 204)
    server.work()
    assert server.effects == Counter("b")
    assert "the context variable current_tenant was north" in server.letters[0].error


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize("advice", ["set it", "--ignore-tenant"])
def test_a_replay_needs_the_tenant_of_a_route_without_a_worker(start, api, advice):
    server = start(re.sub(r"api: \w+", f"api: {api}", batches.SPECS["own"]))
    server.errors = dict.fromkeys("ab", ValueError("not deployed yet"))
    in_request = copy_context()
    in_request.run(TENANT.set, "north")
    in_request.run(REQUEST_ID.set, "1")
    assert in_request.run(server.post_batch, "a", "b") == 503
    assert not any("north" in f"{row.headers} {row.raw_headers}" for row in server.rows)
    server.errors, server.calls = {}, []

    replay = "dead-letters replay --all"
    stored = len(server.rows)
    rejected = server.command(replay)
    assert "current_tenant was set in the route, but is unset here" in rejected.out + rejected.err
    assert (rejected.code, server.calls, len(server.rows)) == (1, [], stored)
    if advice == "set it":
        with_tenant = copy_context()
        with_tenant.run(TENANT.set, "north")
        assert with_tenant.run(server.command, replay).code == 0
    else:
        assert server.command(f"{replay} {advice}").code == 0
    assert (server.effects, server.rows) == (Counter("ab"), [])


def test_a_replay_accepts_the_sessions_of_the_routes_tenant(queued, monkeypatch):
    server = queued(GITHUB)
    use_sessions(server, org="north", request_id="1")
    server.push("a")
    use_sessions(server)
    server.work()
    for org, code in [("south", 1), ("north", 0)]:
        monkeypatch.setitem(globals(), "SESSIONS", sessionmaker(server.engine, info={"org": org}))
        assert server.command(f"dead-letters replay --all --sessions {__name__}:SESSIONS").code == code
    assert (server.effects, server.rows) == (Counter("a"), [])


def test_a_worker_with_the_routes_sessions_handles_the_request(queued):
    server = queued(GITHUB)
    use_sessions(server, schema="north", org=1, events=[], api_key="hunter2hunter2")
    server.push("a")
    assert "hunter2" not in server.rows[0].raw_headers + server.rows[0].headers
    server.work()
    assert (server.effects, server.rows) == (Counter("a"), [])


def test_a_sender_cannot_add_a_tenant_or_a_withheld_header(queued):
    server = queued(SPECS["own"])
    server.post_batch("a", **{"x-inbox-tenancy": '{"a": "b"}', "x-inbox-withheld": "content-type"})
    server.post_batch("a", **{"x-inbox-tenant-names": '{"g": ["tenant"]}'})
    server.work()
    assert (server.effects, server.rows) == (Counter("a"), [])


@pytest.mark.parametrize(
    ("header", "value", "is_stored"),
    [("x-shop", "north", True), ("x-shop-token", "north", False), ("x-url", "/?token=12345678", False)],
)
def test_a_decoder_cannot_miss_a_header_that_is_not_stored(queued, monkeypatch, header, value, is_stored):
    server = queued(SPECS["own"])

    def decode(body, headers):
        return [item | {"id": f"{headers.get(header)}/{item['id']}"} for item in json.loads(body)]

    monkeypatch.setattr(server.package.decoding.PARSER, "decode", decode)
    assert server.post_batch("a", **{header: value, "authorization": "Bearer hunter2hunter2"}) == 204
    server.work()
    if is_stored:
        assert (server.effects, server.rows) == (Counter(["north/a"]), [])
    else:
        assert (server.calls, [row.state for row in server.letters]) == ([], ["dead"])
        assert f"decoder.py reads the header {header}, which is not stored" in server.letters[0].error


def test_the_key_and_fields_keep_headers_that_look_like_credentials(queued):
    spec = GITHUB.replace("producer: github", "producer: {key: {message_id: header.x-event-token}}")
    spec = spec.replace("consumers: [credit]", "consumers: {credit: {handles: Paid}}")
    spec += "key: {message_id: string(100)}\nmessages: {Paid: {shop: {type: string, from: header.x-shop-token}}}\n"
    server, shops = queued(spec), []
    server._harness.set_handler("credit", lambda session, message: shops.append(message.shop))
    for id, shop in [("1", "north"), ("2", "süd"), ("1", "again")]:
        server.post({}, **{"x-event-token": id, "x-shop-token": shop})
    server.work()
    assert (shops, server.rows) == (["north", "süd"], [])


@pytest.mark.parametrize("place", ["header", "body"])
def test_a_key_column_without_a_path_is_stored(queued, place):
    server = queued(GITHUB.replace("producer: github", "key: {event_token: string(100)}"))
    for id in "aba":
        (
            server.post({"id": id, "event_token": id})
            if place == "body"
            else server.post({"id": id}, **{"event-token": id})
        )
    server.work()
    assert (server.calls, server.rows) == (["a", "b"], [])
