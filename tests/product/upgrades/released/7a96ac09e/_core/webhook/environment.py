"""Reads the settings of verify.py."""

import os


def required_setting(variable: str, meaning: str) -> str:
    """Return an environment variable. Raise RuntimeError if it is unset or blank."""
    value = os.environ.get(variable, "").strip()
    if not value:
        raise _missing(variable, meaning)
    return value


def required_list(variable: str, meaning: str) -> list[str]:
    """Return the comma-separated values of an environment variable.

    Blank values are dropped, because anyone can sign with an empty secret. Raises
    RuntimeError if none is left.
    """
    entries = os.environ.get(variable, "").split(",")
    values = [value for entry in entries if (value := entry.strip())]
    if not values:
        raise _missing(variable, f"{meaning}. Separate several values with commas")
    return values


def _missing(variable: str, meaning: str) -> RuntimeError:
    return RuntimeError(
        f"Webhooks cannot be verified: the environment variable {variable} is "
        f"missing or empty. Set it to {meaning}."
    )
