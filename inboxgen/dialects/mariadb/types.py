"""Column types for MariaDB: MySQL's types with NO PAD collations, in which trailing spaces are significant."""

from typing import Any

from sqlalchemy.types import TypeEngine

from inboxgen.dialects.mysql import types as mysql
from inboxgen.model import KeyType

instant = mysql.instant
identity = mysql.identity


def key_type(key: KeyType) -> TypeEngine[Any]:
    """Return the column type for `key` (https://mariadb.com/kb/en/supported-character-sets-and-collations/)."""
    return mysql.key_type(key, text="utf8mb4_nopad_bin", ascii_text="ascii_nopad_bin")
