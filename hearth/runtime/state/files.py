"""Per-process state for uploaded files."""

import asyncio

from hearth.core.errors import ApiError
from hearth.core.messages.files.ports import DirectTransfer


class FileState:
    """Direct uploads in progress, and the garbage collection lock."""

    def __init__(self) -> None:
        self.presigner: DirectTransfer | None = None
        """Signed URLs for clients, if the files are in a bucket."""
        self.ingest_tasks: dict[str, asyncio.Task[ApiError | None]] = {}
        """The direct uploads that this process is reading from the bucket, by name."""
        self.claimed_uploads: set[str] = set()
        """The names of the uploads that are becoming attachments right now."""
        self.gc_lock = asyncio.Lock()
        """Held while unused files are deleted, and while a backup needs them."""
