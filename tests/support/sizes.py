"""Sizes of random and repeated tests: a seeded part for each run, and all in `make soak`.

`make soak` runs the test files that import `size`, `seeds` or `SOAK`.
"""

import os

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
