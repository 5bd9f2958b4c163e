"""Sizes of random and repeated tests: a seeded part for each run, and all in `make soak`.

`make soak` runs the test files that import `size`, `seeds` or `SOAK`.
"""

import os
import random
import subprocess
import zlib
from collections.abc import Iterable, Iterator
from functools import cache
from typing import TypeVar

from tests.support.paths import ROOT

T = TypeVar("T")

SOAK = os.environ.get("HEARTH_SOAK") == "1"
FULL_MATRIX = SOAK or os.environ.get("HEARTH_FULL_MATRIX") == "1"


def size(short: int, full: int) -> int:
    """Return `full` in `make soak`, and `short` otherwise."""
    return full if SOAK else short


def seeds(few: int, many: int) -> list[int]:
    """Return the seeds of a test: a few for each run, and many for `make soak`.

    `HEARTH_SEEDS=7,100-149` selects other seeds. A range includes both ends.
    """
    selection = os.environ.get("HEARTH_SEEDS")
    if not selection:
        return list(range(size(few, many)))
    selected: list[int] = []
    for part in selection.split(","):
        first, _, last = part.partition("-")
        selected.extend(range(int(first), int(last or first) + 1))
    return selected


def sample(values: Iterable[T], extra: int = 1) -> list[T]:
    """Return both ends of a large matrix, and `extra` other values that the commit selects."""
    matrix = list(values)
    if FULL_MATRIX or len(matrix) <= 2 + extra:
        return matrix
    inner = random.Random(_commit()).sample(range(1, len(matrix) - 1), extra)
    return [matrix[index] for index in (0, *sorted(inner), -1)]


def pick(values: Iterable[T], key: str) -> list[T]:
    """Return the one value of an unordered matrix that the commit and `key` select."""
    matrix = list(values)
    return matrix if FULL_MATRIX else [random.Random(f"{_commit()} {key}").choice(matrix)]


def pick_part(names: Iterable[str], parts: int, key: str) -> list[str]:
    """Split a long table into fixed parts, and return the one that the commit and `key` select."""
    picked = pick(range(parts), key)
    return [name for name in names if zlib.crc32(name.encode()) % parts in picked]


def pick_steps(steps: Iterable[int], key: str) -> Iterator[int]:
    """Yield the first step, and every third one from an offset that the commit and `key` select."""
    offsets = pick(range(3), key)
    return (step for index, step in enumerate(steps) if not index or index % 3 in offsets)


@cache
def _commit() -> str:
    """Return the checked-out commit, or an empty string in a source archive."""
    try:
        done = subprocess.run(["git", "-C", ROOT, "rev-parse", "HEAD"], capture_output=True)
    except FileNotFoundError:
        return ""
    return done.stdout.decode()
