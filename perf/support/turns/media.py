"""Generates the GIFs and images that are expensive to process."""

# pyright: reportUnknownMemberType=false

import random
from collections.abc import Callable
from io import BytesIO

from PIL import Image, ImageDraw

from perf.support.harness import cache_dir, progress
from tests.support.samples.photos import encode


def load_or_create(name: str, create: Callable[[], bytes]) -> bytes:
    """Return a generated file, from the cache if possible."""
    path = cache_dir() / "turns" / name
    if not path.exists():
        progress(f"  generating {path}")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(create())
    return path.read_bytes()


def screen_recording() -> bytes:
    """Return 520 frames of a page of text, on which a small window moves."""
    rng, page = random.Random(1), Image.new("P", (960, 540))
    page.putpalette([255, 255, 255, 30, 30, 30, 200, 40, 40, 40, 90, 200])
    for top in range(8, page.height, 14):
        line = " ".join(f"{rng.getrandbits(24):x}" for _ in range(21))
        ImageDraw.Draw(page).text((8, top), line, fill=1)
    frames: list[Image.Image] = []
    for number in range(520):
        window = Image.frombytes("P", (120, 80), bytes(byte & 3 for byte in rng.randbytes(9600)))
        frames.append(page.copy())
        frames[-1].paste(window, (number * 7 % 800, number * 3 % 420))
    return _encode_gif(frames)


def video_clip() -> bytes:
    """Return 50 dithered frames of a panning camera, in which every pixel changes."""
    scene = _scenery(1200, 360).quantize()
    return _encode_gif([scene.crop((left, 0, left + 640, 360)) for left in range(0, 550, 11)])


def photo() -> bytes:
    """Return a JPEG of the size that the web client sends."""
    return encode(_scenery(2048, 1536), "JPEG", quality=88)


def huge_image() -> bytes:
    """Return a small PNG file of 36 megapixels."""
    return encode(Image.linear_gradient("L").resize((6000, 6000)).convert("RGB"), "PNG")


def _scenery(width: int, height: int) -> Image.Image:
    rng = random.Random(1)

    def noise(grain: int) -> Image.Image:
        size = width // grain, height // grain
        coarse = Image.frombytes("RGB", size, rng.randbytes(3 * size[0] * size[1]))
        return coarse.resize((width, height))

    return Image.blend(noise(40), noise(2), 0.08)


def _encode_gif(frames: list[Image.Image]) -> bytes:
    output = BytesIO()
    options = {"save_all": True, "duration": 60, "loop": 0, "optimize": False}
    frames[0].save(output, "GIF", append_images=frames[1:], **options)
    return output.getvalue()
