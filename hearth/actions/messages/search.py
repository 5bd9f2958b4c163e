"""Search of messages (Discord reference, "Message resource", "Search guild messages").

The channels that the caller may read now are part of the search, so nothing else is ever counted.
"""

from collections.abc import Sequence

import msgspec
from msgspec import UNSET

from hearth.actions.messages.reading import load_named, readable, reads_content, referenced_by, show
from hearth.core.errors import INDEX_NOT_READY, MISSING_ACCESS, Refused
from hearth.core.events.threads import shown_thread
from hearth.core.limits import Rate
from hearth.core.models.channels import FORUMS, Channel
from hearth.core.models.messages import Message
from hearth.core.models.search import (
    ChannelSearchQuery,
    FoundMessageObject,
    FoundObject,
    GuildSearchQuery,
    Hits,
)
from hearth.core.models.threads import own_memberships
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.helpers import NoHelper
from hearth.core.ports.message_log import Attached
from hearth.core.search import wanted
from hearth.core.thread_access import moderates, visible_threads
from hearth.world.scopes import AsOperator, InGuild, InMessages
from hearth.world.world import World

RETRY_S = 5

BEHIND_S = 10.0
"""If messages older than this are missing in the index, a search is refused with 202."""


@operation("GET", "/guilds/{guild_id}/messages/search", rate=Rate(10, per=10))
async def guild_search(here: InGuild, query: GuildSearchQuery) -> FoundObject:
    """Search the channels and threads that the caller may read; 202 if the index is not ready."""
    channels = [
        channel
        for channel in here.snapshot.channels.values()
        if (query.include_nsfw or not channel.nsfw)
        and here.permissions_in(channel) & P.READ_MESSAGE_HISTORY
        and here.has_message_access(channel)
    ]
    ids = [each.id for each in channels]
    asked = None if query.channel_id is None else set(query.channel_id)
    if asked is None or not asked <= here.snapshot.channels.keys():
        ids += await _thread_ids(here, channels)
    if asked is not None:
        ids = [i for i in ids if i in asked]
        # A forum stands for its posts.
        if forums := [each for each in channels if each.id in asked and each.type in FORUMS]:
            ids += [i for i in await _thread_ids(here, forums) if i not in asked]
    return await _search(here, query, ids)


async def _thread_ids(here: InGuild, parents: list[Channel]) -> list[int]:
    """Return the active and archived threads of some channels that the caller sees."""
    snapshot, member = here.snapshot, here.member
    parent_ids = {each.id for each in parents}
    active = [each for each in snapshot.threads.values() if each.channel.parent_id in parent_ids]
    if member is not None:
        active = visible_threads(snapshot, member, active)
    moderated = [each.id for each in parents if not member or moderates(snapshot, member, each)]
    # A capped bot sees a private thread only together with its sponsor.
    me = 0 if here.who.user_id in snapshot.sponsors() else here.who.user_id
    archived = await here.world.directory.archived_thread_ids(parent_ids, moderated, me)
    return [*(each.channel.id for each in active), *archived]


@operation(
    "GET",
    "/channels/{channel_id}/messages/search",
    needs=P.READ_MESSAGE_HISTORY,
    rate=Rate(10, per=10),
)
async def channel_search(here: InMessages, query: ChannelSearchQuery) -> FoundObject:
    """Search one channel; 202 means that the index is not ready."""
    return await _search(here, query, [here.channel.id])


async def _search(here: InGuild, query: ChannelSearchQuery, channels: Sequence[int]) -> FoundObject:
    # A bot that may not read messages must not learn their words by searching.
    if not reads_content(here):
        raise Refused(MISSING_ACCESS)
    world = here.world
    search, indexing = world.search, world.indexing
    if search is None:
        raise Refused(INDEX_NOT_READY, {"documents_indexed": 0, "retry_after": RETRY_S})
    if not indexing.ready or indexing.behind_s(world.clock.now()) > BEHIND_S:
        indexed = await search.count()
        raise Refused(INDEX_NOT_READY, {"documents_indexed": indexed, "retry_after": RETRY_S})
    asked = wanted(query, here.home.key, channels)
    hits = Hits((), 0)
    if asked is not None:
        try:
            hits = await world.helpers.find(asked, indexing.row, here.who.user_id)
        except NoHelper:
            hits = await search.find(asked)
    ids = sorted({channel_id for channel_id, _ in hits.found})
    snapshot = await world.threads.including(here.snapshot, ids)
    threads = [thread for thread in map(snapshot.thread, ids) if thread is not None]
    return FoundObject(
        threads=[shown_thread(here.home, each) for each in threads],
        members=own_memberships(threads, here.who.user_id),
        messages=await _shown(here, hits),
        total_results=hits.total,
        doing_deep_historical_index=indexing.renewing,
    )


async def _shown(here: InGuild, hits: Hits) -> list[tuple[FoundMessageObject]]:
    """Return the messages of a page, without those that were deleted in the meantime."""
    world, me = here.world, here.who.user_id
    records = [readable(world.log.get(*place)) for place in hits.found]
    messages = [message for message in records if message is not None]
    referenced = {each.id: referenced_by(here, each) for each in messages}
    attached: dict[int, Attached] = {}
    for channel_id in {each.channel_id for each in messages}:
        ids = _with_referenced(messages, channel_id)
        attached |= await world.log.attached(channel_id, ids, me, cold=True)
    await load_named(world, [*messages, *referenced.values()])
    return [(_found(here, message, referenced[message.id], attached),) for message in messages]


def _with_referenced(messages: Sequence[Message], channel_id: int) -> list[int]:
    ids: set[int] = set()
    for message in messages:
        if message.channel_id == channel_id:
            ids.add(message.id)
            if message.reference is not None and message.shows_referenced:
                ids.add(message.reference.message_id)
    return sorted(ids)


def _found(
    here: InGuild, message: Message, referenced: Message | None, attached: dict[int, Attached]
) -> FoundMessageObject:
    shown = show(here, message, referenced, attached, whole=True)
    shown.reactions = UNSET
    return FoundMessageObject(**msgspec.structs.asdict(shown))


# For the operator


class Rebuilding(msgspec.Struct):
    """The number of messages that the index had before."""

    documents: int


@operation(name="rebuild_search")
async def rebuild_search(here: AsOperator) -> Rebuilding:
    """Clear the search index. The server rebuilds it at once, or at its next start."""
    await here.world.helpers.clear_search()
    return Rebuilding(await clear(here.world))


async def clear(world: World) -> int:
    """Clear the index and wake its consumer, which rebuilds it; return the number of messages."""
    if world.search is None:
        return 0
    async with world.indexing.turn:
        documents = await world.search.count()
        world.indexing.ready = False
        await world.search.clear()
    for hook in world.logged_hooks:
        hook()
    return documents
