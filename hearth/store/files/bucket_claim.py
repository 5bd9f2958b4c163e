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

from hearth.store.files.bucket import S3Bucket
from hearth.store.filesystem import fsync_dir, write_durably

BUCKET_STATE_DIR = "bucket"
"""Folder of the data directory with what it knows about its bucket."""

_ACTIVE_FILE = "place.json"
_INACTIVE_FILE = "left.json"
"""A bucket that the server owns and does not use: it has left it, or will move to it."""

CLAIM_KEY = "hearth.json"
"""The object that names the owner of a bucket."""


class BucketClaim(Struct, frozen=True):
    """The name of a place such as `s3://bucket/prefix`, and the random name of a server."""

    place: str
    owner: str


def read_bucket_claim(data: Path) -> BucketClaim | None:
    """Return where the files of a data directory are, or None if they are on its disk."""
    return _read(data / BUCKET_STATE_DIR / _ACTIVE_FILE)


def _read(path: Path) -> BucketClaim | None:
    try:
        return msgspec.json.decode(path.read_bytes(), type=BucketClaim)
    except (FileNotFoundError, msgspec.DecodeError):
        return None


def save_bucket_claim(data: Path, claim: BucketClaim) -> None:
    """Write down a new place."""
    _write(data, _ACTIVE_FILE, claim)


def _write(data: Path, name: str, claim: BucketClaim) -> None:
    (data / BUCKET_STATE_DIR).mkdir(mode=0o700, exist_ok=True)
    write_durably(data / BUCKET_STATE_DIR / name, msgspec.json.encode(claim))


def delete_bucket_claims(data: Path) -> None:
    """Remember that the files are on the disk."""
    shutil.rmtree(data / BUCKET_STATE_DIR, ignore_errors=True)


def deactivate_bucket_claim(data: Path) -> None:
    """Remember that the files are on the disk, and who owns the bucket, which has none yet.

    The settings of the server may only be missing for one command.
    """
    folder = data / BUCKET_STATE_DIR
    (folder / _ACTIVE_FILE).replace(folder / _INACTIVE_FILE)
    fsync_dir(folder)


def get_inactive_claim(data: Path, url: str) -> BucketClaim:
    """Return a place with this server's name. It is new unless the server had the place before."""
    inactive = _read(data / BUCKET_STATE_DIR / _INACTIVE_FILE)
    return inactive if inactive is not None and inactive.place == url else new_bucket_claim(url)


def get_or_create_claim(data: Path, url: str) -> BucketClaim:
    """Return a place with the name that this server has there, or else with a new one."""
    known = read_bucket_claim(data)
    return known if known is not None and known.place == url else get_inactive_claim(data, url)


def save_inactive_claim(data: Path, claim: BucketClaim) -> None:
    """Remember the name of this server in a bucket that it does not use now."""
    _write(data, _INACTIVE_FILE, claim)


def new_bucket_claim(url: str) -> BucketClaim:
    """Return a place with a new name for this server."""
    return BucketClaim(url, secrets.token_hex(16))


async def claim_bucket(bucket: S3Bucket, owner: str, *, force: bool = False) -> bool:
    """Return whether a server owns the bucket. It gets a bucket without owner, or with `force`."""
    found = None if force else await bucket.get(CLAIM_KEY)
    if found is None:
        content = msgspec.json.encode(BucketClaim(bucket.location.name, owner))

        async def chunks() -> AsyncIterator[bytes]:
            yield content

        await bucket.put(CLAIM_KEY, chunks(), len(content))
        return True
    try:
        return msgspec.json.decode(found, type=BucketClaim).owner == owner
    except msgspec.DecodeError:
        return False
