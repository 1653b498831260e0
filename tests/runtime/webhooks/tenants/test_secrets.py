"""One tenant's secret never opens another's URL."""

import base64
import time

import pytest
from fastapi import HTTPException
from flask import g
from werkzeug.exceptions import NotFound

from inboxgen.model.presets import PRODUCER_PRESETS
from tests.runtime.webhooks.certificates import TOPIC
from tests.runtime.webhooks.tenants.service import SECRETS, Service, prefix, secrets_of, signed_push, spec_for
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


@pytest.fixture
def service(start, framework):
    return Service(start, spec_for(framework, worker=True))


def test_an_unknown_tenant_is_rejected_like_another_tenants_secret(service):
    request = signed_push("1", SECRETS["acme"])
    responses = [service.request(*request, path=f"/hooks/{name}/credit") for name in ("zeta", "nobody", "ACME")]
    assert [response.status_code for response in responses] == [401] * 3
    assert len({(response.content, tuple(response.headers.items())) for response in responses}) == 1
    assert service.is_untouched()


def test_flask_may_move_the_urls_tenant_to_g(start):
    service = Service(start, spec_for("flask-sync", worker=True))

    @service.app.url_value_preprocessor
    def remember_tenant(endpoint, values):
        g.tenant = values.pop("tenant")

    assert (service.push("acme", "1"), service.push("zeta", "2", SECRETS["acme"])) == (204, 401)
    assert service.effects() == ["acme 1"]


def test_a_name_with_nul_is_unknown_without_a_lookup(service):
    service.mount(secrets_of=lambda tenant: 1 / 0)
    assert service.push("acme%00", "1", SECRETS["acme"]) == 401


def test_the_log_names_the_tenant_of_a_wrong_signature(service, caplog):
    assert service.push("zeta", "1", SECRETS["acme"]) == 401
    assert "credit (tenant=zeta): responding with 401" in caplog.text


def test_an_empty_secret_never_verifies(service):
    for found in (None, "", " ", [], [""], [None, " "], ("", "x" * 8)):
        service.mount(secrets_of=lambda tenant, found=found: found)
        assert [service.push("acme", "1", secret) for secret in ("", " ")] == [401, 401]
    service.mount(secrets_of=lambda tenant: "", verify=lambda request, secrets: True)
    assert service.push("acme", "1") == 401
    assert service.is_untouched()


def test_a_string_is_one_secret_and_a_list_allows_rotation(service):
    assert service.push("acme", "1", SECRETS["acme"][0]) == 401
    service.mount(secrets_of=lambda tenant: ["new-secret", None, SECRETS[tenant]])
    assert [service.push("acme", "1", secret) for secret in ("new-secret", None, "other")] == [204, 204, 401]


def test_whitespace_around_a_secret_is_optional(service):
    service.mount(secrets_of=lambda tenant: " padded-secret\n")
    sent = ("padded-secret", " padded-secret\n", "padded")
    assert [service.push("acme", "1", secret) for secret in sent] == [204, 204, 401]


@pytest.mark.parametrize("framework", ["fastapi-async", "fastapi-sync"])
def test_the_lookup_can_be_async(service):
    async def lookup(tenant):
        return secrets_of(tenant)

    service.mount(secrets_of=lookup)
    assert [service.push("acme", "1", secret) for secret in SECRETS.values()] == [204, 401]


def test_a_failed_lookup_gets_503(service, caplog):
    for result in (OSError("down"), HTTPException(404), NotFound(), b"first-secret", SECRETS, [("first-secret",)]):

        def lookup(tenant, result=result):
            if isinstance(result, Exception):
                raise result
            return result

        assert service.mount(secrets_of=lookup).push("acme", "1") == 503
    assert "secrets_of failed for tenant=acme: OSError: down" in caplog.text
    assert "first-secret" not in caplog.text
    assert service.is_untouched()


def test_the_routes_do_not_start_without_the_lookup(service):
    with pytest.raises(TypeError, match="secrets_of"):
        service.package.transport.webhooks(service.sessions, verify=import_verify(service))
    for lookup in (None, SECRETS, "first-secret", lambda: "first-secret", lambda shop: "first-secret"):
        with pytest.raises(TypeError, match=r"secrets_of must be a function `secrets_of\(tenant\)`"):
            service.mount(secrets_of=lookup)


def test_the_routes_do_not_start_with_a_verify_for_the_other_kind_of_spec(service, deploy, framework, monkeypatch):
    monkeypatch.setenv("GITHUB_WEBHOOK_SECRET", ",".join(SECRETS.values()))
    plain = deploy("producer: github", framework)
    for verify in (import_verify(plain), lambda *arguments, **options: True, lambda request, key="a": True):
        with pytest.raises(TypeError, match=r"`verify\(request, secrets\)`.* delete verify\.py"):
            service.mount(verify=verify)
    with pytest.raises(TypeError, match="the spec reads no tenant from the URL"):
        plain.mount(verify=import_verify(service))


