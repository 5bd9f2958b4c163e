"""The import folder on this machine's disk, with the uploads that fill it.

An upload is two files in `.uploads/`: `KEY.json` with its name and size, and `KEY.part` with the
bytes so far. The length of the part is the whole state, so an upload goes on after any crash.
"""

import asyncio
import hashlib
import os
import re
import shutil
import stat
import zlib
from collections.abc import Callable, Iterator
from contextlib import suppress
from itertools import count
from pathlib import Path, PurePath
from threading import Lock
from typing import TYPE_CHECKING

import msgspec
from msgspec import Struct

from hearth.core.models.import_files import PIECE_BYTES
from hearth.core.ports.import_folder import BadPiece, Kept, NoRoom, NoUpload
from hearth.core.ports.imports import SourceFailed
from hearth.store.free_space import NO_ROOM, free_bytes
from hearth.store.imports.entries import inside, printable

if TYPE_CHECKING:
    from hearth.store.imports.archive import Archive

FOLDER = "imports"
"""The name of the import folder in the data directory."""

UPLOAD_S = 7 * 24 * 3600
"""Time without a piece after which an unfinished upload is deleted."""

_NAME_BYTES = 200
"""Maximum length of an uploaded file's name. File systems take 255 bytes."""

_KEY = re.compile(r"[0-9a-f]{32}")


class _Upload(Struct):
    name: str
    size: int


