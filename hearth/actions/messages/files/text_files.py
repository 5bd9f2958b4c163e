"""Reads the beginning of a text file, for search and the public archive."""

import asyncio
from functools import partial

from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.blobs import BlobNotFoundError
from hearth.core.messages.files.text_files import decode_text
from hearth.core.ports.errors import StorageError
from hearth.runtime.runtime import Runtime
from hearth.util.fair_queue import compute_threads


async def read_text(
    runtime: Runtime, file: Attachment, *, max_bytes: int, timeout_s: float
) -> str | None:
    """Return the text in a file's first bytes, or None if the file can't be read right now."""
    try:
        async with asyncio.timeout(timeout_s):
            chunks = [chunk async for chunk in runtime.blobs.read(file.blob, 0, max_bytes)]
    except (BlobNotFoundError, StorageError, OSError):  # A timeout is an OSError.
        return None
    return await compute_threads.run(partial(decode_text, b"".join(chunks)))