def test_a_spec_without_a_preset_needs_both_functions(deploy):
    site = deploy(
        "key: {tenant: string(50), event_id: string(50)}\nproducer: {key: {tenant: property.tenant, event_id: body.id}}"
    )
    with pytest.raises(TypeError, match=r"`verify\(request, secrets\)`"):
        site.mount(verify=None, secrets_of=secrets_of)


def site_for(deploy, preset, secrets):
    """Mount a preset's routes, with the two `secrets` for acme and zeta."""
    key = f"{{tenant: property.tenant, event_id: {PRODUCER_PRESETS[preset].key['event_id'].path}}}"
    site = deploy(f"key: {{tenant: string(50), event_id: string(99)}}\nproducer: {{preset: {preset}, key: {key}}}")
    known = dict(zip(SECRETS, secrets, strict=True))
    return site.mount(verify=import_verify(site), secrets_of=lambda tenant: known[tenant], include=prefix("fastapi"))


def assert_opens_only_acmes_url(site, body, headers):
    assert site.post(body, headers, path="/hooks/zeta/credit") == 401
    assert site.rows("inbox") == []
    assert site.post(body, headers, path="/hooks/acme/credit") == 204
    assert [marker["tenant"] for marker in site.rows("inbox")] == ["acme"]


@pytest.mark.parametrize("preset", ["stripe", "shopify", "slack", "svix"])
def test_each_presets_signature(deploy, monkeypatch, preset):
    library, variables = NEEDS[preset]
    pytest.importorskip(library)
    monkeypatch.setenv(variables[0], SECRET)  # A secret that is left in the environment opens nothing.
    monkeypatch.setenv("SHOPIFY_API_KEY", "client")
    site = site_for(deploy, preset, [SECRET, OTHER_SECRET])
    assert_opens_only_acmes_url(site, EVENT.encode(), signed(preset, EVENT))


@pytest.mark.parametrize("malformed", ["whsec_", "whsec_abcde", "whsec_é", PUBLIC_KEY])
def test_a_malformed_secret_does_not_hide_the_next(deploy, caplog, malformed):
    pytest.importorskip("standardwebhooks")
    site = site_for(deploy, "svix", [[malformed, SECRET], malformed])
    assert_opens_only_acmes_url(site, EVENT.encode(), signed("svix", EVENT))
    assert "secrets_of returned an unusable secret" in caplog.text
    assert malformed not in caplog.text.replace("whsec_ secret", "")
    challenge = {"webhook-challenge": "a"}
    assert [site.post(b"", challenge, path=f"/hooks/{name}/credit") for name in SECRETS] == [204, 401]


def test_a_public_key_signs_nothing(deploy):
    pytest.importorskip("standardwebhooks")
    site = site_for(deploy, "svix", [PUBLIC_KEY, SECRET])
    assert site.post(EVENT.encode(), signed("svix", EVENT, PUBLIC_KEY), path="/hooks/acme/credit") == 401


def test_a_token(deploy):
    site = site_for(deploy, "eventbridge", [SECRET, OTHER_SECRET])
    assert_opens_only_acmes_url(site, {"id": "e", "detail-type": "t", "detail": {}}, BEARER)


def test_an_sns_topic(deploy, sns, monkeypatch):
    site = site_for(deploy, "sns", [TOPIC, TOPIC + "2"])
    monkeypatch.setattr(site.package.verify, "_endpoint_of", lambda topic: sns.url)
    assert_opens_only_acmes_url(site, sns.sign(), {"x-amz-sns-message-type": "Notification"})


def test_a_pubsub_service_account(deploy, certificates, monkeypatch):
    jwt = pytest.importorskip("google.auth.jwt")
    monkeypatch.setenv("PUBSUB_AUDIENCE", "orders")
    site = site_for(deploy, "pubsub", ["acme@example.com", "zeta@example.com"])
    site.package.verify.CERTIFICATES_URL = f"http://127.0.0.1:{certificates.server_port}/"
    certificates.status, now = 200, int(time.time())
    claims = {"iss": "accounts.google.com", "aud": "orders", "iat": now, "exp": now + 600}
    claims |= {"email": "acme@example.com", "email_verified": True}
    token = jwt.encode(jwt.crypt.RSASigner(certificates.key, "current"), claims)
    body = {"message": {"messageId": "1", "data": base64.b64encode(b"{}").decode()}}
    assert_opens_only_acmes_url(site, body, {"authorization": b"Bearer " + token})
