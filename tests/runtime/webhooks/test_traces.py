"""A webhook continues its sender's trace."""

from tests.runtime.webhooks.batches import SPECS
from tests.support.spans import headers_of, record_spans


def test_each_item_has_a_span_in_the_trace_of_the_request(start, monkeypatch):
    server = start(SPECS["each"] + "\ntelemetry: true\n")
    _, spans = record_spans(server.package, monkeypatch)
    server.post_batch("a", "b", **headers_of(1))
    assert [(span.context.trace_id, span.attributes["inbox.outcome"]) for span in spans()] == [(1, "processed")] * 2
