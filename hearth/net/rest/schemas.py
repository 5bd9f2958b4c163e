"""Generates JSON Schema from request and response types.

msgspec's generator does not support unions of Structs, and it marks response fields with a default
as optional.
"""

from collections.abc import Iterator
from enum import Enum
from inspect import cleandoc, getdoc
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, get_args, get_origin

from msgspec import NODEFAULT, UNSET, Meta, Raw, Struct, UnsetType, to_builtins
from msgspec.structs import fields

from hearth.core.ids import MAX_ID

Json = dict[str, Any]

ID_SCHEMA: Json = {"type": "string", "pattern": "^[0-9]{1,20}$", "format": "snowflake"}

_PRIMITIVES = {
    str: "string",
    bool: "boolean",
    int: "integer",
    float: "number",
    NoneType: "null",
    bytes: "string",
}


class SchemaBuilder:
    """Creates schemas on demand. `named` has the schemas of Structs."""

    def __init__(self) -> None:
        self.named: dict[str, Json] = {}
        self.structs: dict[str, type[Struct]] = {}
        self._forms: set[type[Struct]] = set()

    def response_schema(self, kind: Any) -> Json:
        """Return the schema of a response."""
        return self._schema(kind, form=False)

    def request_schema(self, kind: Any) -> Json:
        """Return the schema of a request, or of a Struct that is used in both directions."""
        return self._schema(kind, form=True)

    def properties(self, struct: type[Struct], *, form: bool) -> Json:
        """Return the schemas of a Struct's keys."""
        return {field.encode_name: self._field(field, form) for field in fields(struct)}

    def _schema(self, kind: Any, form: bool) -> Json:
        origin: Any = get_origin(kind)
        if origin is Annotated:
            inner, *notes = get_args(kind)
            schema = self._schema(inner, form)
            for note in notes:
                if isinstance(note, Meta):
                    if note.extra and "schema" in note.extra:
                        schema = self._schema(note.extra["schema"], form)
                    schema = schema | _limits(note, schema)
            return schema
        if origin is Union or origin is UnionType:
            return self._union(
                [argument for argument in get_args(kind) if argument is not UnsetType], form
            )
        if origin is Literal:
            return {"enum": list(get_args(kind))}
        if origin in (list, tuple, set, frozenset) or kind in (list, tuple):
            items = [argument for argument in get_args(kind) if argument is not ...]
            if not items or items == [()]:
                return {"type": "array"} | ({"maxItems": 0} if kind == tuple[()] else {})
            return {"type": "array", "items": self._union(items, form)}
        if origin is dict or kind is dict:
            _, value = get_args(kind) or (str, Any)
            value_schema = self._schema(value, form)
            return {"type": "object"} | (
                {"additionalProperties": value_schema} if value_schema else {}
            )
        if isinstance(kind, type) and issubclass(kind, Struct):
            return self._struct(kind, form)
        if isinstance(kind, type) and issubclass(kind, Enum):
            return {"enum": [argument.value for argument in kind]}
        if kind in _PRIMITIVES:
            return {"type": _PRIMITIVES[kind]}
        if kind in (Any, Raw, object):
            return {}
        raise TypeError(f"no schema for {kind!r}")

    def _union(self, kinds: list[Any], form: bool) -> Json:
        schemas: list[Json] = []
        for kind in kinds:
            schema = self._schema(kind, form)
            if schema not in schemas:
                schemas.append(schema)
        if {} in schemas:
            return {}
        return schemas[0] if len(schemas) == 1 else {"anyOf": schemas}

    def _struct(self, struct: type[Struct], form: bool) -> Json:
        name = self._name(struct)
        if name not in self.named or (form and struct not in self._forms):
            if form:
                self._forms.add(struct)
            schema: Json = self.named.setdefault(name, {})
            schema |= {"title": name, "type": "object"}
            if (doc := getdoc(struct)) is not None:
                schema["description"] = cleandoc(doc)
            schema["properties"] = self.properties(struct, form=form)
            schema["required"] = list(_required(struct, form))
            config = struct.__struct_config__
            if config.tag_field is not None:
                schema["properties"][config.tag_field] = {"enum": [config.tag]}
                schema["required"].append(config.tag_field)
        return {"$ref": f"#/components/schemas/{name}"}

    def _name(self, struct: type[Struct]) -> str:
        """Return the Struct's schema name, which must be unique."""
        name = struct.__name__
        if (other := self.structs.setdefault(name, struct)) is not struct:
            raise TypeError(f"{struct} and {other} share a schema name; rename one")
        return name

    def _field(self, field: Any, form: bool) -> Json:
        schema = self._schema(field.type, form)
        default: Any = field.default
        if form and schema and default is not None and default not in (NODEFAULT, UNSET):
            schema = schema | {"default": to_builtins(default)}
        return schema


def _required(struct: type[Struct], form: bool) -> Iterator[str]:
    """Return the required keys. In responses, these are all that cannot be unset."""
    omitted = form or struct.__struct_config__.omit_defaults
    for field in fields(struct):
        can_be_unset = field.default is UNSET or UnsetType in get_args(field.type)
        if field.required or not (omitted or can_be_unset):
            yield field.encode_name


def _limits(meta: Meta, schema: Json) -> Json:
    """Return an annotation's constraints. Potentially large numbers may be strings."""
    is_array = schema.get("type") == "array"
    limits: Json = {
        "minimum": meta.ge,
        "maximum": meta.le,
        "exclusiveMinimum": meta.gt,
        "exclusiveMaximum": meta.lt,
        "pattern": meta.pattern,
        "minItems" if is_array else "minLength": meta.min_length,
        "maxItems" if is_array else "maxLength": meta.max_length,
        "description": meta.description,
    }
    constraints = {name: value for name, value in limits.items() if value is not None}
    if meta.le == MAX_ID:
        constraints |= {"type": ["string", "integer"], "pattern": ID_SCHEMA["pattern"]}
        if (meta.extra or {}).get("form") == "snowflake":
            constraints["format"] = "snowflake"
    return constraints | (meta.extra_json_schema or {})
