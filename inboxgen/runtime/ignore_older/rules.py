"""Implements `ignore_older`: validates the entity and the version of a message."""

import json
from datetime import UTC, datetime, timedelta
from hashlib import sha256
from typing import NamedTuple, cast

_MAX_ENTITY_LENGTH = 200
# The smallest BIGINT is reserved, so that it is older than every valid version.
NO_VERSION = -(2**63)
_MAX_VERSION = 2**63 - 1
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)


class NewVersion(NamedTuple):
    """A version to record. `outdated_from` is the lowest stored one that rejects it."""

    consumer: str
    entity: str
    version: int
    outdated_from: int


class VersionRules(NamedTuple):
    """The entities and versions that the consumers of one inbox can have."""

    entity_types: tuple[type, ...]
    composite_entities: bool = False  # whether a tuple of such values is allowed
    timestamps: bool = False  # whether a version can be a datetime
    mssql: bool = False  # whether the spec includes SQL Server
    pymssql: bool = False

    def new_version(self, consumer: str, entity: object, version: object) -> NewVersion:
        """Validate a message's values. Raise TypeError or ValueError."""
        text = self._entity_text(entity)
        if self.timestamps and isinstance(version, datetime):
            microseconds = _microseconds(version)
            # Two updates can share a timestamp, so an equal one is applied too.
            return NewVersion(consumer, text, microseconds, microseconds + 1)
        number = self._version_number(version)
        return NewVersion(consumer, text, number, number)

    def _entity_text(self, entity: object) -> str:
        """Return a string that the database cannot confuse with another entity's."""
        if self.composite_entities and isinstance(entity, tuple):
            return self._composite_text(cast("tuple[object, ...]", entity))
        if type(entity) not in self.entity_types:
            raise TypeError(
                f"the entity must be of type {self._type_names()}, not {entity!r}"
            )
        text = str(entity)
        if self.pymssql and ("\\\n" in text or "\\\r\n" in text):
            raise ValueError(
                "the entity must not contain a backslash before a line break: "
                "with pymssql, SQL Server removes both"
            )
        if self.mssql and text.endswith(" "):
            raise ValueError(
                "the entity must not end with a space: SQL Server ignores it"
            )
        # SQL Server counts UTF-16 code units.
        length = len(text.encode("utf-16-le")) // 2 if self.mssql else len(text)
        if not 0 < length <= _MAX_ENTITY_LENGTH:
            raise ValueError(
                f"the entity must have 1 to {_MAX_ENTITY_LENGTH} characters, "
                f"got {length}"
            )
        return text

    def _composite_text(self, parts: tuple[object, ...]) -> str:
        """Return the parts as a JSON array, or its digest if that is too long."""
        for part in parts:
            if type(part) not in self.entity_types:
                raise TypeError(
                    f"an entity field must be {self._type_names()}, not {part!r}"
                )
        text = json.dumps([str(part) for part in parts])
        if len(text) > _MAX_ENTITY_LENGTH:
            return sha256(text.encode()).hexdigest()
        return text

    def _version_number(self, version: object) -> int:
        if type(version) is not int:
            expected = "an int or a datetime" if self.timestamps else "of type int"
            raise TypeError(f"the version must be {expected}, not {version!r}")
        if not NO_VERSION < version <= _MAX_VERSION:
            raise ValueError(
                f"the version must be between {-_MAX_VERSION} and {_MAX_VERSION}, "
                f"got {version}"
            )
        return version

    def _type_names(self) -> str:
        return " or ".join(entity_type.__name__ for entity_type in self.entity_types)


def _microseconds(timestamp: datetime) -> int:
    if timestamp.utcoffset() is None:
        # Not the local time zone, which can differ between instances.
        timestamp = timestamp.replace(tzinfo=UTC)
    return (timestamp - _EPOCH) // timedelta(microseconds=1)
