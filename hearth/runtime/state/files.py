"""Per-process state for uploaded files."""

import asyncio
from typing import NamedTuple

from hearth.core.errors import ErrorRow
from hearth.core.messages.files.blobs import BlobStore
from hearth.core.messages.files.ports import DirectTransfer


class UploadLease(NamedTuple):
    """The right of one task to finish an upload. `holder` is empty once that task has ended."""

    holder: str
    expires_at: float
    error: ErrorRow | None = None


class FileState:
    """Uploads in progress, and the garbage collection lock."""

    def __init__(self, blobs: BlobStore) -> None:
        self.presigner: DirectTransfer | None = None
        """Signed URLs for clients, if the files are in a bucket."""
        self.parts = blobs
        """Where the parts of resumable uploads go."""
        self.has_remote_parts = False
        """Whether `parts` is a cluster's bucket, in which each part costs several requests."""
        self.upload_leases: dict[str, UploadLease] = {}
        """The uploads of this leader's users that are being finished, by name."""
        self.claimed_uploads: set[str] = set()
        """The names of the uploads that are becoming attachments right now."""
        self.gc_lock = asyncio.Lock()
        """Held while unused files are deleted, and while a backup needs them."""

    def store_parts_in(self, local: BlobStore | None) -> None:
        """Keep parts on the local disk, or without one, in the cluster's bucket."""
        self.has_remote_parts = local is None
        if local is not None:
            self.parts = local
