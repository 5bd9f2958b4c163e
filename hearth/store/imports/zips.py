"""Reads an export that is a zip file, in place.

`zipfile` reads intact archives. It rejects a truncated archive and withholds the end of a damaged
file, so the rest of this module salvages those.

When only local headers can be scanned, a symlink reads as a small file, and an uncompressed
streamed entry counts as truncation.
"""

import os
import stat
import zlib
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from struct import Struct as Layout
from struct import error as LayoutError  # noqa: N812
from zipfile import BadZipFile, ZipFile, ZipInfo

from hearth.core.imports.foreign import ImportLoss
from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.store.imports.entries import (
    CHUNK_BYTES,
    MAX_FILES,
    ArchiveEntry,
    printable_filename,
    safe_join,
)
from hearth.store.imports.folders import open_regular_file

MAX_RATIO = 300
"""Maximum compression ratio. Real exports reach about 50, and zip bombs 1,000."""

_FREE_BYTES = 64 << 20
"""Unpacked bytes that any zip may have, however small it is."""

_MAX_DIRECTORY_BYTES = 400 * MAX_FILES
"""Maximum size of the central directory, which `zipfile` loads into memory at once."""

_ZIPFILE_ERRORS = (
    BadZipFile,
    EOFError,
    NotImplementedError,
    OSError,
    OverflowError,
    ValueError,
    zlib.error,
)
"""The exceptions that `zipfile` raises for malformed input."""

_LOCAL = Layout("<4s2x2H4x3I2H")
"""Local file header: signature, flags, method, CRC, both sizes, and name and extra lengths."""
_CENTRAL = Layout("<4s4x2H4x3I3H4x2I")
"""Central directory header: as `_LOCAL`, then comment length, attributes and offset."""
_END = Layout("<4s8x2I2x")
_END_64 = Layout("<4s36x2Q")
"""End of central directory record: signature, directory size and directory offset."""
_LOCATOR_BYTES = 20
_EXTRA = Layout("<2H")

MARK, _CENTRAL_MARK, _SIZES_MARK = b"PK\3\4", b"PK\1\2", b"PK\7\10"
_END_MARK, _END_64_MARK = b"PK\5\6", b"PK\6\6"
_STORED, _DEFLATED = 0, 8
_ENCRYPTED, _SIZES_FOLLOW, _UTF8_NAME = 1, 8, 0x800
_EXTRA_64, _EXTRA_UNICODE = 0x0001, 0x7075
_IN_EXTRA = 0xFFFFFFFF
_PLAIN_TYPES = (0, stat.S_IFREG, stat.S_IFDIR)


class _ZipEntry(ArchiveEntry, frozen=True, gc=False):
    """A file in a zip. `crc` is None if the zip ends within the file."""

    offset: int
    packed: int
    deflated: bool
    crc: int | None
    info: ZipInfo | None
    """None if the file was found without the central directory."""


