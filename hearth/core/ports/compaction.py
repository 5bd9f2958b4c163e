"""Removing the remains of deleted data from the data files."""

from typing import Protocol

from msgspec import Struct


class Compacted(Struct, kw_only=True):
    """The size of the data files before and after a compaction.

    `failures` has a sentence for each file that stays as it was. `copies` are the folders and
    storage servers that can still hold deleted data.
    """

    before_bytes: int
    after_bytes: int
    failures: list[str]
    copies: list[str]


class Compactor(Protocol):
    """Rewrites the data files of this machine."""

    async def run(self, *, delete_snapshot: bool = False) -> Compacted:
        """Remove everything that was erased before this call."""
        ...
