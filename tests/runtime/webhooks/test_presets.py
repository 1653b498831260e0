"""The generated verify.py and the handshakes of each preset. Providers' libraries sign where they can."""

import base64
import gzip
import json
import time

import pytest
from cryptography.hazmat.primitives.asymmetric import rsa

from tests.runtime.webhooks.verification import (
    BEARER,
    EVENT,
    NEEDS,
    OTHER_SECRET,
    PUBLIC_KEY,
    SECRET,
    import_verify,
    signed,
)
from tests.support.pages import snippets

ON_FLASK = ("shopify", "svix", "cloudevents")


@pytest.fixture
def serve(deploy, monkeypatch):
    def create(producer, lines="", secret=SECRET):
        library, variables = NEEDS[producer]
        pytest.importorskip(library)
        for variable in variables:
            monkeypatch.setenv(variable, secret)
        spec = f"producer: {producer}\ndead_letters: true\nlimits: {{items: 3, decompressed: 1KiB}}\n{lines}"
        site = deploy(spec, "flask-sync" if producer in ON_FLASK else "fastapi-async")
        return site.mount(verify=import_verify(site))

    return create


@pytest.mark.parametrize("producer", ["stripe", "github", "shopify", "slack", "standard-webhooks", "svix"])
def test_signature(serve, producer):
    site = serve(producer)
    body = EVENT.encode()
    headers = signed(producer, EVENT)
    name = next(iter(headers))
    invalid = {
        "unsigned": (body, {}),
        "changed": (body + b" ", headers),
        "binary": (b"\xff", headers),
        "other secret": (body, signed(producer, EVENT, OTHER_SECRET)),
        "empty signature": (body, headers | {name: ""}),
        "malformed signature": (body, headers | {name: "t=,v1"}),
    }
    if producer not in ON_FLASK:  # the WSGI test client sends only ASCII
        invalid["not ASCII"] = (body, headers | {name: headers[name].encode() + b"\xe9"})
    if producer not in ("github", "shopify"):
        invalid["expired"] = (body, signed(producer, EVENT, age=3600))
    assert {case: site.post(*request) for case, request in invalid.items()} == dict.fromkeys(invalid, 401)
    assert site.is_untouched()
    assert [site.post(body, headers), site.post(body, headers)] == [204, 204]
    assert len(site.received) == 1
    assert [marker["event_id"] for marker in site.rows("inbox")] == ["e"]


@pytest.mark.parametrize("producer", NEEDS)
def test_missing_verify_or_secret_is_a_startup_error(serve, monkeypatch, producer):
    site = serve(producer)
    for options in ({}, {"verify": None}, {"verify": True}):
        with pytest.raises(TypeError, match="verify"):
            site.mount(**options)
    for variable in NEEDS[producer][1]:
        monkeypatch.delenv(variable)
        with pytest.raises(RuntimeError, match=variable):
            import_verify(site)
        monkeypatch.setenv(variable, " \n")
        with pytest.raises(RuntimeError, match=variable):
            import_verify(site)
        monkeypatch.setenv(variable, SECRET)


@pytest.mark.parametrize("producer", ["stripe", "github", "shopify", "slack", "standard-webhooks", "svix"])
def test_any_listed_secret_can_sign(serve, producer):
    site = serve(producer, secret=f",{SECRET}, {OTHER_SECRET} ,")
    secrets = (SECRET, OTHER_SECRET, "whsec_" + base64.b64encode(b"not listed").decode())
    assert [site.post(EVENT.encode(), signed(producer, EVENT, secret)) for secret in secrets] == [204, 204, 401]


def test_blank_entry_is_not_a_secret(serve, monkeypatch):
    site = serve("github", secret=f"{SECRET},, ,")
    assert [site.post(EVENT.encode(), signed("github", EVENT, secret)) for secret in ("", " ")] == [401, 401]
    monkeypatch.setenv("GITHUB_WEBHOOK_SECRET", " , ")
    with pytest.raises(RuntimeError, match="GITHUB_WEBHOOK_SECRET is missing or empty"):
        import_verify(site)


