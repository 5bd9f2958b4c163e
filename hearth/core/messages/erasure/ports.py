"""The interface for compacting data files."""

from typing import Protocol

from msgspec import Struct


class CompactionResult(Struct, kw_only=True):
    """Data file sizes before and after a compaction.

    `failures` has a message for each file that was not compacted. `copies` lists the directories
    and storage servers that may still hold deleted data.
    """

    before_bytes: int
    after_bytes: int
    failures: list[str]
    copies: list[str]


class Compactor(Protocol):
    """Rewrites the data files of this machine."""

    async def run(
        self, *, delete_snapshot: bool = False, delete_backups: bool = False
    ) -> CompactionResult:
        """Remove everything that was erased before this call."""
        ...
