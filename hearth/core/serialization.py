"""Request decoding, and the JSON formats of IDs and timestamps.

A request is a Struct. `decode` reads it from JSON, and `decode_query` from a query string, a
urlencoded form or multipart fields. Decoding is as lenient as Discord's: numbers and booleans can
be strings, strings can be numbers, unknown keys are ignored, the last duplicate key wins, and
lengths count code points.

An invalid request is rejected with 50035, which lists each invalid field's path, code and message.
Malformed JSON gets 50109 (Discord reference, "Error messages").
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime, timedelta
from functools import lru_cache, reduce
from itertools import islice
from operator import getitem
from typing import Annotated, Any, TypeVar, cast, get_args

import msgspec
from msgspec import Meta, Raw, Struct

from hearth.core.errors import INVALID_JSON, ApiError, invalid_form
from hearth.core.guilds import display_names
from hearth.core.ids import MAX_ID
from hearth.core.json_limits import check_json_size
from hearth.core.long_strings import decode_in_steps
from hearth.core.validation import (
    HAS_NULL_ITEMS,
    MAX_VISITS,
    NOT_A_STRING,
    FormValidator,
    base_type,
    error_path,
    excerpt,
    type_options,
)
from hearth.core.validation import FormProblem as FormProblem

Snowflake = Annotated[int, Meta(ge=0, le=MAX_ID, extra={"form": "snowflake"})]
"""An ID in a request."""

Bits = Annotated[int, Meta(ge=0, le=MAX_ID)]
"""Permissions or flags in a request. Responses have permissions as a decimal string."""

Nonce = (
    Annotated[str, Meta(max_length=25, extra={"form": "nonce"})]
    | Annotated[int, Meta(ge=-(1 << 63), le=(1 << 63) - 1)]
)
"""The value by which a client recognizes its own message."""

MAX_PROBLEMS = 100
"""Maximum problems in a response, so that responses are not much larger than requests."""

_LARGE_BYTES = 1 << 17
"""Size above which a body is decoded without its type first, so an invalid one is read once."""

F = TypeVar("F")


def skipping_null(max_length: int) -> Meta:
    """Limit the length of a list in which Discord allows null items. The decoder drops them."""
    return Meta(max_length=max_length, extra={"skip_null": True})


class Form(Struct, kw_only=True):
    """A request with rules that its types cannot express, such as fields that need each other."""

    def problems(self) -> Iterable[FormProblem]:
        """Return validation problems that the field types cannot catch."""
        return ()


# Responses

encode = msgspec.json.Encoder().encode
"""Return an object as JSON."""


def documented_as(kind: object) -> Meta:
    """Return an annotation that gives a response field a narrower type in the API's schema only."""
    return Meta(extra={"schema": kind})


def to_raw_json(value: F) -> F:
    """Return `value` as encoded JSON, to use in place of such an object."""
    return cast("F", Raw(encode(value)))


_MAX_TIMESTAMP_LENGTH = 100
_EPOCH = datetime(1970, 1, 1, tzinfo=UTC)
_FIRST_MS, _LAST_MS = -62_135_596_800_000, 253_402_300_799_999
"""The years 1 to 9999. An offset from UTC can lead to times that `timestamp` cannot write."""


_MINUTES = [f"T{minute // 60:02}:{minute % 60:02}:" for minute in range(24 * 60)]
_SECONDS = [f"{second:02}." for second in range(60)]
_FRACTIONS = [f"{ms:03}000+00:00" for ms in range(1000)]
"""Tables are faster than formatting, and unlike a cache also for the join times of members."""


@lru_cache(4096)
def _format_day(days: int) -> str:
    return (_EPOCH + timedelta(days=days)).isoformat()[:10]


def timestamp(wall_ms: int) -> str:
    """Return epoch milliseconds as ISO 8601 with microseconds in UTC, as libraries parse it."""
    days, ms = divmod(wall_ms, 86_400_000)
    return (
        f"{_format_day(days)}{_MINUTES[ms // 60_000]}"
        f"{_SECONDS[ms // 1000 % 60]}{_FRACTIONS[ms % 1000]}"
    )


def parse_timestamp(text: str) -> int | None:
    """Return the epoch milliseconds of an ISO 8601 time, or None. The default zone is UTC."""
    if len(text) > _MAX_TIMESTAMP_LENGTH:
        return None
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


class StrictForm(Struct):
    """A request without unknown fields or Discord's type coercion, which reads "1.000" as 1."""

    is_strict = True


def decode(form: type[F], raw: bytes) -> F:
    """Return a request of type `form` from its JSON; raise `ApiError` with 50035 or 50109."""
    raw = raw.removeprefix(BYTE_ORDER_MARK)
    if getattr(form, "is_strict", False):
        return _decode_strict(form, raw)
    if len(raw) > _LARGE_BYTES:
        return convert_request(form, decode_untyped(raw))
    check_json_size(raw)
    decoder = _decoders.get(form)
    if decoder is None:
        decoder = _decoders[form] = msgspec.json.Decoder(form, strict=False)
    try:
        # msgspec skips unknown keys without decoding them, so check their UTF-8 here.
        if not raw.isascii():
            raw.decode()
        value = decoder.decode(raw)
    except msgspec.ValidationError:
        value = _convert(form, decode_untyped(raw))
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise ApiError(INVALID_JSON) from error
    return _validate(value)


