"""Reads SQLite's write-ahead log, and tells damage from the torn end that a crash leaves.

SQLite silently discards everything after a bad frame, which would undo bans and logouts.
"""

import os
import struct
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from hearth.core.batches import batched
from hearth.core.ports.errors import DamagedMetadataError
from hearth.store.filesystem import DAMAGE_ERRNOS

BLOCK_BYTES = 4096
"""The size of a disk block, and SQLite's default page size."""

_HEADER = struct.Struct(">8xI4x8s8s")
"""Page size, salt and checksum."""
_FRAME = struct.Struct(">II8s8s")
"""Page number, the file's page count if the frame commits, salt and checksum."""

_BATCH_BYTES = 1 << 20


class WalContents(NamedTuple):
    """The offset of each page's last committed version, or None if that is damaged."""

    offsets: dict[int, int | None]
    page_count: int = 0
    page_bytes: int = BLOCK_BYTES
    damage: tuple[bytes, int] | None = None
    """The salt, and the number of the first bad frame."""

    @property
    def is_damaged(self) -> bool:
        return self.damage is not None


class _Frame(NamedTuple):
    offset: int
    page: int
    page_count: int
    salt: bytes
    matches_checksum: bool


class BlockReader:
    """Reads an open file, with zeros in place of bad blocks."""

    def __init__(self, descriptor: int) -> None:
        self._descriptor = descriptor
        self.has_failed = False

    def read(self, offset: int, size: int) -> bytes:
        """Return exactly `size` bytes."""
        content = self._try_read(offset, size)
        while len(content) < size:
            position = offset + len(content)
            count = min(BLOCK_BYTES - position % BLOCK_BYTES, size - len(content))
            content += self._try_read(position, count).ljust(count, b"\0")
        return content

    def _try_read(self, offset: int, size: int) -> bytes:
        try:
            return os.pread(self._descriptor, size, offset)
        except OSError as error:
            if error.errno not in DAMAGE_ERRNOS:
                raise
            self.has_failed = True
            return b""


def wal_path(database: Path) -> Path:
    """Return where SQLite keeps a database's WAL."""
    return Path(f"{database.resolve()}-wal")


def require_intact_wal(database: Path) -> None:
    """Raise `DamagedMetadataError` if opening the database would discard committed changes."""
    if read_wal(database).is_damaged:
        raise DamagedMetadataError(
            f"{wal_path(database)} is damaged. It has recent changes, so don't delete it. Run"
            " `hearth admin repair`."
        )


def read_wal(database: Path) -> WalContents:
    """Return the committed pages of a database's WAL, including those after a bad frame."""
    earlier = None
    contents = _read_once(database)
    # A read that a running server overtakes mixes old and new frames. Real damage stays put.
    while contents.damage not in (None, earlier):
        earlier = contents.damage
        contents = _read_once(database)
    return contents


def _read_once(database: Path) -> WalContents:
    try:
        file = wal_path(database).open("rb", buffering=0)
    except FileNotFoundError:
        return WalContents({})
    with file:
        reader = BlockReader(file.fileno())
        header = reader.read(0, _HEADER.size)
        page_bytes, salt, checksum = _HEADER.unpack(header)
        has_header = page_bytes > 0 and _checksums(bytes(8) + header[:-8], 1) == checksum
        if not has_header:
            page_bytes = BLOCK_BYTES
        frames = [*_read_frames(reader, os.fstat(file.fileno()).st_size, page_bytes, checksum)]
    if not has_header:
        salt = next((frame.salt for frame in frames if frame.matches_checksum), b"")
    valid = [frame.matches_checksum and frame.salt == salt for frame in frames]
    first_bad = [*valid, False].index(False)
    count, is_damaged = _count_committed(frames, valid, first_bad)
    offsets: dict[int, int | None] = {}
    for number, frame in enumerate(frames[:count]):
        if frame.salt == salt:
            # Each checksum continues the previous one, so it says nothing if that is gone.
            is_unverifiable = number > 0 and frames[number - 1].salt != salt
            is_usable = frame.matches_checksum or is_unverifiable
            offsets[frame.page] = frame.offset if is_usable else None
    is_damaged = is_damaged or reader.has_failed or (count > 0 and not has_header)
    page_count = frames[count - 1].page_count if count else 0
    return WalContents(offsets, page_count, page_bytes, (salt, first_bad) if is_damaged else None)


def _count_committed(frames: list[_Frame], valid: list[bool], first_bad: int) -> tuple[int, bool]:
    """Return the number of committed frames, and whether one of them is bad."""
    # A transaction begins only once the one before it is on the disk, so that one wasn't torn.
    is_damaged = any(
        valid[number + 1] and frames[number].page_count
        for number in range(first_bad, len(frames) - 1)
    )
    end = len(frames) if is_damaged else first_bad
    commits = (number + 1 for number in range(end) if valid[number] and frames[number].page_count)
    return max(commits, default=0), is_damaged


def _read_frames(
    reader: BlockReader, size: int, page_bytes: int, previous: bytes
) -> Iterator[_Frame]:
    frame_bytes = _FRAME.size + page_bytes
    starts = range(_HEADER.size, size - frame_bytes + 1, frame_bytes)
    batch_size = _BATCH_BYTES // frame_bytes
    for batch in batched(starts, batch_size):
        content = reader.read(batch[0], len(batch) * frame_bytes)
        headers: list[tuple[int, int, bytes, bytes]] = []
        summed = bytearray()
        for start in range(0, len(content), frame_bytes):
            headers.append(_FRAME.unpack_from(content, start))
            summed += struct.pack("<II", *struct.unpack(">II", previous))
            summed += content[start : start + 8]
            summed += content[start + _FRAME.size : start + frame_bytes]
            previous = headers[-1][3]
        expected = _checksums(summed, len(batch))
        for number, (page, page_count, salt, checksum) in enumerate(headers):
            matches = page > 0 and expected.startswith(checksum, 8 * number)
            yield _Frame(batch[number] + _FRAME.size, page, page_count, salt, matches)


def _checksums(inputs: bytes | bytearray, count: int) -> bytes:
    """Return the checksums of `count` inputs of equal length, which start with their seeds.

    Each input gets 64 bits of one large integer, because a loop over all words would delay a start.
    """
    words = memoryview(inputs).cast("Q")
    length = len(words) // count
    mask = int.from_bytes(struct.pack("<II", 0xFFFFFFFF, 0) * count, "little")
    columns = (int.from_bytes(words[n::length].tobytes(), "little") for n in range(length))
    seeds = next(columns)
    first = seeds & mask
    second = seeds >> 32 & mask
    for column in columns:
        first = (first + second + (column & mask)) & mask
        second = (second + first + (column >> 32 & mask)) & mask
    sums = (first | second << 32).to_bytes(8 * count, "little")
    return struct.pack(f">{2 * count}I", *struct.unpack(f"<{2 * count}I", sums))
