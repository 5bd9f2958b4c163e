"""IDs and times in JSON, and the decoder of requests.

A request is a Struct. `decode` reads it from JSON, and `decode_query` from a query, a urlencoded
form or the fields of a multipart body. Values are read as Discord reads them: numbers and booleans
can be strings, unknown keys are ignored, the last of several equal keys counts, and the length of a
text is its number of code points.

An invalid request is refused with 50035, which names every invalid field by path, code and message.
If the body is no JSON, the code is 50109 (Discord reference, "Error messages").
"""

from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime, timedelta
from enum import Enum
from functools import lru_cache
from itertools import islice
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, TypeVar, Union, cast, get_args, get_origin

import msgspec
from msgspec import Meta, Raw, Struct, UnsetType

from hearth.core import display_names
from hearth.core.errors import INVALID_JSON, Refused, invalid_form
from hearth.core.ids import MAX_ID

Snowflake = Annotated[int, Meta(ge=0, le=MAX_ID, extra={"form": "snowflake"})]
"""An ID in a request."""

Bits = Annotated[int, Meta(ge=0, le=MAX_ID)]
"""Permissions or flags in a request. Replies have permissions as a decimal string."""

Nonce = (
    Annotated[str, Meta(max_length=25, extra={"form": "nonce"})]
    | Annotated[int, Meta(ge=-(1 << 63), le=(1 << 63) - 1)]
)
"""The value by which a client recognises its own message."""

Problem = tuple[tuple[str | int, ...], str, str]
"""One invalid field: its path, a code and a message."""

MOST_PROBLEMS = 100
"""Maximum problems in a reply, so that replies are not much larger than requests."""

MOST_ECHOED = 100
"""Maximum characters of an invalid value in its message."""

F = TypeVar("F")


class Form(Struct, kw_only=True):
    """A request with rules that its types cannot express, such as fields that need each other."""

    def problems(self) -> Iterable[Problem]:
        """Return what is wrong although each field has the right type."""
        return ()


# Replies

encode = msgspec.json.Encoder().encode
"""Return an object as JSON."""


def raw(value: F) -> F:
    """Return `value` as encoded JSON, to use in place of such an object."""
    return cast("F", Raw(encode(value)))


_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_FIRST_MS, _LAST_MS = -62_135_596_800_000, 253_402_300_799_999
"""The years 1 to 9999. An offset from UTC can lead to times that `timestamp` cannot write."""


@lru_cache(16384)
def _second(seconds: int) -> str:
    return (_EPOCH + timedelta(seconds=seconds)).isoformat()[:19]


def timestamp(wall_ms: int) -> str:
    """Return epoch milliseconds as ISO 8601 with microseconds in UTC, as libraries parse it."""
    return f"{_second(wall_ms // 1000)}.{wall_ms % 1000:03}000+00:00"


def parse_timestamp(text: str) -> int | None:
    """Return the epoch milliseconds of an ISO 8601 time, or None. The default zone is UTC."""
    try:
        moment = datetime.fromisoformat(text)
        if moment.tzinfo is None:
            moment = moment.replace(tzinfo=UTC)
    except ValueError:
        return None
    wall_ms = (moment - _EPOCH) // timedelta(milliseconds=1)
    return wall_ms if _FIRST_MS <= wall_ms <= _LAST_MS else None


# Requests

_decoders: dict[Any, msgspec.json.Decoder[Any]] = {}


BYTE_ORDER_MARK = b"\xef\xbb\xbf"
"""Some programs on Windows write these bytes in front of UTF-8."""


def decode(form: type[F], raw: bytes) -> F:
    """Return a request of type `form` from its JSON; raise `Refused` with 50035 or 50109."""
    raw = raw.removeprefix(BYTE_ORDER_MARK)
    decoder = _decoders.get(form)
    if decoder is None:
        decoder = _decoders[form] = msgspec.json.Decoder(form, strict=False)
    try:
        # msgspec skips unknown keys without decoding them, so check their UTF-8 here.
        if not raw.isascii():
            raw.decode()
        value = decoder.decode(raw)
    except msgspec.ValidationError:
        value = _convert(form, _untyped(raw))
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise Refused(INVALID_JSON) from error
    return _checked(value)


