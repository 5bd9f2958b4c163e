"""Reports a request's type errors in Discord's format.

msgspec stops at the first error and uses its own wording, so this validator runs after msgspec
fails. It runs on the event loop, so it visits a bounded number of values.
"""

import re
from collections.abc import Iterable, Iterator
from enum import Enum
from functools import cache
from itertools import islice
from types import NoneType, UnionType
from typing import Annotated, Any, Literal, Union, cast, get_args, get_origin

import msgspec
from msgspec import Meta, Struct, UnsetType

from hearth.core.guilds.display_names import clean_name, name_problem

FieldPath = tuple[str | int, ...]
"""The keys and indexes that lead to a value in a request."""

FormProblem = tuple[FieldPath, str, str]
"""One invalid field: its path, a code and a message."""

MAX_VISITS = 1500
"""Values that a search visits before it skips to the error that msgspec found."""

MAX_EXCERPT_LENGTH = 100
"""Maximum characters of an invalid value in its message."""

NOT_A_STRING = "STRING_TYPE_CONVERT"
HAS_NULL_ITEMS = "LIST_ITEM_NULL"
"""The codes of the problems that the decoder repairs."""

TypeOptions = list[tuple[Any, Meta]]
"""The types of a union, or a single type, each with its limits."""

_NO_LIMITS = Meta()

_TYPE_MISMATCHES: dict[Any, tuple[str, str]] = {
    bytes: ("BINARY_TYPE_INVALID", "Must be Base64 of an allowed size."),
    bool: ("BOOLEAN_TYPE_CONVERT", "Must be either true or false."),
    Struct: ("MODEL_TYPE_CONVERT", "Expected an object/dictionary."),
    dict: ("DICT_TYPE_CONVERT", "Only dictionaries may be used in a DictType"),
    list: ("LIST_TYPE_CONVERT", "Only iterables may be used in a ListType"),
}


_fields = cache(msgspec.structs.fields)


def error_path(error: msgspec.ValidationError) -> FieldPath:
    """Return where msgspec found an error. It writes the keys of a dict as "..."."""
    location = str(error)[-500:].rpartition("`$")[2]
    steps = re.findall(r"\.(\w+)|\[(\d{1,9})\]|\[\.\.\.\]", location)
    return tuple(int(index) if index else name or "..." for name, index in steps)


