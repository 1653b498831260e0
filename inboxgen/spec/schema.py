"""Generates the published JSON Schema from the spec models."""

from typing import Any

from pydantic.json_schema import GenerateJsonSchema, JsonSchemaValue
from pydantic_core import core_schema

from inboxgen.spec.shape import Spec


class _Generator(GenerateJsonSchema):
    """A schema generator that omits null types and null defaults, because specs do not allow null."""

    def nullable_schema(self, schema: core_schema.NullableSchema) -> JsonSchemaValue:
        return self.generate_inner(schema["schema"])

    def default_schema(self, schema: core_schema.WithDefaultSchema) -> JsonSchemaValue:
        if schema.get("default", ...) is None:
            return self.generate_inner(schema["schema"])
        return super().default_schema(schema)

    def dict_schema(self, schema: core_schema.DictSchema) -> JsonSchemaValue:
        generated = super().dict_schema(schema)
        # On its own, patternProperties allows keys that do not match the pattern.
        if "patternProperties" in generated:
            generated["additionalProperties"] = False
        return generated

    def field_title_should_be_set(self, schema: Any) -> bool:
        return False


def json_schema() -> dict[str, Any]:
    """Return the JSON Schema (draft 2020-12) that `inboxgen schema` prints."""
    schema = Spec.model_json_schema(schema_generator=_Generator)
    schema["required"].remove("inbox")  # The first `new` adds it.
    return {"$schema": _Generator.schema_dialect, **schema, "title": "inboxgen spec"}
