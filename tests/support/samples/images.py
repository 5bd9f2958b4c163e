"""Images for tests: valid ones, some with private metadata, and damaged ones."""

import base64
import os
from io import BytesIO
from typing import Any

from PIL import Image

GPS_IFD = 0x8825
SECRET = b"4 Privet Drive"


def still(kind: str = "png", width: int = 40, height: int = 20, **more: Any) -> bytes:
    """Return a gradient that is red from left to right."""
    image = Image.linear_gradient("L").rotate(90).resize((width, height))
    out = BytesIO()
    Image.merge("RGB", (image, image.point(lambda v: 255 - v), image)).save(out, kind, **more)
    return out.getvalue()


def noise(width: int, height: int) -> bytes:
    """Return a PNG that no codec can compress well."""
    out = BytesIO()
    Image.frombytes("RGB", (width, height), os.urandom(3 * width * height)).save(out, "png")
    return out.getvalue()


def animation(kind: str = "gif", frames: int = 3, width: int = 24, height: int = 16) -> bytes:
    """Return an animation of a few different frames."""
    created = [Image.new("RGB", (width, height), (80 * i, 20, 250 - 80 * i)) for i in range(frames)]
    out = BytesIO()
    created[0].save(out, kind, save_all=True, append_images=created[1:], duration=70, loop=0)
    return out.getvalue()


def photograph(kind: str = "jpeg", orientation: int = 1) -> bytes:
    """Return a photo whose metadata has a location, an author and an orientation."""
    exif = Image.Exif()
    exif[0x0112] = orientation
    exif[0x013B] = SECRET.decode()
    exif.get_ifd(GPS_IFD)[1] = "N"
    extra: dict[str, Any] = {"comment": SECRET} if kind == "jpeg" else {}
    return still(kind, exif=exif.tobytes(), **extra)


def phone_photo(orientation: int = 6, width: int = 400, height: int = 300) -> bytes:
    """Return a photo with a second image appended (MPF, CIPA DC-007), as phones write it."""
    exif = Image.Exif()
    exif[0x0112] = orientation
    image = decode_image(still("jpeg", width, height))
    out = BytesIO()
    image.save(out, "MPO", save_all=True, append_images=[image.resize((40, 30))], exif=exif)
    return out.getvalue()


def truncated_phone_photo(photo: bytes) -> bytes:
    """Return a phone's photo as other chat apps forward it: its second image is missing."""
    return photo[: photo.find(b"\xff\xd9\xff\xd8") + 2]


def decode_image(data: bytes) -> Image.Image:
    """Decode an image."""
    image = Image.open(BytesIO(data))
    image.load()
    return image


def data_uri(data: bytes) -> str:
    """Return an image as the data URI that clients send."""
    return "data:image/png;base64," + base64.b64encode(data).decode()