@pytest.mark.parametrize("secret", [f"v1,{SECRET}", f"v1,{SECRET}|v1,{OTHER_SECRET}", "v1,", f"{SECRET},1234567"])
def test_a_comma_that_leaves_a_guessable_secret_is_a_startup_error(serve, secret):
    with pytest.raises(RuntimeError, match="WEBHOOK_SECRET, and one has fewer than 8 characters") as raised:
        serve("standard-webhooks", secret=secret)
    assert SECRET not in str(raised.value)


def test_a_public_key_is_a_startup_error(serve):
    with pytest.raises(ValueError, match="a whpk_ key is public"):
        serve("standard-webhooks", secret=f"{SECRET}, {PUBLIC_KEY}")


def test_a_single_secret_and_listed_audiences_can_be_short(serve, monkeypatch):
    assert serve("github", secret="example").post(EVENT.encode(), signed("github", EVENT, "example")) == 204
    site = serve("pubsub")
    monkeypatch.setenv("PUBSUB_AUDIENCE", "orders,mail")
    import_verify(site)
    assert site.package.verify.AUDIENCES == ["orders", "mail"]


def test_the_manuals_key_for_supabase_auth_survives_a_retry_under_a_new_id(deploy):
    lines = "\n".join(snippets("producers.md", "yaml")).splitlines()
    (producer,) = [line for line in lines if "body.metadata.uuid" in line]
    site = deploy(f"{producer}\ndead_letters: true").mount(verify=lambda request: True)
    hook = {"metadata": {"uuid": "u1", "name": "after-user-created"}, "user": {"id": "1"}}
    assert [site.post(hook, {"webhook-id": f"attempt-{number}"}) for number in range(3)] == [204] * 3
    assert (site.received, site.letters()) == ([hook], [])
    site.post({"user": {"id": "2"}}, {"webhook-id": "older-release"})
    assert (len(site.received), len(site.letters())) == (1, 1)


def test_any_listed_token_is_accepted(serve):
    site = serve("event-grid", secret="new-token,old-token,")
    tokens = ("new-token", "old-token", "", "new-token,old-token,")
    assert [site.post([], path=f"/credit?access_token={token}") for token in tokens] == [204, 204, 401, 401]


@pytest.mark.parametrize("producer", ["stripe", "slack", "standard-webhooks"])
def test_log_tells_an_old_timestamp_from_a_wrong_secret(serve, caplog, producer):
    site = serve(producer)
    assert site.post(EVENT.encode(), signed(producer, EVENT, OTHER_SECRET)) == 401
    assert "timestamp" not in caplog.text
    assert site.post(EVENT.encode(), signed(producer, EVENT, age=3600)) == 401
    assert "timestamp" in caplog.text


def test_repeated_id_header_does_not_make_a_new_event(serve):
    site = serve("standard-webhooks")
    headers = list(signed("standard-webhooks", EVENT).items())
    extra = [("webhook-id", "other")]
    assert [site.post(EVENT.encode(), sent) for sent in (headers, headers + extra, extra + headers)] == [204, 204, 401]
    assert len(site.received) == 1


def test_github_ping_with_the_published_test_vector(serve):
    site = serve("github", secret="It's a Secret to Everybody")
    signature = "sha256=757107ea0eb2509fc211221cce984b8a37570b6d7586c22c46f4379c8b043e17"
    assert site.post(b"Hello, World!", {"X-Hub-Signature-256": signature, "X-GitHub-Event": "ping"}) == 204
    assert site.is_untouched()


def test_github_ping_can_be_handled_by_a_renamed_consumer(serve):
    site = serve(
        "github", "messages: {Ping: {id: string}}\nconsumers: {credit: {stored_as: old, handles: {ping: Ping}}}"
    )
    assert site.post(EVENT.encode(), signed("github", EVENT) | {"X-GitHub-Event": "ping"}, path="/old") == 204
    assert [ping.id for ping in site.received] == ["e"]


def test_slack_challenge(serve):
    site = serve("slack")
    body = '{"type": "url_verification", "challenge": "echo"}'
    assert site.post(body.encode()) == 401
    assert site.request(body.encode(), signed("slack", body)).json() == {"challenge": "echo"}
    assert site.is_untouched()


