"""Generates images in the formats of phones and scanners, with colors that show their rotation."""

import random
from io import BytesIO
from typing import Any

import pillow_heif
from PIL import ExifTags, Image

from tests.support.samples.images import SECRET

COLORS = {"red": (220, 30, 30), "green": (30, 220, 30), "blue": (30, 30, 220), "gray": (128,) * 3}


def quadrants(width: int, height: int) -> Image.Image:
    """Return red and green above blue and gray."""
    image = Image.new("RGB", (2, 2))
    image.putdata([*COLORS.values()])
    return image.resize((width, height), Image.Resampling.NEAREST)


def corner_colors(image: Image.Image) -> list[str]:
    """Name the color of each quadrant, in reading order."""
    pixels = image.convert("RGB").resize((2, 2), Image.Resampling.NEAREST).tobytes()

    def name_of(pixel: bytes) -> str:
        for name, color in COLORS.items():
            if all(abs(a - b) < 20 for a, b in zip(pixel, color, strict=True)):
                return name
        return pixel.hex()

    return [name_of(pixels[start : start + 3]) for start in range(0, 12, 3)]


def encode(image: Image.Image, file_format: str, **options: Any) -> bytes:
    """Return the image as a file."""
    output = BytesIO()
    image.save(output, file_format, **options)
    return output.getvalue()


def camera_exif(orientation: int) -> bytes:
    """Return Exif data with an orientation and a location."""
    exif = Image.Exif()
    exif[ExifTags.Base.Orientation] = orientation
    exif.get_ifd(ExifTags.IFD.GPSInfo)[ExifTags.GPS.GPSMapDatum] = SECRET.decode()
    return exif.tobytes()


def heic(image: Image.Image, **options: Any) -> bytes:
    """Return the image as a HEIC file."""
    pillow_heif.register_heif_opener()
    return encode(image, "HEIF", quality=70, enc_params={"preset": "ultrafast"}, **options)


def noisy_photo() -> bytes:
    """Return 12 megapixels of noise that is coarse enough to survive in a preview."""
    noise = Image.frombytes("RGB", (1000, 750), random.Random(1).randbytes(3 * 1000 * 750))
    return encode(noise.resize((4000, 3000), Image.Resampling.NEAREST), "JPEG", quality=30)
