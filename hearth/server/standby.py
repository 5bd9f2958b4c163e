"""Keeps the search index of a node current while another node is the owner.

After a takeover, only the last messages are missing in it, so search works at once.
"""

import asyncio
import logging
import shutil
import time
from contextlib import AsyncExitStack, suppress
from typing import TYPE_CHECKING, Any, cast

from hearth.actions.messages.consumers import search
from hearth.actions.operator.export_files import FOLDER
from hearth.config import Config
from hearth.core.ids import IdMaker
from hearth.core.ports.directory import Directory
from hearth.core.ports.failures import StorageAway, StorageFull, Unusable
from hearth.core.ports.message_log import MessageLog
from hearth.core.ports.processes import Alone
from hearth.core.search import Search
from hearth.edge.clock import Clock
from hearth.edge.tasks import Tasks
from hearth.store.metadata import open_metadata_copy
from hearth.store.search_fts import FtsSearch
from hearth.world.bus import MemoryBus
from hearth.world.world import World

if TYPE_CHECKING:
    from hearth.store.cassandra.confirmed import ConfirmedLog

logger = logging.getLogger(__name__)

FAILED_S = 30.0
"""Seconds between two attempts after an error."""


async def stand_by(config: Config, log: "ConfirmedLog") -> None:
    """Index the messages of `log` until cancelled. The index is closed then."""
    while True:
        await asyncio.sleep(search.PAUSE_S)
        try:
            if log.end():  # A new server may have no tables yet.
                await _follow(config, log)
        except StorageAway:
            continue  # The connections themselves log that they are lost.
        except Exception as error:
            is_known = isinstance(error, StorageFull | Unusable)
            logger.warning("search index is behind reason=%s", error, exc_info=not is_known)
            await asyncio.sleep(FAILED_S)


async def _follow(config: Config, log: "ConfirmedLog") -> None:
    data = config.server.data
    async with AsyncExitStack() as stack:

        async def open_stores() -> World:
            directory = await open_metadata_copy(data, config.storage.metadata)
            stack.push_async_callback(directory.close)
            index = await FtsSearch.open(data / "search.db")
            stack.push_async_callback(index.close)
            return _world_of(directory, log, index)

        opening = asyncio.create_task(open_stores())
        try:
            world = await asyncio.shield(opening)
        finally:
            await asyncio.wait([opening])  # A takeover must not find the index half open.
        tidy_at = time.monotonic() + search.TIDY_S
        while True:
            with suppress(StorageAway):
                await _catch_up(world, log)
                if time.monotonic() > tidy_at:
                    await search.tidy(world)
                    # A former owner can have left the parts of a data export here.
                    await asyncio.to_thread(shutil.rmtree, data / FOLDER, ignore_errors=True)
                    tidy_at = time.monotonic() + search.TIDY_S
            await asyncio.sleep(search.PAUSE_S)


async def _catch_up(world: World, log: "ConfirmedLog") -> None:
    assert world.search is not None
    # The index of a former owner has the last row too. This must not look like a gap.
    if not log.is_unconfirmed((await world.search.progress()).cursor):
        await search.catch_up(world)


def _world_of(directory: Directory, log: "ConfirmedLog", index: Search) -> World:
    """Return a world that runs no operations, and therefore has no files."""
    nothing: Any = None
    return World(
        directory=directory,
        log=cast(MessageLog, log),
        blobs=nothing,
        pictures=nothing,
        bus=MemoryBus(),
        placement=Alone(),
        clock=Clock(),
        ids=IdMaker(0),
        tasks=Tasks(),
        search=index,
    )
