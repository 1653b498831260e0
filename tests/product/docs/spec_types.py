"""Describe the JSON Schema's types in words, for the spec reference."""

from inboxgen.spec import formats

# Each format's name in the tables of keys. A format that is missing here stops the generator.
NAMES = {
    formats.INBOX: "[inbox name](#value-types)",
    formats.CONSUMER: "[consumer name](#value-types)",
    formats.NAME: "[name](#value-types)",
    formats.KEY_TYPE: "[key type](keys.md#message-keys)",
    formats.EXTRA_TYPE: "`string(N)`",
    formats.FIELD_TYPE: "[field type](handlers.md#field-types)",
    formats.APP_OBJECT: "`MODULE:NAME`",
    formats.FLASK_APP: "`MODULE:NAME`, with optional arguments",
    formats.PARSER: "`MODULE:NAME`",
    formats.DURATION: "[duration](#value-types)",
    formats.LIFETIME: f"[duration](#value-types) or `{formats.FOREVER}`",
    formats.PYTHON: '`"3.11"` or later',
    formats.EPOCH: "[epoch](#value-types)",
    formats.PATH: "[path](producers.md#paths)",
    formats.SIZE: "[size](#value-types)",
}

VALUE_TYPES = f"""\
## Value types

| Type | To write one |
|---|---|
| name | {formats.NAME.fix} |
| inbox name | {formats.INBOX.fix} |
| consumer name | {formats.CONSUMER.fix} |
| duration | {formats.DURATION.fix} |
| size | {formats.SIZE.fix} |
| epoch | {formats.EPOCH.fix} |
| `MODULE:NAME` | name a Python module and an object in it, such as `shop.db:Base.metadata` |"""


def describe_type(schema, anchors):
    """Return a type in words. `anchors` has the section of each definition that the schema may refer to."""
    match schema:
        case {"$ref": reference}:
            return f"[options](#{anchors[reference.rpartition('/')[2]]})"
        case {"oneOf": [{"pattern": formats.FIELD_TYPE.pattern} as single, {"type": "array"}, *others]}:
            # The manual counts lists, and lists of lists, among the field types.
            return " or ".join(describe_type(form, anchors) for form in (single, *others))
        case {"oneOf": forms}:
            descriptions = [describe_type(form, anchors) for form in forms]
            is_nested = any(" or " in text or ", " in text for text in descriptions)
            return ("; or " if is_nested else " or ").join(descriptions)
        case {"enum": values}:
            return ", ".join(f"`{value}`" for value in values)
        case {"items": {"enum": _} as choices}:
            return f"list of {describe_type(choices, anchors)}"
        case {"items": items}:
            return f"list of {plural(describe_type(items, anchors))}"
        case {"patternProperties": patterns}:
            (values,) = patterns.values()
            return describe_mapping(values, anchors)
        case {"additionalProperties": dict(values)}:
            return describe_mapping(values, anchors)
        case {"minimum": minimum, "maximum": maximum}:
            return f"{schema['type']} from {minimum:,} to {maximum:,}"
        case {"pattern": pattern}:
            return NAMES[formats.FORMATS[pattern]]
    return schema["type"]


def describe_mapping(values, anchors):
    match values:
        case {"oneOf": [{"type": "object"}, {"pattern": formats.PARSER.pattern}]}:
            # A message is itself a mapping, which is too much for one table cell.
            return f"mapping to [fields](#{anchors['MessageField']}) or {NAMES[formats.PARSER]}"
    return f"mapping to {describe_type(values, anchors)}"


def plural(noun):
    is_link = noun.startswith("[")
    return noun.replace("]", "s]") if is_link else f"{noun}s"
