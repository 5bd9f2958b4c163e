"""Describes serialized types by their path from a root, without using Python class names."""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from enum import Enum
from functools import cache
from typing import Any, get_args, get_type_hints

from msgspec import Struct
from msgspec.structs import fields


def find_types(annotation: object) -> Iterator[Any]:
    """Yield the Structs, named tuples and enums in an annotation."""
    if isinstance(annotation, type) and (
        issubclass(annotation, Struct | Enum) or hasattr(annotation, "_fields")
    ):
        yield annotation
    for argument in get_args(annotation):
        yield from find_types(argument)


def label_types(annotations: Mapping[str, object]) -> dict[str, type]:
    """Label the types in annotations. Union members get their tag or position as a suffix."""
    labels: dict[str, type] = {}
    for name, annotation in annotations.items():
        for index, cls in enumerate(dict.fromkeys(find_types(annotation))):
            if issubclass(cls, Struct) and cls.__struct_config__.tag is not None:
                labels[f"{name}[{cls.__struct_config__.tag}]"] = cls
            else:
                labels[f"{name}#{index}" if index else name] = cls
    return labels


@cache
def _field_types(cls: type) -> dict[str, object]:
    if issubclass(cls, Struct):
        return {field.encode_name: field.type for field in fields(cls)}
    return {} if issubclass(cls, Enum) else get_type_hints(cls)


def describe_type(cls: type) -> list[str]:
    """Return an enum's values or a record's encoded fields, with positions if it is an array."""
    if issubclass(cls, Enum):
        return [str(member.value) for member in cls]
    names = [*_field_types(cls)]
    config = cls.__struct_config__ if issubclass(cls, Struct) else None
    if config is None or config.array_like:
        names = [f"{index}={name}" for index, name in enumerate(names)]
    if config is not None and config.tag is not None:
        names.append(f"{config.tag_field}={config.tag}")
    return names


def _resolve(roots: Mapping[str, type], path: str) -> type | None:
    root, *steps = path.split("/")
    cls = roots.get(root)
    for step in steps:
        if cls is not None:
            cls = label_types(_field_types(cls)).get(step)
    return cls


def walk_types(roots: Mapping[str, type], recorded: Iterable[str]) -> dict[str, type]:
    """Return every reachable type under its `recorded` path, or else under its shortest one."""
    found = {path: cls for path in recorded if (cls := _resolve(roots, path)) is not None}
    listed, visited = {*found.values()}, set[type]()
    queue = deque(roots.items())
    while queue:
        path, cls = queue.popleft()
        if cls in visited:
            continue
        visited.add(cls)
        if cls not in listed:
            found[path] = cls
        queue += [(f"{path}/{key}", child) for key, child in label_types(_field_types(cls)).items()]
    return found