class ZipContainer:
    """A zip file. If it is truncated, the files before the cut can still be read."""

    def __init__(self, path: Path) -> None:
        self._name = printable_filename(path.name)
        self._file = open(open_regular_file(path), "rb", buffering=0)  # noqa: SIM115
        self._size = os.fstat(self._file.fileno()).st_size
        self._max_bytes = _FREE_BYTES + MAX_RATIO * self._size
        self._zipfile: ZipFile | None = None

    def entries(self) -> Iterator[ArchiveEntry | ImportLoss]:
        """Yield each regular file, and a loss for anything else. Raises `ImportSourceError`."""
        self._zipfile = self._open_intact()
        size = packed = 0
        try:
            for entry in self._list_entries():
                if isinstance(entry, _ZipEntry):
                    size, packed = size + entry.size, packed + entry.packed
                    # More compressed bytes than the zip holds means that entries overlap.
                    if size > self._max_bytes or packed > self._size:
                        raise ImportSourceError("zip_too_dense", self._name)
                if entry is not None:
                    yield entry
        except LayoutError:
            yield ImportLoss(reason="zip_torn", subject=self._name)

    def read(self, entry: ArchiveEntry) -> Iterator[bytes]:
        """Yield a file's intact part, then raise `FileUnavailableError` if it is truncated."""
        assert isinstance(entry, _ZipEntry)
        position = 0
        if self._zipfile and entry.info:
            with suppress(*_ZIPFILE_ERRORS), self._zipfile.open(entry.info) as file:
                while piece := file.read(CHUNK_BYTES):
                    position += len(piece)
                    yield piece
                if position == entry.size:
                    return
        yield from self._salvage(entry, position)

    def _salvage(self, entry: _ZipEntry, position: int) -> Iterator[bytes]:
        """Yield a file from `position`, where `zipfile` gave up, and verify its size and CRC."""
        size = crc = 0
        try:
            *_, name_bytes, extra_bytes = _LOCAL.unpack(self._read_at(entry.offset, _LOCAL.size))
            start = entry.offset + _LOCAL.size + name_bytes + extra_bytes
            chunks = self._read_chunks(start, start + entry.packed)
            for piece in (chunk for chunk, _ in _inflate(chunks)) if entry.deflated else chunks:
                size += len(piece)
                if size > entry.size:
                    raise FileUnavailableError("file_damaged")
                crc = zlib.crc32(piece, crc)
                if size > position:
                    yield piece[position - size :]
        except (LayoutError, zlib.error):
            raise FileUnavailableError("file_damaged") from None
        except (OSError, ValueError):
            raise FileUnavailableError("file_unreadable") from None
        if (size, crc) != (entry.size, entry.crc):
            raise FileUnavailableError("file_damaged")

    def close(self) -> None:
        """Close the zip file."""
        if self._zipfile:
            self._zipfile.close()
        self._file.close()

    def _read_at(self, offset: int, count: int) -> bytes:
        return os.pread(self._file.fileno(), count, offset) if 0 <= offset < self._size else b""

    def _read_chunks(self, start: int, end: int) -> Iterator[bytes]:
        while start < end and (piece := self._read_at(start, min(CHUNK_BYTES, end - start))):
            start += len(piece)
            yield piece

    def _find_directory(self) -> tuple[int, int] | None:
        """Return the central directory's start and end offsets, or None if it is missing."""
        tail = max(0, self._size - _END.size - 0xFFFF)
        position = self._read_at(tail, self._size - tail).rfind(_END_MARK)
        end = tail + position
        if position < 0 or end + _END.size > self._size:
            return None
        _, size, start = _END.unpack(self._read_at(end, _END.size))
        wide = self._read_at(end - _LOCATOR_BYTES - _END_64.size, _END_64.size)
        if wide.startswith(_END_64_MARK):
            end -= _LOCATOR_BYTES + _END_64.size
            _, size, start = _END_64.unpack(wide)
        # The last file in a truncated zip may itself be a zip, whose offsets will not add up.
        return (start, end) if start + size == end else None

    def _open_intact(self) -> ZipFile | None:
        """Open the archive with `zipfile`, or return None if its central directory is unusable."""
        if (directory := self._find_directory()) is None:
            return None
        start, end = directory
        # zipfile has no limits of its own, and ignores the entry count that the archive declares.
        counts = (piece.count(_CENTRAL_MARK) for piece in self._read_chunks(start, end))
        if end - start > _MAX_DIRECTORY_BYTES or sum(counts) > MAX_FILES:
            raise ImportSourceError("export_has_too_many_files", self._name)
        try:
            # Latin-1 preserves the bytes of each name for `_name`.
            return ZipFile(self._file, metadata_encoding="latin-1")
        except _ZIPFILE_ERRORS:
            return None

    def _list_entries(self) -> Iterator[ArchiveEntry | ImportLoss | None]:
        """List the files from the most reliable source that the archive still has."""
        if self._zipfile:
            return self._list_intact(self._zipfile)
        if directory := self._find_directory():
            return self._salvage_directory(*directory)
        return self._scan_local_headers()

    def _salvage_directory(
        self, start: int, end: int
    ) -> Iterator[ArchiveEntry | ImportLoss | None]:
        """Yield the files of a central directory that `zipfile` rejects, often for one bad name.

        Local headers are no substitute: streamed entries have no size there, and symlinks no type.
        """
        while start < end:
            header = _CENTRAL.unpack(self._read_at(start, _CENTRAL.size))
            signature, flags, method, crc, packed, size, *lengths, attributes, offset = header
            if signature != _CENTRAL_MARK:
                raise LayoutError
            name_length, extra_length, _ = lengths
            rest = self._read_at(start + _CENTRAL.size, name_length + extra_length)
            start += _CENTRAL.size + sum(lengths)
            extra = _parse_extra(rest[name_length:])
            size, packed, offset = _apply_zip64_sizes(extra, size, packed, offset)
            name = _name(rest[:name_length], extra)
            if stat.S_IFMT(attributes >> 16) in _PLAIN_TYPES:
                yield self._make_entry(name, flags, method, size, offset, packed, crc)
            else:
                yield ImportLoss(reason="file_not_plain", subject=printable_filename(name))

    def _list_intact(self, archive: ZipFile) -> Iterator[ArchiveEntry | ImportLoss | None]:
        """Yield the files in the central directory."""
        for info in archive.infolist():
            raw = info.orig_filename.encode("utf-8" if info.flag_bits & _UTF8_NAME else "latin-1")
            name = _name(raw, _parse_extra(info.extra))
            if stat.S_IFMT(info.external_attr >> 16) in _PLAIN_TYPES:
                extent = info.file_size, info.header_offset, info.compress_size
                yield self._make_entry(
                    name, info.flag_bits, info.compress_type, *extent, info.CRC, info
                )
            else:
                yield ImportLoss(reason="file_not_plain", subject=printable_filename(name))

    def _scan_local_headers(self) -> Iterator[ArchiveEntry | ImportLoss | None]:
        """Yield the files of a zip without a directory, by walking from header to header."""
        offset = 0
        while (head := self._read_at(offset, _LOCAL.size)).startswith(MARK):
            _, flags, method, crc, packed, size, name_length, extended = _LOCAL.unpack(head)
            rest = self._read_at(offset + _LOCAL.size, name_length + extended)
            start = offset + _LOCAL.size + name_length + extended
            extra = _parse_extra(rest[name_length:])
            size, packed = _apply_zip64_sizes(extra, size, packed)
            name = _name(rest[:name_length], extra)
            end = start + packed
            if flags & _SIZES_FOLLOW and not flags & _ENCRYPTED:
                if method == _DEFLATED:
                    size, packed, crc = self._measure_deflated(start)
                end = self._next_header(start + packed)
            if start + packed > self._size:
                packed, crc = max(0, self._size - start), None
                size = min(size, packed * MAX_RATIO)
            yield self._make_entry(name, flags, method, size, offset, packed, crc)
            offset = end
        if not head.startswith(_CENTRAL_MARK):
            raise LayoutError

    def _measure_deflated(self, start: int) -> tuple[int, int, int | None]:
        """Return size, packed size and CRC of a file whose header does not state them."""
        size, packed = 0, None
        try:
            for piece, packed in _inflate(self._read_chunks(start, self._size)):  # noqa: B007
                size += len(piece)
                if size > self._max_bytes:
                    raise ImportSourceError("zip_too_dense", self._name)
        except zlib.error:
            packed = None
        if packed is None:
            return size, max(0, self._size - start), None
        sizes = self._read_at(start + packed, 8).removeprefix(_SIZES_MARK)
        return size, packed, int.from_bytes(sizes[:4], "little")

    def _next_header(self, at: int) -> int:
        """Return the offset after a file's data descriptor, which has one of four lengths."""
        marks = MARK, _CENTRAL_MARK
        ends = (at + length for length in (16, 24, 12, 20))
        return next((end for end in ends if self._read_at(end, 4) in marks), self._size)

    def _make_entry(
        self,
        name: str,
        flags: int,
        method: int,
        size: int,
        at: int,
        packed: int,
        crc: int | None,
        info: ZipInfo | None = None,
    ) -> ArchiveEntry | ImportLoss | None:
        """Return a file under a name within the export, or None for a folder."""
        if name.endswith(("/", "\\")):
            return None
        if flags & _ENCRYPTED:
            raise ImportSourceError("zip_encrypted", self._name)
        if method not in (_STORED, _DEFLATED):
            raise ImportSourceError("zip_method_unknown", self._name)
        # Some programs start every name with a slash.
        if not (safe := safe_join(name.lstrip("/\\"))):
            return ImportLoss(reason="file_not_plain", subject=printable_filename(name))
        return _ZipEntry(safe, size, at, packed, method == _DEFLATED, crc, info)


