"""The imports that this process works on."""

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
    """The tasks of imports, and the way to their sources."""

    def __init__(self) -> None:
        self.open_source: Callable[[SourceSpec], Awaitable[ImportSource]] = _no_source
        """Return a source, which the caller closes. Raises `ImportSourceError`."""
        self.discord: Callable[[], DiscordClient] = discord_unavailable
        """Return the way to Discord's API, for imports and claims."""
        self.files: ImportFolder | None = None
        """The exports on this machine's disk."""
        self.tasks: dict[int, asyncio.Task[None]] = {}
        """The task of each busy import, by the import's ID."""
        self.lock = asyncio.Lock()
        """Held while an operator's step changes an import."""
        self.has_indexer = False
        """Whether a task keeps the search index, so that imports can wait for it."""
        self.follow_interval_s = 300.0
        """Pause between two fetches of an import that follows its source."""
