"""Turns the bytes of an export's file into text, whichever editor has saved it last."""

import codecs
from collections.abc import Iterator

_WINDOWS = {0xDC00 + byte: bytes([byte]).decode("cp1252", "replace") for byte in range(128, 256)}
"""Characters of Windows-1252, by the surrogates that stand for bytes that are not UTF-8."""

_WIDE = (
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)


class Text:
    """The text of a file in pieces: UTF-8, UTF-16 or UTF-32, with or without a byte order mark."""

    def __init__(self, pieces: Iterator[bytes]) -> None:
        self._pieces = pieces
        self.guessed = False
        """Whether bytes were not UTF-8, and were therefore read as Windows-1252."""

    def __iter__(self) -> Iterator[str]:
        decoder = None
        for piece in self._pieces:
            if piece:
                decoder = decoder or _decoder(piece)
                yield self._decoded(decoder, piece)

    def _decoded(self, decoder: codecs.IncrementalDecoder, piece: bytes) -> str:
        state = decoder.getstate()
        try:
            return decoder.decode(piece)
        except UnicodeDecodeError:
            self.guessed = True
            decoder.setstate(state)
            decoder.errors = "surrogateescape"
            text = decoder.decode(piece).translate(_WINDOWS)
            decoder.errors = "strict"
            return text


def _decoder(start: bytes) -> codecs.IncrementalDecoder:
    """Return the decoder for a file that starts so. JSON starts with a character of ASCII."""
    wide = next((name for mark, name in _WIDE if start.startswith(mark)), None)
    if not wide and start[:2].count(0) == 1:
        wide = "utf-16-le" if start[0] else "utf-16-be"
    if wide:
        return codecs.getincrementaldecoder(wide)("replace")
    return codecs.getincrementaldecoder("utf-8-sig")("strict")
