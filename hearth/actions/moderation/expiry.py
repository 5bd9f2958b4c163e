"""Erases what was kept for an undo once its time is over, and finishes interrupted restores."""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Sequence

from msgspec import Struct

from hearth.actions.messages.channel_settings import forget_settings
from hearth.actions.messages.keeping import lock_of, restore_messages
from hearth.actions.threads.titles import restore_threads
from hearth.core.errors import MISSING_PERMISSIONS, UNAUTHORIZED, UNKNOWN_ACTION, Refused
from hearth.core.ids import first_id
from hearth.core.models.undo import ModeratorAction
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.permissions import P
from hearth.core.ports.failures import StorageFull
from hearth.world.gate import call
from hearth.world.scopes import InGuild
from hearth.world.upkeep import purge, redact
from hearth.world.world import World

logger = logging.getLogger(__name__)

EVERY_S = 600.0
"""Time between two runs of the job."""

PORTION = 200
"""Actions that are erased at a time."""


class ActionIds(Struct):
    """Some actions of a guild."""

    ids: list[int]


async def run_expiry(world: World) -> None:
    """Finish restores and erase expired actions, until cancelled."""
    while True:
        try:
            await finish_restores(world)
            await erase_expired(world)
        except (Refused, StorageFull) as error:
            logger.warning("expired actions not erased reason=%s", error)
        except Exception:
            logger.exception("expired actions not erased")
        await asyncio.sleep(EVERY_S)


async def finish_restores(world: World) -> None:
    """Restore the messages that a crash or a full disk has left of undone actions."""
    actions = await world.directory.unfinished_restores()
    for name in ("finish_restoring_threads", "finish_restoring"):
        await _in_guilds(world, name, actions)


async def erase_expired(world: World) -> None:
    """Erase all actions whose time is over, with their channels, messages and files."""
    before = first_id(world.wall_ms() - world.settings.keep_deleted_s * 1000)
    while actions := await world.directory.expired_actions(before, PORTION):
        await _in_guilds(world, "erase_actions", actions)


async def _in_guilds(world: World, name: str, actions: Sequence[ModeratorAction]) -> None:
    ids: defaultdict[int, list[int]] = defaultdict(list)
    for each in actions:
        ids[each.guild_id].append(each.id)
    for guild_id, own in ids.items():
        await call(world, OPERATIONS[name], SYSTEM, {"guild_id": guild_id}, ActionIds(own))


@operation(name="finish_restoring")
async def finish_restoring(here: InGuild, body: ActionIds) -> None:
    """Restore the remaining messages of undone actions."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    await restore_messages(here, body.ids)


@operation(name="finish_restoring_threads", commits=True)
async def finish_restoring_threads(here: InGuild, body: ActionIds) -> None:
    """Restore the remaining threads and titles of undone actions."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    await restore_threads(here, body.ids)


@operation(name="erase_actions", commits=True)
async def erase_actions(here: InGuild, body: ActionIds) -> None:
    """Erase actions with everything that is kept for them."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    await _erase(here, await here.world.directory.moderator_actions(here.guild.id, body.ids))


@operation(name="erase_deletions", commits=True)
async def erase_deletions(here: InGuild) -> None:
    """Erase everything that moderators have deleted in a guild."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    directory, guild_id = here.world.directory, here.guild.id
    while actions := await directory.standing_actions(guild_id, PORTION, after=0, deleted=True):
        await _erase(here, actions)


@operation("DELETE", "/guilds/{guild_id}/actions/{action_id}", commits=True)
async def erase_moderator_action(here: InGuild, action_id: int) -> None:
    """Erase what an action has deleted, before its time. Only the owner of the guild can."""
    if here.member is not None and here.member.user_id != here.guild.owner_id:
        raise Refused(MISSING_PERMISSIONS)
    here.require(P.ADMINISTRATOR)
    actions = await here.world.directory.moderator_actions(here.guild.id, [action_id])
    if not actions or actions[0].undone:
        raise Refused(UNKNOWN_ACTION)
    await _erase(here, actions)


async def _erase(here: InGuild, actions: Sequence[ModeratorAction]) -> None:
    """Delete the rows first. After a crash, the next start purges the messages of the channels."""
    world, ids = here.world, {each.id for each in actions}
    deleted = await world.directory.deleted_channels(here.guild.id)
    channels = [channel for mark, channel in deleted if mark.action_id in ids]
    gone = [each.id for each in channels]
    for each in channels:
        gone += await world.directory.thread_ids(here.guild.id, each.id)
    untitled = [title.thread_id for title in await world.directory.kept_titles(ids)]
    await redact(world.directory.redact_titles([*gone, *untitled]))
    async with lock_of(here):
        await world.write([], [*channels, *actions])
    if channels:
        purge(world, gone)
        forget_settings(world, gone[0] if len(gone) == 1 else None)
