"""Removes the threads of people whose messages are deleted, and brings them back for an undo.

A thread in which nobody else wrote is deleted. Any other one stays, without its title.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.reading import all_readable
from hearth.actions.threads.changes import mark_message, update_notices
from hearth.core.commits import Noun
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.events.threads import ThreadCreate, ThreadDelete, ThreadUpdate
from hearth.core.ids import MAX_ID, first_id
from hearth.core.models.channels import Channel
from hearth.core.models.erasure import DELETED_NAME, KeptTitle
from hearth.core.models.messages import MessageType
from hearth.core.models.threads import Thread, searchable
from hearth.core.models.undo import DeletedChannel
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.threads import rows_of
from hearth.world.gate import call
from hearth.world.scopes import InGuild
from hearth.world.upkeep import purge, redact
from hearth.world.world import World


class TitleSweep(Struct, frozen=True):
    """A user's threads from the time between two IDs. The action keeps them for its undo."""

    user_id: int
    oldest: int = 0
    newest: int = MAX_ID
    action_id: int | None = None


async def sweep_threads(world: World, guild_id: int, sweeps: Sequence[TitleSweep]) -> None:
    """Remove threads after their owners' messages. The caller must not hold the guild's lock."""
    of = {sweep.user_id: sweep for sweep in sweeps}
    ids = await world.directory.threads_started_by(guild_id, of)
    for thread in await world.directory.threads(guild_id, ids, deleted=True):
        channel, sweep = thread.channel, of[thread.channel.owner_id or 0]
        if sweep.oldest <= max(first_id(channel.created_at_ms or 0), 0) <= sweep.newest:
            at = {"guild_id": guild_id, "place_id": channel.id}
            await call(world, OPERATIONS["sweep_thread"], SYSTEM, at, sweep)


@operation(name="sweep_thread", commits=True)
async def sweep_thread(here: InGuild, body: TitleSweep) -> None:
    """Delete a thread whose owner's messages were deleted, or only its title if others wrote."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    world, id = here.world, int(here.params["place_id"])
    actions = await world.directory.moderator_actions(here.guild.id, [body.action_id or 0])
    thread = await _thread(here, id)
    if thread is None or (actions and (actions[0].undone or thread.channel.name == DELETED_NAME)):
        return
    channel, kept = thread.channel, list[Noun]()
    if actions:
        kept.append(
            KeptTitle(
                thread_id=id, action_id=actions[0].id, user_id=body.user_id, name=channel.name
            )
        )
    else:
        await redact(world.directory.redact_titles([id]))
    untitled = _titled(channel, DELETED_NAME)
    if not _is_shown(here, id) or await _has_replies(world, channel):
        await _save(here, untitled, beside=kept)
        return
    tell = [ThreadDelete(id, channel, tuple(thread.members.values()))]
    if actions:
        mark = DeletedChannel(channel_id=id, action_id=actions[0].id)
        await here.commit(hide=[channel], beside=[untitled, mark, *kept], tell=tell)
    else:
        await here.commit(delete=[channel], tell=tell)
        purge(world, [id])
    with suppress(Refused):  # The disk is full. A flag without a thread does no harm.
        await mark_message(here, channel.parent_id or 0, id, has_thread=False)


async def restore_threads(here: InGuild, action_ids: Collection[int]) -> None:
    """Bring back the threads and titles of undone actions. The caller holds the guild's lock."""
    directory = here.world.directory
    if not (titles := await directory.kept_titles(action_ids)):
        return
    marks = {mark for mark, _ in await directory.deleted_channels(here.guild.id)}
    for title in titles:
        if (thread := await _thread(here, title.thread_id)) is None:
            continue
        channel = thread.channel
        if channel.name == DELETED_NAME:  # A moderator may have chosen another title since.
            channel = _titled(channel, title.name)
        mark = DeletedChannel(channel_id=channel.id, action_id=title.action_id)
        if mark not in marks:
            await _save(here, channel)
        elif channel.archived or not _is_shown(here, channel.parent_id or 0):
            await here.commit(delete=[mark], beside=[channel])
        else:
            rows = rows_of([replace(thread, channel=channel)])
            tell = [ThreadCreate(channel.id, newly_created=False)]
            await here.commit(save=rows, delete=[mark], tell=tell)
        if mark in marks:
            await mark_message(here, channel.parent_id or 0, channel.id, has_thread=True)
        await here.world.write([], [title])


async def _thread(here: InGuild, id: int) -> Thread | None:
    await here.world.threads.load(here.home, id)
    return next(iter(await here.world.directory.threads(here.guild.id, [id], deleted=True)), None)


def _is_shown(here: InGuild, id: int) -> bool:
    return (here.home.snapshot or here.snapshot).channel(id) is not None


def _titled(channel: Channel, name: str) -> Channel:
    return replace(channel, name=name, name_words=searchable(name))


async def _has_replies(world: World, thread: Channel) -> bool:
    return await world.directory.has_kept_replies(thread.id, thread.owner_id or 0) or any(
        message.type != MessageType.THREAD_STARTER_MESSAGE
        for message in all_readable(await world.log.page(thread.id, 2))
    )


async def _save(here: InGuild, thread: Channel, beside: Sequence[Noun] = ()) -> None:
    if _is_shown(here, thread.id):
        await here.commit(save=[thread], beside=beside, tell=[ThreadUpdate(thread.id)])
        await update_notices(here, thread.id)
    else:
        await here.world.write([thread, *beside])
