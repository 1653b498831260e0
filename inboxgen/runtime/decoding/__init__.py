"""Decodes a delivery into keys and messages. Nothing here does any I/O.

A `Format` splits a `Delivery` into `Item`s, one for each message. An item gives the
`Value` at which each path of the spec starts, and `field_types` converts those values.
The generated `decoding` module joins these parts in a `Decoder` for the layers above.
"""

from typing import Any


class Undecodable(ValueError):
    """The message is malformed. Retrying cannot help, so dead-letter it."""

    path = ""  # The path that failed, if the error is about one value.
    found: object = None  # That value. The error's text omits it, because it is logged.

    def __reduce__(self) -> tuple[Any, ...]:
        # The user's decoder can return values that cannot be pickled.
        return type(self), self.args, vars(self) | {"found": None}
