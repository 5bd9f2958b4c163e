"""Each bound in a request type accepts its value, and rejects the next one by the field's name."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from msgspec import inspect

from hearth.core.errors import ApiError
from hearth.core.operations import OPERATIONS
from hearth.core.serialization import decode, encode
from tests.support.samples.oversized_requests import minimal_value
from tests.support.sweeps.requests import client_operations, is_listed

BOUND_CODES = ("LENGTH", "NUMBER_TYPE_M", "NONCE_TYPE", "TOO_LARGE")

EXCEPTIONS = {
    r"\w+.min_values": "It can't exceed max_values, which is 1 by default.",
    r"(InitialChannel|ChannelCreate)Form.topic": "Only forums have the full length.",
    r"(RegisterForm|SsoRegister|PasskeySignupStart).(username|password)": "The handler checks it.",
    r"DmCreateForm.nicks": "The handler truncates them.",
    r"ChoiceForm.value": "Commands and autocomplete both narrow it to 53 bits.",
    r"RowRange.(start|end)": "The two are validated together.",
}
"""Fields whose declared bound isn't the decoder's, with the reason."""


class Bound(NamedTuple):
    """Two requests: with the last valid value at `path`, and with the first invalid one."""

    name: str
    path: tuple[str, ...]
    inside: Any
    outside: Any


def edges(kind: inspect.Type, schema: dict[str, Any]) -> Iterator[tuple[Any, Any]]:
    """Yield the values on both sides of a type's own bounds."""
    if isinstance(kind, inspect.IntType | inspect.FloatType):
        for limit, inside, outside in (
            (kind.ge, 0, -1),
            (kind.gt, 1, 0),
            (kind.le, 0, 1),
            (kind.lt, -1, 0),
        ):
            if limit is not None:
                yield limit + inside, limit + outside
    if low := getattr(kind, "min_length", None) or schema.get("minLength"):
        yield of_length(kind, low), of_length(kind, low - 1)
    if high := getattr(kind, "max_length", None) or schema.get("maxLength"):
        yield of_length(kind, high), of_length(kind, high + 1)


def of_length(kind: inspect.Type, length: int) -> Any:
    if isinstance(kind, inspect.CollectionType):
        return [minimal_value(kind.item_type)] * length
    if isinstance(kind, inspect.DictType):
        return dict.fromkeys(map(str, range(length)), minimal_value(kind.value_type))
    if isinstance(kind, inspect.BytesType):
        return bytes(length)
    # Lengths count code points. This letter has four bytes, or two UTF-16 units.
    return ("\U00020000" if length < 10_000 else "a") * length


def bounds(kind: inspect.Type, name: str, seen: set[type]) -> Iterator[Bound]:
    schema = {}
    if isinstance(kind, inspect.Metadata):
        kind, schema = kind.type, kind.extra_json_schema or {}
    yield from (Bound(name, (), *pair) for pair in edges(kind, schema))
    match kind:
        case inspect.UnionType():
            for option in kind.types:
                yield from bounds(option, name, seen)
        case inspect.StructType() if kind.cls not in seen:
            seen.add(kind.cls)
            for field in kind.fields:
                key = field.encode_name
                for label, path, *values in bounds(field.type, f"{kind.cls.__name__}.{key}", seen):
                    requests = [minimal_value(kind) | {key: value} for value in values]
                    yield Bound(label, (key, *path), *requests)
        case inspect.CollectionType():
            for label, path, *values in bounds(kind.item_type, name, seen):
                yield Bound(label, ("0", *path), *([v] * (kind.min_length or 1) for v in values))
        case inspect.DictType():
            for label, path, *values in bounds(kind.value_type, name, seen):
                yield Bound(label, ("1", *path), *({"1": value} for value in values))


def error_codes(form: Any, request: Any, path: tuple[str, ...]) -> str:
    try:
        decode(form, encode(request))
    except ApiError as exc:
        errors = exc.body["errors"]
        for step in path:
            errors = errors.get(step, {})
        return " ".join(error["code"] for error in errors.get("_errors", []))
    return ""


def test_declared_bounds_are_exact() -> None:
    seen, count, faults = set[type](), 0, dict[str, object]()
    for name in client_operations():
        for form in filter(None, (OPERATIONS[name].body, OPERATIONS[name].query)):
            for bound in bounds(inspect.type_info(form), name, seen):
                count += 1
                inside = error_codes(form, bound.inside, bound.path)
                outside = error_codes(form, bound.outside, bound.path)
                if any(code in inside for code in BOUND_CODES) or outside in ("", inside):
                    faults[bound.name] = inside, outside
    assert count > 1000
    assert {name: codes for name, codes in faults.items() if not is_listed(EXCEPTIONS, name)} == {}
