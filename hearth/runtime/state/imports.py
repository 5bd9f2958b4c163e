"""Per-process state for imports."""

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable
from math import inf

from msgspec import Struct, field

from hearth.core.imports.bridge.backlogs import Backlogs
from hearth.core.imports.bridge.ports import BridgeClient, RemoteAccess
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


class ServedSource(Struct):
    """An export that another leader reads. Its iterators are keyed by stream and next index."""

    source: ImportSource
    used_at: float
    pages: dict[tuple[int, int], AsyncIterator[object]] = {}
    files: dict[tuple[int, int], AsyncIterator[object]] = {}
    is_done: asyncio.Event = field(default_factory=asyncio.Event)


class BridgeStatus:
    """The state of a guild's running bridge, for the owner's page. Its tables are by channel."""

    def __init__(self) -> None:
        self.wakeup = asyncio.Event()
        self.client: BridgeClient | None = None
        self.reasons = defaultdict[int, dict[str, str | None]](dict)
        """Why each direction is retrying."""
        self.access: dict[int, RemoteAccess] = {}
        """The remote channel, as it was last fetched."""
        self.missing: dict[int, int] = {}
        """The permissions that the bot lacks."""
        self.lag_ms: dict[int, int] = {}
        self.unsent_titles: dict[int, int] = {}
        self.backlogs = Backlogs()
        self.writer_ids: set[int] = set()
        self.counted_at = -inf


class ImportsRuntime:
    """Running import tasks, and access to their sources."""

    def __init__(self) -> None:
        self.open_source: Callable[[SourceSpec], Awaitable[ImportSource]] = _no_source
        """Return a source, which the caller closes. Raises `ImportSourceError`."""
        self.discord: Callable[[], DiscordClient] = discord_unavailable
        """Return a Discord API client for imports and claims."""
        self.open_bridge: Callable[[str, int, str | None], BridgeClient] = discord_unavailable
        """Return the other side of a bridge, given a token, a guild and an address."""
        self.files: ImportFolder | None = None
        """The exports on this machine's disk."""
        self.tasks: dict[int, asyncio.Task[None]] = {}
        """Running tasks by import ID."""
        self.partitions: dict[int, int] = {}
        """The partition of each running task, by import ID."""
        self.lock = asyncio.Lock()
        """Held in the coordinator while an operator modifies an import."""
        self.task_lock = asyncio.Lock()
        """Held while tasks are stopped and started. Take `lock` before it."""
        self.served: dict[int, ServedSource] = {}
        self.bridges = defaultdict[int, BridgeStatus](BridgeStatus)
        self.has_indexer = False
        """Whether the search indexer is running, so imports can wait for it."""
        self.follow_interval_s = 300.0
        """Poll interval for an import that follows its source."""
