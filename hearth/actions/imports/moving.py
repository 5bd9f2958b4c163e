"""Makes messages follow claims: rewrites their authors and mentions, or deletes them.

The log has no index by author, so a sweep reads the whole guild once for all waiting changes. A
sweep can be repeated, and its rows stay until it has ended.
"""

import asyncio
import logging
import time
from collections.abc import Sequence
from contextlib import suppress
from typing import NamedTuple

from msgspec.structs import replace

from hearth.actions.imports.claim_secrets import forget_old_bots
from hearth.actions.imports.erasure import apply_objections
from hearth.actions.messages.consumers.follow import rest
from hearth.actions.messages.keeping import lock_of
from hearth.actions.messages.reading import all_readable, readable
from hearth.actions.messages.sweeping import PAGE, delete_and_keep
from hearth.actions.threads.titles import TitleSweep, sweep_threads
from hearth.core.errors import UNAUTHORIZED, Refused
from hearth.core.events.messages import MessagesRestore
from hearth.core.imports.people import attributed, first_author, named_in
from hearth.core.models.authors import AuthorSweep
from hearth.core.models.messages import Message
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.message_log import Entry, Kind, Missing
from hearth.core.record import encode
from hearth.world.gate import call
from hearth.world.scopes import InGuild
from hearth.world.upkeep import redact
from hearth.world.world import World

logger = logging.getLogger(__name__)

READ = 400
"""Messages that are read in one step, which takes about a millisecond."""

RETRY_S, IDLE_S = 30.0, 3600.0
"""Time before the next round: after a failure, and without any change."""


class Wanted(NamedTuple):
    """The account or None for each author that has changed, and the erased ones among them."""

    claimers: dict[int, int | None]
    erased: set[int]


async def run_sweeps(world: World) -> None:
    """Sweep whenever a claim changes, until cancelled. Delete expired bot tokens on the way."""
    waiting, is_first = world.claiming.waiting, True
    while True:
        waiting.clear()
        pause_s = IDLE_S
        try:
            await forget_old_bots(world)
            if is_first:
                await apply_objections(world)
                is_first = False
            await sweep_all(world)
        except Refused as refused:
            logger.warning("messages not moved to their authors reason=%s", refused)
            pause_s = RETRY_S
        except Exception:
            logger.exception("messages not moved to their authors")
            pause_s = RETRY_S
        with suppress(TimeoutError):
            async with asyncio.timeout(pause_s):
                await waiting.wait()


async def sweep_all(world: World) -> None:
    """Bring the messages of all guilds in line with the changes so far."""
    for guild_id in dict.fromkeys(each.guild_id for each in await world.directory.author_sweeps()):
        await call(world, OPERATIONS["sweep_authors"], SYSTEM, {"guild_id": guild_id})


@operation(name="sweep_authors")
async def sweep_authors(here: InGuild) -> None:
    """Move or delete the messages of a guild's authors whose claim or state has changed."""
    if here.who.kind != "system":
        raise Refused(UNAUTHORIZED)
    world, directory, guild_id = here.world, here.world.directory, here.guild.id
    async with world.claiming.sweeping:
        # A running import ends its page first. Its next pages know of these changes.
        async with world.claiming.writing(guild_id):
            sweeps = [each for each in await directory.author_sweeps() if each.guild_id == guild_id]
        if not sweeps:
            return
        ids = {each.author_id for each in sweeps}
        wanted = Wanted(dict.fromkeys(ids), await directory.erased_authors(guild_id, ids))
        for claim in await directory.claims(guild_id, ids):
            wanted.claimers[claim.author_id] = claim.user_id
        await world.load_users(each for each in wanted.claimers.values() if each)
        deleted = [each.id for _, each in await directory.deleted_channels(guild_id)]
        channel_ids = [*(here.home.snapshot or here.snapshot).channels, *deleted]
        for channel_id in dict.fromkeys([*channel_ids, *await directory.thread_ids(guild_id)]):
            await _sweep_channel(here, channel_id, wanted)
        await _sweep_copies(here, sweeps, wanted)
        await sweep_threads(world, guild_id, [*map(TitleSweep, wanted.erased)])
        for author_id in wanted.erased:
            await redact(directory.redact_user(author_id, purge=True))
        await world.write([], sweeps)


async def _sweep_channel(here: InGuild, channel_id: int, wanted: Wanted) -> None:
    log, ids, moved = here.world.log, wanted.claimers.keys(), False
    before = (log.last_id(channel_id) or 0) + 1
    while before > 1:
        records = await log.page(channel_id, READ, before=before)
        begun = time.monotonic()
        page = all_readable(records)
        found = [each for each in page if not ids.isdisjoint(named_in(each))]
        await rest(begun)
        for start in range(0, len(found), PAGE):
            some = found[start : start + PAGE]
            if gone := [each for each in some if first_author(each) in wanted.erased]:
                await delete_and_keep(here, channel_id, gone, lambda message: None)
            moved |= await _move(here, some, wanted)
        before = page[-1].id if page else 0
        here.home.touched = here.world.clock.now()
    if moved:
        # Clients load the channel again. Bots hear nothing, because nobody has edited anything.
        await here.world.threads.load(here.home, channel_id)
        here.tell([MessagesRestore(channel_id, ())])


async def _move(here: InGuild, messages: Sequence[Message], wanted: Wanted) -> bool:
    """Rewrite those messages that differ; return whether there were any."""
    world = here.world
    posted: list[asyncio.Future[None]] = []
    try:
        for each in messages:
            # Read it again and write it in the same step, so that no edit is lost.
            now = readable(world.log.get(each.channel_id, each.id))
            if now is not None and (after := attributed(now, wanted.claimers)) != now:
                entry = Entry(Kind.UPDATE, now.channel_id, now.id, encode(after))
                posted.append(world.post(here.home, entry))
    finally:
        outcomes = await asyncio.gather(*posted, return_exceptions=True)
    for outcome in outcomes:
        if outcome is not None and not isinstance(outcome, Missing):
            raise outcome
    return bool(posted)


async def _sweep_copies(here: InGuild, sweeps: Sequence[AuthorSweep], wanted: Wanted) -> None:
    """Treat the messages that moderators have deleted, and could restore, like the others."""
    world = here.world
    for user_id in {id for each in sweeps for id in (each.author_id, each.user_id) if id}:
        after = 0
        while True:
            async with lock_of(here):
                page = await world.directory.kept_messages_by(user_id, after, PAGE)
                if not page:
                    break
                after = page[-1].id
                for kept in page:
                    message = readable(kept.record)
                    if message is None or await world.home_of(kept.channel_id) != here.home.key:
                        continue
                    if first_author(message) in wanted.erased:
                        await world.write([], [kept])
                    elif (now := attributed(message, wanted.claimers)) != message:
                        moved = replace(kept, author_id=now.author_id, record=encode(now))
                        await world.write([moved])
