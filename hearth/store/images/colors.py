"""Converts decoded images of any bit depth and color space to 8-bit RGB that looks the same."""

# The annotations of Pillow name NumPy and a private module, so some of its types are unknown.
# pyright: reportUnknownMemberType=false, reportUnknownArgumentType=false

import io
import re
import struct
from contextlib import suppress

from PIL import Image, ImageCms

MAX_PROFILE_BYTES = 10_000
"""Larger ICC profiles are applied to the pixels, because they would outweigh a thumbnail."""

_SRGB = ImageCms.ImageCmsProfile(ImageCms.createProfile("sRGB"))

# Code points of ITU-T H.273, which AVIF and HEIC files may carry instead of an ICC profile.
BT2020, DISPLAY_P3 = 9, 12
_PQ_TRANSFER = 16
_PRIMARIES = {
    BT2020: ((0.6735, 0.2790, -0.0019), (0.1657, 0.6753, 0.0300), (0.1250, 0.0456, 0.7969)),
    DISPLAY_P3: ((0.5151, 0.2412, -0.0011), (0.2920, 0.6922, 0.0419), (0.1571, 0.0666, 0.7841)),
}
"""Red, green and blue in XYZ, adapted to the D50 white point."""

_REFERENCE_WHITE_NITS = 203


def profile_for(primaries: int) -> bytes:
    """Return an ICC profile with wide-gamut primaries and the transfer curve of sRGB."""
    profile = bytearray(_SRGB.tobytes())
    for tag, xyz in zip((b"rXYZ", b"gXYZ", b"bXYZ"), _PRIMARIES[primaries], strict=True):
        (offset,) = struct.unpack_from(">I", profile, profile.index(tag) + 4)
        struct.pack_into(">3i", profile, offset + 8, *(round(value * 65536) for value in xyz))
    return bytes(profile)


def read_code_points(image: Image.Image, header: bytes) -> None:
    """Note the color space of an AVIF or HEIC file in `image.info`. The decoders ignore it."""
    match = re.search(rb"colrnclx(....)", header, re.DOTALL)
    if match is None or image.info.get("icc_profile"):
        return
    primaries, transfer = struct.unpack(">HH", match[1])
    image.info["is_pq"] = transfer == _PQ_TRANSFER
    if primaries in _PRIMARIES:
        image.info["icc_profile"] = profile_for(primaries)


def to_rgb(image: Image.Image, *, keep_gamut: bool) -> Image.Image:
    """Return a copy in mode RGB or RGBA. It is sRGB, unless its `info` has an ICC profile."""
    profile: bytes = image.info.get("icc_profile") or b""
    if image.mode.startswith("I"):
        # Pillow's own conversion clips 16-bit values at 255.
        image = image.point(lambda value: value / 257).convert("L")
        image.info.pop("transparency", None)
    alpha = image.convert("RGBA").getchannel("A") if image.has_transparency_data else None
    rgb = image.convert("RGB")
    if image.info.get("is_pq"):
        rgb = rgb.point([_tone_map(level) for level in range(256)] * 3)

    space = profile[16:20]
    keep_profile = keep_gamut and space == b"RGB " and len(profile) <= MAX_PROFILE_BYTES
    if profile and not keep_profile:
        source = image if space == b"CMYK" else rgb.convert("L") if space == b"GRAY" else rgb
        # Browsers also ignore a profile that is damaged or does not match the pixels.
        with suppress(ImageCms.PyCMSError):
            converted = ImageCms.profileToProfile(
                source, io.BytesIO(profile), _SRGB, outputMode="RGB"
            )
            rgb = converted or rgb
    if alpha is not None:
        rgb.putalpha(alpha)
    rgb.info = {"icc_profile": profile} if keep_profile else {}
    return rgb


def _tone_map(level: int) -> int:
    """Map an HDR level (SMPTE ST 2084) to SDR. Highlights are compressed instead of clipped."""
    power = (level / 255) ** (1 / 78.84375)
    nits = 10_000 * (max(power - 0.8359375, 0) / (18.8515625 - 18.6875 * power)) ** (16384 / 2610)
    linear = nits / _REFERENCE_WHITE_NITS
    if linear > 0.5:
        linear = 1 - 0.25 / linear
    return round(255 * linear ** (1 / 2.2))
