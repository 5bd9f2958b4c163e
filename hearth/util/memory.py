"""Keeps the memory of a long-lived process small, without long pauses for garbage collection."""

import ctypes
import gc
from collections.abc import Callable, Generator
from contextlib import contextmanager

GEN0_THRESHOLD, DISABLED_THRESHOLD = 12_000, 1_000_000
"""Thresholds of the collector. The messages that an import has in work stay below the first one."""

EARLY_FREEZE_PASSES = 2
"""Collect after this many automatic passes, to keep the pause at a few milliseconds."""


@contextmanager
def gc_paused() -> Generator[None]:
    """Collect nothing during the block, and ignore its objects from then on: modules stay."""
    gc.disable()
    try:
        yield
    finally:
        gc.freeze()
        gc.enable()


def tune_gc() -> None:
    """Leave all garbage collections but those of new objects to `collect_and_freeze`.

    Python would start a full one in the middle of a burst: with 3,000 sessions it paused for 80 ms.
    """
    gc.set_threshold(GEN0_THRESHOLD, DISABLED_THRESHOLD, DISABLED_THRESHOLD)


def collect_and_freeze(*, full: bool = False) -> None:
    """Collect the objects created since the last call, and ignore the survivors from then on.

    A call every few seconds has little to do. Survivors that become garbage in a reference cycle
    later are found only `full`, which looks at every object.
    """
    if full:
        gc.unfreeze()
    gc.collect()
    gc.freeze()


def freeze_if_growing() -> None:
    """Settle if there are many new objects: 3,000 logins would make `collect_and_freeze` pause for
    30 ms.

    The automatic passes have just inspected most of them, so only the rest is collected.
    """
    if gc.get_count()[1] >= EARLY_FREEZE_PASSES:
        gc.collect(0)
        gc.freeze()


def load_malloc_trim() -> Callable[[], object]:
    """Return glibc's `malloc_trim(0)`, or a function that does nothing with other C libraries.

    After ten thousand logins, freed READY events leave gaps between the data of sessions. Without
    this call, a third of the process's memory stays bound in these gaps. The call takes 5 ms after
    such a burst, and otherwise less than 1 ms.
    """
    try:
        trim = ctypes.CDLL(None).malloc_trim
    except (OSError, AttributeError):
        return lambda: None
    return lambda: trim(0)
