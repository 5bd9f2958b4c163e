"""Replaces the Hearth executable, and keeps the previous one for a rollback.

    FILE.new             the candidate, until it has passed all checks
    FILE.previous        the executable that the last upgrade replaced
    FILE.previous.json   its version, and the data that it can open

They are next to the executable, not in the data directory: root runs this file, and the server's
user must not be able to choose it.
"""

import fcntl
import os
from collections.abc import Generator
from contextlib import contextmanager, suppress
from pathlib import Path
from stat import S_IMODE

import msgspec
from msgspec import Struct

from hearth import __version__
from hearth.core.ports.errors import StorageOpenError
from hearth.store.filesystem import FileCopier, digest_file
from hearth.store.upgrades.metadata import Schema, known_schema
from hearth.util.atomic_write import fsync_dir, write_atomically


class PreviousVersion(Struct, frozen=True):
    """A replaced executable: its version, its migrations, and the hashes of both files."""

    version: str
    schema: Schema
    sha256: str
    successor: str


class Executable:
    """The executable at `path`, which is this version."""

    def __init__(self, path: Path) -> None:
        self.path = path = path.resolve()
        self.previous_path = Path(f"{path}.previous")
        self._info_path = Path(f"{path}.previous.json")
        self._candidate_path = Path(f"{path}.new")

    @contextmanager
    def lock(self) -> Generator[None]:
        """Lock out other upgrades and rollbacks. Raises `StorageOpenError`."""
        folder = self.path.parent
        if not os.access(folder, os.W_OK):
            raise StorageOpenError(
                f"You cannot replace {self.path}. Run the command as its owner or root."
            )
        descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise StorageOpenError(
                    "Another upgrade or rollback is running. Wait for it to finish."
                ) from None
            yield
        finally:
            os.close(descriptor)

    @contextmanager
    def stage(self, file: Path) -> Generator[Path]:
        """Return a private copy of `file`, so that it cannot be swapped between check and use."""
        self._candidate_path.unlink(missing_ok=True)
        try:
            FileCopier(self.path.parent).copy(file, self._candidate_path)
            yield self._candidate_path
        finally:
            self._candidate_path.unlink(missing_ok=True)

    def copy_permissions(self) -> None:
        """Give the candidate the executable's owner and mode, so that it can run."""
        stat = self.path.stat()
        with suppress(PermissionError):
            os.chown(self._candidate_path, stat.st_uid, stat.st_gid)
        self._candidate_path.chmod(S_IMODE(stat.st_mode))

    def replace(self) -> bool:
        """Install the candidate and keep the old executable. Return False if they are equal."""
        old, new = digest_file(self.path).sha256, digest_file(self._candidate_path).sha256
        if old == new:
            return False
        self.previous_path.unlink(missing_ok=True)
        FileCopier(self.path.parent).copy(self.path, self.previous_path)
        self.previous_path.chmod(S_IMODE(self.path.stat().st_mode))
        with suppress(PermissionError):
            os.chown(self.previous_path, self.path.stat().st_uid, self.path.stat().st_gid)
        previous = PreviousVersion(__version__, known_schema(), old, new)
        write_atomically(self._info_path, msgspec.json.encode(previous, order="sorted"), 0o644)
        for path in (self.previous_path, self._candidate_path):
            with path.open("rb") as file:
                os.fsync(file.fileno())
        self._candidate_path.replace(self.path)
        fsync_dir(self.path.parent)
        return True

    def previous(self) -> PreviousVersion | None:
        """Return the previous executable, if it still exists and is intact."""
        with suppress(OSError, msgspec.DecodeError):
            info = msgspec.json.decode(self._info_path.read_bytes(), type=PreviousVersion)
            hashes = digest_file(self.previous_path).sha256, digest_file(self.path).sha256
            if hashes == (info.sha256, info.successor):
                return info
        return None

    def roll_back(self) -> None:
        """Restore the previous executable."""
        self.previous_path.replace(self.path)
        fsync_dir(self.path.parent)
        self._info_path.unlink()
