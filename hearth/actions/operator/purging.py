"""Deletes everything that deleted accounts have written."""

from msgspec import Struct

from hearth.actions.messages.reading import all_readable
from hearth.actions.messages.sweeping import PAGE, sweep_channel
from hearth.actions.threads.titles import TitleSweep, sweep_threads
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.imports.people import EVERYWHERE, PURGED, mark_of
from hearth.core.models.authors import ERASED, Objection
from hearth.core.models.erasure import Erasure
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.world.gate import call
from hearth.world.scopes import InChannel, InGuild
from hearth.world.upkeep import redact
from hearth.world.world import World


class Purged(Struct):
    """The users whose messages are deleted."""

    user_ids: list[int]


async def purge_users(world: World, user_ids: list[int]) -> None:
    """Purge users in one pass over the log. `finish_deletions` repeats an interrupted purge."""
    directory = world.directory
    for user_id in user_ids:
        await call(world, OPERATIONS["withdraw_claimed"], SYSTEM, {"user_id": user_id, "purge": 1})
        while kept := await directory.kept_messages_by(user_id, 0, PAGE):
            await world.write([], kept)
    for channel_id in await world.log.channels():
        key = await world.home_of(channel_id) or channel_id
        name, at = "delete_messages_of", {"channel_id": channel_id}
        if key != channel_id:
            # Not as `channel_id`, for which the gate would load each archived thread.
            name, at = "delete_guild_messages_of", {"guild_id": key, "place_id": channel_id}
        try:
            await call(world, OPERATIONS[name], SYSTEM, at, Purged(user_ids))
        except Refused as refused:
            if refused.error.status >= 500:  # Otherwise, the channel is gone meanwhile.
                raise
    for guild_id in await directory.guilds_with_threads_by(user_ids):
        await sweep_threads(world, guild_id, [*map(TitleSweep, user_ids)])
    for user_id in user_ids:
        await redact(directory.redact_user(user_id, purge=True))
    await world.write([Erasure(user_id=user_id, state=ERASED) for user_id in user_ids])


async def begun_purges(world: World, user_ids: list[int]) -> list[int]:
    """Return the users whose purge has begun. An objection records that, so restores keep it."""
    return await _erased_in(world, PURGED, user_ids)


async def adopt_legacy_purges(world: World, user_ids: list[int]) -> None:
    """Record the purges among the deletions of earlier versions.

    Those left the same row as an objection to imports. Only a purge left no messages.
    """
    purged = {*await _erased_in(world, EVERYWHERE, user_ids)}
    for channel_id in await world.log.channels() if purged else ():
        before = (world.log.last_id(channel_id) or 0) + 1
        while purged and before:
            page = all_readable(await world.log.page(channel_id, PAGE, before=before))
            purged -= {each.author_id for each in page}
            before = page[-1].id if page else 0
    if purged:
        marks = (mark_of(world.settings.key, PURGED, id) for id in purged)
        await world.write([Objection(mark=mark, state=ERASED) for mark in marks])


async def _erased_in(world: World, place: int, user_ids: list[int]) -> list[int]:
    marks = {mark_of(world.settings.key, place, id): id for id in user_ids}
    states = await world.directory.objections(marks)
    return [marks[mark] for mark, state in states.items() if state == ERASED]


@operation(name="delete_messages_of")
async def delete_messages_of(here: InChannel, body: Purged) -> None:
    """Delete the messages of users in a private channel, a page at a time."""
    await _delete_messages(here, here.channel.id, {*body.user_ids})


@operation(name="delete_guild_messages_of")
async def delete_guild_messages_of(here: InGuild, body: Purged) -> None:
    """Delete the messages of users in a channel or thread of a guild, also in a deleted one."""
    await _delete_messages(here, int(here.params["place_id"]), {*body.user_ids})


async def _delete_messages(here: InGuild, channel_id: int, authors: set[int]) -> None:
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    await sweep_channel(here, channel_id, 0, lambda each: each.author_id in authors, lambda _: None)
