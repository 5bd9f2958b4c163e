"""Lists of active and archived threads, and their search (Discord reference, "Threads")."""

from msgspec import UNSET

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.search import find_threads_by_text, is_index_behind, render_hits
from hearth.actions.threads.forum_posts import first_messages
from hearth.core.errors import WRONG_CHANNEL_TYPE, ApiError
from hearth.core.guilds.channels import FORUM_TYPES, ChannelType
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import parse_timestamp
from hearth.core.threads.access import can_view_private_threads, visible_threads
from hearth.core.threads.events import render_thread
from hearth.core.threads.forum_posts import FoundPostsObject
from hearth.core.threads.models import (
    ArchivedQuery,
    JoinedQuery,
    Thread,
    ThreadFilter,
    ThreadObject,
    ThreadSearchQuery,
    ThreadsObject,
    own_memberships,
)
from hearth.core.users.models import UserObject, user_json
from hearth.runtime.scopes import ChannelScope, GuildScope

THREAD_PARENT_TYPES = frozenset(
    {
        ChannelType.GUILD_TEXT,
        ChannelType.GUILD_ANNOUNCEMENT,
        ChannelType.GUILD_FORUM,
        ChannelType.GUILD_MEDIA,
    }
)
"""Channel types that can have threads."""

ARCHIVED_PATH = "/channels/{channel_id}/threads/archived"


@operation("GET", "/guilds/{guild_id}/threads/active")
async def get_active_guild_threads(scope: GuildScope) -> ThreadsObject:
    """Return the active threads that the caller can see, newest first."""
    await catch_up(scope.runtime)
    scope.authorize()  # The counters are newer now, and the caller may have left.
    threads = sorted(scope.snapshot.threads.values(), key=lambda thread: -thread.channel.id)
    return _render_threads(scope, _filter_visible(scope, threads))


@operation("GET", f"{ARCHIVED_PATH}/public", needs=P.READ_MESSAGE_HISTORY)
async def list_public_archived_threads(scope: ChannelScope, query: ArchivedQuery) -> ThreadsObject:
    """Return a page of a channel's public archived threads, the last archived first."""
    return await _load_page(scope, _archived_filter(scope, query, private=False), query.limit)


@operation("GET", f"{ARCHIVED_PATH}/private", needs=P.READ_MESSAGE_HISTORY | P.MANAGE_THREADS)
async def list_private_archived_threads(scope: ChannelScope, query: ArchivedQuery) -> ThreadsObject:
    """Return a page of a channel's private archived threads, the last archived first."""
    return await _load_page(scope, _archived_filter(scope, query, private=True), query.limit)


@operation(
    "GET", "/channels/{channel_id}/users/@me/threads/archived/private", needs=P.READ_MESSAGE_HISTORY
)
async def list_my_private_archived_threads(
    scope: ChannelScope, query: JoinedQuery
) -> ThreadsObject:
    """Return a page of the private archived threads that the caller has joined, newest first."""
    criteria = ThreadFilter(
        parent_id=_parent_id(scope),
        private=True,
        member_id=scope.caller.user_id,
        sponsor_id=_limiting_sponsor(scope),
        archived=True,
        before=query.before,
        sort_by="id",
    )
    return await _load_page(scope, criteria, query.limit)


