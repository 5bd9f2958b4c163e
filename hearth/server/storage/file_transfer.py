"""Finishes a live file transfer by copying what the old backend has received since."""

import asyncio
import logging
import time
from contextlib import AsyncExitStack
from itertools import count
from typing import TYPE_CHECKING

from hearth.actions.messages.files.direct_uploads import ingest_upload
from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.core.errors import ApiError
from hearth.core.ports.errors import StorageError
from hearth.core.retry import backoff_s
from hearth.server.storage.files import get_bucket_location
from hearth.store.files.bucket import S3Bucket
from hearth.store.files.bucket_claim import (
    deactivate_bucket_claim,
    get_or_create_claim,
    read_bucket_claim,
    save_bucket_claim,
    save_inactive_claim,
)
from hearth.store.files.disk import DiskBlobStore
from hearth.store.files.presigned import UPLOADS_PREFIX
from hearth.store.transfer.file_state import DISK, end_transfer, is_backend_in_use
from hearth.store.transfer.files import (
    DiskEndpoint,
    S3Endpoint,
    TransferEndpoint,
    copy_files,
    reset_copy_state,
)

if TYPE_CHECKING:
    from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

ALERT_KEY = "file-move"

POLL_INTERVAL_S = 0.1
"""How often to check whether the workers with the old settings have exited."""

MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S = 1.0, 60.0
"""Bounds of the exponential backoff."""


async def finish_file_transfer(runtime: "Runtime", config: Config, previous: str) -> None:
    """Copy the remaining files from `previous` to the configured backend, with retries."""
    files = config.storage.files
    for attempt in count():
        delay_s = backoff_s(attempt, MIN_RETRY_DELAY_S, MAX_RETRY_DELAY_S)
        try:
            # Backups and garbage collection support only one backend, so they wait.
            async with runtime.files.gc_lock:
                await _finish(runtime, config, previous)
            break
        except (StorageError, OSError) as error:
            logger.warning("could not move files retry_s=%.0f reason=%s", delay_s, error)
            text = f"Cannot finish moving files from {previous} to {files}."
            remedy = "Keep both backends, and see the log for the reason. Hearth keeps trying."
            await raise_alert(runtime, ALERT_KEY, text, remedy)
        await asyncio.sleep(delay_s)
    await clear_alert(runtime, ALERT_KEY)


async def _finish(runtime: "Runtime", config: Config, previous: str) -> None:
    data, files = config.server.data, config.storage.files
    while is_backend_in_use(data, previous):  # noqa: ASYNC110
        await asyncio.sleep(POLL_INTERVAL_S)
    if previous != DISK:
        await _ingest_uploads(runtime, S3Bucket(get_bucket_location(config.storage, previous)))
    async with AsyncExitStack() as stack:
        source, target = open_endpoint(config, previous), open_endpoint(config, files, stack)
        result = await copy_files(
            source, target, files, data, lambda folders, result: None, retry=False
        )
    for name in result.damaged:
        logger.error("damaged file not moved hash=%s", name)
    known = read_bucket_claim(data)
    if files != DISK:
        save_bucket_claim(data, get_or_create_claim(data, files))
        if known is not None and known.place != files:
            save_inactive_claim(data, known)
    elif known is not None:
        deactivate_bucket_claim(data)
    reset_copy_state(data)
    end_transfer(data)
    logger.info("files moved from=%s to=%s copied=%d", previous, files, result.new)


async def _ingest_uploads(runtime: "Runtime", previous: S3Bucket) -> None:
    """Store the direct uploads that wait for a message: the old backend may be deleted soon."""
    async for page in previous.pages(UPLOADS_PREFIX):
        for item in page:
            try:
                await ingest_upload(runtime, item.key.removeprefix(f"{UPLOADS_PREFIX}/"))
            except ApiError as exc:
                if exc.error.status == 429 or exc.error.status >= 500:
                    raise OSError(f"Could not store an upload: {exc}") from exc


def open_endpoint(
    config: Config, backend: str, stack: AsyncExitStack | None = None
) -> TransferEndpoint:
    """Open one end of a transfer. To write to it, pass the stack that will close it."""
    if backend != DISK:
        return S3Endpoint(S3Bucket(get_bucket_location(config.storage, backend)))
    path, reserve_bytes = config.server.data / "blobs", config.storage.reserve_bytes
    if stack is None:
        return DiskEndpoint(path)
    blobs = DiskBlobStore(path, wall=time.time, reserve_bytes=reserve_bytes, temp_dir="tmp-copy")
    stack.push_async_callback(blobs.close)
    return DiskEndpoint(path, blobs)
