"""The imports that this process works on."""

import asyncio
from collections.abc import Awaitable, Callable

from hearth.core.imports.state import SourceWish
from hearth.core.ports.import_folder import ImportFolder
from hearth.core.ports.imports import Source, SourceFailed


async def _no_source(wish: SourceWish) -> Source:
    raise SourceFailed("source_unknown")


class Importing:
    """The tasks of imports, and the way to their sources."""

    def __init__(self) -> None:
        self.open: Callable[[SourceWish], Awaitable[Source]] = _no_source
        """Return a source, which the caller closes. Raises `SourceFailed`."""
        self.files: ImportFolder | None = None
        """The exports on this machine's disk."""
        self.tasks: dict[int, asyncio.Task[None]] = {}
        """The task of each busy import, by the import's ID."""
        self.turn = asyncio.Lock()
        """Held while an operator's step changes an import."""
        self.indexed = False
        """Whether a task keeps the search index, so that imports can wait for it."""
        self.follow_s = 300.0
        """Pause between two fetches of an import that follows its source."""
