"""The guide's example of a provider that reuses ids behaves as printed."""

import logging
import re
from contextlib import ExitStack

import pytest
from sqlalchemy import make_url

from tests.runtime.decoding.support import Package
from tests.support.command_line import caller
from tests.support.generated import generated
from tests.support.pages import blocks, section

sites = pytest.importorskip("tests.runtime.webhooks.sites")

TEXT = section("webhooks.md", "Detect a reused id")
((_, SPEC),) = blocks(TEXT)
OUTCOMES = dict(re.findall(r"^\| `(\{.*\})` \| `(\w+)` \|$", TEXT, re.MULTILINE))


def changes(spec):
    return (sites.replaced_handler(spec, "tracking", sites.HANDLER.format(prefix="")),)


@pytest.fixture
def send_events(tmp_path):
    """A function that takes a spec, and returns a `Site` that has received the guide's events."""
    with ExitStack() as stack:

        def send(spec):
            package = Package(spec, changes=changes(spec))
            sessions = stack.enter_context(package.sessions(tmp_path))
            site = sites.Site(package, sessions, tmp_path / "inbox.db", "tracking").mount()
            assert [site.post(body.encode(), path="/tracking") for body in OUTCOMES] == [204] * 3
            return site

        yield send


def applied(site):
    return [message.status for message in site.received]


def test_the_fingerprint_keeps_the_second_event_until_it_is_accepted(
    send_events, tmp_path, monkeypatch, capsys, caplog
):
    caplog.set_level(logging.INFO)
    site = send_events(SPEC)
    assert re.findall(r"'s1'\): (\w+):", caplog.text) == list(OUTCOMES.values())
    assert site.post(list(OUTCOMES)[-1].encode(), path="/tracking") == 204
    assert "by its id, with --accept-payload" in caplog.text
    assert applied(site) == ["shipped"]

    (letter,) = site.rows("parcels_dead_letters")
    (command,) = re.findall(r"`python -m parcels_inbox (.*?)`", TEXT)
    arguments = command.replace("ID", str(letter["id"])).split()
    url = make_url(f"sqlite:///{tmp_path}/inbox.db")
    assert caller(monkeypatch, capsys)(generated(SPEC, changes=changes(SPEC)), url, *arguments).code == 0
    assert applied(site) == ["shipped", "delivered"]


def test_the_longer_key_applies_both_events(send_events):
    (key,) = re.findall(r"`(key: .*?)`", TEXT)
    site = send_events(re.sub(r"key: .*", key, SPEC))
    assert (applied(site), site.rows("parcels_dead_letters")) == (["shipped", "delivered"], [])