@lru_cache
def _lists(form: type[Struct]) -> frozenset[str]:
    """Return the names of the fields that have several values."""
    return frozenset(
        field.encode_name
        for struct, _ in _options(form)
        for field in msgspec.structs.fields(struct)
        if any(_kind(option) is list for option, _ in _options(field.type))
    )


def decode_query(form: type[F], fields: Mapping[str, str]) -> F:
    """Return a request of type `form` from texts by name. Repeated names form a list."""
    lists = _lists(cast("type[Struct]", form))
    values: dict[str, Any] = {}
    for name, text in fields.items():
        if name in lists:
            values.setdefault(name, []).append(text)
        else:
            values[name] = text
    return _checked(_convert(form, values))


def path_id(name: str, text: str) -> int:
    """Return the ID in the path for the parameter `name`; raise 50035 if it is invalid."""
    if text.isascii() and text.isdecimal() and len(text) <= 20 and (value := int(text)) <= MAX_ID:
        return value
    found = list(problems(Snowflake, text, (name,)))
    # In a body, 1e3 is a valid number. In a path, it is not.
    coerce = ((name,), "NUMBER_TYPE_COERCE", f'Value "{_shown(text)}" is not snowflake.')
    raise invalid_form(*(found or [coerce]))


def _untyped(raw: bytes) -> Any:
    try:
        return msgspec.json.decode(raw)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise Refused(INVALID_JSON) from error


def _convert(form: type[F], value: Any) -> F:
    try:
        return msgspec.convert(value, form, strict=False)
    except msgspec.ValidationError as error:
        found = list(islice(problems(form, value), MOST_PROBLEMS))
        # The search below finds the same problems as msgspec. If it ever finds none, refuse anyway.
        raise invalid_form(*(found or [((), "MODEL_TYPE_CONVERT", str(error))])) from None
    except RecursionError as error:
        raise Refused(INVALID_JSON) from error


def _checked(value: F) -> F:
    found = list(islice(_clean_names(value, ()), MOST_PROBLEMS))
    if isinstance(value, Form):
        found += islice(value.problems(), MOST_PROBLEMS - len(found))
    if found:
        raise invalid_form(*found)
    return value


def _clean_names(value: object, path: tuple[str | int, ...]) -> Iterator[Problem]:
    """Clean the display names in a decoded request, and yield what is wrong with them."""
    if isinstance(value, list):
        for index, item in enumerate(cast("list[object]", value)):
            yield from _clean_names(item, (*path, index))
    elif isinstance(value, Struct):
        for attribute, name, limits in _names_in(type(value)):
            part = getattr(value, attribute)
            if limits is None:
                yield from _clean_names(part, (*path, name))
            elif isinstance(part, str):
                cleaned = display_names.clean(part)
                setattr(value, attribute, cleaned)
                fault = display_names.fault(cleaned, *limits)
                if fault is not None:
                    yield (*path, name), *fault


@lru_cache
def _names_in(form: type[Struct]) -> tuple[tuple[str, str, tuple[int, int] | None], ...]:
    """Return the fields of a request that are display names, or hold Structs with some.

    Each is given by attribute, name on the wire, and limits of its length; None for Structs.
    """
    found: list[tuple[str, str, tuple[int, int] | None]] = []
    for field in msgspec.structs.fields(form):
        for option, meta in _options(field.type):
            limits = (meta.extra or {}).get("display_name")
            inner = get_args(option)[0] if _kind(option) is list and get_args(option) else option
            if limits is not None:
                found.append((field.name, field.encode_name, limits))
            elif _kind(inner) is Struct and inner is not form and _names_in(inner):
                found.append((field.name, field.encode_name, None))
    return tuple(found)


# The search for all problems. It runs only after msgspec refused a value.

Options = list[tuple[Any, Meta]]
"""The types of a union, or a single type, each with its limits."""

_NO_LIMITS = Meta()

_NOT_OF_KIND: dict[Any, tuple[str, str]] = {
    bool: ("BOOLEAN_TYPE_CONVERT", "Must be either true or false."),
    Struct: ("MODEL_TYPE_CONVERT", "Expected an object/dictionary."),
    dict: ("DICT_TYPE_CONVERT", "Only dictionaries may be used in a DictType"),
    list: ("LIST_TYPE_CONVERT", "Only iterables may be used in a ListType"),
}


