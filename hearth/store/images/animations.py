"""Encodes an animation frame by frame, so that its length does not decide the memory."""

import io
from collections.abc import Iterator
from typing import Any

from PIL import Image


class _FrameStream(Image.Image):
    """Hands Pillow's encoder one frame after another. It would keep a list of all in memory."""

    def __init__(self, frames: Iterator[Image.Image], count: int, durations: list[int]) -> None:
        super().__init__()
        self.n_frames = count
        self._frames = frames
        self._durations = durations

    def seek(self, frame: int) -> None:
        current = next(self._frames, None)
        if current is None:
            raise EOFError
        self.im, self._mode, self._size = current.im, current.mode, current.size
        self._durations.append(current.info["duration"])


def encode_frames(
    frames: Iterator[Image.Image], count: int, encoder: str, options: dict[str, Any]
) -> bytes:
    """Encode `count` frames as WebP or AVIF, each with its duration and loop count in `info`."""
    first = next(frames)
    durations: list[int] = [first.info["duration"]]
    output = io.BytesIO()
    first.save(
        output,
        encoder,
        save_all=True,
        append_images=[_FrameStream(frames, count - 1, durations)],
        duration=durations,
        loop=first.info["loop"],
        icc_profile=first.info.get("icc_profile"),
        # Key frames only help seeking. Without them, a WebP frame holds just what has changed.
        kmax=0,
        **options,
    )
    return output.getvalue()
