"""Reads of imports and their ledger: a part of the `Directory` port."""

from collections.abc import Sequence
from typing import Protocol

from hearth.core.imports.state import Import, ImportCursor, ImportedPage, ImportedThing


class ImportRuns(Protocol):
    """The runs of imports, and everything that they have brought."""

    async def import_run(self, id: int) -> Import | None:
        """Return one import."""
        ...

    async def import_runs(self) -> list[Import]:
        """Return all imports, the oldest first."""
        ...

    async def import_cursors(self, import_id: int) -> list[ImportCursor]:
        """Return how far an import has read each channel."""
        ...

    async def imported_things(self, guild_id: int) -> list[ImportedThing]:
        """Return the ledger of a guild, without its messages."""
        ...

    async def imported_pages(self, channel_id: int, first: int, last: int) -> list[ImportedPage]:
        """Return the pages of a channel's ledger that reach into a range of message IDs."""
        ...

    async def newest_imported(self, channel_id: int) -> int:
        """Return the greatest message ID in a channel's ledger, or 0."""
        ...

    async def messages_elsewhere(self, message_ids: Sequence[int], channel_id: int) -> set[int]:
        """Return those of these IDs that rows about messages of other channels have."""
        ...
