"""Turns the bytes of a web page into text, even if its headers are missing or wrong."""

import codecs
import re
import zlib
from collections.abc import Iterator
from contextlib import suppress

from hearth.core.text.unicode import codec_for

MAX_PAGE_BYTES = 2 << 20
"""Some stores put their title after a megabyte of scripts."""

_BYTE_ORDER_MARKS = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_CHARSET = re.compile(r"(?:charset|encoding)\s*=[\s\"']*([\w.:-]{1,40})", re.IGNORECASE)
_DECLARATION = re.compile(rb"<(?:meta|\?xml)\s[^<>]{0,200}", re.IGNORECASE)

_LABELS = {"windows-31j": "cp932", "windows-874": "cp874", "iso-8859-8-i": "iso8859-8"}
"""Names that browsers know, but Python doesn't."""

_SUPERSETS = {
    "ascii": "cp1252",
    "iso8859-1": "cp1252",
    "iso8859-9": "cp1254",
    "shift_jis": "cp932",
    "euc_kr": "cp949",
    "gb2312": "gb18030",
    "gbk": "gb18030",
}
"""Encodings that browsers treat as a superset (WHATWG Encoding Standard, section 4.2)."""

_GUESSES = [
    "cp1251", "cp1253", "cp1255", "cp1256", "koi8_r", "cp932", "euc_jp", "cp949", "gb18030", "big5",
]  # fmt: skip


def decode_page(data: bytes, content_type: str) -> str:
    """Return the text of a page, which may be truncated at any byte."""
    data = _decompress(data)
    for mark, name in _BYTE_ORDER_MARKS:
        if data.startswith(mark):
            return data[len(mark) :].decode(name, "replace")
    # Other encodings rarely form valid UTF-8, so the bytes outweigh any declaration.
    text = codecs.getincrementaldecoder("utf-8")("replace").decode(data)
    if len(text) - len(text.encode("ascii", "ignore")) > 2 * text.count("\ufffd"):
        return text
    for name in _declared_encodings(data, content_type):
        # Web servers declare these two by default, and editors claim UTF-16 for 8-bit files.
        if name not in ("utf-8", "cp1252") and (b"\0" in data[:8] or not name.startswith("utf")):
            with suppress(LookupError, ValueError):
                return data.decode(name, "replace")
    return data.decode(_guess_encoding(data), "replace")


def _declared_encodings(data: bytes, content_type: str) -> Iterator[str]:
    for text in (content_type, *(tag.decode("latin-1") for tag in _DECLARATION.findall(data))):
        if match := _CHARSET.search(text):
            label = match[1].lower().removeprefix("x-")
            with suppress(LookupError):
                name = codec_for(_LABELS.get(label, label))
                yield _SUPERSETS.get(name, name)


def _guess_encoding(data: bytes) -> str:
    """Guess only for scripts whose words have no ASCII letters. Guesses at Latin text are poor."""
    texts: list[bytes] = re.findall(rb'[\x80-\xff][^<>"]*', data)
    sample = b" ".join(texts[:200])
    if 2 * len(sample.decode("ascii", "ignore")) >= len(sample) or len(sample) < 16:
        return "cp1252"
    # The library mistakes short Japanese texts for Korean, although hiragana gives them away.
    if 8 * len(re.findall("[\u3041-\u3093]", sample.decode("euc_jp", "ignore"))) > len(sample):
        with suppress(UnicodeDecodeError):
            sample.decode("euc_jp")
            return "euc_jp"
    from charset_normalizer import from_bytes  # imported on first use

    guess = from_bytes(sample, cp_isolation=_GUESSES).best()
    return "cp1252" if guess is None else guess.encoding


def _decompress(data: bytes) -> bytes:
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
