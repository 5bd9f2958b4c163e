"""A clip from a real encoder: H.264 Baseline at 1080p, 60 FPS and 8 Mbit/s."""

from fractions import Fraction
from typing import Any

import av
import av.filter
import msgspec

from perf.support.harness import BUILD, progress

FRAME_RATE, BITRATE, CLIP_S = 60, 8_000_000, 5

_FILTERS = (
    ("testsrc2", f"size=1920x1080:rate={FRAME_RATE}"),
    ("noise", "c0s=24"),
    ("scroll", f"horizontal={4 / 1920}"),
)
"""Moving shapes on a panning texture, which makes keyframes much larger than other frames."""


def load_clip() -> list[bytes]:
    """Return the frames, of which only the first is a keyframe. The first call encodes them."""
    path = BUILD / "stream-clip.msgpack"
    if not path.exists():
        progress("  encoding the clip")
        BUILD.mkdir(parents=True, exist_ok=True)
        path.write_bytes(msgspec.msgpack.encode(_encode()))
    return msgspec.msgpack.decode(path.read_bytes(), type=list[bytes])


def _encode() -> list[bytes]:
    graph: Any = av.filter.Graph()
    graph.link_nodes(*(graph.add(*each) for each in _FILTERS), graph.add("buffersink")).configure()
    encoder: Any = av.CodecContext.create("libx264", "w")
    encoder.width, encoder.height, encoder.pix_fmt = 1920, 1080, "yuv420p"
    encoder.framerate, encoder.time_base = Fraction(FRAME_RATE), Fraction(1, FRAME_RATE)
    encoder.bit_rate, encoder.thread_count = BITRATE, 1
    encoder.options = {
        "preset": "ultrafast",
        "tune": "zerolatency",
        "profile": "baseline",
        "maxrate": str(BITRATE),
        "bufsize": str(BITRATE // 2),
        "x264-params": "keyint=infinite",
    }
    frames: list[bytes] = []
    # The rate control settles during the first second, which is discarded.
    for number in range(-FRAME_RATE, CLIP_S * FRAME_RATE):
        picture = graph.pull()
        picture.pict_type = int(number == 0)
        frames += map(bytes, encoder.encode(picture))
    return frames[FRAME_RATE:]
