"""A renamed consumer keeps its markers."""

import re

import pytest

from tests.support.generated import package_sources

pytestmark = pytest.mark.tier("fast")

SPEC = """
inbox: orders
runtime: none
key: {message_id: string(100)}
consumers: {billing: {stored_as: invoicing}, email: {}}
retention: 30d
"""


@pytest.mark.parametrize("api", ["sync", "async"])
@pytest.mark.parametrize("transaction", ["caller", "managed"])
def test_a_renamed_consumer_keeps_its_stored_name(api, transaction):
    sources = package_sources(f"{SPEC}dialects: [sqlite]\napi: {api}\ntransaction: {transaction}\n")
    source = sources["__init__.py"] + sources["_purge.py"]
    assert re.findall('"(billing|invoicing)"', source) == ["invoicing"] * 2  # in the claim, and in `purge`
