"""Decodes photos at a reduced size. A full copy of 48 megapixels would take 195 MB.

Formats other than JPEG and HEIC, untiled HEIC files, progressive JPEGs and tight crops still need
memory for all their pixels.
"""

# The annotations of Pillow name NumPy, so some of its types are unknown.
# pyright: reportUnknownMemberType=false

from contextlib import closing, suppress

from PIL import Image

from hearth.store.images.heic_tiles import TileError, iter_strips

MAX_DRAFT_SIDE = 4000
"""A JPEG is decoded at half size if that leaves this many pixels, even if 4,096 were requested."""

STRIP_ROWS = 128
REDUCING_GAP = 2.0
"""Pillow's default for thumbnails: average blocks down to twice the size, then resample."""


def decode_photo(image: Image.Image, file: str, side: int) -> Image.Image:
    """Reduce a JPEG or opaque 8-bit HEIC image to at most `side`. This may close `image`."""
    if image.mode == "RGB" and image.info.get("tiling"):
        # The full decoder handles unusual layouts.
        with suppress(TileError):
            return _decode_tiles(image, file, _fit(image.size, side))
    size = _fit(image.size, side)
    image.draft("RGB", _fit(size, MAX_DRAFT_SIDE))
    if max(image.size) <= side or image.mode not in ("RGB", "L", "CMYK"):
        return image
    with closing(image):
        return _resize_in_strips(image, size)


def _fit(size: tuple[int, int], side: int) -> tuple[int, int]:
    scale = min(1, side / max(size))
    return max(1, round(size[0] * scale)), max(1, round(size[1] * scale))


def _decode_tiles(image: Image.Image, file: str, size: tuple[int, int]) -> Image.Image:
    result = Image.new("RGB", size)
    result.info = image.info
    top = rows = 0
    for strip in iter_strips(file, image.size):
        rows += strip.height
        bottom = round(rows * result.height / image.height)
        if bottom > top:
            part = strip.resize((result.width, bottom - top), reducing_gap=REDUCING_GAP)
            result.paste(part, (0, top))
        top = bottom
    if rows != image.height:
        raise TileError("the tiles do not cover the image")
    return result


def _resize_in_strips(image: Image.Image, size: tuple[int, int]) -> Image.Image:
    """Resize without the full-height intermediate image of `Image.resize`."""
    image.load()
    result = Image.new(image.mode, size)
    result.info = image.info
    width, height = size
    for top in range(0, height, STRIP_ROWS):
        bottom = min(top + STRIP_ROWS, height)
        box = 0, top * image.height / height, image.width, bottom * image.height / height
        part = image.resize((width, bottom - top), box=box, reducing_gap=REDUCING_GAP)
        result.paste(part, (0, top))
    return result
