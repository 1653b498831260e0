"""Keys and entities that a database would confuse with others are rejected."""

import pytest

from inboxgen.runtime.claims.keys import KeyChecks
from inboxgen.runtime.ignore_older.rules import VersionRules


def test_a_trailing_space_is_rejected_only_where_it_is_ignored():
    KeyChecks().string("id", "a ", 10)
    checks = KeyChecks(ignores_trailing_spaces="MySQL")
    checks.ascii("id", " a b", 10)
    with pytest.raises(ValueError, match=r"id must not end with a space, got 'a '. MySQL ignores"):
        checks.ascii("id", "a ", 10)


def test_a_trailing_zero_byte_is_rejected_only_on_sql_server():
    KeyChecks().varying_bytes("id", b"a\0", 10)
    checks = KeyChecks(sql_server=True)
    checks.varying_bytes("id", b"\0a", 10)
    with pytest.raises(ValueError, match="id must not end with a zero byte"):
        checks.varying_bytes("id", b"a\0", 10)


def test_an_entity_with_a_trailing_space_is_rejected_only_on_sql_server():
    assert VersionRules((str,)).new_version("credit", "a ", 1).entity == "a "
    with pytest.raises(ValueError, match="must not end with a space"):
        VersionRules((str,), mssql=True).new_version("credit", "a ", 1)


@pytest.mark.parametrize("part", [None, True, 1.0])
def test_each_field_of_a_composite_entity_has_an_allowed_type(part):
    with pytest.raises(TypeError, match=f"an entity field must be str or int, not {part}"):
        VersionRules((str, int), composite_entities=True).new_version("credit", ("a", part), 1)
