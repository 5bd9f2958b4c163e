"""Remembers in which bucket the files of a data directory are, and which server owns the bucket.

The owner alone deletes unused files. A second server with the same bucket, such as a restored
backup on another machine, knows other messages and would delete files that the first one needs.
"""

import secrets
import shutil
from collections.abc import AsyncIterator
from pathlib import Path

import msgspec
from msgspec import Struct

from hearth.store.bucket import Bucket
from hearth.store.copying import flush
from hearth.store.moving_state import write

FOLDER = "bucket"
"""Folder of the data directory with what it knows about its bucket."""

_FILE = "place.json"
_LEFT = "left.json"
"""A bucket that the server owns and does not use: it has left it, or will move to it."""

MARK = "hearth.json"
"""The object that names the owner of a bucket."""


class Owned(Struct, frozen=True):
    """The name of a place such as `s3://bucket/prefix`, and the random name of a server."""

    place: str
    owner: str


def known_place(data: Path) -> Owned | None:
    """Return where the files of a data directory are, or None if they are on its disk."""
    return _read(data / FOLDER / _FILE)


def _read(path: Path) -> Owned | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=Owned)
    except (FileNotFoundError, msgspec.DecodeError):
        return None


def keep_place(data: Path, owned: Owned) -> None:
    """Write down a new place."""
    _write(data, _FILE, owned)


def _write(data: Path, name: str, owned: Owned) -> None:
    (data / FOLDER).mkdir(mode=0o700, exist_ok=True)
    write(data / FOLDER / name, msgspec.json.encode(owned))


def forget_place(data: Path) -> None:
    """Remember that the files are on the disk."""
    shutil.rmtree(data / FOLDER, ignore_errors=True)


def leave_place(data: Path) -> None:
    """Remember that the files are on the disk, and who owns the bucket, which has none yet.

    The settings of the server may only be missing for one command.
    """
    folder = data / FOLDER
    (folder / _FILE).replace(folder / _LEFT)
    flush(folder)


def owner_for(data: Path, place: str) -> Owned:
    """Return a place with this server's name. It is new unless the server had the place before."""
    left = _read(data / FOLDER / _LEFT)
    return left if left is not None and left.place == place else new_owner(place)


def owner_of(data: Path, place: str) -> Owned:
    """Return a place with the name that this server has there, or else with a new one."""
    known = known_place(data)
    return known if known is not None and known.place == place else owner_for(data, place)


def reserve_place(data: Path, owned: Owned) -> None:
    """Remember the name of this server in a bucket that it does not use now."""
    _write(data, _LEFT, owned)


def new_owner(place: str) -> Owned:
    """Return a place with a new name for this server."""
    return Owned(place, secrets.token_hex(16))


async def owns(bucket: Bucket, owner: str, *, take: bool = False) -> bool:
    """Return whether a server owns the bucket. It gets a bucket without owner, or with `take`."""
    found = None if take else await bucket.whole(MARK)
    if found is None:
        mark = msgspec.json.encode(Owned(bucket.place.name, owner))

        async def chunks() -> AsyncIterator[bytes]:
            yield mark

        await bucket.put(MARK, chunks(), len(mark))
        return True
    try:
        return msgspec.json.decode(found, type=Owned).owner == owner
    except msgspec.DecodeError:
        return False
