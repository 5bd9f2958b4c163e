"""Lets a test's timeout name the wait that it has interrupted."""

import asyncio
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager


@contextmanager
def waiting_for(what: str, missing: Callable[[], Iterable[object]]) -> Generator[None]:
    """If the block is canceled, add a note that lists what was still `missing`."""
    try:
        yield
    except asyncio.CancelledError as error:
        error.add_note("\n  ".join([f"waiting for {what}:", *map(str, missing())]))
        raise
