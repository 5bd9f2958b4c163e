"""A zstd stream whose secrets bypass the compressor in raw blocks, as in `deflate.py`."""

from collections.abc import Iterable, Iterator
from typing import Final

from hearth.net.compression.policy import Spans

_WINDOW_BYTES: Final = 1 << 14
"""Also the largest block."""

_ZEROS: Final = bytes(24)
"""libzstd encodes a run this short without its tables, although it doesn't promise to."""

_HEADER_BYTES: Final = 3
_RAW, _RLE = 0, 1
"""Block types (RFC 8878 3.1.1.2)."""

_PARAMETERS: Final = {
    "window_log": _WINDOW_BYTES.bit_length() - 1,
    "hash_log": 12,
    "chain_log": 6,
    "search_log": 1,
    "min_match": 6,
    "target_length": 1,
    "strategy": 1,
    "write_content_size": False,
}
"""Fast, with a window of 16 KiB. A connection takes about 75 KiB (measured)."""


class ZstdStream:
    """The endless zstd stream of one connection, flushed after every message."""

    __slots__ = ("_compressor", "_flush_mode", "_is_ahead", "_is_synced", "_prepared")

    def __init__(self) -> None:
        import zstandard

        parameters = zstandard.ZstdCompressionParameters(**_PARAMETERS)
        self._compressor = zstandard.ZstdCompressor(compression_params=parameters).compressobj()
        self._flush_mode = zstandard.COMPRESSOBJ_FLUSH_BLOCK
        self._is_synced = True
        """Whether the client has the compressor's tables. If not, all further blocks are raw."""
        self._is_ahead = False
        """Whether the compressor has begun a message that the client hasn't got yet."""
        self._prepared: tuple[bytes, list[bytes]] | None = None
        """That message and its blocks, once they are complete."""

    def prepare(self, data: bytes, pieces: Iterable[tuple[bytes, Spans]]) -> Iterator[None]:
        """Compress the `pieces` of `data` in steps, for a later call of `compress`.

        Other messages can overtake it. They are sent raw, which leaves the client's tables as they
        are, and the blocks of `data` refer to nothing before it.
        """
        self._is_synced &= not self._is_ahead  # The client never gets an abandoned message.
        self._is_ahead, self._prepared = True, None
        self._skip(_WINDOW_BYTES)
        blocks: list[bytes] = []
        for piece, secrets in pieces:
            blocks.append(self._compress(piece, secrets))
            yield
        self._prepared = data, blocks

    def compress(self, data: bytes, secrets: Spans = ()) -> bytes:
        """Return the blocks of the next message, which must not begin with a secret."""
        if not self._is_ahead:
            return self._compress(data, secrets)
        if self._prepared is None or self._prepared[0] is not data:
            return _raw_blocks(data)
        blocks = self._prepared[1]
        self._is_ahead, self._prepared = False, None
        return b"".join(blocks)

    def _compress(self, data: bytes, secrets: Spans) -> bytes:
        pieces: list[bytes] = []
        done = 0
        for start, end in secrets:
            pieces += self._blocks(data[done:start]), _raw_blocks(data[start:end])
            self._skip(end - start)
            done = end
        return b"".join((*pieces, self._blocks(data[done:])))

    def _skip(self, length: int) -> None:
        """Advance the compressor's window with zeros, in blocks that the client can do without."""
        runs = range(min(length, _WINDOW_BYTES), 0, -len(_ZEROS))
        self._is_synced &= _is_stateless(b"".join([self._blocks(_ZEROS[:n]) for n in runs]))

    def _blocks(self, data: bytes) -> bytes:
        if not self._is_synced:
            return _raw_blocks(data)
        return self._compressor.compress(data) + self._compressor.flush(self._flush_mode)


def _raw_blocks(data: bytes) -> bytes:
    blocks = (data[i : i + _WINDOW_BYTES] for i in range(0, len(data), _WINDOW_BYTES))
    return b"".join((len(block) << 3).to_bytes(_HEADER_BYTES, "little") + block for block in blocks)


def _is_stateless(blocks: bytes) -> bool:
    """Return whether these blocks leave a decoder's tables and recent offsets unchanged."""
    offset = 0
    while offset < len(blocks):
        header = int.from_bytes(blocks[offset : offset + _HEADER_BYTES], "little")
        if (kind := header >> 1 & 3) not in (_RAW, _RLE):
            return False
        offset += _HEADER_BYTES + (header >> 3 if kind == _RAW else 1)
    return True
