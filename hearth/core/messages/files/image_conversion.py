"""The request and the response of an image conversion."""

from typing import Annotated, Literal

from msgspec import Meta, Struct

Fraction = Annotated[float, Meta(ge=0, le=1)]


class Crop(Struct, frozen=True, kw_only=True):
    """A rectangle in fractions of the upright image's width and height."""

    x: Fraction
    y: Fraction
    width: Fraction
    height: Fraction


class ImageConversion(Struct, kw_only=True):
    """Request body for convert_image.

    `image` is a data URI, and `size` the longest side in pixels.
    """

    image: str
    size: Annotated[int, Meta(ge=16, le=4096)]
    format: Literal["webp", "gif"] = "webp"
    max_bytes: Annotated[int, Meta(ge=1 << 16, le=1 << 22)] = 1 << 22
    crop: Crop | None = None


class ConvertedImage(Struct, gc=False, kw_only=True):
    """The converted image as a data URI."""

    image: str
