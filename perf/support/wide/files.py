"""The files that cases upload."""

# pyright: reportUnknownMemberType=false

from math import isqrt
from typing import NamedTuple

from PIL import Image

from perf.support.phone_photos import GRAIN_PIXELS
from perf.support.wide.templates import Filler
from tests.support.samples.photos import camera_exif, encode


class File(NamedTuple):
    name: str
    content: bytes


def _draw(filler: Filler, width: int, height: int) -> Image.Image:
    coarse = width // GRAIN_PIXELS, height // GRAIN_PIXELS
    noise = filler.rng.randbytes(3 * coarse[0] * coarse[1])
    return Image.frombytes("RGB", coarse, noise).resize((width, height))


def _take_photo(filler: Filler, pixels: int) -> File:
    unit = isqrt(pixels // 12)
    image = _draw(filler, 4 * unit, 3 * unit)
    return File("photo.jpg", encode(image, "JPEG", exif=camera_exif(6), quality=90))


def icon(filler: Filler) -> list[File]:
    """Return a small image, which is the same size in every run."""
    return [File("icon.png", encode(_draw(filler, 320, 320), "PNG"))]


def photo(filler: Filler) -> list[File]:
    """Return one photo of up to 12 megapixels."""
    return [_take_photo(filler, filler.scale(12_000_000))]


def album(filler: Filler) -> list[File]:
    """Return up to ten photos of 3 megapixels."""
    return [_take_photo(filler, 3_000_000) for _ in range(filler.scale(10))]


def logs(filler: Filler) -> list[File]:
    """Return up to ten text files of 100 kB, whose words are all different."""
    texts = (filler.rng.randbytes(45_000).hex(" ", 4) for _ in range(filler.scale(10)))
    return [File("server.log", text.encode()) for text in texts]


def archive(filler: Filler) -> list[File]:
    """Return a file of up to 50 MB that is no image."""
    return [File("data.bin", filler.rng.randbytes(filler.scale(50_000_000)))]
