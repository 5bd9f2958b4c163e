"""Python runs this file when a process starts that a server of the tests has started."""

import sys
from pathlib import Path

_ROOT = str(Path(__file__).parents[3])
sys.path.append(_ROOT)
try:
    from tests.support import hang_injection, loopback
finally:
    sys.path.remove(_ROOT)

loopback.enforce()
hang_injection.arm()
