"""The fix for a message's field that needs another name, although the JSON may keep the present one."""

from inboxgen.spec.writing import yaml_line

_MAX_PRINTED_LENGTH = 200


def for_field_name(name: str, rename: str) -> str:
    """Complete the advice to `rename` a field, which alone would leave an optional field silently empty."""
    # In `from`, a dot separates the steps of a path.
    if "." in name or not 0 < len(name) <= _MAX_PRINTED_LENGTH:
        return (
            "if the JSON has this name, use your own Pydantic model, because a renamed field would not get its value: "
            f"see `inboxgen explain docs/handlers.md#typed-messages`; otherwise, {rename}"
        )
    return f"{rename}, and set `{yaml_line('from', name)}`"
