"""Keeps the memory of a long-lived process small, without long pauses for garbage collection."""

import ctypes
import gc
import os
import sys
import time
from collections.abc import Callable, Generator
from contextlib import contextmanager
from importlib import import_module

GEN0_THRESHOLD, DISABLED_THRESHOLD = 12_000, 1_000_000
"""GC thresholds. An import's in-flight messages stay below the first one."""

EARLY_COLLECTION_PASSES = 2
"""Collect after this many automatic passes, to keep the pause at a few milliseconds."""

MAX_HEAP_CHANGE, MAX_IDLE_CPU = 0.125, 0.03
"""A full collection is due once the heap has changed by this share and the CPU is this idle.

A tenth of a core already serves thousands of people, who would all notice the pause.
"""

MAX_FULL_INTERVAL_S = 86_400.0

_IS_INCREMENTAL = (3, 14) <= sys.version_info < (3, 14, 5)
"""These versions skip most automatic passes and count none, so `collect_if_growing` does them."""


@contextmanager
def gc_paused() -> Generator[None]:
    """Disable GC within the context, which creates many objects and no garbage."""
    gc.disable()
    try:
        yield
    finally:
        gc.enable()


@contextmanager
def frozen_imports() -> Generator[None]:
    """Exempt all objects up to the end of the context from GC, for good.

    Modules would take more than half of the time of a full collection.
    """
    with gc_paused():
        yield
        gc.freeze()


def import_lean_aiohttp() -> None:
    """Import aiohttp without 3 MB that a server doesn't use. Call it before starting threads.

    aiohttp would parse the CA bundle twice, but requests use `net/outbound/trust.py`. frozenlist's
    extension would load the C++ runtime, only for lists of signal handlers.
    """
    overrides = {"SSL_CERT_FILE": os.devnull, "FROZENLIST_NO_EXTENSIONS": "1"}
    previous = {name: os.environ[name] for name in overrides if name in os.environ}
    os.environ.update(overrides)
    try:
        import_module("aiohttp")
    finally:
        for name in overrides:
            del os.environ[name]
        os.environ.update(previous)


def tune_gc() -> None:
    """Leave all but the youngest generation to `collect_young` and `MemoryReclaimer`.

    Python would start a full collection mid-burst, which took 80 ms with 3,000 sessions.
    """
    young = DISABLED_THRESHOLD if _IS_INCREMENTAL else GEN0_THRESHOLD
    gc.set_threshold(young, DISABLED_THRESHOLD, DISABLED_THRESHOLD)


def collect_young() -> None:
    """Collect the objects created since the last call. This is cheap every few seconds.

    Survivors that later become cyclic garbage are found only by a full collection.
    """
    gc.collect(0 if _IS_INCREMENTAL else 1)


def collect_if_growing() -> None:
    """Collect early if many objects are new: 3,000 logins would cause a 30 ms pause."""
    new_objects, passes, _ = gc.get_count()
    if passes + new_objects // GEN0_THRESHOLD >= EARLY_COLLECTION_PASSES:
        collect_young()


class MemoryReclaimer:
    """Returns memory to the system, including the reference cycles among old objects."""

    def __init__(self) -> None:
        self._trim = load_malloc_trim()
        self._blocks = sys.getallocatedblocks()
        self._collected_at = self._checked_at = time.monotonic()
        self._cpu_s = time.process_time()

    def run(self) -> None:
        """Trim the heap, after a full collection if one is due. Call it about once a minute."""
        now, cpu_s = time.monotonic(), time.process_time()
        is_idle = cpu_s - self._cpu_s < MAX_IDLE_CPU * (now - self._checked_at)
        self._checked_at, self._cpu_s = now, cpu_s
        # Shrinking counts too: whatever has ended may have left cycles behind.
        has_changed = abs(sys.getallocatedblocks() - self._blocks) > MAX_HEAP_CHANGE * self._blocks
        if (is_idle and has_changed) or now - self._collected_at >= MAX_FULL_INTERVAL_S:
            gc.collect()
            self._blocks, self._collected_at = sys.getallocatedblocks(), now
        self._trim()


def load_malloc_trim() -> Callable[[], object]:
    """Return glibc's `malloc_trim(0)`, or a no-op with other C libraries.

    After 10,000 logins, freed READY events leave the heap fragmented, which ties up a third of the
    process's memory. Trimming takes 5 ms after such a burst, and under 1 ms otherwise.
    """
    try:
        trim = ctypes.CDLL(None).malloc_trim
    except (OSError, AttributeError):
        return lambda: None
    return lambda: trim(0)
