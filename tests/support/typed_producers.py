"""Give the consumers of a producer with types the `handles` that they need to keep getting mappings."""

import yaml

EVENT = 'Event: "builtins:dict"'
EVERY_TYPE = 'handles: {"*": Event}'


def mapping_consumers(*names):
    """Return the spec lines of consumers that get every type as a mapping."""
    consumers = ", ".join(f"{name}: {{{EVERY_TYPE}}}" for name in names)
    return f"messages: {{{EVENT}}}\nconsumers: {{{consumers}}}\n"


def lacks_handles(error):
    """Return whether a SpecError only asks for `handles`."""
    return all(found.code == "E375" and "needs `handles`" in found.what for found in error.diagnostics)


def with_handles(spec):
    """Follow the upgrade step that keeps every type, for each consumer without `handles`."""
    data = yaml.safe_load(spec)
    consumers = data["consumers"] if isinstance(data["consumers"], dict) else dict.fromkeys(data["consumers"])
    data["consumers"] = {name: yaml.safe_load(EVERY_TYPE) | (options or {}) for name, options in consumers.items()}
    data["messages"] = data.get("messages", {}) | yaml.safe_load(EVENT)
    return yaml.safe_dump(data, sort_keys=False)
