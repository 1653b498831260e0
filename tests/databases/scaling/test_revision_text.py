"""The revisions of a partitioned or distributed inbox stay short enough to review."""

import ast
from collections import Counter
from hashlib import sha256

import pytest

from inboxgen.changes import Migration
from inboxgen.changes.creation import create_inbox, drop_inbox
from inboxgen.dialects import DATABASES
from inboxgen.targets.revision.module import Destination, revision_file
from tests.databases.scaling.service import (
    CHANGES,
    CONSTRAINT,
    DISTRIBUTE,
    KEY,
    PARTITION,
    POSTGRESQL,
    change,
    inbox_of,
    spec,
)

pytestmark = pytest.mark.tier("local")

BY_MESSAGE = "distribute: {by: message_id}"
# Each returns the specs before and after, given the `table` option. There is no spec before a new inbox.
CASES = {
    "create": lambda layout: (None, spec(layout)),
    "from an ordinary table": lambda layout: (spec(), spec(layout)),
    "from other partitions": lambda layout: (spec(PARTITION), spec(layout)),
    "from other shards": lambda layout: (spec(BY_MESSAGE), spec(layout)),
    "remove options": lambda layout: (spec(layout), spec(layout, rest="consumers: [credit]\n")),
    "narrow": lambda layout: (spec(layout), spec(layout, KEY.replace("50", "20"))),
} | {name: lambda layout, pair=pair: [spec(layout, **side) for side in pair] for name, pair in CHANGES.items()}
PARTITION_CASES = CASES | {
    "move": lambda layout: (
        spec(layout, rest=CONSTRAINT),
        spec(f"{layout}, name: markers, schema: other, was: inbox", rest=CONSTRAINT),
    ),
}


def revisions(old, new):
    """Return the text of each revision between two specs."""
    inbox = inbox_of(new)
    if old:
        migrations = filter(None, (change(old, new).expand, change(old, new).contract))
    else:
        up, down = ({POSTGRESQL: build(inbox, POSTGRESQL)} for build in (create_inbox, drop_inbox))
        migrations = [Migration("create_inbox", "Migrate first.", up, down)]
    texts = [revision_file(inbox, migration, Destination("."), revision="b", parent="a") for migration in migrations]
    assert texts
    return texts


def partitions(count):
    return f"partition: {{by: tenant, count: {count}}}"


@pytest.mark.parametrize("name", ["orders", "orders_from_the_2_warehouses_of_the_north_region"], ids=["short", "long"])
@pytest.mark.parametrize("case", PARTITION_CASES)
def test_the_length_does_not_depend_on_the_number_of_partitions(case, name):
    def lengths(count):
        specs = (text and text.replace("orders", name) for text in PARTITION_CASES[case](partitions(count)))
        return [len(text.splitlines()) for text in revisions(*specs)]

    assert lengths(64) == lengths(2)


@pytest.mark.parametrize(
    ("layout", "case"),
    [
        *(pytest.param(partitions(64), case, id=f"partition-{case}") for case in PARTITION_CASES),
        *(pytest.param(DISTRIBUTE, case, id=f"distribute-{case}") for case in CASES),
    ],
)
def test_lines_fit_and_no_long_statement_is_repeated(layout, case):
    for text in revisions(*PARTITION_CASES[case](layout)):
        assert [line for line in text.splitlines() if len(line) > 88] == []
        assert 'execute(f"{' not in text
        calls = (node for node in ast.walk(ast.parse(text)) if isinstance(node, ast.Call))
        long_calls = Counter(ast.unparse(call) for call in calls if call.end_lineno - call.lineno > 6)
        assert [call for call, uses in long_calls.items() if uses > 1] == []


@pytest.mark.parametrize(
    ("table", "digest"),
    [(PARTITION, "69cfe762e58527c7"), (DISTRIBUTE, "93cc49e388daa33e"), (BY_MESSAGE, "99b7f24760ab7845")],
    ids=["partition", "colocate", "distribute"],
)
def test_the_statements_that_lock_files_hash_are_as_released(table, digest):
    statements = DATABASES[POSTGRESQL].apply_layout(inbox_of(spec(table)))
    assert sha256("\n".join(statements).encode()).hexdigest()[:16] == digest
