"""Copies all files of a server from its disk to a bucket or back, and compares both sides.

A copy can be interrupted and continued, and the server can run meanwhile. `copied.json` in the data
directory remembers which of the 256 folders are complete.
"""

import asyncio
import hashlib
import os
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Protocol

import msgspec
from msgspec import Struct

from hearth.core.ports.blobs import NoBlob
from hearth.core.ports.failures import StorageAway
from hearth.store.blobs_disk import DiskBlobs
from hearth.store.blobs_s3 import READ_BYTES, sound
from hearth.store.bucket import REASON, Bucket, Listing, key_of
from hearth.store.comparing import FOLDERS
from hearth.store.retrying import Retrier

STATE = "copied.json"

TOGETHER = 4
"""Files that are copied at the same time."""

TRIES = 3
"""How often a file is copied that does not match its hash at the target."""


class Side(Protocol):
    """One of the two places, with files by the hexadecimal hash that names them."""

    async def sizes(self, folder: str) -> dict[str, int]:
        """Return the size of each file of a folder such as `ab`."""
        ...

    def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        """Yield a file. Raises `NoBlob`."""
        ...

    async def write(self, name: str, size: int, pieces: AsyncIterator[bytes]) -> None:
        """Store a file durably, or nothing if `pieces` raises an error."""
        ...


class DiskSide:
    """Files in `path`, which a server may be using. Only writing needs the folder alone."""

    def __init__(self, path: Path, written: DiskBlobs | None = None) -> None:
        self._path = path
        self._written = written

    async def sizes(self, folder: str) -> dict[str, int]:
        return await asyncio.to_thread(self._sizes, folder)

    def _sizes(self, folder: str) -> dict[str, int]:
        found: dict[str, int] = {}
        for file in (self._path / folder).glob("*/*"):
            with suppress(FileNotFoundError):
                found[file.name] = file.stat().st_size
        return found

    async def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        try:
            file = os.open(self._path / name[:2] / name[2:4] / name, os.O_RDONLY | os.O_CLOEXEC)
        except FileNotFoundError:
            raise NoBlob from None
        try:
            at = 0
            while piece := await asyncio.to_thread(os.pread, file, READ_BYTES, at):
                at += len(piece)
                yield piece
        finally:
            os.close(file)

    async def write(self, name: str, size: int, pieces: AsyncIterator[bytes]) -> None:
        assert self._written is not None
        # A file that is there already would be kept, although it may be damaged.
        await self._written.delete(bytes.fromhex(name), float("inf"))
        await self._written.put(pieces, 1 << 60)


class BucketSide:
    """Files in a bucket."""

    def __init__(self, bucket: Bucket) -> None:
        self._bucket = bucket
        self._listing = Listing(bucket)

    async def sizes(self, folder: str) -> dict[str, int]:
        return await asyncio.to_thread(self._listing.sizes, folder)

    async def read(self, name: str, size: int) -> AsyncIterator[bytes]:
        for at in range(0, size, READ_BYTES):
            try:
                yield await self._bucket.read(key_of(name), at, min(at + READ_BYTES, size))
            except FileNotFoundError:
                raise NoBlob from None

    async def write(self, name: str, size: int, pieces: AsyncIterator[bytes]) -> None:
        await self._bucket.put(key_of(name), pieces, size)


class Copied(Struct):
    """The result of a copy. `damaged` files do not match their names at the source."""

    files: int = 0
    bytes: int = 0
    new: int = 0
    damaged: list[str] = []


class State(Struct):
    """The contents of `copied.json`: folders whose files were all compared at the place `to`."""

    to: str
    folders: set[str] = set()


class Damaged(Exception):
    """A file does not match its name."""


async def copy_files(
    source: Side,
    target: Side,
    to: str,
    data: Path,
    told: Callable[[int, Copied], None],
    *,
    retry: bool = True,
) -> Copied:
    """Copy what the target lacks, and read every copy back to compare it with its hash.

    `to` names the target. `told` is called after each folder with the number of folders.
    Raises `StorageFull`, and `StorageAway` if a bucket does not answer or a copy is damaged.
    """
    state = _state(data, to)
    done = Copied()
    # An answer of one side says nothing about the address of the other.
    retrier, source_retrier = Retrier(enabled=retry), Retrier(enabled=retry)
    together = asyncio.Semaphore(TOGETHER)

    async def one(name: str, size: int, size_there: int | None) -> None:
        async with together:
            # If the sizes differ, the damaged file can be that of the source.
            if size_there is not None and await _is_sound(target, name, size_there):
                size = size_there
            else:
                for _ in range(TRIES):
                    pieces = sound(source.read(name, size), name, Damaged())
                    await target.write(name, size, pieces)
                    if await _is_sound(target, name, size):
                        break
                else:
                    # The source has the only sound copy, so the move must not end.
                    state.folders.discard(name[:2])
                    _save(data, state)
                    text = f"The copy of file {name} in {to} is damaged. Check that place."
                    raise StorageAway(text, REASON, 1.0)
                done.new += 1
            done.files += 1
            done.bytes += size

    async def one_or_none(name: str, size: int, size_there: int | None) -> None:
        try:
            await retrier.run(partial(one, name, size, size_there))
        except Damaged:
            done.damaged.append(name)
        except NoBlob:  # The server has deleted the file meanwhile.
            return

    for number, folder in enumerate(FOLDERS):
        wanted = await source_retrier.run(partial(source.sizes, folder))
        there = await retrier.run(partial(target.sizes, folder))
        try:
            async with asyncio.TaskGroup() as group:
                for name, size in sorted(wanted.items()):
                    if there.get(name) == size and folder in state.folders:
                        done.files += 1
                        done.bytes += size
                    else:
                        group.create_task(one_or_none(name, size, there.get(name)))
        except BaseExceptionGroup as errors:
            raise errors.exceptions[0] from None
        state.folders.add(folder)
        _save(data, state)
        told(number + 1, done)
    return done


def forget_copy(data: Path) -> None:
    """Let the next copy compare every file again."""
    (data / STATE).unlink(missing_ok=True)


def _save(data: Path, state: State) -> None:
    (data / STATE).write_bytes(msgspec.json.encode(state, order="sorted"))


def _state(data: Path, to: str) -> State:
    with suppress(FileNotFoundError, msgspec.DecodeError):
        state = msgspec.json.decode((data / STATE).read_bytes(), type=State)
        if state.to == to:
            return state
    return State(to)


async def _is_sound(side: Side, name: str, size: int) -> bool:
    digest = hashlib.sha256()
    try:
        async for piece in side.read(name, size):
            digest.update(piece)
    except NoBlob:
        return False
    return digest.hexdigest() == name
