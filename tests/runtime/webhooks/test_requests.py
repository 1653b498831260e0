"""Verification, responses and key sources of a webhook without a preset."""

import json

import pytest

from tests.runtime.webhooks.specs import ID, KEY, REQUESTS_SPEC

fastapi = pytest.importorskip("fastapi")
flask = pytest.importorskip("flask")

FORM = ID | {"content-type": "application/x-www-form-urlencoded"}


def test_only_true_admits_a_request(deploy, framework, caplog):
    site = deploy(REQUESTS_SPEC, framework)
    for verdict in (False, None, 1, "private", {"ok": True}):
        assert site.mount(verify=lambda request, verdict=verdict: verdict).post({}, ID) == 401
    assert "verify returned str, not True" in caplog.text
    assert "private" not in caplog.text
    assert site.mount(verify=lambda request: 1 / 0).post({}, ID) == 500
    assert site.is_untouched()
    assert site.mount(verify=lambda request: True).post({}, ID) == 204
    assert site.received == [{}]


def test_verify_can_respond(deploy, framework):
    module = flask if "flask" in framework else fastapi
    site = deploy(REQUESTS_SPEC, framework).mount(verify=lambda request: module.Response("challenge", 202))
    response = site.request({}, ID)
    assert (response.status_code, response.text) == (202, "challenge")
    assert site.is_untouched()


@pytest.mark.parametrize("framework", ["fastapi-async", "fastapi-sync"])
def test_async_verify_can_read_the_form(deploy, framework):
    pytest.importorskip("python_multipart")

    async def verify(request):
        return (await request.form())["signed"] == "yes"

    site = deploy(REQUESTS_SPEC, framework)
    for function in (verify, lambda request: verify(request)):
        site.mount(verify=function)
        assert [site.post(body, FORM) for body in (b"signed=no", b"signed=yes")] == [401, 204]
    assert [letter["body"] for letter in site.letters()] == [b"signed=yes"]


def test_dependency_guards_the_route_and_cannot_consume_the_body(deploy):
    pytest.importorskip("python_multipart")

    async def check(request: fastapi.Request):
        if "signed" not in await request.form():
            raise fastapi.HTTPException(403)

    site = deploy(REQUESTS_SPEC).mount(include={"dependencies": [fastapi.Depends(check)]})
    assert [site.post(body, FORM) for body in (b"a=1", b"a" * 1025, b"signed=1")] == [403, 413, 204]
    assert [letter["body"] for letter in site.letters()] == [b"signed=1"]


def test_flask_hook_cannot_consume_the_body(deploy):
    site = deploy(REQUESTS_SPEC, "flask-sync").mount()
    seen = []
    site.app.before_request(lambda: seen.append(flask.request.form["a"]))
    assert site.post(b"a=1", FORM) == 204
    assert (seen, site.letters()[0]["body"]) == (["1"], b"a=1")


def test_body_limit_is_exact(deploy, framework):
    site = deploy(REQUESTS_SPEC, framework).mount()
    assert site.post(b"{}".ljust(1025), ID) == 413
    assert site.is_untouched()
    assert site.post(b"{}".ljust(1024), ID) == 204


@pytest.mark.parametrize(("lines", "status"), [("", 413), ("limits: {body: 64MiB}", 204)])
def test_a_body_above_the_default_limit_needs_a_limit_in_the_spec(deploy, lines, status):
    site = deploy(KEY + lines).mount()
    assert site.post(b"{}".ljust(32 * 2**20 + 1), ID) == status


def test_responses_without_dead_letters(deploy):
    site = deploy(KEY).mount()
    failed = site.request({"fail": True}, ID)
    assert failed.status_code == 503
    assert int(failed.headers["retry-after"]) > 0
    assert site.post(b"{", ID) == 422


def test_openapi_has_a_tag_distinct_names_and_the_real_status(deploy):
    options = {"generate_unique_id_function": lambda route: f"{route.tags[0]}-{route.name}"}
    paths = deploy(REQUESTS_SPEC).mount(include=options).app.openapi()["paths"]
    assert [path["post"]["operationId"] for path in paths.values()] == ["orders-credit", "orders-email"]
    assert set(paths["/credit"]["post"]["responses"]) == {"204", "401", "413", "503"}


def test_former_path_is_served_only_with_verify(deploy):
    site = deploy(KEY + "consumers: {credit: {stored_as: old.credit}}", "flask-sync")
    assert site.mount().post({}, ID, path="/old.credit") == 404
    assert site.mount(verify=lambda request: True).post({}, ID, path="/old.credit") == 204


def test_dead_letter_holds_no_secret(deploy, framework):
    site = deploy(REQUESTS_SPEC, framework).mount()
    secrets = dict.fromkeys(("signature", "authorization", "cookie"), "private")
    site.post(b"{", ID | secrets | {"X-Event": "push"}, path="/credit?access_token=private")
    (letter,) = site.letters()
    assert "private" not in str(letter)
    for column in ("headers", "raw_headers"):
        assert json.loads(letter[column]).items() >= {"message_id": "m", "x-event": "push"}.items()