@pytest.mark.parametrize("producer", ["standard-webhooks", "svix"])
def test_standard_webhooks_challenge(serve, producer):
    site = serve(producer, secret=f"{SECRET},{OTHER_SECRET}")
    response = site.request({}, {"webhook-challenge": "echo"})
    sender = pytest.importorskip("standardwebhooks").Webhook(SECRET)
    sender.verify_endpoint_verification_response("echo", response.headers["webhook-challenge-response"])
    assert site.is_untouched()


def test_event_grid_validation_needs_the_token(serve):
    site = serve("event-grid")
    body = [{"id": "e", "data": {"validationCode": "echo"}}]
    headers = {"aeg-event-type": "SubscriptionValidation"}
    for query in ("", "?access_token=", "?access_token=é"):
        assert site.post(body, headers, path=f"/credit{query}") == 401
    assert site.post(body, headers | {"authorization": f"Bearer {OTHER_SECRET}"}) == 401
    assert site.request(body, headers, path=f"/credit?access_token={SECRET}").json() == {"validationResponse": "echo"}
    assert site.post(b"{", headers | BEARER) == 400
    assert site.is_untouched()


def test_item_and_decompression_limits_are_exact(serve):
    site = serve("event-grid")
    events = [{"id": str(number), "data": {"number": number}} for number in range(4)]
    for encoding in ("utf-8", "utf-16"):
        assert site.post(json.dumps(events, indent=1).encode(encoding), BEARER) == 413
    allowed = json.dumps(events[:3]).encode()
    assert site.post(gzip.compress(allowed.ljust(1025)), BEARER) == 413
    assert site.is_untouched()
    assert site.post(gzip.compress(allowed.ljust(1024)), BEARER) == 204
    assert site.received == [event["data"] for event in events[:3]]


def test_cloudevents_validation_and_both_modes(serve):
    site = serve("cloudevents")
    site.mount(verify=import_verify(site), on_get=lambda request: None)  # Its route must not answer OPTIONS.
    origin = {"WebHook-Request-Origin": "sender.example"}
    assert site.post(b"", origin, method="OPTIONS") == 401
    assert site.request(b"", origin | BEARER, method="OPTIONS").headers["WebHook-Allowed-Origin"] == "sender.example"
    event = {"specversion": "1.0", "id": "order 17", "source": "shop", "data": {"cents": 5}}
    assert site.post([event] * 4, BEARER | {"content-type": "application/cloudevents-batch+json"}) == 413
    assert site.is_untouched()
    assert site.post(event, BEARER | {"content-type": "application/cloudevents+json"}) == 204
    assert site.post(event["data"], BEARER | {"ce-id": "order%2017", "ce-source": "shop"}) == 204
    assert (site.received, site.letters()) == ([{"cents": 5}], [])


def test_pubsub_token(serve, certificates):
    jwt = pytest.importorskip("google.auth.jwt")
    site = serve("pubsub", secret="first,expected,")
    site.package.verify.CERTIFICATES_URL = f"http://127.0.0.1:{certificates.server_port}/"
    now = int(time.time())
    claims = {"iss": "https://accounts.google.com", "aud": "expected", "email": "expected", "email_verified": True}
    claims |= {"iat": now - 600, "exp": now + 3000}
    body = {"message": {"messageId": "1", "data": base64.b64encode(b'{"cents": 5}').decode()}}

    def post(key=certificates.key, **changes):
        token = jwt.encode(jwt.crypt.RSASigner(key, "current"), claims | changes)
        return site.post(body, {"authorization": b"Bearer " + token})

    certificates.status = 503
    assert post() == 500
    certificates.status = 200
    statuses = [post(aud="other"), post(email="other"), post(iss="other"), post(email_verified=False)]
    statuses += [post(aud=""), post(email="")]
    statuses += [post(exp=now - 300), post(key=rsa.generate_private_key(65537, 2048))]
    statuses += [site.post(body), site.post(body, {"authorization": "Bearer a.b.c"})]
    assert statuses == [401] * 10
    assert site.is_untouched()
    assert [post(), post(aud="first", email="first")] == [204, 204]
    assert site.received == [{"cents": 5}]
    assert certificates.downloads == 2
