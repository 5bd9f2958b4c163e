"""The on-disk import folder, and resumable uploads into it.

An upload is two files in `.uploads/`: `KEY.json` with its name and size, and `KEY.part` with the
bytes so far. The part's length is the only progress state, so uploads survive any crash.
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

from hearth.core.imports.forms import MAX_CHUNK_BYTES
from hearth.core.imports.ports import (
    ImportFile,
    ImportSourceError,
    InvalidChunkError,
    UnknownUploadError,
    UploadSpaceError,
)
from hearth.store.filesystem import read_or_empty
from hearth.store.free_space import NO_SPACE_ERRNOS, file_reserve_bytes, free_bytes
from hearth.store.imports.entries import printable_filename, safe_join
from hearth.util.atomic_write import TEMP_SUFFIX, fsync_dir, write_atomically

if TYPE_CHECKING:
    from hearth.store.imports.archive import ImportArchive

IMPORT_FOLDER_NAME = "imports"
"""The name of the import folder in the data directory."""

UPLOAD_TTL_S = 7 * 24 * 3600
"""Idle time after which an unfinished upload is deleted."""

_MAX_NAME_BYTES = 200
"""Maximum length of an uploaded file's name. File systems take 255 bytes."""

_KEY = re.compile(r"[0-9a-f]{32}")


class _Upload(Struct):
    name: str
    size: int


