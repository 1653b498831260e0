"""The errors that decoding raises."""

import re
from typing import Any

from ..support.text import error_text
from . import Undecodable as Undecodable


class TooLarge(Undecodable):
    """The delivery exceeds a limit on its decompressed size or its number of items."""

    __module__ = f"{Undecodable.__module__}.errors"  # as in existing dead letters

    def __reduce__(self) -> tuple[Any, ...]:
        # pickle would look for the class in `__module__`, which may not exist.
        _, arguments, state = super().__reduce__()
        return _unpickle_too_large, arguments, state


def _unpickle_too_large(*arguments: object) -> TooLarge:
    return TooLarge(*arguments)


def user_error_text(error: Exception) -> str:
    """Return an error's text on one line, without pydantic's values and links."""
    text = re.sub(r", input_value=.*", "]", error_text(error))
    text = re.sub(r"\n +For further information visit .*", "", text)
    # pydantic indents each problem below the name of its field.
    return re.sub(r"\n +", ": ", text).replace("\n", "; ")
