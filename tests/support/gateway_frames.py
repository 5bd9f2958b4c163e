"""Reads the frames of a gateway connection with `compress=deflate-dictionary`."""

import zlib


class FrameDecoder:
    """Decodes the frames of one connection, in order."""

    def __init__(self) -> None:
        self._dictionary = b""

    def decode(self, frame: str | bytes) -> str | None:
        """Return a frame's JSON, or None for the dictionary."""
        if isinstance(frame, str):
            return frame
        inflater = zlib.decompressobj(-zlib.MAX_WBITS, zdict=self._dictionary)
        if not self._dictionary:
            self._dictionary = inflater.decompress(frame)
            return None
        return (b'{"s":' + frame[:10] + inflater.decompress(frame[10:])).decode()