@operation(
    "GET",
    "/channels/{channel_id}/threads/search",
    needs=P.READ_MESSAGE_HISTORY,
    rate=Rate(30, per=10),
)
async def thread_search(scope: ChannelScope, query: ThreadSearchQuery) -> FoundPostsObject:
    """Search the threads of a channel that the caller can see, by name, text, tags and status.

    In a forum, pinned posts come first, and the response has the first messages and users.
    """
    indexed = await find_threads_by_text(scope, query.text) if query.text else None
    matches = indexed or {}
    in_forum = scope.channel.type in FORUM_TYPES
    sees_all = scope.member is None or can_view_private_threads(
        scope.snapshot, scope.member, scope.channel
    )
    criteria = ThreadFilter(
        parent_id=_parent_id(scope),
        member_id=None if sees_all else scope.caller.user_id,
        sponsor_id=_limiting_sponsor(scope),
        archived=query.archived,
        before=query.max_id,
        after=query.min_id,
        name=query.name or query.text or "",
        any_name_ids=list(matches),
        status=query.status,
        tags=tuple(query.tag or ()),
        all_tags=(query.tag_setting or scope.channel.default_tag_setting) == "match_all",
        pinned_first=in_forum,
        sort_by="last_message_time" if query.sort_by == "relevance" else query.sort_by,
        ascending=query.sort_order == "asc",
    )
    if query.similar_to is not None:
        ids = await scope.runtime.metadata.find_similar_threads(criteria, query.similar_to)
        page = await _load_ranked_page(scope, ids[query.offset :], query.limit)
        total = len(ids)
    else:
        page = await _load_page(scope, criteria, query.limit, query.offset)
        total = query.offset + len(page.threads)
        if page.has_more or (query.offset and not page.threads):
            total = await scope.runtime.metadata.count_threads(criteria)
    result = FoundPostsObject(
        threads=page.threads, members=page.members, has_more=page.has_more, total_results=total
    )
    page_ids = [int(thread.id) for thread in page.threads]
    if query.text:
        hits = await render_hits(scope, [(id, matches[id]) for id in page_ids if id in matches])
        result.matching_messages = [message for (message,) in hits]
        if indexed is None or is_index_behind(scope.runtime):
            result.doing_deep_historical_index = True
    if in_forum:
        result.first_messages = await first_messages(scope, page_ids)
        result.users = await _load_card_users(scope, page.threads)
    return result


async def _load_card_users(scope: ChannelScope, posts: list[ThreadObject]) -> list[UserObject]:
    """Return the authors of some posts and of their last replies, without webhooks."""
    ids = {int(post.owner_id) for post in posts}
    ids |= {int(post.last_reply.author_id) for post in posts if post.last_reply is not UNSET}
    await scope.runtime.load_users(ids)
    return [user_json(user) for user in map(scope.runtime.cached_user, sorted(ids)) if user]


def _limiting_sponsor(scope: ChannelScope) -> int | None:
    """Return the sponsor of a capped bot, unless they see all private threads of the channel."""
    snapshot = scope.snapshot
    sponsor_id = snapshot.sponsors().get(scope.caller.user_id)
    sponsor = snapshot.members.get(sponsor_id or 0)
    return (
        None
        if sponsor and can_view_private_threads(snapshot, sponsor, scope.channel)
        else sponsor_id
    )


def _parent_id(scope: ChannelScope) -> int:
    if scope.channel.type not in THREAD_PARENT_TYPES:
        raise ApiError(WRONG_CHANNEL_TYPE)
    return scope.channel.id


def _archived_filter(scope: ChannelScope, query: ArchivedQuery, *, private: bool) -> ThreadFilter:
    before_ms = None if query.before is None else parse_timestamp(query.before)
    return ThreadFilter(
        parent_id=_parent_id(scope), private=private, archived=True, archived_before_ms=before_ms
    )


async def _load_page(
    scope: ChannelScope, criteria: ThreadFilter, limit: int, offset: int = 0
) -> ThreadsObject:
    await catch_up(scope.runtime)
    threads = await scope.runtime.metadata.find_threads(criteria, limit + 1, offset)
    return await _render_page(scope, threads[:limit], has_more=len(threads) > limit)


async def _load_ranked_page(scope: ChannelScope, ids: list[int], limit: int) -> ThreadsObject:
    await catch_up(scope.runtime)
    threads = await scope.runtime.metadata.threads(scope.guild.id, ids[:limit])
    threads.sort(key=lambda thread: ids.index(thread.channel.id))
    return await _render_page(scope, threads, has_more=len(ids) > limit)


async def _render_page(
    scope: ChannelScope, threads: list[Thread], *, has_more: bool
) -> ThreadsObject:
    await scope.runtime.log.load_heads([thread.channel.id for thread in threads])
    return _render_threads(scope, _filter_visible(scope, threads), has_more=has_more)


def _filter_visible(scope: GuildScope, threads: list[Thread]) -> list[Thread]:
    if scope.member is None:
        return threads
    return visible_threads(scope.snapshot.with_threads(threads), scope.member, threads)


def _render_threads(
    scope: GuildScope, threads: list[Thread], *, has_more: bool = False
) -> ThreadsObject:
    return ThreadsObject(
        threads=[render_thread(scope.aggregate, thread) for thread in threads],
        members=own_memberships(threads, scope.caller.user_id),
        has_more=has_more,
    )
