"""Reads an export in place, whether it is a folder, a zip file or a single file.

`ImportArchive` lists its regular files once and opens nothing else. Paths found inside the export
are only used as keys into that list, which prevents path traversal.
"""

import asyncio
import os
import unicodedata
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import Executor
from contextlib import suppress
from contextvars import ContextVar
from pathlib import Path
from typing import TypeVar

from hearth.core.batches import batched
from hearth.core.imports.foreign import ImportLoss
from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.store.imports.entries import (
    MAX_FILES,
    ArchiveContainer,
    ArchiveEntry,
    printable_filename,
    safe_join,
)
from hearth.store.imports.folders import FolderContainer, open_regular_file
from hearth.store.imports.zips import ZipContainer

MAX_NAMED_LOSSES = 200
"""Maximum number of files that are named as losses. The rest are only counted."""

_MAX_NAME_CHARS = 100_000_000
"""Maximum length of the names of all files together."""

_BATCH_BYTES = 1 << 20
"""Bytes read per hop to the worker thread."""

_VERIFY_BATCH_SIZE = 32
"""Chunks verified per hop to the worker thread."""

_CODE_PAGES = "utf-8", "cp850", "cp852", "cp866", "cp857", "cp1252", "cp932", "gbk", "cp949", "big5"
"""Encodings of names in old zip files. Such a name is listed as if it were in code page 437."""

_JUNK_FILES = frozenset({".DS_Store", "Thumbs.db", "desktop.ini"})

MAY_BLOCK = ContextVar("may_block", default=False)
"""Set this where the event loop has nothing else to do, so that reads need no thread."""

T = TypeVar("T")


class ImportArchive:
    """The files of one export. Methods that aren't async block, and any thread may call them."""

    def __init__(self, path: Path) -> None:
        """List the files at `path`. Raises `ImportSourceError`."""
        self.path, self.name = path, printable_filename(path.name)
        self.entries: list[ArchiveEntry] = []
        """All regular files, in the order of their names."""
        self.losses: list[ImportLoss] = []
        """Symlinks, special files, and paths that escape the export."""
        self._by_key: dict[int, ArchiveEntry] = {}
        self._collisions: dict[str, ArchiveEntry] = {}
        """Files whose names differ from an earlier one only in case or Unicode normalization."""
        self._container = _open_container(path)
        try:
            self._build_index()
        except BaseException:
            self.close()
            raise
        folders = {entry.folder for entry in self.entries if entry.name.lower().endswith(".json")}
        self.root = min(folders, key=lambda name: (len(name), name), default="")
        """The outermost folder that contains a JSON file, which skips any wrapper folders."""

    def find(self, path: str, folder: str | None = None) -> ArchiveEntry | None:
        """Return the file at `path`, relative to `folder` or the export's root.

        Case, Unicode normalization and the direction of slashes are ignored.
        """
        folder = self.root if folder is None else folder
        for spelling in encoding_variants(path):
            name = safe_join(spelling, folder)
            if name is None:
                continue
            key = fold_filename(name)
            entry = self._collisions.get(name) or self._by_key.get(hash(key))
            if entry and fold_filename(entry.name) == key:
                return entry
        return None

    def read(self, entry: ArchiveEntry) -> Iterator[bytes]:
        """Yield a file's content. Raises `FileUnavailableError`."""
        return self._container.read(entry)

    def read_all(self, entry: ArchiveEntry, max_bytes: int) -> bytes:
        """Return the content of a small file. Raises `FileUnavailableError`."""
        return b"".join(self._batches(entry, max_bytes))

    def stream(self, entry: ArchiveEntry | None, max_bytes: int) -> AsyncIterator[bytes]:
        """Stream a file asynchronously. Raises `FileUnavailableError`, even if `entry` is None."""
        return iterate_in_thread(self._batches(entry, max_bytes))

    async def verify(self) -> None:
        """Read all of a zip file, and raise `ImportSourceError` if a checksum is wrong."""
        if not isinstance(self._container, ZipContainer):
            return
        chunks = (chunk for entry in self.entries for chunk in self.read(entry))
        try:
            # In steps, so that the check can be canceled.
            async for _ in iterate_in_thread(batched(chunks, _VERIFY_BATCH_SIZE)):
                pass
        except FileUnavailableError:
            raise ImportSourceError("zip_torn", self.name) from None

    def close(self) -> None:
        """Close any open files."""
        self._container.close()

    def _batches(self, entry: ArchiveEntry | None, max_bytes: int) -> Iterator[bytes]:
        if entry is None:
            raise FileUnavailableError("file_not_in_export")
        if entry.size > max_bytes:
            raise FileUnavailableError("file_too_large")
        batch = bytearray()
        for chunk in self.read(entry):
            max_bytes -= len(chunk)
            if max_bytes < 0:
                raise FileUnavailableError("file_too_large")
            batch += chunk
            if len(batch) >= _BATCH_BYTES:
                yield bytes(batch)
                batch.clear()
        if batch:
            yield bytes(batch)

    def _build_index(self) -> None:
        chars = unnamed = 0
        for count, item in enumerate(self._container.entries(), 1):
            if count > MAX_FILES or chars > _MAX_NAME_CHARS:
                raise ImportSourceError("export_has_too_many_files", self.name)
            if isinstance(item, ArchiveEntry):
                chars += len(item.name)
                if not _is_junk(item):
                    self.entries.append(item)
            elif len(self.losses) < MAX_NAMED_LOSSES:
                self.losses.append(item)
            else:
                unnamed += 1
        if unnamed:
            self.losses.append(ImportLoss(reason="file_not_plain", count=unnamed))
        self.entries.sort(key=lambda entry: entry.name)
        for entry in self.entries:
            if self._by_key.setdefault(hash(fold_filename(entry.name)), entry) is not entry:
                self._collisions[entry.name] = entry


