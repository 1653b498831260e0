"""The errors that decoding raises."""

import re


class Undecodable(ValueError):
    """The message is malformed. Retrying cannot help, so dead-letter it."""

    # Dead letters store the qualified name of their error's class: the public one.
    __module__ = __name__.removesuffix(".errors").replace("._core.", ".")

    path = ""  # The path that failed, if the error is about one value.
    found: object = None  # That value. The error's text omits it, because it is logged.


class TooLarge(Undecodable):
    """The delivery exceeds a limit on its decompressed size or its number of items."""

    __module__ = f"{Undecodable.__module__}.errors"  # as in existing dead letters


def user_error_text(error: Exception) -> str:
    """Return an error's text on one line, without pydantic's values and links."""
    text = re.sub(r", input_value=.*", "]", str(error))
    text = re.sub(r"\n +For further information visit .*", "", text)
    # pydantic indents each problem below the name of its field.
    return re.sub(r"\n +", ": ", text).replace("\n", "; ")