class FormValidator:
    """One validation pass over a request. It always reaches the value at `known_error`."""

    def __init__(self, known_error: FieldPath = ()) -> None:
        self._known_error = known_error
        self.visits = 0

    def problems(self, kind: Any, value: Any, path: FieldPath = ()) -> Iterator[FormProblem]:
        """Return every reason why the decoded JSON `value` does not have the type `kind`."""
        self.visits += 1
        options = type_options(kind)
        kinds = [base_type(option) for option, _ in options]
        if object in kinds:
            return
        if value is None:
            if NoneType not in kinds:
                yield path, "BASE_TYPE_REQUIRED", "This field is required"
        elif isinstance(value, dict) and (Struct in kinds or dict in kinds):
            index = kinds.index(Struct if Struct in kinds else dict)
            fields = cast("dict[str, Any]", value)
            if kinds[index] is Struct and options[index][0].__struct_config__.tag is not None:
                yield from self._check_tagged_union(
                    [option for option, _ in options if option is not NoneType], fields, path
                )
            else:
                yield from self._check_dict(*options[index], fields, path)
        elif isinstance(value, list) and list in kinds:
            yield from self._check_list(*options[kinds.index(list)], cast("list[Any]", value), path)
        elif not _matches_type(kind, value):
            yield path, *_describe_mismatch(options, kinds, value)
        elif isinstance(value, str):
            for _, meta in options:
                limits = (meta.extra or {}).get("display_name")
                if limits and (fault := name_problem(clean_name(value), *limits)):
                    yield path, *fault
                max_length = (meta.extra or {}).get("trimmed")
                if max_length is not None and len(value.strip()) > max_length:
                    yield path, "BASE_TYPE_MAX_LENGTH", f"Must be {max_length} or fewer in length."

    def _check_dict(
        self, option: Any, meta: Meta, value: dict[str, Any], path: FieldPath
    ) -> Iterator[FormProblem]:
        if base_type(option) is dict:
            wrong_length = list(_check_length(meta, value, path))
            yield from wrong_length
            for key, item in () if wrong_length else islice(value.items(), MAX_VISITS):
                if self.visits > MAX_VISITS and self._step_to_error(path) is None:
                    break
                yield from self.problems(
                    get_args(option)[1], item, (*path, key[:MAX_EXCERPT_LENGTH])
                )
            return
        for field in _fields(option):
            name = field.encode_name
            if name in value:
                yield from self.problems(field.type, value[name], (*path, name))
            elif field.required:
                yield (*path, name), "BASE_TYPE_REQUIRED", "This field is required"

    def _check_tagged_union(
        self, structs: list[type[Struct]], value: dict[str, Any], path: FieldPath
    ) -> Iterator[FormProblem]:
        """Yield the problems of an object whose key `type` selects one of several Structs."""
        tag = value.get("type")
        by_tag = {struct.__struct_config__.tag: struct for struct in structs}
        if type(tag) in (int, str) and tag in by_tag:
            yield from self._check_dict(by_tag[tag], _NO_LIMITS, value, path)
        elif "type" not in value and len(structs) == 1:
            yield from self._check_dict(structs[0], _NO_LIMITS, value, path)
        elif tag is None:
            yield (*path, "type"), "BASE_TYPE_REQUIRED", "This field is required"
        else:
            tags = ", ".join(map(repr, sorted(cast("Iterable[int]", by_tag))))
            yield (*path, "type"), "UNION_TYPE_CHOICES", f"Value must be one of ({tags})."

    def _check_list(
        self, option: Any, meta: Meta, value: list[Any], path: FieldPath
    ) -> Iterator[FormProblem]:
        if wrong_length := list(_check_length(meta, value, path)):
            yield from wrong_length
            return
        if "skip_null" in (meta.extra or {}) and None in value:
            yield path, HAS_NULL_ITEMS, "Must not contain null."
            return
        inner = get_args(option)[0]
        for index in self._indexes(len(value), path):
            item = value[index]
            if item is None and not _matches_type(inner, None):
                text = f"List item values of {_type_name(inner)} are required"
                yield (*path, index), "LIST_ITEM_VALUE_REQUIRED", text
            else:
                yield from self.problems(inner, item, (*path, index))

    def _indexes(self, length: int, path: FieldPath) -> Iterator[int]:
        """Yield the indexes of a list while the budget lasts, and then that of the known error."""
        index = 0
        while index < length and self.visits <= MAX_VISITS:
            yield index
            index += 1
        step = self._step_to_error(path)
        if isinstance(step, int) and index <= step < length:
            yield step

    def _step_to_error(self, path: FieldPath) -> str | int | None:
        """Return the next key or index if the known error is inside the value at `path`."""
        known = self._known_error
        return known[len(path)] if len(known) > len(path) and known[: len(path)] == path else None


def _check_length(meta: Meta, value: Any, path: FieldPath) -> Iterator[FormProblem]:
    min_length, max_length = meta.min_length, meta.max_length
    if len(value) < (min_length or 0) or (max_length is not None and len(value) > max_length):
        if min_length and max_length is not None:
            yield (
                path,
                "BASE_TYPE_BAD_LENGTH",
                f"Must be between {min_length} and {max_length} in length.",
            )
        elif max_length is not None:
            yield path, "BASE_TYPE_MAX_LENGTH", f"Must be {max_length} or fewer in length."
        else:
            yield path, "BASE_TYPE_MIN_LENGTH", f"Must be {min_length} or more in length."


def _describe_mismatch(options: TypeOptions, kinds: list[Any], value: Any) -> tuple[str, str]:
    """Return the code and message for a `value` that matches none of the types."""
    value_type: Any = int if type(value) is float else cast("Any", type(value))
    if value_type in kinds:
        index = kinds.index(value_type)
    else:
        index = next(index for index, kind in enumerate(kinds) if kind is not NoneType)
    option, meta = options[index]
    kind = kinds[index]
    if any((other.extra or {}).get("form") == "nonce" for _, other in options):
        return _bad_nonce(value)
    if kind is str:
        return _bad_string(meta, value)
    if kind is int or kind is float or (kind is Literal and isinstance(_choices(option)[0], int)):
        return _bad_number(option, meta, kind, value)
    if kind is Literal:
        return "BASE_TYPE_CHOICES", _choices_message(option)
    return _TYPE_MISMATCHES[kind]


