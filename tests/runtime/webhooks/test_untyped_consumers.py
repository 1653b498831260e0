"""A handler that takes a mapping keeps it when its consumer gets `handles`."""

from tests.support.typed_producers import EVENT

PAID, FAILED = "payment_intent.succeeded", "payment_intent.payment_failed"


def test_the_advised_spec_credits_the_payment_but_not_the_failure(deploy):
    consumers = f"{{credit: {{handles: {{{PAID}: Event}}, ignore: [{FAILED}]}}}}"
    site = deploy(f"producer: stripe\ndead_letters: true\nmessages: {{{EVENT}}}\nconsumers: {consumers}")
    site.mount(verify=lambda request: True)
    for type_ in (PAID, FAILED, "charge.refunded"):
        assert site.post({"id": type_, "type": type_, "data": {"object": {"amount": 500}}}) == 204
    assert site.received == [{"amount": 500}]
    (letter,) = site.letters()
    assert "charge.refunded" in letter["error"]
