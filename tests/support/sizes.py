"""Sizes of random and repeated tests: a seeded part for each run, and all in `make soak`.

`make soak` runs the test files that import from this module.
"""

import os

SOAK = os.environ.get("HEARTH_SOAK") == "1"


def size(short: int, full: int) -> int:
    """Return `full` in `make soak`, and `short` otherwise."""
    return full if SOAK else short


def seeds(few: int, many: int) -> range:
    """Return the seeds of a test: a few for each run, and many for `make soak`."""
    return range(size(few, many))
