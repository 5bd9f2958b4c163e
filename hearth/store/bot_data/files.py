"""Copies a bot's file or directory, and maps the IDs in the copy."""

import os
import re
import shutil
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

from hearth.core.text.decoding import decode_text, detect_encoding
from hearth.store.bot_data import sqlite
from hearth.store.bot_data.values import FormatError, IdMapper, find_rounded_forms
from hearth.util.scratch import scratch_directory

MAX_JSON_BYTES = 256 << 20

_KNOWN_FORMATS = {
    b"PK\3\4": "a ZIP archive; unpack it first",
    b"\x1f\x8b": "a gzip archive; unpack it first",
    b"PGDMP": "a PostgreSQL dump",
    b"REDIS": "a Redis dump",
    b"\x80": "a Python pickle",
}

_MEDIA = re.compile(
    rb"\x89PNG|\xff\xd8\xff|GIF8|RIFF....(WEBP|WAVE)|OggS|ID3|fLaC|....ftyp|wOF[F2]|OTTO", re.DOTALL
)
_BINARY = re.compile(r"[\x00-\x08\x0e-\x1a]|[A-Za-z0-9+/]{200}")
"""Control characters or Base64."""


class DataCopier:
    """Makes one copy. `reports` has a mapper for each path within the source."""

    def __init__(self, ids: Mapping[str, str], *, overwrite: bool) -> None:
        self._ids, counts = ids, Counter(ids.values())
        self.shared = {old for old, new in ids.items() if counts[new] > 1}
        """Old IDs of users who have several. Overwriting would lose the entry of another one."""
        self._overwrite = frozenset(ids.keys() - self.shared if overwrite else ())
        self._rounded = find_rounded_forms(ids)
        self.reports: dict[Path, IdMapper] = {}
        self.mapped_files = 0

    def copy(self, source: Path, destination: Path) -> None:
        """Create `destination` whole or not at all. Raises `FormatError` and OSError."""
        with scratch_directory(destination.parent) as scratch:
            draft = scratch / destination.name
            if source.is_dir():
                self._copy_directory(source, draft, self._ids)
                if not self.mapped_files:
                    raise FormatError("it contains no readable JSON or SQLite file")
            else:
                self._copy_file(source, draft, self._add_mapper(source, self._ids))
            draft.rename(destination)
            _copy_metadata(source, destination)

    def _add_mapper(self, path: Path, ids: Mapping[str, str]) -> IdMapper:
        return self.reports.setdefault(path, IdMapper(ids, self._overwrite, self._rounded))

    def _copy_directory(self, source: Path, target: Path, ids: Mapping[str, str]) -> None:
        target.mkdir()
        names = sorted(path.name for path in source.iterdir() if not _belongs_to_database(path))
        renamer = self._add_mapper(source, ids)
        for name, new_name in renamer.map_keys(names).items():
            path, copy = source / name, target / new_name
            # An entry that keeps its old name because of a conflict keeps its content too.
            mapper = self._add_mapper(path, {} if renamer.find(new_name) else ids)
            if path.is_symlink():
                copy.symlink_to(path.readlink())
                mapper.skipped.append("the target of this symbolic link")
                continue
            if path.is_dir():
                self._copy_directory(path, copy, mapper.ids)
            elif not path.is_file():
                mapper.skipped.append("or copy this socket, pipe or device")
                continue
            else:
                try:
                    self._copy_file(path, copy, mapper)
                except FormatError as error:
                    if _is_database(path):
                        raise FormatError(f"{path}: {error}") from None
                    if _may_contain_ids(path, mapper):
                        mapper.skipped.append(f"this file, because {error}")
            _copy_metadata(path, copy)

    def _copy_file(self, source: Path, target: Path, mapper: IdMapper) -> None:
        shutil.copyfile(source, target)
        if _is_database(source):
            # Opening the original, even read-only, would create files beside it.
            for suffix in sqlite.JOURNAL_SUFFIXES:
                with suppress(FileNotFoundError):
                    shutil.copyfile(f"{source.resolve()}{suffix}", f"{target}{suffix}")
            sqlite.map_database(target, mapper)
        else:
            _map_json_file(target, mapper)
        self.mapped_files += 1


def _is_database(path: Path) -> bool:
    with path.open("rb") as file:
        return file.read(len(sqlite.MAGIC)) == sqlite.MAGIC


def _belongs_to_database(path: Path) -> bool:
    database = Path(str(path).rpartition("-")[0])
    has_suffix = path.name.endswith((*sqlite.JOURNAL_SUFFIXES, "-shm"))
    return has_suffix and database.is_file() and _is_database(database)


def _may_contain_ids(path: Path, mapper: IdMapper) -> bool:
    """Return False only for text and media without IDs. Binary data can hold them in any form."""
    if path.stat().st_size > MAX_JSON_BYTES:
        return True
    data = path.read_bytes()
    text = decode_text(data)
    is_readable = _MEDIA.match(data) or not (
        _BINARY.search(text) or data.startswith(tuple(_KNOWN_FORMATS))
    )
    return not is_readable or bool(mapper.find(text) or mapper.find_unmappable(text))


def _map_json_file(file: Path, mapper: IdMapper) -> None:
    if file.stat().st_size > MAX_JSON_BYTES:
        raise FormatError(f"it isn't SQLite, and JSON is limited to {MAX_JSON_BYTES >> 20} MiB")
    data = file.read_bytes()
    for magic, kind in _KNOWN_FORMATS.items():
        if data.startswith(magic):
            raise FormatError(f"it is {kind}")
    # The error handler keeps the bytes of a legacy encoding.
    codec = detect_encoding(data), "surrogateescape"
    try:
        mapped = mapper.map_json(text := data.decode(*codec)).encode(*codec)
    except (ValueError, RecursionError) as error:
        raise FormatError(f"it is neither SQLite nor valid JSON ({error})") from None
    mapper.skipped += mapper.find_unmappable(text)
    if mapper.changed:
        file.write_bytes(mapped)


def _copy_metadata(source: Path, target: Path) -> None:
    shutil.copystat(source, target)
    with suppress(OSError):  # Only root can keep another user's ownership.
        os.chown(target, (stat := source.stat()).st_uid, stat.st_gid)