def problems(kind: Any, value: Any, path: tuple[str | int, ...] = ()) -> Iterator[Problem]:
    """Return every reason why the decoded JSON `value` does not have the type `kind`."""
    options = _options(kind)
    kinds = [_kind(option) for option, _ in options]
    if object in kinds:
        return
    if value is None:
        if NoneType not in kinds:
            yield path, "BASE_TYPE_REQUIRED", "This field is required"
    elif isinstance(value, dict) and (Struct in kinds or dict in kinds):
        at = kinds.index(Struct if Struct in kinds else dict)
        fields = cast("dict[str, Any]", value)
        if kinds[at] is Struct and options[at][0].__struct_config__.tag is not None:
            yield from _in_tagged(
                [each for each, _ in options if each is not NoneType], fields, path
            )
        else:
            yield from _in_dict(*options[at], fields, path)
    elif isinstance(value, list) and list in kinds:
        yield from _in_list(*options[kinds.index(list)], cast("list[Any]", value), path)
    elif not _fits(kind, value):
        yield path, *_why_not(options, kinds, value)
    elif isinstance(value, str):
        for _, meta in options:
            limits = (meta.extra or {}).get("display_name")
            if limits and (fault := display_names.fault(display_names.clean(value), *limits)):
                yield path, *fault
            most = (meta.extra or {}).get("trimmed")
            if most is not None and len(value.strip()) > most:
                yield path, "BASE_TYPE_MAX_LENGTH", f"Must be {most} or fewer in length."


def _in_dict(
    option: Any, meta: Meta, value: dict[str, Any], path: tuple[str | int, ...]
) -> Iterator[Problem]:
    if _kind(option) is dict:
        yield from _length(meta, value, path)
        for key, item in value.items():
            yield from problems(get_args(option)[1], item, (*path, key))
        return
    for field in msgspec.structs.fields(option):
        name = field.encode_name
        if name in value:
            yield from problems(field.type, value[name], (*path, name))
        elif field.required:
            yield (*path, name), "BASE_TYPE_REQUIRED", "This field is required"


def _in_tagged(
    structs: list[type[Struct]], value: dict[str, Any], path: tuple[str | int, ...]
) -> Iterator[Problem]:
    """Yield the problems of an object whose key `type` selects one of several Structs."""
    tag = value.get("type")
    by_tag = {each.__struct_config__.tag: each for each in structs}
    if type(tag) in (int, str) and tag in by_tag:
        yield from _in_dict(by_tag[tag], _NO_LIMITS, value, path)
    elif "type" not in value and len(structs) == 1:
        yield from _in_dict(structs[0], _NO_LIMITS, value, path)
    elif tag is None:
        yield (*path, "type"), "BASE_TYPE_REQUIRED", "This field is required"
    else:
        tags = ", ".join(map(repr, sorted(cast("Iterable[int]", by_tag))))
        yield (*path, "type"), "UNION_TYPE_CHOICES", f"Value must be one of ({tags})."


def _in_list(
    option: Any, meta: Meta, value: list[Any], path: tuple[str | int, ...]
) -> Iterator[Problem]:
    yield from _length(meta, value, path)
    inner = get_args(option)[0]
    for index, item in enumerate(value):
        if item is None and not _fits(inner, None):
            text = f"List item values of {_type_name(inner)} are required"
            yield (*path, index), "LIST_ITEM_VALUE_REQUIRED", text
        else:
            yield from problems(inner, item, (*path, index))


def _length(meta: Meta, value: Any, path: tuple[str | int, ...]) -> Iterator[Problem]:
    least, most = meta.min_length, meta.max_length
    if len(value) < (least or 0) or (most is not None and len(value) > most):
        if least and most is not None:
            yield path, "BASE_TYPE_BAD_LENGTH", f"Must be between {least} and {most} in length."
        elif most is not None:
            yield path, "BASE_TYPE_MAX_LENGTH", f"Must be {most} or fewer in length."
        else:
            yield path, "BASE_TYPE_MIN_LENGTH", f"Must be {least} or more in length."


