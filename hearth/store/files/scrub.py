"""Scrubbing: verifies stored files against their hashes.

Files are spread over 256 prefix directories, `00` to `ff`, which are scrubbed one at a time.
`compared.json` records each one's last scrub and the corrupt files found. Newer files were hashed
on write, so that time covers the whole directory.
"""

import errno
import hashlib
import logging
import os
import threading
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Annotated

import msgspec
from msgspec import Struct

from hearth.util.atomic_write import write_atomically

logger = logging.getLogger(__name__)

HASH_PREFIXES = tuple(f"{number:02x}" for number in range(256))

SCRUB_INTERVAL_S = 7 * 86_400.0
"""Files scrubbed within this interval are trusted."""

STATE_FILE = "compared.json"

_CHUNK_BYTES = 1 << 20
_MAX_BYTES_PER_S = 32 << 20
"""Read rate of a throttled scrub."""


_RESOURCE_ERRNOS = frozenset({errno.EMFILE, errno.ENFILE, errno.ENOMEM})
"""Errors that say nothing about the file."""

_Hash = Annotated[str, msgspec.Meta(pattern="^[0-9a-f]{64}$")]

ListReferenced = Callable[[bytes, int], Awaitable[Sequence[bytes]]]
"""Returns a page of the hashes that the metadata refers to, after the given one."""


class ScrubState(Struct):
    """Contents of `compared.json`: epoch seconds by prefix, and the names of corrupt files.

    `written_off` files are gone, and a repair has told the operator so.
    """

    compared_at: dict[str, float] = {}
    damaged: set[_Hash] = set()
    written_off: set[_Hash] = set()


class ScrubStoppedError(Exception):
    """The scrub was stopped, so the prefix still counts as unverified."""