def _inflate(chunks: Iterator[bytes]) -> Iterator[tuple[bytes, int | None]]:
    """Yield decompressed chunks. The last chunk of an intact file carries its compressed size."""
    stream, taken = zlib.decompressobj(-zlib.MAX_WBITS), 0
    for packed in chunks:
        taken += len(packed)
        while True:
            piece = stream.decompress(packed, CHUNK_BYTES)
            if stream.eof:
                yield piece, taken - len(stream.unused_data)
                return
            if not piece:
                break
            yield piece, None
            packed = stream.unconsumed_tail


def _parse_extra(data: bytes) -> dict[int, bytes]:
    """Return the extra fields of a header by their numbers."""
    fields: dict[int, bytes] = {}
    offset = 0
    while offset + _EXTRA.size <= len(data):
        number, length = _EXTRA.unpack_from(data, offset)
        offset += _EXTRA.size + length
        fields[number] = data[offset - length : offset]
    return fields


def _apply_zip64_sizes(extra: dict[int, bytes], *numbers: int) -> list[int]:
    """Return header values, substituting ZIP64 values from the extra field."""
    data = extra.get(_EXTRA_64, b"")
    wide = (
        int.from_bytes(data[offset : offset + 8], "little") for offset in range(0, len(data), 8)
    )
    return [next(wide, number) if number == _IN_EXTRA else number for number in numbers]


def _name(raw: bytes, extra: dict[int, bytes]) -> str:
    """Decode a file name. Many tools write UTF-8 without setting the flag."""
    try:
        return (extra.get(_EXTRA_UNICODE, b"")[5:] or raw).decode()
    except UnicodeDecodeError:
        return raw.decode("cp437")
