"""The checks of `hearth doctor files`: everything that Hearth needs of a bucket."""

import asyncio
import secrets
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import NamedTuple

from msgspec.structs import replace

from hearth.commands.checkup import Finding
from hearth.commands.checkup_direct import check_direct
from hearth.config import Config
from hearth.core.ports.failures import StorageAway
from hearth.server.files import DISK, place_of
from hearth.store.bucket import Bucket, Place
from hearth.store.file_move import running_move
from hearth.store.file_place import MARK, Owned, known_place

CLOCK_S = 60.0
"""A larger difference between the clocks causes a warning. S3 refuses 15 minutes."""

_TEXT = b"hearth doctor files\n"


class _Step(NamedTuple):
    subject: str
    verb: str
    right: str
    work: Callable[[Bucket], Awaitable[object]]


def check_files(config: Config) -> list[Finding]:
    """Write, list, read and delete a small object in the bucket, and compare the clocks."""
    storage = config.storage
    if storage.files == DISK:
        text = f"Files are in {config.server.data / 'blobs'}, not in a bucket."
        return [Finding("place", "ok", text), *_move(config)]
    place = place_of(storage, storage.files)
    places = [replace(place, endpoint=each) for each in place.endpoints]
    found = [finding for each in places for finding in asyncio.run(_try(each, config))]
    works = all(each.state != "trouble" for each in found)
    if works and (storage.direct_downloads or storage.direct_uploads):
        found += asyncio.run(check_direct(place, config))
    return [*found, *_move(config)]


def _move(config: Config) -> list[Finding]:
    move = running_move(config.server.data)
    if move is None:
        return []
    text = f"The move of files from {move.source} to {move.target} is not finished."
    return [
        Finding("move", "warning", text, "Let the server run, and keep both places until then.")
    ]


async def _try(place: Place, config: Config) -> list[Finding]:
    folder = f"doctor-{secrets.token_hex(8)}"
    key, written_at, began = f"{folder}/test", 0.0, time.time()

    async def chunks() -> AsyncIterator[bytes]:
        yield _TEXT

    async def write(bucket: Bucket) -> None:
        await bucket.put(key, chunks(), len(_TEXT))

    async def show(bucket: Bucket) -> None:
        nonlocal written_at
        async for items in bucket.pages(folder):
            written_at = items[0].written_at

    async def read(bucket: Bucket) -> None:
        if await bucket.read(key, 0, len(_TEXT)) != _TEXT:
            raise StorageAway("Other bytes came back.", "", 0.0)

    async def delete(bucket: Bucket) -> None:
        await bucket.delete(key)

    found: list[Finding] = []
    bucket = Bucket(place)
    for step in (
        _Step("write", "write objects", "s3:PutObject", write),
        _Step("list", "list objects", "s3:ListBucket", show),
        _Step("read", "read objects", "s3:GetObject", read),
        _Step("delete", "delete objects", "s3:DeleteObject", delete),
    ):
        try:
            await step.work(bucket)
        except (StorageAway, FileNotFoundError) as error:
            found.append(_trouble(place, bucket, step, error))
            if bucket.fault is None or bucket.fault.cause != "denied":
                return found
        else:
            found.append(Finding(step.subject, "ok", f"{place.name} lets Hearth {step.verb}."))
    if bucket.versioned:
        found.append(keeps_versions("versions", place.name))
    if written_at:
        found.append(_clock(place, began, written_at))
    return [*found, *await _owner(place, config)]


def keeps_versions(subject: str, name: str) -> Finding:
    """Return the warning about a bucket with versioning."""
    text = f"{name} keeps old versions, so deleted objects stay there and are billed."
    todo = "Make sure that a lifecycle rule of the bucket expires noncurrent versions."
    return Finding(subject, "warning", text, todo)


def _trouble(place: Place, bucket: Bucket, step: _Step, error: Exception) -> Finding:
    fault = bucket.fault
    if fault is None:
        text = f"{place.name} could not {step.verb}: {error}"
        return Finding(step.subject, "trouble", text, "Check the settings of the S3 server.")
    if fault.cause == "denied":
        text = f"{place.endpoint} does not let the key {place.key_id} {step.verb}."
        text += f" It says: {fault.reason}."
        todo = f"Allow {step.right} for this bucket, or change s3_key_id in section [storage]."
        return Finding(step.subject, "trouble", text, todo)
    return Finding(step.subject, "trouble", fault.text, fault.todo)


def _clock(place: Place, began: float, written_at: float) -> Finding:
    """Compare the clocks. The server's time has whole seconds only."""
    late_s = max(int(began) - written_at, written_at - time.time(), 0.0)
    if late_s > CLOCK_S:
        text = f"The clocks of this machine and of {place.endpoint} differ by {late_s:.0f} s."
        todo = "Synchronise the clock: timedatectl set-ntp true. From 15 minutes on, S3 refuses."
        return Finding("clock", "warning", text, todo)
    return Finding("clock", "ok", f"The clocks of this machine and of {place.endpoint} agree.")


async def _owner(place: Place, config: Config) -> list[Finding]:
    """Check that this server may delete unused files."""
    known = known_place(config.server.data)
    if known is None:
        return []
    import msgspec

    try:
        mark = await Bucket(place).whole(MARK)
        if mark is None or msgspec.json.decode(mark, type=Owned).owner == known.owner:
            return [Finding("owner", "ok", "This server owns the bucket and deletes unused files.")]
    except (StorageAway, msgspec.DecodeError):
        pass
    text = f"Another server owns {place.name}, so this one never deletes unused files."
    todo = f"If the other is gone, stop this server and run: hearth files copy --to {place.name}"
    return [Finding("owner", "warning", text, todo)]