def _decode_strict(form: type[F], raw: bytes) -> F:
    data = decode_untyped(raw)
    convert_request(form, data)
    keys = [key for key, _ in json.loads(raw, object_pairs_hook=list, parse_int=str)]
    if len(keys) > len(set(keys)):
        raise invalid_form(((), "BASE_TYPE_INVALID", "A field appears twice. Send it once."))
    known: tuple[str, ...] = getattr(form, "__struct_encode_fields__", ())
    if set(keys).difference(known):
        raise invalid_form(((), "BASE_TYPE_INVALID", f"Unknown field. Use {', '.join(known)}."))
    try:
        return msgspec.convert(data, form)
    except msgspec.ValidationError as error:
        text = "Ambiguous value. Send a JSON integer or boolean, without quotes or a decimal point."
        raise invalid_form((error_path(error), "BASE_TYPE_INVALID", text)) from None


@lru_cache
def _list_fields(form: type[Struct]) -> frozenset[str]:
    """Return the names of the fields that have several values."""
    return frozenset(
        field.encode_name
        for struct, _ in type_options(form)
        for field in msgspec.structs.fields(struct)
        if any(base_type(option) is list for option, _ in type_options(field.type))
    )


def decode_query(form: type[F], fields: Mapping[str, str]) -> F:
    """Decode string fields into a `form`. Repeated names become a list."""
    lists = _list_fields(cast("type[Struct]", form))
    values: dict[str, Any] = {}
    for name, text in fields.items():
        if name in lists:
            values.setdefault(name, []).append(text)
        else:
            values[name] = text
    return convert_request(form, values)


def parse_path_id(name: str, text: str) -> int:
    """Return the ID in the path for the parameter `name`; raise 50035 if it is invalid."""
    if text.isascii() and text.isdecimal() and len(text) <= 20 and (value := int(text)) <= MAX_ID:
        return value
    problems = list(FormValidator().problems(Snowflake, text, (name,)))
    # In a body, 1e3 is a valid number. In a path, it is not.
    coerce = ((name,), "NUMBER_TYPE_COERCE", f'Value "{excerpt(text)}" is not snowflake.')
    raise invalid_form(*(problems or [coerce]))


def decode_untyped(raw: bytes) -> Any:
    """Return a request's JSON as plain values; raise `ApiError` with 50035 or 50109."""
    try:
        return decode_in_steps(raw, check_json_size(raw))
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
        raise ApiError(INVALID_JSON) from error


def convert_request(form: type[F], value: Any) -> F:
    """Return a request of type `form` from plain values; raise `ApiError` with 50035."""
    return _validate(_convert(form, value))


def _convert(form: type[F], value: Any, *, repair: bool = True) -> F:
    try:
        return msgspec.convert(value, form, strict=False)
    except msgspec.ValidationError as error:
        problems = list(islice(FormValidator(error_path(error)).problems(form, value), MAX_VISITS))
        # The search finds the same problems as msgspec. If it ever finds none, reject anyway.
        problems = problems or [((), "MODEL_TYPE_CONVERT", excerpt(str(error)))]
    except RecursionError as error:
        raise ApiError(INVALID_JSON) from error
    if repair:
        problems = [problem for problem in problems if not _repair(value, problem)]
        if not problems:
            return _convert(form, value, repair=False)
    raise invalid_form(*problems[:MAX_PROBLEMS])


def _repair(request: Any, problem: FormProblem) -> bool:
    """Fix a number in place of a string, or null items to skip. Return False for other problems."""
    path, code, _ = problem
    if code not in (NOT_A_STRING, HAS_NULL_ITEMS):
        return False
    try:
        parent = reduce(getitem, path[:-1], request)
        value = parent[path[-1]]
    except LookupError:  # The path has only the start of a long key.
        return False
    if code == HAS_NULL_ITEMS:
        parent[path[-1]] = [item for item in value if item is not None]
    elif type(value) in (int, float):
        parent[path[-1]] = str(value)
    else:
        return False
    return True


def _validate(value: F) -> F:
    problems = list(islice(_clean_names(value, ()), MAX_PROBLEMS))
    if isinstance(value, Form):
        problems += islice(value.problems(), MAX_PROBLEMS - len(problems))
    if problems:
        raise invalid_form(*problems)
    return value


def _clean_names(value: object, path: tuple[str | int, ...]) -> Iterator[FormProblem]:
    """Clean the display names in a decoded request, and yield what is wrong with them."""
    if isinstance(value, list):
        for index, item in enumerate(cast("list[object]", value)):
            yield from _clean_names(item, (*path, index))
    elif isinstance(value, Struct):
        for attribute, name, limits in _display_name_fields(type(value)):
            part = getattr(value, attribute)
            if limits is None:
                yield from _clean_names(part, (*path, name))
            elif isinstance(part, str):
                cleaned = display_names.clean_name(part)
                setattr(value, attribute, cleaned)
                fault = display_names.name_problem(cleaned, *limits)
                if fault is not None:
                    yield (*path, name), *fault


@lru_cache
def _display_name_fields(form: type[Struct]) -> tuple[tuple[str, str, tuple[int, int] | None], ...]:
    """Return the fields that are display names, or Structs that contain one.

    Each item is (attribute, wire name, length limits). The limits are None for Structs.
    """
    name_fields: list[tuple[str, str, tuple[int, int] | None]] = []
    for field in msgspec.structs.fields(form):
        for option, meta in type_options(field.type):
            limits = (meta.extra or {}).get("display_name")
            inner = (
                get_args(option)[0] if base_type(option) is list and get_args(option) else option
            )
            if limits is not None:
                name_fields.append((field.name, field.encode_name, limits))
            elif base_type(inner) is Struct and inner is not form and _display_name_fields(inner):
                name_fields.append((field.name, field.encode_name, None))
    return tuple(name_fields)
