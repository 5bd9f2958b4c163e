"""Declares which parameters of a test are its default, and which join CI's heavy tests."""

from collections.abc import Iterable, Iterator
from typing import Any

import pytest
from _pytest.mark import ParameterSet


def variants(default: Any, *further: Any) -> list[Any]:
    """Return a test's parameters: the setup that most users have, then those that rotate."""
    return [default, *map(rotating, further)]


def rotating(value: Any) -> ParameterSet:
    """Mark one parameter as a further variant.

    A tuple holds the values of several arguments. To pass it as one, wrap it in `pytest.param`.
    """
    if isinstance(value, ParameterSet):
        return pytest.param(*value.values, id=value.id, marks=[*value.marks, pytest.mark.rotates])
    if isinstance(value, tuple):
        return pytest.param(*value, marks=pytest.mark.rotates)
    return pytest.param(value, marks=pytest.mark.rotates)


def every_third(steps: Iterable[int], offset: int) -> Iterator[int]:
    """Yield the first of a test's crash points, and the third of them that `offset` selects."""
    return (step for index, step in enumerate(steps) if index == 0 or index % 3 == offset)
