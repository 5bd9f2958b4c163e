"""Recognizes images by their first bytes, and reads data URIs."""

import base64
import re
from typing import Literal

OutputImageType = Literal["png", "jpeg", "gif", "webp", "avif"]
"""Formats that Hearth writes."""

InputImageType = OutputImageType | Literal["heic"]
"""Formats that Hearth recognizes."""

IMAGE_MIME_TYPES: dict[InputImageType, str] = {
    "png": "image/png",
    "jpeg": "image/jpeg",
    "gif": "image/gif",
    "webp": "image/webp",
    "avif": "image/avif",
    "heic": "image/heic",
}

_BRANDS: dict[bytes, InputImageType] = {
    b"avif": "avif",
    b"avis": "avif",
    b"heic": "heic",
    b"heix": "heic",
    b"heim": "heic",
    b"heis": "heic",
    b"hevc": "heic",
    b"hevx": "heic",
    b"mif1": "heic",
    b"msf1": "heic",
}
"""Brands of ISO base media files (ISO 23008-12, AV1 Image File Format)."""

_DATA_URI = re.compile(r"data:[a-zA-Z0-9.+/-]{0,255};base64,")
_BASE64_PIECE_LENGTH = 1 << 18


def sniff_image_type(data: bytes) -> InputImageType | None:
    """Detect an image format from its magic bytes, or return None."""
    if data.startswith(b"\x89PNG\r\n\x1a\n"):
        return "png"
    if data.startswith(b"\xff\xd8\xff"):
        return "jpeg"
    if data.startswith((b"GIF87a", b"GIF89a")):
        # Plain text can start with these letters too, but a real GIF header is not all printable.
        return None if all(32 <= byte < 127 for byte in data[6:13]) else "gif"
    if data[:4] == b"RIFF" and data[8:12] == b"WEBP":
        return "webp"
    if data[4:8] == b"ftyp":
        brand = _BRANDS.get(data[8:12])
        # These two brands are common to all images in ISO base media files.
        return "avif" if data[8:12] in (b"mif1", b"msf1") and b"avif" in data[16:64] else brand
    return None


def data_uri_size(text: str) -> int:
    """Return the size of the content of a base64 data URI without decoding it, or 0 for others."""
    match = _DATA_URI.match(text)
    return 0 if match is None else (len(text) - match.end() - text.count("=", -2)) * 3 // 4


def parse_data_uri(text: str) -> bytes | None:
    """Decode a base64 data URI, or return None if it is invalid."""
    match = _DATA_URI.match(text)
    if match is None:
        return None
    pieces: list[bytes] = []
    try:
        # Between two pieces, and during the join, other threads get the GIL.
        for start in range(match.end(), len(text), _BASE64_PIECE_LENGTH):
            piece = text[start : start + _BASE64_PIECE_LENGTH].replace("-", "+").replace("_", "/")
            if piece.endswith("=") and start + len(piece) < len(text):
                return None
            pieces.append(base64.b64decode(piece, validate=True))
    except ValueError:
        return None
    return b"".join(pieces)