def _bad_nonce(value: Any) -> tuple[str, str]:
    if isinstance(value, str):
        return "NONCE_TYPE_TOO_LONG", "Must be 25 or fewer characters long."
    if _matches_type(int, value):
        text = f"Must be between {-(1 << 63)} and {(1 << 63) - 1}."
        return "NONCE_TYPE_OUT_OF_BOUNDS", text
    return "NONCE_TYPE_INVALID_TYPE", "This field must be a string or integer."


def _bad_string(meta: Meta, value: Any) -> tuple[str, str]:
    if not isinstance(value, str):
        return NOT_A_STRING, f'Could not interpret "{excerpt(value)}" as string.'
    for _, code, text in _check_length(meta, value, ()):
        return code, text
    return "STRING_TYPE_REGEX", "String value did not match validation regex."


def _bad_number(option: Any, meta: Meta, kind: Any, value: Any) -> tuple[str, str]:
    number_type = float if kind is float else int
    name = (meta.extra or {}).get("form", number_type.__name__)
    try:
        number = msgspec.convert(value, number_type, strict=False)
    except msgspec.ValidationError:
        return "NUMBER_TYPE_COERCE", f'Value "{excerpt(value)}" is not {name}.'
    if kind is Literal:
        return "BASE_TYPE_CHOICES", _choices_message(option)
    if meta.ge is not None and number < meta.ge:
        text = f"{name} value should be greater than or equal to {meta.ge}."
        return "NUMBER_TYPE_MIN", text
    return "NUMBER_TYPE_MAX", f"{name} value should be less than or equal to {meta.le}."


def _matches_type(kind: Any, value: Any) -> bool:
    try:
        msgspec.convert((value,), _wrapper_struct(kind), strict=False)
    except msgspec.ValidationError:
        return False
    return True


@cache
def _wrapper_struct(kind: Any) -> type[Struct]:
    """Return a Struct with one value of `kind`. msgspec compiles other types at every call."""
    return msgspec.defstruct("Box", [("value", kind)], array_like=True)


@cache
def type_options(kind: Any) -> TypeOptions:
    """Return the types that `kind` allows."""
    origin = get_origin(kind)
    if origin is Annotated:
        inner, *notes = get_args(kind)
        meta = next((note for note in notes if isinstance(note, Meta)), _NO_LIMITS)
        return [(option, meta) for option, _ in type_options(inner)]
    if origin is Union or origin is UnionType:
        return [option for part in get_args(kind) for option in type_options(part)]
    return [] if kind is UnsetType else [(kind, _NO_LIMITS)]


def base_type(option: Any) -> Any:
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


def _choices_message(option: Any) -> str:
    return f"Value must be one of ({', '.join(repr(choice) for choice in _choices(option))})."


def _type_name(kind: Any) -> str:
    option, meta = type_options(kind)[0]
    if (meta.extra or {}).get("form") == "snowflake":
        return "SnowflakeType"
    names = {Struct: "ModelType", str: "StringType", int: "NumberType", list: "ListType"}
    return names.get(base_type(option), "BaseType")


def excerpt(value: Any) -> str:
    """Return the start of a value for an error message, without formatting all of it."""
    return str(_abridge(value, depth=3))[:MAX_EXCERPT_LENGTH]


def _abridge(value: Any, depth: int) -> Any:
    if isinstance(value, str):
        return value[:MAX_EXCERPT_LENGTH]
    if not isinstance(value, list | dict):
        return value
    if not depth:
        return "..."
    if isinstance(value, list):
        return [_abridge(item, depth - 1) for item in cast("list[Any]", value)[:5]]
    items = islice(cast("dict[str, Any]", value).items(), 5)
    return {key[:MAX_EXCERPT_LENGTH]: _abridge(item, depth - 1) for key, item in items}