class DiskImportFolder:
    """The `imports/` folder in the data directory. Backups exclude it."""

    def __init__(
        self, data: Path, *, wall: Callable[[], float], reserve_bytes: int = 0, shared: bool = True
    ) -> None:
        self._data, self._wall, self._reserve_bytes = data, wall, reserve_bytes
        self._folder = data / IMPORT_FOLDER_NAME
        self._uploads = self._folder / ".uploads"
        self._lock = Lock()
        self.path, self.shared = str(self._folder), shared

    def available_bytes(self) -> int:
        """Return the available disk space."""
        folder = self._folder if self._folder.exists() else self._data
        return max(0, free_bytes(folder) - file_reserve_bytes(folder, self._reserve_bytes))

    async def list(self) -> list[ImportFile]:
        """Return the exports and the unfinished uploads, newest first."""
        entries = await asyncio.to_thread(lambda: [*self._list_exports(), *self._list_uploads()])
        return sorted(entries, key=lambda entry: -entry.changed_at_ms)

    async def begin_upload(self, name: str, size: int, fingerprint: str) -> ImportFile:
        """Start or resume uploading a file. Raises `UploadSpaceError`."""
        key = hashlib.sha256(f"{name}\0{size}\0{fingerprint}".encode()).hexdigest()[:32]
        return await asyncio.to_thread(
            self._run_locked, self._begin, key, _sanitize_filename(name), size
        )

    async def append(self, upload: str, offset: int, data: bytes, *, deflated: bool) -> ImportFile:
        """Store a chunk if it is the next one.

        Raises `UnknownUploadError`, `InvalidChunkError` and `UploadSpaceError`.
        """
        return await asyncio.to_thread(
            self._run_locked, self._append, upload, offset, data, deflated
        )

    async def delete(self, name: str) -> bool:
        """Delete an export or an unfinished upload. Return whether it existed."""
        return await asyncio.to_thread(self._delete, name)

    async def detect_format(self, path: str) -> str:
        """Verify an export, and return "dce", "slack" or "hearth". Raises `ImportSourceError`."""
        archive, kind = await self.open(path, verify=True)
        archive.close()
        return kind

    async def open(self, path: str, *, verify: bool = False) -> tuple["ImportArchive", str]:
        """Return an export and its kind. A relative `path` must stay in the import folder."""
        archive = await asyncio.to_thread(self._open, path)
        # Imported lazily, because most servers never open an export.
        from hearth.store.imports.format_detection import detect_export_format

        try:
            if verify:
                await archive.verify()
            return archive, await asyncio.to_thread(detect_export_format, archive)
        except BaseException:
            archive.close()
            raise

    def _open(self, path: str) -> "ImportArchive":
        from hearth.store.imports.archive import ImportArchive  # imported on first use

        try:
            return ImportArchive(self._resolve_path(path))
        except ImportSourceError as failure:
            if failure.reason == "export_missing" and not self.shared:
                raise ImportSourceError("export_on_other_node", failure.subject) from None
            raise

    def _resolve_path(self, path: str) -> Path:
        if PurePath(path).is_absolute():
            return Path(os.path.realpath(path))
        name = safe_join(path)
        if name and not name.startswith("."):
            resolved = Path(os.path.realpath(self._folder), name)
            if os.path.realpath(resolved) == str(resolved):
                return resolved
        raise ImportSourceError("export_outside_folder", printable_filename(path))

    def _list_exports(self) -> Iterator[ImportFile]:
        with suppress(FileNotFoundError), os.scandir(self._folder) as entries:
            for entry in entries:
                if entry.name.startswith(".") or entry.name != printable_filename(entry.name):
                    continue
                with suppress(OSError):
                    info = entry.stat(follow_symlinks=False)
                    if stat.S_ISDIR(info.st_mode) or stat.S_ISREG(info.st_mode):
                        size = _directory_size(entry.path) if entry.is_dir() else info.st_size
                        at_ms = int(info.st_mtime * 1000)
                        yield ImportFile(
                            name=entry.name, size=size, received=size, changed_at_ms=at_ms
                        )

    # Uploads

    def _run_locked(self, step: Callable[..., ImportFile], *arguments: object) -> ImportFile:
        with self._lock:
            try:
                return step(*arguments)
            except OSError as error:
                if error.errno in NO_SPACE_ERRNOS:
                    raise UploadSpaceError(MAX_CHUNK_BYTES) from None
                raise

    def _begin(self, key: str, name: str, size: int) -> ImportFile:
        others = [upload for upload in self._scan_uploads() if upload.upload != key]
        state = self._load_upload(key)
        missing = size - (state.received if state else 0)
        if missing > self.available_bytes():
            raise UploadSpaceError(missing - self.available_bytes())
        if state is None:
            self._folder.mkdir(mode=0o700, exist_ok=True)
            self._uploads.mkdir(mode=0o700, exist_ok=True)
            (self._uploads / f"{key}.part").write_bytes(b"")
            self._save_manifest(
                key, _Upload(self._unique_name(name, {other.name for other in others}), size)
            )
        return self._finalize_if_complete(key)

    def _append(self, key: str, offset: int, data: bytes, deflated: bool) -> ImportFile:
        state = self._load_upload(key)
        if state is None:
            raise UnknownUploadError
        if offset == state.received < state.size:
            data = _decompress(data) if deflated else data
            if offset + len(data) > state.size:
                raise InvalidChunkError
            if len(data) > self.available_bytes():
                raise UploadSpaceError(state.size - offset - self.available_bytes())
            with (self._uploads / f"{key}.part").open("ab") as part:
                part.write(data)
                part.flush()
                os.fsync(part.fileno())
        return self._finalize_if_complete(key)

    def _finalize_if_complete(self, key: str) -> ImportFile:
        """Return an upload, after moving its file into the folder if the file is complete."""
        state, part = self._load_upload(key), self._uploads / f"{key}.part"
        assert state
        if state.received < state.size or not part.exists():
            return state
        name = self._unique_name(state.name, set())
        self._save_manifest(key, _Upload(name, state.size))
        part.rename(self._folder / name)
        fsync_dir(self._folder)
        return msgspec.structs.replace(state, name=name)

    def _load_upload(self, key: str) -> ImportFile | None:
        """Return an upload. It is known while its part or its finished file exists."""
        try:
            if not _KEY.fullmatch(key):
                return None
            upload = msgspec.json.decode(read_or_empty(self._uploads / f"{key}.json"), type=_Upload)
            part = self._uploads / f"{key}.part"
            info = (part if part.exists() else self._folder / upload.name).stat()
        except (FileNotFoundError, ValueError):
            return None
        if not part.exists() and info.st_size != upload.size:
            return None
        return ImportFile(
            name=upload.name,
            size=upload.size,
            received=info.st_size,
            changed_at_ms=int(info.st_mtime * 1000),
            upload=key,
        )

    def _scan_uploads(self) -> Iterator[ImportFile]:
        """Yield the unfinished uploads, and delete the traces of abandoned and old ones."""
        for key in {path.name.partition(".")[0] for path in self._uploads.glob("*")}:
            state = self._load_upload(key)
            if state is None or state.changed_at_ms < (self._wall() - UPLOAD_TTL_S) * 1000:
                self._delete_upload(key)
            elif (self._uploads / f"{key}.part").exists():
                yield state

    def _list_uploads(self) -> tuple[ImportFile, ...]:
        with self._lock:
            return tuple(self._scan_uploads())

    def _save_manifest(self, key: str, upload: _Upload) -> None:
        write_atomically(self._uploads / f"{key}.json", msgspec.json.encode(upload))

    def _delete_upload(self, key: str) -> None:
        for extension in "part", f"json{TEMP_SUFFIX}", "json":
            (self._uploads / f"{key}.{extension}").unlink(missing_ok=True)

    def _unique_name(self, name: str, reserved: set[str]) -> str:
        stem, extension = os.path.splitext(name)
        names = (name if number == 1 else f"{stem} ({number}){extension}" for number in count(1))
        return next(n for n in names if n not in reserved and not os.path.lexists(self._folder / n))

    def _delete(self, name: str) -> bool:
        with self._lock:
            state = [self._load_upload(path.stem) for path in self._uploads.glob("*.json")]
            keys = [item.upload for item in state if item and item.name == name]
            for key in keys:
                self._delete_upload(key)
        path = self._folder / name
        if name.startswith(".") or "/" in name or not os.path.lexists(path):
            return bool(keys)
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(path)
        else:
            path.unlink()
        return True


def _sanitize_filename(name: str) -> str:
    """Return a portable file name that cannot escape the folder."""
    name = re.sub(r'[\\/:*?"<>|\ufffd]', "_", printable_filename(name)).strip(". ")
    stem, extension = os.path.splitext(name)
    stem = stem.encode()[:_MAX_NAME_BYTES].decode(errors="ignore")
    return (stem or "export") + extension[:8]


def _decompress(data: bytes) -> bytes:
    stream = zlib.decompressobj()
    with suppress(zlib.error):
        chunk = stream.decompress(data, MAX_CHUNK_BYTES + 1)
        if stream.eof and len(chunk) <= MAX_CHUNK_BYTES:
            return chunk
    raise InvalidChunkError


def _directory_size(folder: str) -> int:
    files = (
        os.path.join(directory, name) for directory, _, names in os.walk(folder) for name in names
    )
    return sum(os.lstat(file).st_size for file in files)
