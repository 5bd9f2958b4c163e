"""Reads an export in place, whether it is a folder, a zip file or a single file.

An `Archive` lists its plain files once, and opens nothing that is not in this list. A path from
within the export is only ever a key into the list, so no path leads out.
"""

import asyncio
import os
import unicodedata
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import Executor
from contextlib import suppress
from pathlib import Path
from typing import TypeVar

from hearth.core.imports.foreign import Loss
from hearth.core.ports.imports import FileLost, SourceFailed
from hearth.store.imports.entries import MOST_FILES, Container, Entry, inside, printable
from hearth.store.imports.folders import Folder, open_plain
from hearth.store.imports.zips import Zip

MOST_NAMED = 200
"""Maximum files that are named as losses. Further ones are only counted."""

_MOST_NAME_CHARS = 100_000_000
"""Maximum characters in the names of all files together."""

_BATCH_BYTES = 1 << 20
"""Bytes of a file that one visit to a thread reads."""

_CODE_PAGES = "utf-8", "cp850", "cp852", "cp866", "cp857", "cp1252", "cp932", "gbk", "cp949", "big5"
"""Encodings of names in old zip files. Such a name is listed as if it were in code page 437."""

_CLUTTER = frozenset({".DS_Store", "Thumbs.db", "desktop.ini"})

T = TypeVar("T")


class Archive:
    """The files of one export. All methods but `file` block, and any thread may call them."""

    def __init__(self, path: Path) -> None:
        """List the files at `path`. Raises `SourceFailed`."""
        self.path, self.name = path, printable(path.name)
        self.entries: list[Entry] = []
        """All plain files, in the order of their names."""
        self.losses: list[Loss] = []
        """Links, special files, names that lead out, and the tear of a zip."""
        self._by_key: dict[int, Entry] = {}
        self._twins: dict[str, Entry] = {}
        """Files whose names differ from an earlier one only in letter case or normal form."""
        self._container = _container(path)
        try:
            self._list()
        except BaseException:
            self.close()
            raise
        folders = {each.folder for each in self.entries if each.name.lower().endswith(".json")}
        self.top = min(folders, key=lambda name: (len(name), name), default="")
        """The outermost folder with a JSON file. Folders that only wrap the export end here."""

    def find(self, path: str, folder: str | None = None) -> Entry | None:
        """Return the file at `path`, seen from `folder` or else from the export's top.

        Letter case, Unicode's normal form, and `\\` in place of `/` do not matter.
        """
        folder = self.top if folder is None else folder
        for spelling in spellings(path):
            name = inside(spelling, folder)
            if name is None:
                continue
            key = folded(name)
            entry = self._twins.get(name) or self._by_key.get(hash(key))
            if entry and folded(entry.name) == key:
                return entry
        return None

    def read(self, entry: Entry) -> Iterator[bytes]:
        """Yield a file as far as it is whole. Then raise `FileLost` if more is missing."""
        return self._container.read(entry)

    def read_all(self, entry: Entry, most_bytes: int) -> bytes:
        """Return the content of a small file. Raises `FileLost`."""
        return b"".join(self._batches(entry, most_bytes))

    def file(self, entry: Entry | None, most_bytes: int) -> AsyncIterator[bytes]:
        """Yield a file without blocking the event loop. Raises `FileLost`, also for no file."""
        return in_thread(self._batches(entry, most_bytes))

    def close(self) -> None:
        """Close the files that are open."""
        self._container.close()

    def _batches(self, entry: Entry | None, most_bytes: int) -> Iterator[bytes]:
        if entry is None:
            raise FileLost("file_not_in_export")
        if entry.size > most_bytes:
            raise FileLost("file_too_large")
        batch = bytearray()
        for piece in self.read(entry):
            most_bytes -= len(piece)
            if most_bytes < 0:
                raise FileLost("file_too_large")
            batch += piece
            if len(batch) >= _BATCH_BYTES:
                yield bytes(batch)
                batch.clear()
        if batch:
            yield bytes(batch)

    def _list(self) -> None:
        chars = unnamed = 0
        for count, found in enumerate(self._container.entries(), 1):
            if count > MOST_FILES or chars > _MOST_NAME_CHARS:
                raise SourceFailed("export_has_too_many_files", self.name)
            if isinstance(found, Entry):
                chars += len(found.name)
                if not _is_clutter(found):
                    self.entries.append(found)
            elif len(self.losses) < MOST_NAMED or found.reason == "zip_torn":
                self.losses.append(found)
            else:
                unnamed += 1
        if unnamed:
            self.losses.append(Loss(reason="file_not_plain", count=unnamed))
        self.entries.sort(key=lambda entry: entry.name)
        for entry in self.entries:
            if self._by_key.setdefault(hash(folded(entry.name)), entry) is not entry:
                self._twins[entry.name] = entry


def folded(name: str) -> str:
    """Return the form of a name that is equal for all letter cases and normal forms."""
    return unicodedata.normalize("NFC", name).casefold()


def spellings(name: str) -> Iterator[str]:
    """Yield a name, and then the forms in which old zip programs would have listed it."""
    yield name
    if not name.isascii():
        for page in _CODE_PAGES:
            with suppress(UnicodeEncodeError):
                yield name.encode(page).decode("cp437")


async def in_thread(items: Iterator[T], threads: Executor | None = None) -> AsyncIterator[T]:
    """Yield the items of a blocking iterator. Each step runs in a thread."""
    boxed, loop = ((item,) for item in items), asyncio.get_running_loop()
    while box := await loop.run_in_executor(threads, next, boxed, None):
        yield box[0]


def _container(path: Path) -> Container:
    try:
        if path.is_dir() and not path.is_symlink():
            return Folder(path)
        file = open_plain(path)
        try:
            start = os.read(file, 2)
        finally:
            os.close(file)
        if start == b"PK":
            return Zip(path)
    except FileNotFoundError:
        raise SourceFailed("export_missing", printable(path.name)) from None
    except OSError:
        raise SourceFailed("export_unreadable", printable(path.name)) from None
    # DiscordChatExporter puts the files of a channel into a folder beside it.
    return Folder(path.parent, frozenset({path.name, f"{path.name}_Files"}))


def _is_clutter(entry: Entry) -> bool:
    """Return whether a file manager has added this file."""
    filename = entry.filename
    return filename in _CLUTTER or filename.startswith("._") or entry.name.startswith("__MACOSX/")
