"""Per-process state for data exports."""

from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager

from hearth.core.operator.exports import ExportProgress
from hearth.core.operator.ports import ExportFileStore
from hearth.util.fair_queue import FairQueue, on_behalf_of


class ExportState:
    """The exports in progress, and the store for finished ones."""

    def __init__(self) -> None:
        self.bucket: ExportFileStore | None = None
        """Finished data exports, if they are in a bucket."""
        self._writers = FairQueue(2, per_person=1, per_community=1)
        self.progress: dict[int, ExportProgress] = {}
        """Progress of the running guild exports, by their IDs."""
        self.scanned_guild_ids: list[int] = []
        """The guilds that an export reads now. It would miss or repeat a message that moved."""
        self.console_ids: dict[int, int] = {}
        """The ID of the console's last export, by guild. A restart deletes these files."""

    @asynccontextmanager
    async def turn(self, *, user_id: int = 0, guild_id: int = 0) -> AsyncGenerator[None]:
        """Wait until an export may be written. No user or guild has two at once.

        A guild's export is charged to its owner too, who could otherwise queue one for each guild.
        """
        with on_behalf_of(user_id, guild_id):
            async with self._writers.turn():
                yield
