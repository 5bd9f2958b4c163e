"""Finds the mistakes in a request to Discord, by its OpenAPI document and its documentation."""

import re
from collections.abc import Iterator, Mapping
from typing import Any

from tests.conformance.facts import FACTS, object_errors, schema_errors, split_union

WEBHOOK_FLAGS = 1 << 2 | 1 << 12 | 1 << 15
"""SUPPRESS_EMBEDS, SUPPRESS_NOTIFICATIONS and IS_COMPONENTS_V2."""

_RESERVED_NAME = re.compile(r"discord|clyde|```|^(everyone|here)$", re.IGNORECASE)
_NAME_FIELDS = {"execute_webhook": "username", "create_webhook": "name", "update_webhook": "name"}
_ROUTES = [
    (facts["method"], re.sub(r"{\w+}", "[^/]+", re.sub(r"{\w+_id}", "[0-9]+", facts["path"])), name)
    for name, facts in sorted(FACTS["operations"].items(), key=lambda item: item[1]["path"])
]


def find_operation(method: str, path: str) -> str | None:
    """Return the ID of Discord's operation for a request."""
    for route_method, pattern, name in _ROUTES:
        if method == route_method and re.fullmatch(f"/api/v10{pattern}", path):
            return name
    return None


def request_errors(operation: str, query: Mapping[str, str], body: Any) -> list[str]:
    """Return why Discord would reject a request, or ignore a part of it."""
    errors = _query_errors(f"{operation}.query", query)
    form = FACTS["operations"][operation].get("form", "null")
    if mismatches := schema_errors(form, body, operation):
        return errors + mismatches
    errors += _bound_errors(form, body, operation)
    if (field := _NAME_FIELDS.get(operation)) and _RESERVED_NAME.search(body.get(field) or ""):
        errors.append(f"{operation}.{field}: {body[field]!r} is reserved")
    if operation == "execute_webhook" and (body.get("flags") or 0) & ~WEBHOOK_FLAGS:
        errors.append(f"{operation}.flags: not for webhooks")
    return errors


def _query_errors(schema: str, query: Mapping[str, str]) -> list[str]:
    if schema not in FACTS["schemas"]:
        return [f"{schema}.{key}: unknown" for key in query]
    types = FACTS["schemas"][schema]["required"] | FACTS["schemas"][schema]["optional"]
    values = {key: _parse_parameter(types.get(key, ""), text) for key, text in query.items()}
    return object_errors(schema, values, schema) or list(_bound_errors(schema, values, schema))


def _parse_parameter(types: str, text: str) -> Any:
    if types.startswith("["):
        return [_parse_parameter(types[1:], text)]
    if "boolean" in types:
        return {"true": True, "1": True, "false": False, "0": False}.get(text.lower(), text)
    return int(text) if "integer" in types and text.isdecimal() else text


def _bound_errors(types: str, value: Any, path: str) -> Iterator[str]:
    """Yield the lengths and numbers that are out of range, in a value of the right type."""
    name = next(name for name in split_union(types) if not schema_errors(name, value, path))
    if name.startswith("["):
        for index, item in enumerate(value):
            yield from _bound_errors(name[1:-1], item, f"{path}.{index}")
    elif facts := FACTS["schemas"].get(name):
        fields = facts["required"] | facts["optional"]
        for key, item in value.items():
            size = len(item) if isinstance(item, str | list) else item
            for limit, bound in facts.get("limits", {}).get(key, {}).items():
                if isinstance(size, int | float) and (
                    (limit.startswith("min") and size < bound)
                    or (limit.startswith("max") and size > bound)
                ):
                    yield f"{path}.{key}: {size} breaks {limit} {bound}"
            yield from _bound_errors(fields[key], item, f"{path}.{key}")
