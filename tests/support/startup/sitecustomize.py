"""Runs at the start of every Python subprocess of a test server."""

import os
import sys
from pathlib import Path

_ROOT = str(Path(__file__).parents[3])
sys.path.append(_ROOT)
try:
    from tests.support import hang_injection, loopback

    if _build := os.environ.get("MUTATION_BUILD"):
        from tests.mutation import switches

        switches.install(Path(_build))
finally:
    sys.path.remove(_ROOT)

loopback.enforce()
hang_injection.arm()
