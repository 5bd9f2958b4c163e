"""Generates and caches portrait photos with the dimensions and file layout of phone cameras."""

# pyright: reportUnknownMemberType=false

import random
from pathlib import Path

from PIL import Image

from perf.support.harness import cache_dir, progress
from tests.support.samples.photos import camera_exif, encode, heic

SIZES = {12: (4032, 3024), 24: (5712, 4284), 48: (8064, 6048)}
"""Dimensions by megapixels."""

GRAIN_PIXELS = 12
"""Noise of this coarseness gives about the file size of a photo."""


def load_or_create(megapixels: int, extension: str) -> Path:
    """Return a `jpg` or a tiled `heic` file with a location and an orientation."""
    path = cache_dir() / "photos" / f"{megapixels}mp.{extension}"
    if not path.exists():
        progress(f"  generating {path}")
        width, height = SIZES[megapixels]
        coarse = width // GRAIN_PIXELS, height // GRAIN_PIXELS
        noise = random.Random(megapixels).randbytes(3 * coarse[0] * coarse[1])
        image = Image.frombytes("RGB", coarse, noise).resize((width, height))
        if extension == "heic":
            data = heic(image, exif=camera_exif(6), tile_size=512)
        else:
            data = encode(image, "JPEG", exif=camera_exif(6), quality=90)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)
    return path
