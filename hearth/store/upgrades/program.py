"""Replaces the executable of Hearth, and keeps the one before it for a rollback.

    FILE.new             the next program, until it has passed all tests
    FILE.previous        the program that the last upgrade has replaced
    FILE.previous.json   its version, and the data that it can open

They lie beside the executable, not in the data directory: root runs this program, and the server's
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
from hearth.core.ports.failures import Unusable
from hearth.store.copying import Copier, flush, part_of
from hearth.store.moving_state import write
from hearth.store.upgrades.metadata import Schema, known_schema


class Previous(Struct, frozen=True):
    """A program that was replaced: its version, its migrations, and the hashes of both files."""

    version: str
    schema: Schema
    sha256: str
    successor: str


class Program:
    """The executable at `path`, which is this version."""

    def __init__(self, path: Path) -> None:
        self.path = path = path.resolve()
        self.kept = Path(f"{path}.previous")
        self._note = Path(f"{path}.previous.json")
        self._new = Path(f"{path}.new")

    @contextmanager
    def locked(self) -> Generator[None]:
        """Keep other upgrades and rollbacks away during the block. Raises `Unusable`."""
        folder = self.path.parent
        if not os.access(folder, os.W_OK):
            raise Unusable(f"You cannot replace {self.path}. Run the command as its owner or root.")
        descriptor = os.open(folder, os.O_RDONLY | os.O_DIRECTORY | os.O_CLOEXEC)
        try:
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise Unusable("Another upgrade or rollback is running. Wait for it.") from None
            yield
        finally:
            os.close(descriptor)

    @contextmanager
    def candidate(self, file: Path) -> Generator[Path]:
        """Return a copy of `file`, which nobody can exchange between its test and its use."""
        self._new.unlink(missing_ok=True)
        try:
            Copier(self.path.parent).copy(file, self._new)
            yield self._new
        finally:
            self._new.unlink(missing_ok=True)

    def permit(self) -> None:
        """Give the candidate the owner and the rights of the program, so that it can be run."""
        found = self.path.stat()
        with suppress(PermissionError):
            os.chown(self._new, found.st_uid, found.st_gid)
        self._new.chmod(S_IMODE(found.st_mode))

    def replace(self) -> bool:
        """Keep the program, and give the candidate its name. Return False if both are equal."""
        old, new = part_of(self.path).sha256, part_of(self._new).sha256
        if old == new:
            return False
        self.kept.unlink(missing_ok=True)
        Copier(self.path.parent).copy(self.path, self.kept)
        self.kept.chmod(S_IMODE(self.path.stat().st_mode))
        with suppress(PermissionError):
            os.chown(self.kept, self.path.stat().st_uid, self.path.stat().st_gid)
        previous = Previous(__version__, known_schema(), old, new)
        write(self._note, msgspec.json.encode(previous, order="sorted"))
        self._note.chmod(0o644)
        for path in (self.kept, self._new):
            with path.open("rb") as file:
                os.fsync(file.fileno())
        self._new.replace(self.path)
        flush(self.path.parent)
        return True

    def previous(self) -> Previous | None:
        """Return the program that this one has replaced, if it is still there and undamaged."""
        with suppress(OSError, msgspec.DecodeError):
            noted = msgspec.json.decode(self._note.read_bytes(), type=Previous)
            found = part_of(self.kept).sha256, part_of(self.path).sha256
            if found == (noted.sha256, noted.successor):
                return noted
        return None

    def go_back(self) -> None:
        """Give the previous program its name again."""
        self.kept.replace(self.path)
        flush(self.path.parent)
        self._note.unlink()
