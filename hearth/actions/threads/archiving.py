"""Archives threads that had no activity for their duration."""

import asyncio
import logging
from contextlib import suppress

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.in_threads import archived
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.events.threads import ThreadUpdate
from hearth.core.ids import created_ms
from hearth.core.models.channels import Channel
from hearth.core.models.threads import PINNED, Thread
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.failures import StorageFull
from hearth.world.gate import call
from hearth.world.scopes import InGuild
from hearth.world.world import World

logger = logging.getLogger(__name__)

INTERVAL_S = 60.0
"""Pause between two looks at the active threads."""

PORTION = 100
"""Maximum threads that one commit archives."""


async def keep_archiving(world: World) -> None:
    """Archive idle threads, and free the memory of archived ones, until cancelled."""
    while True:
        await asyncio.sleep(INTERVAL_S)
        try:
            world.threads.unload(list(world.homes.values()))
            await archive_idle(world)
        except StorageFull as error:
            logger.warning("idle threads not archived reason=%s", error.reason)
        except Exception:
            logger.exception("idle threads not archived")


async def archive_idle(world: World) -> None:
    """Archive the idle threads of all guilds."""
    await catch_up(world)
    operation = OPERATIONS["archive_idle_threads"]
    for guild_id in await world.directory.guilds_with_idle_threads(world.wall_ms()):
        with suppress(Refused):  # The guild is gone, or the disk is full.
            while (await call(world, operation, SYSTEM, {"guild_id": guild_id})).value:
                await world.calls.let_pass()


@operation(name="archive_idle_threads", commits=True)
async def archive_idle_threads(here: InGuild) -> bool:
    """Archive some of a guild's idle threads; return whether there are more."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    # Nobody could vote in an archived thread.
    voting = set(await here.world.directory.channels_with_open_polls(here.guild.id))
    now_ms = here.world.wall_ms()
    idle = [each for each in here.snapshot.threads.values() if _is_idle(here, each, now_ms)]
    idle = [each for each in idle if each.channel.id not in voting]
    idle.sort(key=lambda each: each.idle_at_ms)
    save: list[Channel] = []
    at_ms = 0
    for thread in idle[:PORTION]:
        # Lists are paged by this time, so threads that are archived together get different ones.
        at_ms = max(thread.idle_at_ms, at_ms + 1)
        save.append(archived(thread, at_ms))
    if save:
        await here.commit(save=save, tell=[ThreadUpdate(each.id) for each in save])
    return len(idle) > PORTION


def _is_idle(here: InGuild, thread: Thread, now_ms: int) -> bool:
    channel = thread.channel
    if thread.idle_at_ms > now_ms or channel.flags & PINNED:
        return False
    # The counters may lack the newest message.
    sent_ms = created_ms(here.world.log.last_id(channel.id) or 0)
    return sent_ms + (channel.auto_archive_duration or 0) * 60_000 <= now_ms
