"""The errors that decoding raises."""

import re

from ..support.text import error_text
from . import Undecodable as Undecodable


class TooLarge(Undecodable):
    """The delivery exceeds a limit on its decompressed size or its number of items."""


def user_error_text(error: Exception) -> str:
    """Return an error's text on one line, without pydantic's values and links."""
    text = re.sub(r", input_value=.*", "]", error_text(error))
    text = re.sub(r"\n +For further information visit .*", "", text)
    # pydantic indents each problem below the name of its field.
    return re.sub(r"\n +", ": ", text).replace("\n", "; ")