def fold_filename(name: str) -> str:
    """Normalize a name for case- and normalization-insensitive comparison."""
    return unicodedata.normalize("NFC", name).casefold()


def encoding_variants(name: str) -> Iterator[str]:
    """Yield a name, and then the forms in which old zip programs would have listed it."""
    yield name
    if not name.isascii():
        for page in _CODE_PAGES:
            with suppress(UnicodeEncodeError):
                yield name.encode(page).decode("cp437")


async def iterate_in_thread(
    items: Iterator[T], threads: Executor | None = None
) -> AsyncIterator[T]:
    """Yield the items of a blocking iterator. Each step runs in a thread, unless `MAY_BLOCK`."""
    if MAY_BLOCK.get():
        for item in items:
            yield item
        return
    boxed, loop = ((item,) for item in items), asyncio.get_running_loop()
    while box := await loop.run_in_executor(threads, next, boxed, None):
        yield box[0]


def _open_container(path: Path) -> ArchiveContainer:
    try:
        if path.is_dir() and not path.is_symlink():
            return FolderContainer(path)
        file = open_regular_file(path)
        try:
            start = os.read(file, 2)
        finally:
            os.close(file)
        # A download that fails at once leaves an empty file.
        if start == b"PK" or (not start and path.suffix.lower() == ".zip"):
            return ZipContainer(path)
    except FileNotFoundError:
        raise ImportSourceError("export_missing", printable_filename(path.name)) from None
    except OSError:
        raise ImportSourceError("export_unreadable", printable_filename(path.name)) from None
    # DiscordChatExporter puts the files of a channel into a folder beside it.
    return FolderContainer(path.parent, frozenset({path.name, f"{path.name}_Files"}))


def _is_junk(entry: ArchiveEntry) -> bool:
    """Return whether a file manager has added this file."""
    filename = entry.filename
    return (
        filename in _JUNK_FILES or filename.startswith("._") or entry.name.startswith("__MACOSX/")
    )
