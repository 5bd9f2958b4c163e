"""Records which bucket holds a data directory's files, and which server owns that bucket.

Only the owner deletes unused files. A second server on the same bucket, such as a backup restored
on another machine, has different messages and would delete files that the first needs. A copy of
the data directory has the same owner ID, so the claim also holds a stamp.
"""

import secrets
import shutil
from collections.abc import AsyncIterator
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
from msgspec import Struct

from hearth.core.backups.manifest import BLOBS_DIR
from hearth.core.operator.stamps import FOREIGN_STAMP, Stamp
from hearth.store.filesystem import read_or_empty
from hearth.store.transfer.file_state import is_transferring
from hearth.util.atomic_write import fsync_dir, write_atomically

if TYPE_CHECKING:
    from hearth.store.files.bucket import S3Bucket

BUCKET_STATE_DIR = "bucket"
"""Subdirectory of the data directory for bucket state."""

_ACTIVE_FILE = "place.json"
_INACTIVE_FILE = "left.json"
"""A bucket that the server owns but does not use: a previous or future transfer target."""

CLAIM_KEY = "hearth.json"
"""The object that names the owner of a bucket."""


class BucketClaim(Struct, frozen=True):
    """A location such as `s3://bucket/prefix`, and the random ID of the claiming server."""

    place: str
    owner: str


class StampedClaim(BucketClaim, frozen=True, omit_defaults=True):
    """The content of `CLAIM_KEY`."""

    stamp: Stamp | None = None


def read_bucket_claim(data: Path) -> BucketClaim | None:
    """Return the active claim, or None if the files are on the local disk."""
    return _read(data / BUCKET_STATE_DIR / _ACTIVE_FILE)


def is_claim_lost(data: Path) -> bool:
    """Return whether the files must be in a bucket, but the claim no longer says so."""
    if is_transferring(data) or read_bucket_claim(data) is not None:
        return False
    had_claim = (data / BUCKET_STATE_DIR / _ACTIVE_FILE).exists()
    return had_claim or not any((data / BLOBS_DIR).glob("??/*/*"))


def _read(path: Path) -> BucketClaim | None:
    try:
        return msgspec.json.decode(read_or_empty(path), type=BucketClaim)
    except ValueError:
        return None


def save_bucket_claim(data: Path, claim: BucketClaim) -> None:
    """Save the active claim."""
    _write(data, _ACTIVE_FILE, claim)


def _write(data: Path, name: str, claim: BucketClaim) -> None:
    (data / BUCKET_STATE_DIR).mkdir(mode=0o700, exist_ok=True)
    write_atomically(data / BUCKET_STATE_DIR / name, msgspec.json.encode(claim))


def delete_bucket_claims(data: Path) -> None:
    """Record that the files are on the local disk."""
    shutil.rmtree(data / BUCKET_STATE_DIR, ignore_errors=True)


def deactivate_bucket_claim(data: Path) -> None:
    """Switch back to the local disk, but keep the claim on the still empty bucket.

    The bucket settings may be missing for this one command only.
    """
    folder = data / BUCKET_STATE_DIR
    (folder / _ACTIVE_FILE).replace(folder / _INACTIVE_FILE)
    fsync_dir(folder)


def get_inactive_claim(data: Path, url: str) -> BucketClaim:
    """Return this server's earlier claim on a bucket, or a new one."""
    inactive = _read(data / BUCKET_STATE_DIR / _INACTIVE_FILE)
    return inactive if inactive is not None and inactive.place == url else new_bucket_claim(url)


def get_or_create_claim(data: Path, url: str) -> BucketClaim:
    """Return this server's existing claim on a bucket, or a new one."""
    known = read_bucket_claim(data)
    return known if known is not None and known.place == url else get_inactive_claim(data, url)


def save_inactive_claim(data: Path, claim: BucketClaim) -> None:
    """Save the claim on a bucket that is not currently in use."""
    _write(data, _INACTIVE_FILE, claim)


def new_bucket_claim(url: str) -> BucketClaim:
    """Return a claim with a fresh server ID."""
    return BucketClaim(url, secrets.token_hex(16))


async def claim_bucket(bucket: "S3Bucket", owner: str) -> bool:
    """Claim the bucket if it is unowned. Return whether this server owns it."""
    stored = await bucket.get(CLAIM_KEY)
    if stored is None:
        await _put_claim(bucket, owner, None)
        return True
    return _decode_stamp(stored, owner) != FOREIGN_STAMP


class BucketStamp:
    """Implements the `StampedStore` port for the server `owner`."""

    def __init__(self, bucket: "S3Bucket", owner: str) -> None:
        self._bucket = bucket
        self._owner = owner
        self._has_failed = False
        self.name = bucket.location.name

    async def read_stamp(self) -> Stamp | None:
        stored = await self._bucket.get(CLAIM_KEY)
        return None if stored is None else _decode_stamp(stored, self._owner)

    async def write_stamp(self, stamp: Stamp) -> None:
        # A stamp fits where files don't, so it only clears an alert that it may have raised.
        self._bucket.require_available("write")
        is_retry = self._has_failed
        self._has_failed = True
        await _put_claim(self._bucket, self._owner, stamp, clears_alert=is_retry)
        self._has_failed = False


def _decode_stamp(stored: bytes, owner: str) -> Stamp | None:
    try:
        claim = msgspec.json.decode(stored, type=StampedClaim)
    except msgspec.DecodeError:
        return FOREIGN_STAMP
    return claim.stamp if claim.owner == owner else FOREIGN_STAMP


async def _put_claim(
    bucket: "S3Bucket", owner: str, stamp: Stamp | None, *, clears_alert: bool = True
) -> None:
    content = msgspec.json.encode(StampedClaim(bucket.location.name, owner, stamp))

    async def chunks() -> AsyncIterator[bytes]:
        yield content

    await bucket.put(CLAIM_KEY, chunks(), len(content), clears_alert=clears_alert)
