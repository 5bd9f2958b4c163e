"""Decodes export files, which can be too large for `decode_text`."""

import codecs
from collections.abc import Iterator

from hearth.core.text.decoding import detect_encoding


class TextDecoder:
    """Decodes a file chunk by chunk."""

    def __init__(self, chunks: Iterator[bytes]) -> None:
        self._chunks = chunks
        self.is_garbled = False
        """Whether invalid bytes were replaced."""

    def __iter__(self) -> Iterator[str]:
        decoder = None
        for chunk in filter(None, self._chunks):
            decoder = decoder or codecs.getincrementaldecoder(detect_encoding(chunk))()
            state = decoder.getstate()
            try:
                yield decoder.decode(chunk)
            except UnicodeDecodeError:
                self.is_garbled = True
                decoder.setstate(state)
                decoder.errors = "replace"
                yield decoder.decode(chunk)
