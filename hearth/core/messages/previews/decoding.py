"""Turns the bytes of a web page into text, as a browser does."""

import zlib

MAX_PAGE_BYTES = 2 << 20
"""Some stores put their title after a megabyte of scripts."""


def decode_page(data: bytes, content_type: str) -> str:
    """Return the text of a page, which may be truncated at any byte."""
    from w3lib.encoding import html_to_unicode  # imported on first use

    _, text = html_to_unicode(content_type, decompress(data))
    return text


def decompress(data: bytes) -> bytes:
    """Undo the compression that is left: undeclared, applied twice, or Zstandard."""
    import zstandard  # imported on first use

    try:
        if data.startswith(b"\x1f\x8b"):
            return zlib.decompressobj(31).decompress(data, MAX_PAGE_BYTES)
        if data.startswith(zstandard.FRAME_HEADER):
            return zstandard.ZstdDecompressor().stream_reader(data).read(MAX_PAGE_BYTES)
    except (zlib.error, zstandard.ZstdError):
        return b""
    return data
