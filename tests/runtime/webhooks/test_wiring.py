"""With `app`, a wiring mistake is reported before it can dead-letter an event."""

import pytest
from sqlalchemy import event

from tests.runtime.webhooks.specs import WIRING_SPEC

ID = {"message-id": "m"}


def implement_email(site, monkeypatch):
    monkeypatch.setattr(f"{site.package.name}.handlers.email.handle", getattr(site.package, "handlers.credit").handle)


def test_event_waits_for_an_unwritten_handler(deploy, framework, monkeypatch, caplog):
    site = deploy(WIRING_SPEC, framework).mount()
    assert site.post({}, ID, path="/email") == 503
    assert "still the generated skeleton" in caplog.text
    assert site.is_untouched()
    assert site.post({}, ID) == 204
    implement_email(site, monkeypatch)
    assert site.post({}, ID, path="/email") == 204
    assert site.received == [{}, {}]


@pytest.mark.parametrize("framework", ["fastapi-async", "fastapi-sync"])
def test_mistake_stops_fastapi_but_an_outage_does_not(deploy, framework, monkeypatch, caplog):
    site = deploy(WIRING_SPEC, framework).mount()
    with pytest.raises(site.package.core("claims.errors").AtomicityError, match="skeleton"):
        site.start()
    implement_email(site, monkeypatch)
    site.start()
    assert not caplog.records

    engine = site.sessions.kw["bind"]

    @event.listens_for(getattr(engine, "sync_engine", engine), "do_connect")
    def fail(dialect, *_):
        raise dialect.dbapi.OperationalError("unable to open database file")

    site.start()
    assert "skipping the startup checks" in caplog.text

    site.sessions.configure(twophase=True)
    with pytest.raises(site.package.core("claims.errors").AtomicityError, match="twophase"):
        site.start()
