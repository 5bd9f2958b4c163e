"""Decides in which lane of the image workers a request belongs, so quick work passes slow work.

A worker first reads the file's header. A header can lie, so quick work also has a CPU budget.
"""

import signal
from collections.abc import Generator
from contextlib import contextmanager
from types import FrameType
from typing import Literal

from PIL import Image

SlowLane = Literal["large", "long"]
"""Still images that need much memory, and work that can take many seconds."""

QUICK_CPU_S = 0.5

MAX_QUICK_BYTES = 16 << 20
MAX_QUICK_ANIMATION_BYTES = 256 << 10
MAX_QUICK_DOCUMENT_BYTES = 256 << 10
MAX_QUICK_PIXELS = 4_000_000
"""How many pixels quick work may decode. A baseline JPEG is decoded at a fraction of its size."""
MAX_QUICK_SIDE = 1024
"""The longest side that quick work may encode."""

_IMPORT_RETRY_S = 0.05


class TooSlow(BaseException):
    """Work does not belong in the quick lane. Decoders would swallow an `Exception`."""

    def __init__(self, lane: SlowLane) -> None:
        self.lane = lane


def classify_image(image: Image.Image, *, size: int, side: int, is_animation: bool) -> SlowLane:
    """Raise `TooSlow` if the header shows that the work is slow. Else return its lane if it is.

    The file has `size` bytes, and the result is at most `side` pixels long.
    """
    is_drafted = image.format in ("JPEG", "MPO") and not image.info.get("progressive")
    needs_memory = image.width * image.height > MAX_QUICK_PIXELS and not is_drafted
    max_bytes = MAX_QUICK_ANIMATION_BYTES if is_animation else MAX_QUICK_BYTES
    lane = "long" if is_animation else "large"
    if needs_memory or size > max_bytes or min(side, max(image.size)) > MAX_QUICK_SIDE:
        raise TooSlow(lane)
    return lane


@contextmanager
def quick_budget(lane: SlowLane) -> Generator[None]:
    """Raise `TooSlow` in the block once it has used up the quick lane's CPU time."""

    def interrupt(_signal: int, frame: FrameType | None) -> None:
        # A module that is half imported would stay broken.
        while frame is not None:
            if frame.f_code.co_filename.startswith("<frozen importlib"):
                return
            frame = frame.f_back
        signal.setitimer(signal.ITIMER_PROF, 0)
        raise TooSlow(lane)

    signal.signal(signal.SIGPROF, interrupt)
    signal.setitimer(signal.ITIMER_PROF, QUICK_CPU_S, _IMPORT_RETRY_S)
    try:
        yield
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
