"""Sizes of random and repeated tests: a seeded part for each run, and all in `make soak`."""

import os


def size(short: int, full: int) -> int:
    """Return the number of rounds for this run."""
    return full if os.environ.get("HEARTH_SOAK") == "1" else short
