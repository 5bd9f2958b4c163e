"""Reads an export that is a zip file, in place, and adds the limits that `zipfile` lacks."""

import os
import stat
import zlib
from collections.abc import Iterator
from contextlib import suppress
from io import FileIO
from pathlib import Path
from zipfile import ZIP_DEFLATED, ZIP_STORED, BadZipFile, ZipFile, ZipInfo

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

_DIRECTORY_ENTRY_MARK = b"PK\1\2"
_SPLIT_MARK = b"PK00"
"""Some programs write this before the first file."""
_ENCRYPTED, _UTF8_NAME = 1, 0x800
_PLAIN_TYPES = (0, stat.S_IFREG, stat.S_IFDIR)


class _ZipEntry(ArchiveEntry, frozen=True, gc=False):
    info: ZipInfo


class _LimitedFile(FileIO):
    """Refuses a huge central directory, which `zipfile` reads in one call before it parses it."""

    export_name = ""

    def read(self, size: int | None = -1, /) -> bytes:
        if (size or 0) <= _MAX_DIRECTORY_BYTES:
            data = super().read(size)
            # Count the entries, because `zipfile` ignores the number that the archive declares.
            if len(data) <= CHUNK_BYTES or data.count(_DIRECTORY_ENTRY_MARK) <= MAX_FILES:
                return data
        raise ImportSourceError("export_has_too_many_files", self.export_name)


class ZipContainer:
    """A zip file."""

    def __init__(self, path: Path) -> None:
        """Read the central directory. Raises `ImportSourceError`."""
        self._name = printable_filename(path.name)
        self._file = _LimitedFile(open_regular_file(path))
        self._file.export_name = self._name
        try:
            self._zipfile = ZipFile(self._file)
        except BaseException as error:
            self._file.close()
            if isinstance(error, _ZIPFILE_ERRORS):
                raise ImportSourceError("zip_torn", self._name) from None
            raise

    def entries(self) -> Iterator[ArchiveEntry | ImportLoss]:
        """Yield each regular file, and a loss for anything else. Raises `ImportSourceError`."""
        infos = self._zipfile.infolist()
        # A zip that is cut just after an attached zip ends with that one's directory.
        if infos and min(info.header_offset for info in infos) > len(_SPLIT_MARK):
            raise ImportSourceError("zip_torn", self._name)
        zip_bytes = os.fstat(self._file.fileno()).st_size
        if sum(info.file_size for info in infos) > _FREE_BYTES + MAX_RATIO * zip_bytes:
            raise ImportSourceError("zip_too_dense", self._name)
        # More compressed bytes than the zip holds means that entries overlap.
        if sum(info.compress_size for info in infos) > zip_bytes:
            raise ImportSourceError("zip_too_dense", self._name)
        for info in infos:
            name = _read_name(info)
            # Some programs start every name with a slash.
            safe_name = safe_join(name.lstrip("/\\"))
            if name.endswith(("/", "\\")):
                continue
            if info.flag_bits & _ENCRYPTED:
                raise ImportSourceError("zip_encrypted", self._name)
            if info.compress_type not in (ZIP_STORED, ZIP_DEFLATED):
                raise ImportSourceError("zip_method_unknown", self._name)
            if safe_name and stat.S_IFMT(info.external_attr >> 16) in _PLAIN_TYPES:
                yield _ZipEntry(safe_name, info.file_size, info)
            else:
                yield ImportLoss(reason="file_not_plain", subject=printable_filename(name))

    def read(self, entry: ArchiveEntry) -> Iterator[bytes]:
        """Yield a file's content. Raises `FileUnavailableError`."""
        assert isinstance(entry, _ZipEntry)
        try:
            with self._zipfile.open(entry.info) as file:
                while piece := file.read(CHUNK_BYTES):
                    yield piece
        except _ZIPFILE_ERRORS:
            raise FileUnavailableError("file_damaged") from None

    def close(self) -> None:
        """Close the zip file."""
        self._zipfile.close()
        self._file.close()


def _read_name(info: ZipInfo) -> str:
    """Return a file's name. Many tools write UTF-8 without setting the flag."""
    if not info.flag_bits & _UTF8_NAME:
        with suppress(UnicodeError):
            return info.filename.encode("cp437").decode()
    return info.filename