class DiskImportFolder:
    """The folder `imports/` of the data directory. Backups leave it out."""

    def __init__(
        self, data: Path, *, wall: Callable[[], float], reserve_bytes: int = 0, shared: bool = True
    ) -> None:
        self._data, self._wall, self._reserve_bytes = data, wall, reserve_bytes
        self._folder = data / FOLDER
        self._uploads = self._folder / ".uploads"
        self._changing = Lock()
        self.path, self.shared = str(self._folder), shared

    def room_bytes(self) -> int:
        """Return how many bytes still fit on the disk."""
        free = free_bytes(self._folder if self._folder.exists() else self._data)
        return max(0, free - self._reserve_bytes)

    async def list(self) -> list[Kept]:
        """Return the exports and the unfinished uploads, the newest first."""
        found = await asyncio.to_thread(lambda: [*self._exports(), *self._tidied()])
        return sorted(found, key=lambda each: -each.changed_at_ms)

    async def begin(self, name: str, size: int, fingerprint: str) -> Kept:
        """Return the upload of this file: a new one, or the earlier one. Raises `NoRoom`."""
        key = hashlib.sha256(f"{name}\0{size}\0{fingerprint}".encode()).hexdigest()[:32]
        return await asyncio.to_thread(self._change, self._begin, key, _plain_name(name), size)

    async def append(self, upload: str, offset: int, data: bytes, *, deflated: bool) -> Kept:
        """Store a piece if it is the next one. Raises `NoUpload`, `BadPiece` and `NoRoom`."""
        return await asyncio.to_thread(self._change, self._append, upload, offset, data, deflated)

    async def delete(self, name: str) -> bool:
        """Delete an export or an unfinished upload. Return whether it existed."""
        return await asyncio.to_thread(self._delete, name)

    async def kind(self, path: str) -> str:
        """Return "dce", "slack" or "hearth" by the content of an export. Raises `SourceFailed`."""
        archive, kind = await self.open(path)
        archive.close()
        return kind

    async def open(self, path: str) -> tuple["Archive", str]:
        """Return an export and its kind. A relative `path` must stay in the import folder."""
        return await asyncio.to_thread(self._open, path)

    def _open(self, path: str) -> tuple["Archive", str]:
        from hearth.store.imports.archive import Archive
        from hearth.store.imports.kinds import kind_of

        try:
            archive = Archive(self._place(path))
        except SourceFailed as failure:
            if failure.reason == "export_missing" and not self.shared:
                raise SourceFailed("export_on_other_node", failure.subject) from None
            raise
        try:
            return archive, kind_of(archive)
        except BaseException:
            archive.close()
            raise

    def _place(self, path: str) -> Path:
        if PurePath(path).is_absolute():
            return Path(os.path.realpath(path))
        name = inside(path)
        if name and not name.startswith("."):
            place = Path(os.path.realpath(self._folder), name)
            if os.path.realpath(place) == str(place):
                return place
        raise SourceFailed("export_outside_folder", printable(path))

    def _exports(self) -> Iterator[Kept]:
        with suppress(FileNotFoundError), os.scandir(self._folder) as found:
            for each in found:
                if each.name.startswith(".") or each.name != printable(each.name):
                    continue
                with suppress(OSError):
                    facts = each.stat(follow_symlinks=False)
                    if stat.S_ISDIR(facts.st_mode) or stat.S_ISREG(facts.st_mode):
                        size = _bytes_below(each.path) if each.is_dir() else facts.st_size
                        at_ms = int(facts.st_mtime * 1000)
                        yield Kept(name=each.name, size=size, received=size, changed_at_ms=at_ms)

    # Uploads

    def _change(self, step: Callable[..., Kept], *arguments: object) -> Kept:
        with self._changing:
            try:
                return step(*arguments)
            except OSError as error:
                if error.errno in NO_ROOM:
                    raise NoRoom(PIECE_BYTES) from None
                raise

    def _begin(self, key: str, name: str, size: int) -> Kept:
        others = [each for each in self._unfinished() if each.upload != key]
        known = self._state(key)
        missing = size - (known.received if known else 0)
        if missing > self.room_bytes():
            raise NoRoom(missing - self.room_bytes())
        if known is None:
            self._folder.mkdir(mode=0o700, exist_ok=True)
            self._uploads.mkdir(mode=0o700, exist_ok=True)
            (self._uploads / f"{key}.part").write_bytes(b"")
            self._note(key, _Upload(self._free_name(name, {each.name for each in others}), size))
        return self._finished(key)

    def _append(self, key: str, offset: int, data: bytes, deflated: bool) -> Kept:
        known = self._state(key)
        if known is None:
            raise NoUpload
        if offset == known.received < known.size:
            data = _unpacked(data) if deflated else data
            if offset + len(data) > known.size:
                raise BadPiece
            if len(data) > self.room_bytes():
                raise NoRoom(known.size - offset - self.room_bytes())
            with (self._uploads / f"{key}.part").open("ab") as part:
                part.write(data)
                part.flush()
                os.fsync(part.fileno())
        return self._finished(key)

    def _finished(self, key: str) -> Kept:
        """Return an upload, after moving its file into the folder if the file is complete."""
        known, part = self._state(key), self._uploads / f"{key}.part"
        assert known
        if known.received < known.size or not part.exists():
            return known
        name = self._free_name(known.name, set())
        self._note(key, _Upload(name, known.size))
        part.rename(self._folder / name)
        _flush(self._folder)
        return msgspec.structs.replace(known, name=name)

    def _state(self, key: str) -> Kept | None:
        """Return an upload. It is known while its part or its finished file exists."""
        try:
            if not _KEY.fullmatch(key):
                return None
            upload = msgspec.json.decode((self._uploads / f"{key}.json").read_bytes(), type=_Upload)
            part = self._uploads / f"{key}.part"
            facts = (part if part.exists() else self._folder / upload.name).stat()
        except (FileNotFoundError, msgspec.DecodeError):
            return None
        if not part.exists() and facts.st_size != upload.size:
            return None
        return Kept(
            name=upload.name,
            size=upload.size,
            received=facts.st_size,
            changed_at_ms=int(facts.st_mtime * 1000),
            upload=key,
        )

    def _unfinished(self) -> Iterator[Kept]:
        """Yield the unfinished uploads, and delete the traces of abandoned and old ones."""
        for key in {path.stem for path in self._uploads.glob("*")}:
            known = self._state(key)
            if known is None or known.changed_at_ms < (self._wall() - UPLOAD_S) * 1000:
                self._forget(key)
            elif (self._uploads / f"{key}.part").exists():
                yield known

    def _tidied(self) -> tuple[Kept, ...]:
        with self._changing:
            return tuple(self._unfinished())

    def _note(self, key: str, upload: _Upload) -> None:
        draft = self._uploads / f"{key}.draft"
        with draft.open("wb") as file:
            file.write(msgspec.json.encode(upload))
            file.flush()
            os.fsync(file.fileno())
        draft.rename(self._uploads / f"{key}.json")

    def _forget(self, key: str) -> None:
        for ending in "part", "draft", "json":
            (self._uploads / f"{key}.{ending}").unlink(missing_ok=True)

    def _free_name(self, name: str, promised: set[str]) -> str:
        stem, ending = os.path.splitext(name)
        names = (name if number == 1 else f"{stem} ({number}){ending}" for number in count(1))
        return next(n for n in names if n not in promised and not os.path.lexists(self._folder / n))

    def _delete(self, name: str) -> bool:
        with self._changing:
            known = [self._state(path.stem) for path in self._uploads.glob("*.json")]
            keys = [each.upload for each in known if each and each.name == name]
            for key in keys:
                self._forget(key)
        path = self._folder / name
        if name.startswith(".") or "/" in name or not os.path.lexists(path):
            return bool(keys)
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink()
        return True


def _plain_name(name: str) -> str:
    """Return a name that stays in the folder, and that every file system takes."""
    name = re.sub(r'[\\/:*?"<>|\ufffd]', "_", printable(name)).strip(". ")
    stem, ending = os.path.splitext(name)
    stem = stem.encode()[:_NAME_BYTES].decode(errors="ignore")
    return (stem or "export") + ending[:8]


def _unpacked(data: bytes) -> bytes:
    stream = zlib.decompressobj()
    with suppress(zlib.error):
        piece = stream.decompress(data, PIECE_BYTES + 1)
        if stream.eof and len(piece) <= PIECE_BYTES:
            return piece
    raise BadPiece


def _bytes_below(folder: str) -> int:
    files = (os.path.join(at, name) for at, _, names in os.walk(folder) for name in names)
    return sum(os.lstat(each).st_size for each in files)


def _flush(folder: Path) -> None:
    opened = os.open(folder, os.O_RDONLY)
    try:
        os.fsync(opened)
    finally:
        os.close(opened)