class Scrubber:
    """Scrubs the files under `path` and tracks the results. Thread-safe."""

    def __init__(self, path: Path, wall: Callable[[], float]) -> None:
        self.path = path
        self._wall = wall
        self._lock = threading.Lock()
        self._stopped = threading.Event()
        try:
            self._state = msgspec.json.decode((path / STATE_FILE).read_bytes(), type=ScrubState)
        except (OSError, ValueError):
            self._state = ScrubState()  # Nothing is known, so everything is due.

    def scrubbed_at(self, folder: str) -> float | None:
        """Return when a prefix was last scrubbed, in epoch seconds."""
        return self._state.compared_at.get(folder)

    def is_due(self, folder: str) -> bool:
        """Return whether a prefix has gone a week without a scrub."""
        at = self.scrubbed_at(folder)
        return at is None or not 0 <= self._wall() - at < SCRUB_INTERVAL_S

    def oldest(self, count: int) -> list[str]:
        """Return the least recently scrubbed prefixes."""
        return sorted(HASH_PREFIXES, key=lambda prefix: self.scrubbed_at(prefix) or 0.0)[:count]

    def damaged(self) -> list[str]:
        """Return the names of the damaged or missing files that no repair has written off."""
        with self._lock:
            return sorted(self._state.damaged - self._state.written_off)

    def is_damaged(self, name: str) -> bool:
        """Return whether a file is known to be damaged."""
        return name in self._state.damaged

    def scrub(self, folder: str, on_chunk: Callable[[int], object] = lambda count: None) -> None:
        """Verify all files under a prefix. `on_chunk` receives each chunk's size and may raise.

        Raises `ScrubStoppedError` after `stop`, so that a large file cannot delay shutdown.
        """

        def watch(count: int) -> None:
            if self._stopped.is_set():
                raise ScrubStoppedError
            on_chunk(count)

        started_at = self._wall()
        corrupt: set[str] = set()
        files = self.list_files(folder)
        present = {file.name for file in files}
        for file in files:
            with suppress(FileNotFoundError):  # Deleted in the meantime.
                if not is_intact(file, watch):
                    corrupt.add(file.name)
        with self._lock:
            for name in sorted(corrupt - self._state.damaged):
                logger.error("damaged file hash=%s", name)
            self._state.damaged = (self._state.damaged - present) | corrupt
            self._state.written_off -= present
            self._state.compared_at[folder] = started_at
            self._save()

    def list_files(self, folder: str) -> list[Path]:
        """Return the files under a prefix."""
        return sorted((self.path / folder).glob(f"*/{'[0-9a-f]' * 64}"))

    def record_missing(self, folder: str, referenced: set[str], present: set[str]) -> None:
        """Mark the files that a prefix lacks, and forget those that nothing needs anymore."""
        marked = {name for name in self.damaged() if name.startswith(folder)}
        missing = referenced - present - self.written_off()
        with self._lock:
            self._state.damaged -= marked - present - missing
        self.record_damaged(missing)

    def record_damaged(self, names: set[str]) -> None:
        """Mark files as corrupt or missing."""
        with self._lock:
            new = names - self._state.damaged
            for name in sorted(new):
                logger.error("damaged file hash=%s", name)
            if new:
                self._state.damaged |= new
                self._save()

    def scrub_throttled(self, folder: str) -> None:
        """Scrub a prefix at a limited rate."""
        self.scrub(folder, lambda count: self._stopped.wait(count / _MAX_BYTES_PER_S))

    def record(self, name: str, *, damaged: bool) -> None:
        """Mark a file as corrupt, or clear the mark after it was deleted or rewritten."""
        if damaged != (name in self._state.damaged):
            with self._lock:
                (self._state.damaged.add if damaged else self._state.damaged.discard)(name)
                self._state.written_off.discard(name)
                self._save()
            if damaged:
                logger.error("damaged file hash=%s", name)

    def written_off(self) -> set[str]:
        """Return the names of the files that a repair has reported as lost."""
        with self._lock:
            return set(self._state.written_off)

    def record_repair(self, damaged: Iterable[str], lost: Iterable[str]) -> None:
        """Replace the results with those of a repair, which has examined every file."""
        with self._lock:
            self._state.damaged = set(damaged)
            self._state.written_off = set(lost)
            self._save()

    def set_scrubbed_at(self, folder: str, at: float) -> None:
        """Record, in memory only, that a prefix was intact at the given time."""
        self._state.compared_at[folder] = at

    def save(self) -> None:
        """Persist the scrub state."""
        with self._lock:
            self._save()

    def stop(self) -> None:
        """Stop all scrubs."""
        self._stopped.set()

    def _save(self) -> None:
        content = msgspec.json.encode(self._state, order="sorted")
        try:
            write_atomically(self.path / STATE_FILE, content)
        except OSError as error:
            # Harmless: the files will be scrubbed again.
            logger.warning("%s not written reason=%s", STATE_FILE, error.strerror)


async def find_referenced(list_referenced: ListReferenced, folder: str) -> set[str]:
    """Return the referenced files under a prefix.

    Call this before listing them: a file is stored before anything refers to it.
    """
    referenced: set[str] = set()
    first = int(folder, 16)
    after = bytes([first - 1]) + b"\xff" * 31 if first else b""
    while batch := await list_referenced(after, 500):
        after = batch[-1]
        referenced.update(hash.hex() for hash in batch if hash[0] == first)
        if after[0] != first:
            break
    return referenced


def is_intact(file: Path, on_chunk: Callable[[int], object] = lambda count: None) -> bool:
    """Return whether a file can be read, and its SHA-256 is its name."""
    digest = hashlib.sha256()
    try:
        with file.open("rb", buffering=0) as opened:
            # Drop the page cache, which can hide corruption on disk.
            with suppress(OSError):
                os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            while chunk := opened.read(_CHUNK_BYTES):
                on_chunk(len(chunk))
                digest.update(chunk)
    except FileNotFoundError:
        raise
    except OSError as error:
        if error.errno in _RESOURCE_ERRNOS:
            raise
        return False
    return digest.hexdigest() == file.name
