"""The generated verify.py for SNS. A local server stands in for the certificate endpoint."""

import sys

import pytest

from tests.runtime.webhooks.certificates import NOTIFICATION, TOPIC


def import_verify(site, monkeypatch, topic=TOPIC):
    monkeypatch.setenv("SNS_TOPIC_ARN", topic)
    sys.modules.pop(f"{site.package.name}.verify", None)
    return site.package.verify


@pytest.fixture
def site(deploy, sns, monkeypatch):
    site = deploy("producer: sns\ndead_letters: true", "flask-sync")
    module = import_verify(site, monkeypatch)
    module.ENDPOINTS[TOPIC] = sns.url
    return site.mount(verify=module.verify)


def post(site, message, message_type="Notification"):
    return site.post(message, {"x-amz-sns-message-type": message_type, "content-type": "text/plain"})


def test_signed_notification_is_applied_once(site, sns):
    sns.status = 503
    assert post(site, sns.sign()) == 500
    sns.status = 200
    messages = [sns.sign("1"), sns.sign(Subject="paid"), sns.sign() | {"Subject": None}]
    assert [post(site, message) for message in messages] == [204] * 3
    assert (site.received, sns.downloads) == ([{"name": "Zoë"}], 2)


def test_invalid_message_is_rejected(site, sns):
    valid = sns.sign()
    invalid = [b"\xff", [], NOTIFICATION, sns.sign(TopicArn=TOPIC + "2")]
    invalid += [valid | {name: value} for name in valid for value in ("other", None, [])]
    other_urls = (f"{sns.url}/?a.pem", f"http://localhost:{sns.server_port}/a-1.pem")
    invalid += [valid | {"SigningCertURL": url} for url in other_urls]
    assert {post(site, message) for message in invalid} == {401}
    assert post(site, valid, "SubscriptionConfirmation") == 401
    assert site.is_untouched()
    assert sns.downloads == 1


def test_each_listed_topic_has_the_certificates_of_its_own_region(site, sns, monkeypatch):
    other_region = TOPIC.replace("eu-west-1", "us-east-1")
    module = import_verify(site, monkeypatch, f"{other_region},{TOPIC}")
    module.ENDPOINTS.update({TOPIC: sns.url, other_region: f"{sns.url}/other"})
    site.mount(verify=module.verify)
    signed_here = sns.sign(TopicArn=other_region)
    signed_there = signed_here | {"SigningCertURL": f"{sns.url}/other/a-1.pem"}
    assert [post(site, message) for message in (sns.sign(), signed_here, signed_there)] == [204, 401, 204]


def test_confirmation_is_logged(site, sns, caplog):
    url = f"{sns.url}/?Action=ConfirmSubscription"
    message = sns.sign(Type="SubscriptionConfirmation", SubscribeURL=url, Token="t")
    assert post(site, message, "SubscriptionConfirmation") == 200
    assert url in caplog.text
    assert site.is_untouched()


def test_topic_is_checked_at_startup(site, monkeypatch):
    assert import_verify(site, monkeypatch).ENDPOINTS == {TOPIC: "https://sns.eu-west-1.amazonaws.com"}
    for topic in ("", "orders", f"{TOPIC},orders"):
        with pytest.raises(RuntimeError, match="SNS_TOPIC_ARN"):
            import_verify(site, monkeypatch, topic)
