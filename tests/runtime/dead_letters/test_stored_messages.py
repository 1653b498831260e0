"""A failed message is acknowledged only when a row holds its own content and identity."""

import json
from dataclasses import replace

import pytest
from sqlalchemy import text
from sqlalchemy.exc import TimeoutError as PoolTimeout

from inboxgen.runtime.dead_letters.headers import stored_headers
from inboxgen.runtime.dead_letters.keys import identify
from tests.runtime.dead_letters.harness import fail
from tests.runtime.dead_letters.letter_states import change_row, make_old


def test_a_corrected_message_has_its_own_row_and_count(harness):
    broken = replace(harness, body=b'{"amount": "ten"}')
    for _ in range(3):
        assert broken.record(harness.package.decoding.Undecodable("amount")).dead
    assert harness.deliver(handler=fail, redelivered=True) == "again"
    assert [(letter.body, letter.attempts) for letter in harness.letters] == [(broken.body, 3), (harness.body, 1)]
    assert harness.deliver(redelivered=True) == "PROCESSED"
    assert [letter.body for letter in harness.letters] == [broken.body]


def test_each_acknowledged_delivery_without_a_key_has_a_row(harness):
    harness = replace(harness, id="", body=harness.id.encode())
    error = harness.package.decoding.Undecodable("invalid message key")
    for name in "aba":
        assert harness.call(harness.package.record_failure, "credit", None, harness.body, {"id": name}, error).dead
    assert [json.loads(letter.headers)["id"] for letter in harness.letters] == list("aba")


def test_an_uncounted_failure_does_not_revive_an_acknowledged_row(harness):
    assert harness.record(harness.package.AtomicityError("the handler committed")).dead
    for result in (PoolTimeout(), harness.package.NotApplied()):
        harness.note()
        harness.record(result)
        (letter,) = harness.letters
        assert (letter.state, letter.error) == ("dead", "the handler committed")


def test_a_row_of_an_earlier_release_is_adopted_only_by_the_same_body(harness):
    harness.record(ValueError())
    key_only = identify("credit", harness.key.columns())
    added = dict.fromkeys(("key_columns", "raw_headers", "body_size", "retries", "fingerprint"))
    change_row(harness, harness.letters[0], identity=key_only, **added)
    assert replace(harness, body=b"other").record(ValueError()).attempts == 1
    assert harness.record(ValueError()).attempts == 2
    assert harness.letters[0].fingerprint
    assert harness.deliver(redelivered=True) == "PROCESSED"
    assert [letter.body for letter in harness.letters] == [b"other"]


def test_headers_are_stored_exactly_but_without_credentials(harness):
    kept = {"bytes": b"\xff", "text": "\\xff", "table": {"base64": [b"a", 1]}, "Idempotency-Token": "i"}
    credentials = dict.fromkeys(("Authorization", "cookie", "X-Api-Key", "x-gitlab-token"), "hidden")
    harness.call(harness.package.record_failure, "credit", harness.key, b"", kept | credentials, ValueError())
    (letter,) = harness.letters
    assert stored_headers(vars(letter)) == kept
    assert json.loads(letter.headers).keys() == kept.keys()


def test_copies_of_one_accepted_payload_are_applied_once(harness, call):
    assert harness.deliver() == "PROCESSED"
    for trace in (1, 2):
        copy = replace(harness, amount=2, body=b'{"account": "a", "amount": 2, "trace": %d}' % trace)
        assert copy.deliver() == "dead"
    ids = [str(letter.id) for letter in harness.letters]
    result = call(
        harness.package, harness.async_url or harness.engine.url, "dead-letters", "replay", *ids, "--accept-payload"
    )
    assert (result.code, harness.effects, harness.letters) == (0, 2, [])


def test_a_permanent_failure_is_not_retried(harness):
    assert harness.record(harness.package.PermanentFailure("no such mailbox")).dead
    assert harness.deliver(redelivered=True) == "dead"
    assert (harness.letter, harness.effects) == ((1, "dead", "permanent"), 0)


def test_uncounted_failures_expire_by_age_but_not_in_an_outage(harness):
    for _ in range(4):
        harness.note("mail")
        assert not harness.record(harness.package.NotApplied(), "mail").dead
    make_old(harness)
    harness.note("mail")
    assert not harness.record(PoolTimeout(), "mail").dead
    assert harness.letter == (0, "failing", "retrying")
    assert harness.record(harness.package.NotApplied(), "mail").dead
    assert harness.letter == (0, "dead", "expired")


EXCEEDED_LIMITS = {
    "postgresql time": ("SET LOCAL statement_timeout = 50", "SELECT pg_sleep(5)"),
    "postgresql temporary files": (
        "SET LOCAL work_mem = '64kB'",
        "SET LOCAL temp_file_limit = 0",
        "SELECT count(*) FROM generate_series(1, 100000)",
    ),
    "mariadb time": ("SET STATEMENT max_statement_time = 0.05 FOR SELECT 1 FROM seq_1_to_9 WHERE SLEEP(seq)",),
    "mariadb sort memory": (
        "SET STATEMENT sort_buffer_size = 1024 FOR SELECT seq FROM seq_1_to_9 ORDER BY REPEAT(seq, 500)",
    ),
}


@pytest.mark.parametrize("limit", EXCEEDED_LIMITS)
def test_exceeded_statement_limits_expire_only_after_several_retries(harness_on, limit):
    def exceed(session, message):
        for statement in EXCEEDED_LIMITS[limit]:
            session.execute(text(statement))

    harness = harness_on(limit.split()[0])
    assert harness.deliver(handler=exceed) == "again"
    make_old(harness)
    assert [harness.deliver(handler=exceed, redelivered=True) for _ in range(2)] == ["again", "dead"]
    assert harness.letter == (0, "dead", "expired")


def test_a_body_beyond_the_packet_limit_is_retried_and_never_acknowledged(harness_on):
    harness = harness_on("mariadb")
    with harness.engine.connect() as connection:
        harness.body = b"'" * (connection.scalar(text("SELECT @@max_allowed_packet")) // 2 + 1)
    failures = [harness.record(ValueError()) for _ in range(3)]
    assert [(failure.dead, failure.exhausted) for failure in failures] == [(False, False)] * 2 + [(False, True)]
    assert harness.deliver(redelivered=True) == "PROCESSED"
