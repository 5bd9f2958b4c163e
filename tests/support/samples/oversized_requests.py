"""Generates requests in which one list, map or string is overfilled with valid items."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from msgspec import Raw, inspect
from msgspec.json import encode

from hearth.core.json_limits import MAX_CONTAINERS, MAX_ITEMS, MAX_VALUES
from hearth.core.wire_names import get_wire_name

_PLACEHOLDER = Raw(b"\0")
"""Stands for the field in a request that is otherwise complete."""

TEXTS = {
    "base64": (b"data:image/png;base64,iVBORw0KGgoA", b"AAAA"),
    "words": (b"", b"ab "),
    "emoji and lines": ("🔥".encode(), b"1,\\n"),
}
"""The start and the repeated part of each kind of long string."""


class Field(NamedTuple):
    """A list, map or string. `name` is "Struct.key", and `path` leads to it in `request`."""

    name: str
    kind: inspect.Type
    path: tuple[str | int, ...]
    request: Any

    def with_items(self, count: int) -> bytes:
        """Return the request with `count` valid items in this list or map."""
        item = self._item()
        if isinstance(self.kind, inspect.DictType):
            return self._with(b"{%b}" % b",".join(b'"%d":%b' % (i, item) for i in range(count)))
        return self._with(b"[%b%b]" % ((item + b",") * (count - 1), item))

    def overfilled(self, max_bytes: int) -> Iterator[tuple[str, bytes]]:
        """Yield the largest requests that pass each of the general limits, with a label."""
        room = max_bytes - len(self._with(b"")) - 100
        if isinstance(self.kind, inspect.StrType):
            for label, (start, part) in TEXTS.items():
                yield label, self._with(b'"%b%b"' % (start, part * (room // len(part))))
            return
        item = self._item()
        by_bytes = room // (len(item) + (11 if isinstance(self.kind, inspect.DictType) else 1))
        by_values = (MAX_VALUES - 100) // (item.count(b",") + 1)
        if containers := item.count(b"{") + item.count(b"["):
            by_values = min(by_values, (MAX_CONTAINERS - 100) // containers)
        else:
            by_values = MAX_ITEMS
        for count in {by_bytes, min(by_bytes, by_values)}:
            yield f"{count} items", self.with_items(count)

    def _item(self) -> bytes:
        kind = self.kind
        return encode(minimal_value(getattr(kind, "item_type", getattr(kind, "value_type", kind))))

    def _with(self, value: bytes) -> bytes:
        return encode(self.request).replace(bytes(_PLACEHOLDER), value)


def minimal_value(kind: inspect.Type) -> Any:
    """Return a small value of a type."""
    match kind:
        case inspect.Metadata():
            return minimal_value(kind.type)
        case inspect.UnionType():
            return minimal_value(kind.types[0])
        case inspect.StructType():
            tag = {kind.tag_field: kind.tag} if kind.tag_field else {}
            return tag | {f.encode_name: minimal_value(f.type) for f in kind.fields if f.required}
        case inspect.CollectionType():
            return [minimal_value(kind.item_type)] * (kind.min_length or 0)
        case inspect.StrType():
            return "a" * (kind.min_length or 2)
        case inspect.BytesType():
            return "AA=="
        case inspect.IntType() | inspect.FloatType():
            return kind.ge or 1
        case inspect.LiteralType():
            return kind.values[0]
        case inspect.EnumType():
            return next(iter(kind.cls)).value
        case inspect.BoolType():
            return True
        case _:
            return {}


def fields_of(form: Any, seen: set[type]) -> Iterator[Field]:
    """Yield each field of a request type that can be long. Skips and extends the types `seen`."""
    return _fields(inspect.type_info(form), "body", seen)


def _fields(kind: inspect.Type, name: str, seen: set[type]) -> Iterator[Field]:
    match kind:
        case inspect.Metadata():
            yield from _fields(kind.type, name, seen)
        case inspect.UnionType():
            for option in kind.types:
                yield from _fields(option, name, seen)
        case inspect.StructType() if kind.cls not in seen:
            seen.add(kind.cls)
            for member in kind.fields:
                key = member.encode_name
                for field in _fields(member.type, f"{get_wire_name(kind.cls)}.{key}", seen):
                    request = minimal_value(kind) | {key: field.request}
                    yield field._replace(path=(key, *field.path), request=request)
        case inspect.CollectionType():
            yield Field(name, kind, (), _PLACEHOLDER)
            for field in _fields(kind.item_type, f"{name}[]", seen):
                yield field._replace(path=(0, *field.path), request=[field.request])
        case inspect.DictType():
            yield Field(name, kind, (), _PLACEHOLDER)
            for field in _fields(kind.value_type, f"{name}[]", seen):
                yield field._replace(path=("1", *field.path), request={"1": field.request})
        case inspect.StrType() | inspect.AnyType():
            yield Field(name, kind, (), _PLACEHOLDER)
