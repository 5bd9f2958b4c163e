"""Stores the encrypted parts of resumable uploads.

They stay on the local disk, so that only the finished file crosses the uplink. A cluster keeps them
with its blobs instead, because any node can get the next request. Earlier versions always did, so
reads fall back to the blobs.
"""

import math
import secrets
from collections.abc import AsyncIterator
from contextlib import suppress
from functools import partial

from hearth.actions.messages.files.assets import as_chunks
from hearth.core.encryption import NONCE_BYTES, seal, unseal
from hearth.core.messages.files.attachments import PendingUpload, UploadPart
from hearth.core.messages.files.blobs import BlobNotFoundError, BlobStore
from hearth.core.ports.errors import StorageError
from hearth.runtime.runtime import Runtime
from hearth.util.fair_queue import compute_threads

PART_GRACE_S = 600.0
"""Protects new parts whose rows have not been written yet."""


def _key_purpose(name: str, start: int) -> str:
    """Tie a part's key to the upload's secret name, so that no part is readable without its row."""
    return f"upload part {name} {start}"


async def write_part(runtime: Runtime, upload: PendingUpload, data: bytes) -> UploadPart:
    """Store the bytes that follow an upload's offset, or raise 503 if the disk is full."""
    # A photo's location can only be stripped from the whole file, and must not reach a bucket.
    purpose = _key_purpose(upload.name, upload.offset)
    nonce = secrets.token_bytes(NONCE_BYTES)
    sealed = await compute_threads.run(partial(seal, runtime.settings.key, purpose, data, nonce))
    try:
        blob = await runtime.files.parts.put(as_chunks(sealed), len(sealed))
    except StorageError as error:
        raise error.to_api_error() from error
    return UploadPart(upload_name=upload.name, start=upload.offset, blob=blob.hash)


async def _locate(runtime: Runtime, part: UploadPart) -> BlobStore:
    local = runtime.files.parts
    if local is not runtime.blobs and await local.size(part.blob) is not None:
        return local
    return runtime.blobs


async def has_part(runtime: Runtime, part: UploadPart) -> bool:
    """Return whether a part's bytes exist. Backups omit them."""
    store = await _locate(runtime, part)
    return await store.size(part.blob) is not None


async def join_parts(
    runtime: Runtime, parts: list[UploadPart], tail: bytes
) -> AsyncIterator[bytes]:
    """Yield the parts, then `tail`. Raises `BlobNotFoundError` if one is missing or damaged."""
    for part in parts:
        store = await _locate(runtime, part)
        sealed = b"".join([chunk async for chunk in store.read(part.blob)])
        purpose = _key_purpose(part.upload_name, part.start)
        data = await compute_threads.run(partial(unseal, runtime.settings.key, purpose, sealed))
        if data is None:
            raise BlobNotFoundError
        yield data
    yield tail


async def delete_parts(runtime: Runtime, parts: list[UploadPart]) -> None:
    """Free the space at once. Each part has a random nonce, so nothing else shares its blob."""
    with suppress(StorageError):  # Garbage collection deletes the rest.
        for part in parts:
            blobs = await _locate(runtime, part)
            await blobs.delete(part.blob, math.inf)


async def collect_parts(runtime: Runtime) -> None:
    """Delete the local parts of uploads that have ended."""
    local = runtime.files.parts
    if local is runtime.blobs:
        return
    cutoff = runtime.clock.wall() - PART_GRACE_S
    async for batch in local.iter_older_than(cutoff):
        for hash in set(batch) - await runtime.metadata.filter_referenced_blobs(batch):
            await local.delete(hash, cutoff)
