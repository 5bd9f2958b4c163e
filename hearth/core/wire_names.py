"""Keeps the names of renamed classes that commits carry."""

from collections.abc import Callable
from typing import TypeVar

C = TypeVar("C", bound=type)

_PINNED: dict[type, str] = {}


def wire_name(name: str) -> Callable[[C], C]:
    """Pin the name that a class had before a rename. Subclasses do not inherit it."""

    def register(cls: C) -> C:
        _PINNED[cls] = name
        return cls

    return register


def get_wire_name(cls: type) -> str:
    """Return a class's wire name, which defaults to its Python name."""
    return _PINNED.get(cls) or cls.__name__
