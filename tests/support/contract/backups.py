"""Stores to back up."""

from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.users.models import User
from hearth.store.backups.online import OnlineBackupWriter
from hearth.store.files.disk import DiskBlobStore
from hearth.store.messages.log import LmdbLog
from hearth.store.metadata import SqlMetadataStore
from tests.support.harness import wait_until

CHANNEL = 5


class Stores:
    """The stores of a data directory, with everything that a backup needs."""

    def __init__(
        self, data: Path, store: SqlMetadataStore, wall: Callable[[], float] = lambda: 0.0
    ) -> None:
        self.data = data
        self.directory = store
        self.outcome: list[Any] = []
        self.log = LmdbLog(data / "messages", self.outcome.extend, reserve_bytes=0)
        self.blobs = DiskBlobStore(data / "blobs", wall=wall)
        files = self.blobs.scrubber
        self.backups = OnlineBackupWriter(data, store, self.log, wall=wall, files=files)

    async def pair(self, i: int) -> None:
        """Save a user, and after that a message with the same number."""
        await self.directory.commit([User(id=i, username=f"u{i}")], [])
        entry = LogEntry(kind=EntryKind.CREATE, channel_id=CHANNEL, id=i, value=b"x" * 200)
        before = len(self.outcome)
        self.log.put(entry)
        await wait_until(lambda: len(self.outcome) > before)

    async def close(self) -> None:
        """Close all stores."""
        await self.backups.close()
        await self.log.close()
        await self.blobs.close()
        await self.directory.close()


async def opened(data: Path, wall: Callable[[], float] = lambda: 0.0) -> Stores:
    return Stores(data, await SqlMetadataStore.open(data / "metadata.db"), wall)


async def bytes_of(text: str) -> AsyncIterator[bytes]:
    yield text.encode()
