"""The state of a move of files while the server runs, in `bucket/` of the data directory.

    prepared.json   `hearth files copy` has filled the other place; the server does not use it yet
    moving.json     the server has started with the other place, and both places count

`place.json` names the new place only after the last file has arrived there.
"""

import errno
import fcntl
import os
import zlib
from contextlib import suppress
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.core.ports.failures import Unusable
from hearth.store.copying import flush
from hearth.store.moving_state import write

DISK = "disk"

_PREPARED, _MOVING = "bucket/prepared.json", "bucket/moving.json"
_LOCK = "files.lock"


class FileMove(Struct, frozen=True):
    """Two places of files: `disk`, or a name such as `s3://bucket/prefix`."""

    source: str
    target: str

    def other(self, place: str) -> str | None:
        """Return the second place of the move, or None if `place` is none of the two."""
        return {self.source: self.target, self.target: self.source}.get(place)


def prepare_move(data: Path, move: FileMove) -> None:
    """Allow the server to start with the target of a move."""
    (data / _PREPARED).parent.mkdir(mode=0o700, exist_ok=True)
    write(data / _PREPARED, msgspec.json.encode(move))


def prepared_move(data: Path) -> FileMove | None:
    """Return the move that the server may begin, if there is one."""
    return _read(data / _PREPARED)


def begin_move(data: Path) -> None:
    """Remember that the prepared target gets files which the source may lack."""
    (data / _PREPARED).replace(data / _MOVING)
    flush((data / _MOVING).parent)


def running_move(data: Path) -> FileMove | None:
    """Return the move that has begun and is not finished, if there is one."""
    return _read(data / _MOVING)


def is_moving(data: Path) -> bool:
    """Return whether a move has begun and is not finished."""
    return (data / _MOVING).exists()


def end_move(data: Path) -> None:
    """Forget any move. The caller has written down the place that has all files."""
    for name in (_PREPARED, _MOVING):
        with suppress(FileNotFoundError):
            (data / name).unlink()
            flush((data / name).parent)


def _read(path: Path) -> FileMove | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=FileMove)
    except FileNotFoundError:
        return None
    except msgspec.DecodeError:
        raise Unusable(f"{path} is damaged. Restore it, or delete it and copy again.") from None


def use_place(data: Path, place: str) -> int:
    """Keep a move away from `place` from finishing. Close the returned descriptor to allow it.

    Each place has one byte of a lock file. The system frees it when this process ends.
    """
    descriptor = os.open(data / _LOCK, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    fcntl.lockf(descriptor, fcntl.LOCK_SH, 1, _byte(place))
    return descriptor


def is_used(data: Path, place: str) -> bool:
    """Return whether another process uses a place. This process must not use any."""
    descriptor = os.open(data / _LOCK, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
    try:
        return not _takes(descriptor, _byte(place))
    finally:
        os.close(descriptor)


def copy_alone(descriptor: int) -> bool:
    """Return whether this process is the only one that copies. `use_place` gave the descriptor."""
    return _takes(descriptor, 0)


def _takes(descriptor: int, byte: int) -> bool:
    try:
        fcntl.lockf(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB, 1, byte)
    except OSError as error:
        if error.errno not in (errno.EACCES, errno.EAGAIN):
            raise
        return False
    return True


def _byte(place: str) -> int:
    return 1 + zlib.crc32(place.encode())
