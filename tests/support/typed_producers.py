"""Give the consumers of a producer with types the `handles` that they need to keep getting mappings."""

EVENT = 'Event: "builtins:dict"'
EVERY_TYPE = 'handles: {"*": Event}'


def mapping_consumers(*names):
    """Return the spec lines of consumers that get every type as a mapping."""
    consumers = ", ".join(f"{name}: {{{EVERY_TYPE}}}" for name in names)
    return f"messages: {{{EVENT}}}\nconsumers: {{{consumers}}}\n"
