"""An externally stored payload is fetched for the handler, and counts as part of the message's content."""

import asyncio
import importlib
import json
from hashlib import sha256
from pathlib import Path
from types import ModuleType

import pytest

from inboxgen.runtime.inbox.fingerprints import fingerprint_of
from tests.support.generated import generated

SPEC = """
inbox: scans
dialects: [sqlite]
messages:
  Scanned: {number: string, scan: reference}
consumers:
  archive: {handles: Scanned, fingerprint: all, result: Scanned}
broker: {kind: rabbitmq, client: pika}
"""
ASYNC = SPEC.replace("broker: {kind: rabbitmq, client: pika}", "api: async")
CONTENT = b"\x00 as it was scanned"
DIGEST = sha256(CONTENT).hexdigest()


@pytest.fixture
def package(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> ModuleType:
    """Provide a package with one stored payload."""
    monkeypatch.chdir(tmp_path)
    place = tmp_path / "payloads" / "2026" / "a.tif"
    place.parent.mkdir(parents=True)
    place.write_bytes(CONTENT)
    (tmp_path / "secret").write_text("no scan")
    return generated(SPEC)


def read(package: ModuleType, scan: object) -> object:
    """Decode the reference from a delivery."""
    decoding = importlib.import_module(f"{package.__name__}.decoding")
    body = json.dumps({"number": "1", "scan": scan}).encode()
    return decoding.read_scanned(decoding.Delivery(body, {})).scan


def test_payload_is_loaded(package: ModuleType) -> None:
    payloads = importlib.import_module(f"{package.__name__}.payloads")
    for scan in ("2026/a.tif", {"location": "2026/a.tif"}, {"location": "2026/a.tif", "sha256": DIGEST.upper()}):
        assert payloads.load(read(package, scan)) == CONTENT
    changed = importlib.import_module(f"{generated(ASYNC).__name__}.payloads")
    assert asyncio.run(changed.load(package.Reference("2026/a.tif"))) == CONTENT


@pytest.mark.parametrize(
    ("reference", "error", "about"),
    [
        (("2026/b.tif",), FileNotFoundError, "b.tif"),
        (("2026/a.tif", sha256(b"another").hexdigest()), ValueError, "does not match the message's sha256"),
        (("../secret",), ValueError, "is not in payloads"),
        (("/etc/hostname",), ValueError, "is not in payloads"),
    ],
)
def test_missing_or_altered_payload_fails(
    package: ModuleType, reference: tuple[str, ...], error: type[Exception], about: str
) -> None:
    """The failure is counted and retried, because the producer may store the payload late."""
    payloads, deliveries = (
        importlib.import_module(f"{package.__name__}.{name}") for name in ("payloads", "deliveries")
    )
    with pytest.raises(error, match=about) as raised:
        payloads.load(package.Reference(*reference))
    assert deliveries.DISPATCHER.rules.action_for_error(raised.value).name == "RETRY"


@pytest.mark.parametrize(
    ("scan", "reason"),
    [
        (1, "scan is not a valid reference"),
        ({}, "scan.location is missing"),
        ({"location": 1}, "scan.location is not a valid string"),
        ({"location": "a", "sha256": 1}, "scan.sha256 is not a valid string"),
    ],
)
def test_invalid_reference_is_undecodable(package: ModuleType, scan: object, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        read(package, scan)


def test_location_and_digest_affect_the_fingerprint(package: ModuleType) -> None:
    references = [package.Reference("a"), package.Reference("b"), package.Reference("a", DIGEST)]
    assert len({fingerprint_of("f", reference) for reference in references}) == 3


def test_result_can_contain_a_reference(package: ModuleType) -> None:
    results = importlib.import_module(f"{package.__name__}.results")
    for reference in (package.Reference("a"), package.Reference("a", DIGEST)):
        scanned = package.Scanned(number="1", scan=reference)
        assert results.ScannedCodec.load(package.runtime.INBOX, results.ScannedCodec.dump(scanned)) == scanned