def test_key_is_recovered_after_the_spec_is_fixed(deploy):
    site = deploy(REQUESTS_SPEC).mount()
    site.post({}, {"event-id": "a"})
    site.post({"event_id": "b"})
    fixed = deploy(REQUESTS_SPEC.replace("message_id", "event_id")).package
    stored = [
        fixed.decoding.Delivery(row["body"], fixed.core("dead_letters.headers").stored_headers(row))
        for row in site.letters()
    ]
    assert [fixed.decoding.key_of_request(fixed.decoding.DECODER.item_of(item)).event_id for item in stored] == [
        "a",
        "b",
    ]


@pytest.mark.parametrize(("id_from", "applied"), [("header", 2), ("body", 1)])
def test_ids_that_differ_wait_for_id_from(deploy, caplog, id_from, applied):
    site = deploy(REQUESTS_SPEC).mount()
    events = [({"message_id": "endpoint_9"}, {"message-id": name}) for name in "aba"]
    assert [site.post(*event) for event in events] == [503] * 3
    assert [record.levelname for record in caplog.records if "id_from" in record.message] == ["ERROR"] * 3
    assert site.is_untouched()
    site.mount(id_from=id_from)
    assert [site.post(*event) for event in events] == [204] * 3
    assert len(site.received) == applied


def test_id_from_has_no_fallback(deploy):
    site = deploy(REQUESTS_SPEC)
    site.mount(id_from="header").post({"message_id": "a"})
    site.mount(id_from="body").post({}, ID)
    assert not site.received
    assert [letter["message_key"] for letter in site.letters()] == [None, None]


def test_id_from_by_column_and_equal_ids_in_other_spellings(deploy):
    site = deploy("key: {message_id: uuid, number: bigint, tenant: string(9)}").mount(id_from={"tenant": "header"})
    message_id = "6f1b3a52-6f0c-4f3e-9a53-0a6a4f1f3f11"
    for tenant in "aba":
        headers = {"message-id": message_id.upper(), "number": "7", "tenant": tenant}
        assert site.post({"message_id": message_id, "number": 7, "tenant": "other"}, headers) == 204
    assert len(site.received) == 2


@pytest.mark.parametrize(("id_from", "error"), [("query", "got 'query'"), ({"id": "body"}, "Use message_id")])
def test_invalid_id_from_is_rejected(deploy, id_from, error):
    with pytest.raises(ValueError, match=error):
        deploy(REQUESTS_SPEC).mount(id_from=id_from)


def test_verify_must_be_a_function(deploy):
    with pytest.raises(TypeError, match="verify must be a function"):
        deploy(REQUESTS_SPEC).mount(verify=False)


def test_success_status_replaces_only_204(deploy, framework):
    site = deploy(REQUESTS_SPEC, framework).mount(success_status=200)
    applied, duplicate, dead_letter, failed = ({}, ID), ({}, ID), (b"{", {}), ({"fail": True}, {"message-id": "f"})
    assert [site.post(*event) for event in (applied, duplicate, dead_letter, failed)] == [200, 200, 200, 503]
    assert site.received == [{}]
    assert site.mount().post({}, ID) == 204


def test_success_status_without_dead_letters_and_in_openapi(deploy):
    site = deploy(KEY).mount(success_status=200, on_get=lambda request: None)
    assert site.post(b"{", ID) == 422
    (operation,) = site.app.openapi()["paths"]["/credit"].values()
    assert operation["responses"].keys() == {"200", "401", "413", "422", "503"}
    assert "content" not in operation["responses"]["200"]


@pytest.mark.parametrize("status", ["200", 200.0, True, None, 302, 500])
def test_invalid_success_status_is_rejected(deploy, status):
    with pytest.raises(ValueError, match=f"success_status must be 200, 201, 202 or 204, got {status!r}"):
        deploy(REQUESTS_SPEC).mount(success_status=status)


def test_get_reaches_only_on_get(deploy, framework, caplog):
    site = deploy(REQUESTS_SPEC, framework)
    verified = []

    def verify(request):
        verified.append(request.method)
        return True

    assert site.mount(verify=verify).post({}, ID, method="GET") == 405
    site.mount(verify=verify, on_get=lambda request: True)
    assert site.post({}, ID, method="GET") == 401
    assert "credit: responding with 401: on_get returned no response" in caplog.text
    assert site.post({}, ID, method="HEAD") in (401, 405)  # Flask routes HEAD like GET.
    module = flask if "flask" in framework else fastapi
    site.mount(verify=verify, on_get=lambda request: module.Response(request.headers["message-id"]))
    response = site.request({}, ID, method="GET")
    assert (response.status_code, response.text) == (200, "m")
    assert site.is_untouched()
    assert (site.post({}, ID), verified) == (204, ["POST"])


def test_on_get_must_be_a_function(deploy):
    with pytest.raises(TypeError, match="on_get must be a function"):
        deploy(REQUESTS_SPEC).mount(on_get="token")


def test_placeholder_is_answered_and_stored_like_a_missing_id(deploy, framework):
    site = deploy(REQUESTS_SPEC, framework).mount()
    without_id = site.post({"amount": 0})
    assert [site.post({"amount": amount}, {"message-id": "undefined"}) for amount in (1, 2)] == [without_id] * 2
    assert (site.received, site.rows("inbox")) == ([], [])
    assert [(letter["state"], letter["message_key"]) for letter in site.letters()] == [("dead", None)] * 3
