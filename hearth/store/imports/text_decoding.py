"""Decodes export files to text, whichever encoding they were last saved in."""

import codecs
from collections.abc import Iterator

_CP1252_FALLBACK = {
    0xDC00 + byte: bytes([byte]).decode("cp1252", "replace") for byte in range(128, 256)
}
"""Characters of Windows-1252, by the surrogates that stand for bytes that are not UTF-8."""

_BOM_ENCODINGS = (
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)


class TextDecoder:
    """Incrementally decodes UTF-8, UTF-16 or UTF-32, with or without a byte order mark."""

    def __init__(self, chunks: Iterator[bytes]) -> None:
        self._chunks = chunks
        self.used_fallback = False
        """Whether bytes were not UTF-8, and were therefore read as Windows-1252."""

    def __iter__(self) -> Iterator[str]:
        decoder = None
        for chunk in self._chunks:
            if chunk:
                decoder = decoder or _detect_decoder(chunk)
                yield self._decode(decoder, chunk)

    def _decode(self, decoder: codecs.IncrementalDecoder, chunk: bytes) -> str:
        state = decoder.getstate()
        try:
            return decoder.decode(chunk)
        except UnicodeDecodeError:
            self.used_fallback = True
            decoder.setstate(state)
            decoder.errors = "surrogateescape"
            text = decoder.decode(chunk).translate(_CP1252_FALLBACK)
            decoder.errors = "strict"
            return text


def _detect_decoder(start: bytes) -> codecs.IncrementalDecoder:
    """Pick a decoder from a file's first bytes. JSON always starts with an ASCII character."""
    wide = next((name for mark, name in _BOM_ENCODINGS if start.startswith(mark)), None)
    if not wide and start[:2].count(0) == 1:
        wide = "utf-16-le" if start[0] else "utf-16-be"
    if wide:
        return codecs.getincrementaldecoder(wide)("replace")
    return codecs.getincrementaldecoder("utf-8-sig")("strict")
