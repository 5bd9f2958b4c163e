"""Writes reproducible tar archives."""

import gzip
import hashlib
import io
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path, PurePosixPath
from typing import IO

import zstandard

from release.base import Build

_WINDOW_LOG = 25
"""Log2 of the zstd window size. Unpacking needs 32 MiB of memory."""


class TarWriter:
    """An archive that is being written. Folders are added before their first file."""

    def __init__(self, tar: tarfile.TarFile, wall: int, prefix: str) -> None:
        self._tar, self._wall, self._prefix = tar, wall, prefix
        self._folders: set[str] = set()
        self.md5sums: list[str] | None = None
        """A list here gets a line for each file, as md5sum prints it."""
        self.file_bytes = 0
        """The size of all files so far."""

    def folder(self, name: str, mode: int = 0o755, owner: int = 0) -> None:
        """Add a folder, unless the archive has it."""
        if name not in self._folders:
            self._folders.add(name)
            entry = self._entry(name, tarfile.DIRTYPE, mode)
            entry.uid = entry.gid = owner
            self._tar.addfile(entry)

    def file(self, name: str, content: bytes | str, mode: int = 0o644) -> None:
        """Add a file."""
        data = content.encode() if isinstance(content, str) else content
        entry = self._entry(name, tarfile.REGTYPE, mode)
        entry.size = len(data)
        self.file_bytes += len(data)
        if self.md5sums is not None:
            self.md5sums.append(f"{hashlib.md5(data, usedforsecurity=False).hexdigest()}  {name}\n")
        self._tar.addfile(entry, io.BytesIO(data))

    def link(self, name: str, target: str) -> None:
        """Add a symbolic link."""
        entry = self._entry(name, tarfile.SYMTYPE, 0o777)
        entry.linkname = target
        self._tar.addfile(entry)

    def tree(self, source: Path, folder: str = ".") -> None:
        """Add the files of the tree. Only those in bin/ and libexec/ are programs."""
        for path in sorted(source.rglob("*")):
            if path.is_file():
                name = path.relative_to(source)
                runs = name.parts[0] in ("bin", "libexec") and not name.suffix
                self.file(str(folder / name), path.read_bytes(), 0o755 if runs else 0o644)

    def _entry(self, name: str, kind: bytes, mode: int) -> tarfile.TarInfo:
        if (parent := str(PurePosixPath(name).parent)) != ".":
            self.folder(parent)
        entry = tarfile.TarInfo(self._prefix + name)
        entry.type, entry.mode, entry.mtime = kind, mode, self._wall
        return entry


@contextmanager
def open_tar(wall: int, file: IO[bytes], prefix: str = "") -> Iterator[TarWriter]:
    """Write an archive in the ustar format, which launcher/unpack.c reads."""
    with tarfile.TarFile(
        fileobj=file, mode="w", format=tarfile.USTAR_FORMAT, copybufsize=1 << 20
    ) as tar:
        yield TarWriter(tar, wall, prefix)


@contextmanager
def open_tar_zstd(build: Build, file: IO[bytes], prefix: str = "") -> Iterator[TarWriter]:
    """Write an archive as one frame of zstd with a checksum."""
    settings = zstandard.ZstdCompressionParameters(
        compression_level=1 if build.fast else 10,
        window_log=_WINDOW_LOG,
        enable_ldm=not build.fast,
        write_checksum=True,
    )
    compressor = zstandard.ZstdCompressor(compression_params=settings)
    with (
        compressor.stream_writer(file, closefd=False) as out,
        open_tar(build.wall, out, prefix) as archive,
    ):
        yield archive


def gzip_reproducibly(content: bytes, level: int) -> bytes:
    """Compress with a header that is the same in every version of Python."""
    buffer = io.BytesIO()
    with gzip.GzipFile(fileobj=buffer, mode="wb", compresslevel=level, mtime=0) as file:
        file.write(content)
    return buffer.getvalue()
