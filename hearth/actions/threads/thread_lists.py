"""Lists of active and archived threads, and the search by name (Discord reference, "Threads")."""

from hearth.actions.messages.consumers.unread import update_counters
from hearth.actions.threads.posts import first_messages
from hearth.core.errors import WRONG_CHANNEL_TYPE, Refused
from hearth.core.events.threads import shown_thread
from hearth.core.limits import Rate
from hearth.core.models.channels import FORUMS, ChannelType
from hearth.core.models.posts import FoundPostsObject
from hearth.core.models.threads import (
    ArchivedQuery,
    JoinedQuery,
    Thread,
    ThreadFilter,
    ThreadSearchQuery,
    ThreadsObject,
    own_memberships,
)
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.thread_access import moderates, visible_threads
from hearth.core.wire import parse_timestamp
from hearth.world.scopes import InChannel, InGuild

WITH_THREADS = frozenset(
    {
        ChannelType.GUILD_TEXT,
        ChannelType.GUILD_ANNOUNCEMENT,
        ChannelType.GUILD_FORUM,
        ChannelType.GUILD_MEDIA,
    }
)
"""Channel types that can have threads."""

ARCHIVED = "/channels/{channel_id}/threads/archived"


@operation("GET", "/guilds/{guild_id}/threads/active")
async def get_active_guild_threads(here: InGuild) -> ThreadsObject:
    """Return the active threads that the caller sees, newest first."""
    await update_counters(here.world)
    here.admit()  # The counters are newer now, and the caller may have left.
    threads = sorted(here.snapshot.threads.values(), key=lambda each: -each.channel.id)
    return _listed(here, _visible(here, threads))


@operation("GET", f"{ARCHIVED}/public", needs=P.READ_MESSAGE_HISTORY)
async def list_public_archived_threads(here: InChannel, query: ArchivedQuery) -> ThreadsObject:
    """Return a page of a channel's public archived threads, the last archived first."""
    return await _page(here, _archived(here, query, private=False), query.limit)


@operation("GET", f"{ARCHIVED}/private", needs=P.READ_MESSAGE_HISTORY | P.MANAGE_THREADS)
async def list_private_archived_threads(here: InChannel, query: ArchivedQuery) -> ThreadsObject:
    """Return a page of a channel's private archived threads, the last archived first."""
    return await _page(here, _archived(here, query, private=True), query.limit)


@operation(
    "GET", "/channels/{channel_id}/users/@me/threads/archived/private", needs=P.READ_MESSAGE_HISTORY
)
async def list_my_private_archived_threads(here: InChannel, query: JoinedQuery) -> ThreadsObject:
    """Return a page of the private archived threads that the caller has joined, newest first."""
    wanted = ThreadFilter(
        parent_id=_parent_id(here),
        private=True,
        member_id=here.who.user_id,
        sponsor_id=_limiting_sponsor(here),
        archived=True,
        before=query.before,
        sort_by="id",
    )
    return await _page(here, wanted, query.limit)


@operation(
    "GET",
    "/channels/{channel_id}/threads/search",
    needs=P.READ_MESSAGE_HISTORY,
    rate=Rate(30, per=10),
)
async def thread_search(here: InChannel, query: ThreadSearchQuery) -> FoundPostsObject:
    """Search the threads of a channel that the caller sees, by name and tags.

    In a forum, pinned posts come first, and the reply has the first messages.
    """
    in_forum = here.channel.type in FORUMS
    sees_all = here.member is None or moderates(here.snapshot, here.member, here.channel)
    wanted = ThreadFilter(
        parent_id=_parent_id(here),
        member_id=None if sees_all else here.who.user_id,
        sponsor_id=_limiting_sponsor(here),
        archived=query.archived,
        before=query.max_id,
        after=query.min_id,
        name=query.name or "",
        tags=tuple(query.tag or ()),
        all_tags=(query.tag_setting or here.channel.default_tag_setting) == "match_all",
        pinned_first=in_forum,
        sort_by="last_message_time" if query.sort_by == "relevance" else query.sort_by,
        ascending=query.sort_order == "asc",
    )
    page = await _page(here, wanted, query.limit, query.offset)
    total = query.offset + len(page.threads)
    if page.has_more or (query.offset and not page.threads):
        total = await here.world.directory.count_threads(wanted)
    found = FoundPostsObject(
        threads=page.threads, members=page.members, has_more=page.has_more, total_results=total
    )
    if in_forum:
        found.first_messages = await first_messages(here, [int(each.id) for each in page.threads])
    return found


def _limiting_sponsor(here: InChannel) -> int | None:
    """Return the sponsor of a capped bot, unless they see all private threads of the channel."""
    snapshot = here.snapshot
    sponsor_id = snapshot.sponsors().get(here.who.user_id)
    sponsor = snapshot.members.get(sponsor_id or 0)
    return None if sponsor and moderates(snapshot, sponsor, here.channel) else sponsor_id


def _parent_id(here: InChannel) -> int:
    if here.channel.type not in WITH_THREADS:
        raise Refused(WRONG_CHANNEL_TYPE)
    return here.channel.id


def _archived(here: InChannel, query: ArchivedQuery, *, private: bool) -> ThreadFilter:
    before_ms = None if query.before is None else parse_timestamp(query.before)
    return ThreadFilter(
        parent_id=_parent_id(here), private=private, archived=True, archived_before_ms=before_ms
    )


async def _page(
    here: InChannel, wanted: ThreadFilter, limit: int, offset: int = 0
) -> ThreadsObject:
    await update_counters(here.world)
    found = await here.world.directory.find_threads(wanted, limit + 1, offset)
    return _listed(here, _visible(here, found[:limit]), has_more=len(found) > limit)


def _visible(here: InGuild, threads: list[Thread]) -> list[Thread]:
    if here.member is None:
        return threads
    return visible_threads(here.snapshot.with_threads(threads), here.member, threads)


def _listed(here: InGuild, threads: list[Thread], *, has_more: bool = False) -> ThreadsObject:
    return ThreadsObject(
        threads=[shown_thread(here.home, each) for each in threads],
        members=own_memberships(threads, here.who.user_id),
        has_more=has_more,
    )
