"""No request has a type with which msgspec 0.22 corrupts memory and ends the process."""

from types import UnionType
from typing import Annotated, Any, Union, get_args, get_origin

from msgspec import Meta, Struct, structs

from hearth.actions.all import MODULES
from hearth.core.operations import OPERATIONS

assert MODULES


def has_pattern(kind: Any) -> bool:
    return any(getattr(item, "pattern", None) for item in getattr(kind, "__metadata__", ()))


def is_container(kind: Any) -> bool:
    kind = get_args(kind)[0] if get_origin(kind) is Annotated else kind
    kind = get_origin(kind) or kind
    return isinstance(kind, type) and issubclass(kind, (list, tuple, set, dict, Struct))


def is_unsafe(kind: Any, seen: set[type]) -> bool:
    """Return whether a type contains a union of a text with a pattern and a list or an object."""
    parts = get_args(kind)
    is_union = get_origin(kind) in (Union, UnionType)
    if is_union and any(map(has_pattern, parts)) and any(map(is_container, parts)):
        return True
    if isinstance(kind, type) and issubclass(kind, Struct) and kind not in seen:
        seen.add(kind)
        parts = [field.type for field in structs.fields(kind)]
    return any(is_unsafe(part, seen) for part in parts)


def test_no_request_has_a_pattern_beside_a_container() -> None:
    class Bad(Struct):
        roles: list[int] | Annotated[str, Meta(pattern="a")] | None

    assert is_unsafe(Bad, set())
    seen: set[type] = set()
    forms = {
        form
        for operation in OPERATIONS.values()
        for form in (operation.body, operation.query)
        if form
    }
    assert [form for form in forms if is_unsafe(form, seen)] == []
