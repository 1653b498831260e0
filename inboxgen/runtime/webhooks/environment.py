"""Reads the settings of verify.py."""

import os


def required_setting(variable: str, meaning: str) -> str:
    """Return an environment variable. Raise RuntimeError if it is unset or blank."""
    value = os.environ.get(variable, "").strip()
    if not value:
        raise _missing(variable, meaning)
    return value


def required_list(variable: str, meaning: str, *, min_length: int = 8) -> list[str]:
    """Return the comma-separated values of an environment variable.

    Blank values are dropped, because anyone can sign with an empty secret. Raises
    RuntimeError if none is left, or if a list has a value below `min_length`, as
    the secret `v1,whsec_...` does. Lower that only for values that are not secret.
    """
    entries = os.environ.get(variable, "").split(",")
    values = [value for entry in entries if (value := entry.strip())]
    if not values:
        raise _missing(variable, f"{meaning}. Separate several values with commas")
    if len(entries) > 1 and min(map(len, values)) < min_length:
        raise RuntimeError(
            f"Webhooks cannot be verified: commas separate the values of {variable}, "
            f"and one has fewer than {min_length} characters, so anyone could "
            "guess it. Remove a prefix such as `v1,`, and use no comma within a secret."
        )
    return values


def _missing(variable: str, meaning: str) -> RuntimeError:
    return RuntimeError(
        f"Webhooks cannot be verified: the environment variable {variable} is "
        f"missing or empty. Set it to {meaning}."
    )