def _why_not(options: Options, kinds: list[Any], value: Any) -> tuple[str, str]:
    """Return the code and the message for a `value` that has none of the types."""
    own: Any = int if type(value) is float else cast("Any", type(value))
    if own in kinds:
        at = kinds.index(own)
    else:
        at = next(at for at, kind in enumerate(kinds) if kind is not NoneType)
    option, meta = options[at]
    kind = kinds[at]
    if any((other.extra or {}).get("form") == "nonce" for _, other in options):
        return _bad_nonce(value)
    if kind is str:
        return _bad_string(meta, value)
    if kind is int or kind is float or (kind is Literal and isinstance(_choices(option)[0], int)):
        return _bad_number(option, meta, kind, value)
    if kind is Literal:
        return "BASE_TYPE_CHOICES", _one_of(option)
    return _NOT_OF_KIND[kind]


def _bad_nonce(value: Any) -> tuple[str, str]:
    if isinstance(value, str):
        return "NONCE_TYPE_TOO_LONG", "Must be 25 or fewer characters long."
    if _fits(int, value):
        text = f"Must be between {-(1 << 63)} and {(1 << 63) - 1}."
        return "NONCE_TYPE_OUT_OF_BOUNDS", text
    return "NONCE_TYPE_INVALID_TYPE", "This field must be a string or integer."


def _bad_string(meta: Meta, value: Any) -> tuple[str, str]:
    if not isinstance(value, str):
        return "STRING_TYPE_CONVERT", f'Could not interpret "{_shown(value)}" as string.'
    for _, code, text in _length(meta, value, ()):
        return code, text
    return "STRING_TYPE_REGEX", "String value did not match validation regex."


def _bad_number(option: Any, meta: Meta, kind: Any, value: Any) -> tuple[str, str]:
    plain = float if kind is float else int
    name = (meta.extra or {}).get("form", plain.__name__)
    try:
        number = msgspec.convert(value, plain, strict=False)
    except msgspec.ValidationError:
        return "NUMBER_TYPE_COERCE", f'Value "{_shown(value)}" is not {name}.'
    if kind is Literal:
        return "BASE_TYPE_CHOICES", _one_of(option)
    if meta.ge is not None and number < meta.ge:
        text = f"{name} value should be greater than or equal to {meta.ge}."
        return "NUMBER_TYPE_MIN", text
    return "NUMBER_TYPE_MAX", f"{name} value should be less than or equal to {meta.le}."


def _fits(kind: Any, value: Any) -> bool:
    try:
        msgspec.convert(value, kind, strict=False)
    except msgspec.ValidationError:
        return False
    return True


def _options(kind: Any) -> Options:
    origin = get_origin(kind)
    if origin is Annotated:
        inner, *notes = get_args(kind)
        meta = next((note for note in notes if isinstance(note, Meta)), _NO_LIMITS)
        return [(option, meta) for option, _ in _options(inner)]
    if origin is Union or origin is UnionType:
        return [each for part in get_args(kind) for each in _options(part)]
    return [] if kind is UnsetType else [(kind, _NO_LIMITS)]


def _kind(option: Any) -> Any:
    """Return the general kind of a type. `object` accepts everything. Enums count as `Literal`."""
    origin: Any = get_origin(option) or option
    if origin is Any:
        return object
    if origin is tuple:
        return list
    if isinstance(origin, type) and issubclass(origin, Struct):
        return Struct
    if isinstance(origin, type) and issubclass(origin, Enum):
        return Literal
    return cast("Any", origin)


def _choices(option: Any) -> tuple[Any, ...]:
    if get_origin(option) is Literal:
        return get_args(option)
    return tuple(choice.value for choice in option)


def _one_of(option: Any) -> str:
    return f"Value must be one of ({', '.join(repr(choice) for choice in _choices(option))})."


def _type_name(kind: Any) -> str:
    option, meta = _options(kind)[0]
    if (meta.extra or {}).get("form") == "snowflake":
        return "SnowflakeType"
    names = {Struct: "ModelType", str: "StringType", int: "NumberType", list: "ListType"}
    return names.get(_kind(option), "BaseType")


def _shown(value: Any) -> str:
    try:
        return str(value)[:MOST_ECHOED]
    except RecursionError:
        return "..."
