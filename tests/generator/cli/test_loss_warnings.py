"""`new` warns about valid specs that can skip a message."""

import pytest

SPEC = """\
inbox: orders
dialects: [sqlite]
migrations: none
broker: {kind: sqs, client: boto3}
messages: {Stored: {size: bigint}}
"""
UNTYPED = "consumers: {index: {handles: {'*': Stored}}}\n"
S3_KEY = """\
key: {object: digest, event: string(50), at: string(50)}
producer: {preset: s3, key: {object: body.s3.object.key, event: body.eventName, at: body.eventTime}}
"""


@pytest.fixture
def warnings_of(tmp_path, inboxgen):
    def generate(lines):
        path = tmp_path / "orders.yaml"
        path.write_text(SPEC + lines)
        answer = inboxgen("new", str(path))
        assert answer.code == 0, answer.err
        return [line for line in answer.err.splitlines() if line.startswith("warning: ")]

    return generate


def test_s3_consumer_without_types(warnings_of):
    (warning,) = warnings_of(UNTYPED + "producer: s3\n")
    assert "`handles` of `index` lists no types" in warning
    assert "skipped as duplicates" in warning


@pytest.mark.parametrize(
    "lines",
    [
        pytest.param("consumers: {index: {handles: {'ObjectCreated:Put': Stored}}}\nproducer: s3\n", id="s3 types"),
        pytest.param(UNTYPED + S3_KEY, id="s3 key"),
    ],
)
def test_following_the_advice_ends_the_warning(warnings_of, lines):
    assert warnings_of(lines) == []
