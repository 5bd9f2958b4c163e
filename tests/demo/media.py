"""Generates the demo's photos and videos, in the shapes and formats of real devices."""

import colorsys
import math
from collections.abc import Iterator
from io import BytesIO
from typing import Any

import av
import pillow_heif
from PIL import ExifTags, Image, ImageDraw, ImageOps


def landscape(width: int, height: int, hue: float = 0.05, sun: float = 0.4) -> Image.Image:
    """Draw a sunset. The round sun shows distortion, and the horizon shows rotation."""

    def color(shift: float, value: float) -> tuple[int, ...]:
        return tuple(int(255 * part) for part in colorsys.hsv_to_rgb((hue + shift) % 1, 0.6, value))

    sky = ImageOps.colorize(Image.linear_gradient("L"), color(-0.15, 0.7), color(0.1, 1))
    image = sky.resize((width, height), Image.Resampling.NEAREST)
    draw = ImageDraw.Draw(image)
    draw.circle((width / 2, height * sun), min(width, height) / 6, fill="#fff3d0")
    for layer in range(3):
        ridge = [
            (width * x / 60, height * (0.6 + layer / 9 + math.sin(x / 7 + 2 * layer) / 20))
            for x in range(61)
        ]
        draw.polygon([*ridge, (width, height), (0, height)], fill=color(-0.25, 0.5 - layer / 7))
    return image


def moon(size: int) -> Image.Image:
    """Draw a crescent on a transparent background."""
    image = Image.new("RGBA", (size, size))
    draw = ImageDraw.Draw(image)
    draw.circle((size / 2, size / 2), size * 0.46, fill="#e9b44c")
    draw.circle((size * 0.7, size * 0.36), size * 0.36, fill=(0, 0, 0, 0))
    return image


def encode(image: Image.Image, file_format: str = "PNG", **options: Any) -> bytes:
    """Return the image as a file."""
    output = BytesIO()
    image.save(output, file_format, **options)
    return output.getvalue()


def phone_photo() -> bytes:
    """Return an upright photo of 12 megapixels, stored sideways as phones do."""
    exif = Image.Exif()
    exif[ExifTags.Base.Orientation] = 6
    sideways = landscape(3024, 4032).transpose(Image.Transpose.ROTATE_90)
    return encode(sideways, "JPEG", quality=95, exif=exif)


def sunset_frames(width: int, height: int) -> list[Image.Image]:
    """Return one second of a setting sun."""
    return [landscape(width, height, sun=0.25 + frame / 25) for frame in range(12)]


def video(codec: str) -> bytes:
    """Return an upright MOV video."""
    output = BytesIO()
    with av.open(output, "w", "mov") as container:
        options = {"preset": "ultrafast", "x265-params": "log-level=none"}
        stream = container.add_stream(codec, 12, options, width=360, height=640)
        for frame in sunset_frames(360, 640):
            container.mux(stream.encode(av.VideoFrame.from_image(frame)))
        container.mux(stream.encode())
    return output.getvalue()


def albums() -> Iterator[tuple[str, dict[str, bytes]]]:
    """Yield the text and the files of each message in the photo channel."""
    yield "Straight from my phone", {"IMG_0412.JPG": phone_photo()}
    pillow_heif.register_heif_opener()
    heic = encode(landscape(768, 1024, 0.5), "HEIF", tile_size=512, enc_params={"preset": "fast"})
    yield "And from the other phone", {"IMG_0007.HEIC": heic}
    yield "The whole valley", {"PANO 1 (copy).jpg": encode(landscape(6000, 900, 0.6), "JPEG")}
    scan = landscape(900, 600).convert("L").convert("I").point(lambda value: value * 257)
    yield "A 16-bit scan", {"скан.png": encode(scan.convert("I;16"))}
    yield "A logo idea", {"moon.png": encode(moon(320))}
    trip = {
        "day-1.avif": encode(landscape(640, 480, 0.3), "AVIF", speed=10),
        "day-2.webp": encode(landscape(600, 800, 0.7), "WEBP"),
        "SPOILER_day-3.jpg": encode(landscape(800, 800, 0.9), "JPEG"),
    }
    yield "Three days, three cameras", trip
    yield "A time lapse", {"IMG_0413.MOV": video("libx264")}
    yield "The same in HEVC", {"IMG_0414.MOV": video("libx265")}
    log = "".join(f"21:{minute:02} saved the world to café.dat\r\n" for minute in range(60))
    yield "And the log that you asked for", {"server log.txt": log.encode("utf-16")}
    first, *rest = sunset_frames(320, 200)
    yield "", {"sunset.gif": encode(first, "GIF", append_images=rest, duration=120, loop=0)}
