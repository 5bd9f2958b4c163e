"""Generates requests with one value at a bound of Discord's API description."""

from tests.conformance.facts import FACTS, split_union

ID = "1234567890123456789"
URL = "https://example.org/"


def _text(key, length):
    return (URL + "a" * length)[:length] if "url" in key and length else "a" * length


def _fields(schema):
    facts = FACTS["schemas"][schema]
    return facts["required"], facts["optional"], facts.get("limits", {})


def minimal_value(types, limits, key=""):
    """Return a value with only what is required."""
    kind = split_union(types)[0]
    if limits.get("enum"):
        return limits["enum"][0]
    if kind in FACTS["schemas"]:
        required, _, inner = _fields(kind)
        return {
            name: minimal_value(item, inner.get(name, {}), name) for name, item in required.items()
        }
    if kind.startswith("["):
        return [minimal_value(kind[1:-1], limits.get("items", {}), key)] * limits.get(
            "min_items", 0
        )
    if kind == "string":
        formats = {"snowflake": ID, "date-time": "2040-01-02T03:04:05Z"}
        length = len(URL) if "url" in key else max(1, limits.get("min_length", 0))
        return formats.get(limits.get("format")) or _text(key, length)
    if kind in ("integer", "number"):
        return limits.get("minimum", 1)
    return False if kind == "boolean" else {}


def at_bounds(types, limits, seen, field=""):
    """Yield a label, a path and a value for each bound of a type, and of the types inside it.

    `field` is "Schema.key". The schemas in `seen` are skipped, and the others are added to it.
    """
    key = field.rpartition(".")[2]
    for kind in split_union(types):
        if kind == "null":
            yield f"{field} null", (), None
        elif "enum" in limits:
            yield from ((f"{field} {value}", (), value) for value in limits["enum"])
        elif kind in FACTS["schemas"]:
            if kind not in seen:
                seen.add(kind)
                yield from _in_object(kind, seen)
        elif kind.startswith("["):
            items = limits.get("items", {})
            for count in {limits.get("min_items", 0), limits.get("max_items", 1)}:
                yield f"{field} {count} items", (), [minimal_value(kind[1:-1], items, key)] * count
            for label, path, item in at_bounds(kind[1:-1], items, seen, f"{field}[]"):
                yield label, (0, *path), [item] * max(1, limits.get("min_items", 0))
        elif kind == "string" and not {"format", "pattern"} & limits.keys():
            for length in {limits.get("min_length", 0), limits.get("max_length", 0)}:
                yield f"{field} {length} characters", (), _text(key, length)
        elif kind in ("integer", "number"):
            for number in {
                limits.get("minimum", 0),
                limits.get("maximum", limits.get("minimum", 0)),
            }:
                yield f"{field} {number}", (), number
        elif kind != "any":
            yield f"{field} {kind}", (), minimal_value(kind, limits, key)


def _in_object(schema, seen):
    required, optional, limits = _fields(schema)
    base = minimal_value(schema, {})
    for key, types in (required | optional).items():
        if key in optional:
            yield f"{schema}.{key} absent", (key,), base
        for label, path, value in at_bounds(types, limits.get(key, {}), seen, f"{schema}.{key}"):
            yield label, (key, *path), base | {key: value}
