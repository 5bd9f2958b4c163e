"""Runs at the start of every Python subprocess of a test server."""

import atexit
import gc
import os
import sys
from pathlib import Path

_ROOT = str(Path(__file__).parents[3])
_index = len(sys.path)
sys.path.append(_ROOT)
try:
    from tests.support import hang_injection, loopback
    from tests.support.thresholds import lowering

    if _build := os.environ.get("MUTATION_BUILD"):
        from tests.mutation import switches

        switches.install(Path(_build))
finally:
    del sys.path[_index]  # PYTHONPATH may name the same directory, and that entry must stay.

lowering.install()
loopback.enforce()
hang_injection.arm()
if "PYTEST_VERSION" in os.environ:  # Benchmarks run this file too.
    # Collecting the modules, during imports and at exit, takes a quarter of a short process's time.
    gc.set_threshold(12_000)
    atexit.register(gc.freeze)
    os.sync = lambda: None  # It would wait for the writes of all other tests.
