"""R605 says what changed, and its fix keeps the table's other settings."""

import re

import pytest
import yaml

from tests.support.repositories import Repository

SPEC = {"inbox": "orders", "dialects": ["postgresql"], "migrations": "none", "consumers": ["credit"]}
PARTITION = {"partition": {"by": "message_id", "count": 4}}


@pytest.mark.usefixtures("without_package")
@pytest.mark.parametrize(
    ("before", "after", "change"),
    [
        ({}, {"schema": "new"}, "from inbox in the default schema to inbox in new"),
        ({"schema": "old"}, {"name": "seen", "schema": "new"}, "from inbox in old to seen in new"),
        ({"schema": "old"}, {"name": "seen", "schema": "old"}, "from inbox to seen"),
        ({"schema": "per-tenant"}, {"name": "seen", "schema": "per-tenant"}, "from inbox to seen"),
        (PARTITION, {"name": "seen", **PARTITION}, "from inbox to seen"),
    ],
    ids=["schema", "name and schema", "name in a schema", "per tenant", "partitions"],
)
def test_following_the_fix_renames_the_table(tmp_path, before, after, change):
    def new(table):
        return Repository(tmp_path).new(yaml.safe_dump(SPEC | {"table": {"name": "inbox", **table}}))

    assert new(before).code == 0
    rejected = new(after)
    assert rejected.code == 3
    assert f"error[R605]: `table` changed {change} without" in rejected.output

    setting = re.search(r"set `(.*?)` in `table`, and keep its other settings", rejected.output)[1]
    assert new(after | yaml.safe_load(setting)).code == 0
    assert list(tmp_path.glob("golden/orders/postgresql/0002_*_rename_table.sql"))
