"""Doctor checks for the S3 bucket: `hearth doctor files`."""

import asyncio
import secrets
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import NamedTuple

from msgspec.structs import replace

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.presigned import check_presigned
from hearth.config import Config
from hearth.core.ports.errors import StorageUnavailableError
from hearth.server.storage.files import get_bucket_location
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.bucket_claim import CLAIM_KEY, BucketClaim, read_bucket_claim
from hearth.store.files.bucket_location import BucketLocation
from hearth.store.transfer.file_state import DISK, get_active_transfer

MAX_CLOCK_SKEW_S = 60.0
"""Clock skew that triggers a warning. S3 rejects requests at 15 minutes."""

_PROBE_CONTENT = b"hearth doctor files\n"


class _Step(NamedTuple):
    subject: str
    verb: str
    right: str
    work: Callable[[S3Bucket], Awaitable[object]]


def check_files(config: Config) -> list[Finding]:
    """Write, list, read and delete a small object in the bucket, and compare the clocks."""
    storage = config.storage
    if storage.files == DISK:
        text = f"Files are in {config.server.data / 'blobs'}, not in a bucket."
        return [Finding("place", "ok", text), *_check_transfer(config)]
    location = get_bucket_location(storage, storage.files)
    locations = [replace(location, endpoint=endpoint) for endpoint in location.endpoints]
    findings = [
        finding
        for location in locations
        for finding in asyncio.run(_probe_bucket(location, config))
    ]
    works = all(finding.state != "trouble" for finding in findings)
    if works and (storage.direct_downloads or storage.direct_uploads):
        findings += asyncio.run(check_presigned(location, config))
    return [*findings, *_check_transfer(config)]


def _check_transfer(config: Config) -> list[Finding]:
    move = get_active_transfer(config.server.data)
    if move is None:
        return []
    text = f"Files are still being moved from {move.source} to {move.target}."
    return [
        Finding(
            "move",
            "warning",
            text,
            "Keep the server running and both backends available until the move is complete.",
        )
    ]


async def _probe_bucket(location: BucketLocation, config: Config) -> list[Finding]:
    folder = f"doctor-{secrets.token_hex(8)}"
    key, written_at, started_at = f"{folder}/test", 0.0, time.time()

    async def chunks() -> AsyncIterator[bytes]:
        yield _PROBE_CONTENT

    async def write(bucket: S3Bucket) -> None:
        await bucket.put(key, chunks(), len(_PROBE_CONTENT))

    async def list_objects(bucket: S3Bucket) -> None:
        nonlocal written_at
        async for items in bucket.pages(folder):
            written_at = items[0].written_at

    async def read(bucket: S3Bucket) -> None:
        if await bucket.read(key, 0, len(_PROBE_CONTENT)) != _PROBE_CONTENT:
            raise StorageUnavailableError(
                "The data read back differs from what was written.", "", 0.0
            )

    async def delete(bucket: S3Bucket) -> None:
        await bucket.delete(key)

    findings: list[Finding] = []
    bucket = S3Bucket(location)
    for step in (
        _Step("write", "write objects", "s3:PutObject", write),
        _Step("list", "list objects", "s3:ListBucket", list_objects),
        _Step("read", "read objects", "s3:GetObject", read),
        _Step("delete", "delete objects", "s3:DeleteObject", delete),
    ):
        try:
            await step.work(bucket)
        except (StorageUnavailableError, FileNotFoundError) as error:
            findings.append(_explain_failure(location, bucket, step, error))
            if bucket.fault is None or bucket.fault.cause != "denied":
                return findings
        else:
            findings.append(
                Finding(step.subject, "ok", f"{location.name} lets Hearth {step.verb}.")
            )
    if bucket.versioned:
        findings.append(versioning_warning("versions", location.name))
    if written_at:
        findings.append(_check_clock(location, started_at, written_at))
    return [*findings, *await _check_claim(location, config)]


def versioning_warning(subject: str, name: str) -> Finding:
    """Return the warning about a bucket with versioning."""
    text = f"{name} keeps old versions, so deleted objects stay there and are billed."
    remedy = "Make sure that a bucket lifecycle rule expires noncurrent versions."
    return Finding(subject, "warning", text, remedy)


def _explain_failure(
    location: BucketLocation, bucket: S3Bucket, step: _Step, error: Exception
) -> Finding:
    fault = bucket.fault
    if fault is None:
        text = f"{location.name} could not {step.verb}: {error}"
        return Finding(step.subject, "trouble", text, "Check the S3 server's configuration.")
    if fault.cause == "denied":
        text = f"{location.endpoint} does not let the key {location.key_id} {step.verb}."
        text += f" Reason: {fault.reason}."
        remedy = f"Allow {step.right} for this bucket, or change storage.s3_key_id."
        return Finding(step.subject, "trouble", text, remedy)
    return Finding(step.subject, "trouble", fault.text, fault.todo)


def _check_clock(location: BucketLocation, started_at: float, written_at: float) -> Finding:
    """Compare the clocks. The server's time has whole seconds only."""
    skew_s = max(int(started_at) - written_at, written_at - time.time(), 0.0)
    if skew_s > MAX_CLOCK_SKEW_S:
        text = f"The clocks on this machine and {location.endpoint} differ by {skew_s:.0f} s."
        remedy = (
            "Synchronize the clock: timedatectl set-ntp true. S3 rejects requests if the skew"
            " reaches 15 minutes."
        )
        return Finding("clock", "warning", text, remedy)
    return Finding("clock", "ok", f"The clocks on this machine and {location.endpoint} agree.")


async def _check_claim(location: BucketLocation, config: Config) -> list[Finding]:
    """Check who owns the bucket. An outdated copy of the owner raises an alert instead."""
    known = read_bucket_claim(config.server.data)
    if known is None:
        return []
    import msgspec

    try:
        mark = await S3Bucket(location).get(CLAIM_KEY)
        if mark is None or msgspec.json.decode(mark, type=BucketClaim).owner == known.owner:
            return [Finding("owner", "ok", "This server owns the bucket.")]
    except (StorageUnavailableError, msgspec.DecodeError):
        pass
    text = f"Another server owns {location.name}, so this one never deletes unused files."
    remedy = "If the other server is gone, run `hearth admin confirm-data`."
    return [Finding("owner", "warning", text, remedy)]
