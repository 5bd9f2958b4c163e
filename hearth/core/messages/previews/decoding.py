"""Turns the bytes of a web page into text, as a browser does."""

import codecs
import zlib

MAX_PAGE_BYTES = 2 << 20
"""Some stores put their title after a megabyte of scripts."""


def decode_page(data: bytes, content_type: str) -> str:
    """Return the text of a page, which may be truncated at any byte."""
    from w3lib.encoding import html_to_unicode  # imported on first use

    _, text = html_to_unicode(content_type, decompress(data))
    return text


def choose_charset(data: bytes, legacy: str | None = None) -> str:
    """Return UTF-8 in spite of stray bytes, or else the declared `legacy` charset, or a guess."""
    from w3lib.encoding import html_to_unicode  # imported on first use

    text = codecs.getincrementaldecoder("utf-8")("replace").decode(data)
    error_count = text.count("\ufffd") - data.count("\ufffd".encode())
    valid_count = len(text) - len(text.encode("ascii", "ignore")) - error_count
    # Another encoding hardly ever looks like UTF-8 by chance.
    if valid_count and (not error_count or (error_count <= valid_count and not legacy)):
        return "utf-8"
    return legacy or html_to_unicode(None, data.replace(b"<", b" "))[0]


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
