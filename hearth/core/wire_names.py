"""Stable names for classes that other processes and API clients identify by name."""

from collections.abc import Callable
from typing import TypeVar

C = TypeVar("C", bound=type)

WIRE_NAMES: dict[type, str] = {}
"""The explicit wire name of each class that has one."""


def wire_name(name: str) -> Callable[[C], C]:
    """Set a class's name in commits and in the OpenAPI document. Subclasses do not inherit it.

    The class can then be renamed or moved, but `name` must never change.
    """

    def register(cls: C) -> C:
        WIRE_NAMES[cls] = name
        return cls

    return register


def get_wire_name(cls: type) -> str:
    """Return a class's wire name, which defaults to its Python name."""
    return WIRE_NAMES.get(cls) or cls.__name__
