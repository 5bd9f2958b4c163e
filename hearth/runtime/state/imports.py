"""Per-process state for imports."""

import asyncio
from collections.abc import Awaitable, Callable

from hearth.core.imports.models import SourceSpec
from hearth.core.imports.ports import (
    DiscordClient,
    ImportFolder,
    ImportSource,
    ImportSourceError,
    discord_unavailable,
)


async def _no_source(request: SourceSpec) -> ImportSource:
    raise ImportSourceError("source_unknown")


class ImportsRuntime:
    """Running import tasks, and access to their sources."""

    def __init__(self) -> None:
        self.open_source: Callable[[SourceSpec], Awaitable[ImportSource]] = _no_source
        """Return a source, which the caller closes. Raises `ImportSourceError`."""
        self.discord: Callable[[], DiscordClient] = discord_unavailable
        """Return a Discord API client for imports and claims."""
        self.files: ImportFolder | None = None
        """The exports on this machine's disk."""
        self.tasks: dict[int, asyncio.Task[None]] = {}
        """Running tasks by import ID."""
        self.lock = asyncio.Lock()
        """Held while an operator modifies an import."""
        self.has_indexer = False
        """Whether the search indexer is running, so imports can wait for it."""
        self.follow_interval_s = 300.0
        """Poll interval for an import that follows its source."""
