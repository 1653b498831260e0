"""What `inboxgen new` rejects, and what the other databases get."""

import pytest

from inboxgen.diagnostics import RepositoryError, SpecError
from inboxgen.model import Dialect
from inboxgen.schema import create_statements
from inboxgen.targets.sql.scripts import golden_files
from tests.databases.scaling.service import DISTRIBUTE, KEY, PARTITION, change, inbox_of, spec
from tests.support.repositories import Repository

pytestmark = pytest.mark.tier("local")


@pytest.mark.parametrize(
    ("text", "message"),
    [
        (spec("partition: {by: received_at}"), "cannot be split by time"),
        (spec("distribute: {by: consumer}"), "must be a column of the message key"),
        (spec("partition: {by: tenant, count: 1}"), "count"),
        (spec("partition: {count: 4}"), "by"),
        (spec(f"{PARTITION}, {DISTRIBUTE}"), "cannot be combined"),
        (spec(PARTITION).replace("postgresql", "sqlite"), "no effect"),
        (spec(DISTRIBUTE.replace("effects", "a.b.c")), "another table"),
        (spec(DISTRIBUTE) + f"names: {{dedup_key: {'k' * 55}}}\n", "too long"),
    ],
    ids=lambda value: "" if "\n" in value else value,
)
def test_invalid_spec(text, message):
    with pytest.raises(SpecError) as raised:
        inbox_of(text)
    (diagnostic,) = raised.value.diagnostics
    assert message in diagnostic.what


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        (spec(PARTITION), spec(PARTITION, KEY.replace("40", "60")), "R631"),
        (spec(DISTRIBUTE), spec(DISTRIBUTE, KEY.replace("40", "30")), "R631"),
        (spec(DISTRIBUTE), spec(DISTRIBUTE + ", name: markers, was: inbox"), "R632"),
        (spec(), spec(DISTRIBUTE, KEY.replace("50", "60")), "R601"),
    ],
    ids=["widen", "narrow", "rename", "two changes"],
)
def test_rejected_change(old, new, code):
    with pytest.raises(RepositoryError) as raised:
        change(old, new)
    assert [diagnostic.code for diagnostic in raised.value.diagnostics] == [code]


@pytest.mark.parametrize(
    ("table", "fix"),
    [
        ("partition: 16", "partition: {by: COLUMN, count: 16}"),
        ("partition: {by: tenant, modulus: 4}", "by, count"),
        ("distribute: {by: tenant, colocated_with: effects}", "colocate_with"),
    ],
)
def test_the_fix_shows_the_syntax(table, fix):
    with pytest.raises(SpecError) as raised:
        inbox_of(spec(table))
    assert fix in raised.value.diagnostics[0].fix


def test_adoption_is_a_separate_step(layout, tmp_path):
    repository = Repository(tmp_path)
    wanted = spec(layout + ", was: inbox")
    answer = repository.new_from_parent(wanted, "--init-alembic")
    assert answer.code == 3 and "R631" in answer.output
    repository.follow(answer, spec("was: inbox"))
    assert repository.new(wanted).code == 0


def test_the_layout_is_removed_before_its_column_changes(tmp_path):
    repository = Repository(tmp_path)
    narrowed = KEY.replace("40", "30")
    assert repository.new(spec(PARTITION), "--init-alembic").code == 0
    answer = repository.new_from_parent(spec(PARTITION, narrowed))
    assert "R631" in answer.output
    repository.follow(answer, spec())
    for table in ("", PARTITION):
        assert repository.new(spec(table, narrowed)).code == 0


def test_other_databases_get_the_ordinary_table(layout):
    ordinary, split = (spec(table).replace("postgresql", ", ".join(Dialect)) for table in ("", layout))
    files = {file.path: file.text for file in golden_files(inbox_of(split))}
    migration = change(ordinary, split).expand
    for dialect in set(Dialect) - {Dialect.POSTGRESQL}:
        assert create_statements(inbox_of(split), dialect) == create_statements(inbox_of(ordinary), dialect)
        assert "This is an ordinary table" in files[f"golden/orders/{dialect}/schema.sql"]
        assert not migration.up[dialect].statements
