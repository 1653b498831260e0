"""Keeps the password of a misplaced URL out of the errors that quote an argument."""

import re
import sys
from argparse import ArgumentParser
from typing import NoReturn

_PASSWORD = re.compile(r"://[^:/]*:(.+)@")
_SECRET_SETTING = re.compile(
    r"(?i)(?:password|passwd|pwd|secret|token|key|sig|odbc_connect)=([^&;]+)"
)


class Parser(ArgumentParser):
    """A parser whose errors contain no password."""

    def error(self, message: str) -> NoReturn:
        """Print the usage and the message, and exit."""
        masked = mask_arguments(message)
        if masked != message:
            masked += ". A URL belongs in --url or --broker, after the command."
        super().error(masked)


def mask_arguments(message: str) -> str:
    """Mask the passwords of the URLs in `sys.argv`, wherever `message` quotes them."""
    for url in (argument for argument in sys.argv if "://" in argument):
        masks = {f":{password}@": ":***@" for password in _PASSWORD.findall(url)}
        masks |= {f"={value}": "=***" for value in _SECRET_SETTING.findall(url)}
        for secret, mask in masks.items():
            escaped = repr(secret)[1:-1]
            message = message.replace(escaped, mask).replace(secret, mask)
    return message
