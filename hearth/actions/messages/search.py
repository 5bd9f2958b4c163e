"""Message search (Discord reference, "Search guild messages").

The caller's readable channels are part of the index query, so even result counts leak nothing.
"""

from collections.abc import Sequence

import msgspec
from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.messages.consumers.search import prepare_search
from hearth.actions.messages.indexing.lifecycle import clear_shards
from hearth.actions.messages.render import (
    can_read_content,
    decode_messages,
    fetch_referenced,
    load_message_users,
    render_message,
)
from hearth.core.errors import INDEX_NOT_READY, MISSING_ACCESS, ApiError
from hearth.core.guilds.channels import FORUM_TYPES, Channel
from hearth.core.messages.log import MessageMarks
from hearth.core.messages.models import Message
from hearth.core.messages.search.index import MAX_RESULTS, SearchIndex, build_criteria
from hearth.core.messages.search.models import (
    ChannelSearchQuery,
    FoundMessageObject,
    GuildSearchQuery,
    SearchHits,
    SearchResultsObject,
)
from hearth.core.operations import SYSTEM, operation
from hearth.core.permissions import P, has_permission
from hearth.core.rate_limits import Rate
from hearth.core.threads.access import can_view_private_threads, visible_threads
from hearth.core.threads.events import render_thread
from hearth.core.threads.models import own_memberships
from hearth.runtime.dispatch import dispatch_to_all
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildScope, MessageScope, OperatorScope, SystemScope

RETRY_AFTER_S = 5

MAX_INDEX_LAG_S = 10.0
"""Beyond this, results are marked as incomplete. A busy server must still answer searches."""


@operation("GET", "/guilds/{guild_id}/messages/search", rate=Rate(10, per=10))
async def guild_search(scope: GuildScope, query: GuildSearchQuery) -> SearchResultsObject:
    """Search the channels and threads that the caller may read; 202 if the index is not ready."""
    index = await _require_index(scope)
    ids = await searchable_channel_ids(scope, query.channel_id, include_nsfw=query.include_nsfw)
    return await _search(scope, index, query, ids)


async def searchable_channel_ids(
    scope: GuildScope, only: Sequence[int] | None, *, include_nsfw: bool
) -> list[int]:
    """Return the channels and threads whose history the caller may read, or those in `only`."""
    snapshot, member, wall_ms = scope.snapshot, scope.member, scope.runtime.wall_ms()
    reading = P.READ_MESSAGE_HISTORY
    channels = [
        channel
        for channel in snapshot.channels.values()
        if (include_nsfw or not channel.nsfw)
        and (member is None or has_permission(snapshot, member, channel, reading, wall_ms))
    ]
    ids = [channel.id for channel in channels]
    requested = None if only is None else set(only)
    if requested is None or not requested <= scope.snapshot.channels.keys():
        ids += await _visible_thread_ids(scope, channels)
    if requested is not None:
        ids = [i for i in ids if i in requested]
        # A forum stands for its posts.
        if forums := [
            channel
            for channel in channels
            if channel.id in requested and channel.type in FORUM_TYPES
        ]:
            ids += [i for i in await _visible_thread_ids(scope, forums) if i not in requested]
    return ids


async def _visible_thread_ids(scope: GuildScope, parents: list[Channel]) -> list[int]:
    """Return the active and archived threads of some channels that the caller can see."""
    snapshot, member = scope.snapshot, scope.member
    if snapshot.guild is None:
        return []
    parent_ids = {parent.id for parent in parents}
    active = [
        thread for thread in snapshot.threads.values() if thread.channel.parent_id in parent_ids
    ]
    if member is not None:
        active = visible_threads(snapshot, member, active)
    moderated = [
        parent.id
        for parent in parents
        if not member or can_view_private_threads(snapshot, member, parent)
    ]
    # A capped bot sees a private thread only together with its sponsor.
    caller_id = 0 if scope.caller.user_id in snapshot.sponsors() else scope.caller.user_id
    archived = await scope.runtime.metadata.archived_thread_ids(parent_ids, moderated, caller_id)
    return [*(thread.channel.id for thread in active), *archived]


@operation(
    "GET",
    "/channels/{channel_id}/messages/search",
    needs=P.READ_MESSAGE_HISTORY,
    rate=Rate(10, per=10),
    extension=True,
)
async def channel_search(scope: MessageScope, query: ChannelSearchQuery) -> SearchResultsObject:
    """Search one channel; 202 means that the index is not ready."""
    index = await _require_index(scope)
    scope.require(P.READ_MESSAGE_HISTORY)
    return await _search(scope, index, query, [scope.channel.id])


async def find_threads_by_text(scope: ChannelScope, text: str) -> dict[int, int] | None:
    """Return the newest matching message by thread, or None if the index is not ready."""
    if not can_read_content(scope):
        return {}
    try:
        index = await _require_index(scope)
        scope.require(P.READ_MESSAGE_HISTORY)
        thread_ids = await _visible_thread_ids(scope, [scope.channel])
        query = ChannelSearchQuery(content=text)
        if (criteria := build_criteria(query, [scope.aggregate.id], thread_ids)) is None:
            return {}
        hits = await index.find(replace(criteria, limit=MAX_RESULTS))
    except ApiError as exc:
        if exc.error is INDEX_NOT_READY:
            return None
        raise
    return dict(reversed(hits.found))


async def _require_index(scope: GuildScope) -> SearchIndex:
    """Return an index that has the aggregate's messages, or raise the 202."""
    # A bot that may not read messages must not learn their words by searching.
    if not can_read_content(scope):
        raise ApiError(MISSING_ACCESS)
    state, journal = scope.runtime.search, scope.runtime.log.journal_of(scope.aggregate.id)
    index = None if state.index is None else state.index_of(journal)
    if index is None or not await prepare_search(scope.runtime, scope.aggregate.id):
        count = 0 if index is None else await index.count()
        raise ApiError(INDEX_NOT_READY, {"documents_indexed": count, "retry_after": RETRY_AFTER_S})
    if scope.version != scope.aggregate.version:
        scope.authorize()  # The caller may have lost access while the index caught up.
    return index


async def _search(
    scope: GuildScope, index: SearchIndex, query: ChannelSearchQuery, channels: Sequence[int]
) -> SearchResultsObject:
    runtime = scope.runtime
    requested = build_criteria(query, [scope.aggregate.id], channels)
    hits = SearchHits((), 0)
    if requested is not None:
        hits = await index.find(requested)
        runtime.jobs.completed["search"] += 1
    ids = sorted({channel_id for channel_id, _ in hits.found})
    snapshot = await runtime.archived_threads.extend_snapshot(scope.snapshot, ids)
    threads = [thread for thread in map(snapshot.thread, ids) if thread is not None]
    return SearchResultsObject(
        threads=[render_thread(scope.aggregate, thread) for thread in threads],
        members=own_memberships(threads, scope.caller.user_id),
        messages=await render_hits(scope, hits.found),
        total_results=hits.total,
        doing_deep_historical_index=is_index_behind(runtime),
    )


def is_index_behind(runtime: Runtime) -> bool:
    """Return whether results may be incomplete, because the index lags or is being renewed."""
    state, now = runtime.search, runtime.clock.now()
    files_lag_s = 0.0 if state.files_behind_since is None else now - state.files_behind_since
    return state.reindexing or max(state.lag_s(now), files_lag_s) > MAX_INDEX_LAG_S


async def render_hits(
    scope: GuildScope, keys: Sequence[tuple[int, int]]
) -> list[tuple[FoundMessageObject]]:
    """Return a page's messages, without those that were deleted in the meantime."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    messages = decode_messages(await runtime.log.fetch(keys))
    others = await fetch_referenced(runtime, messages)
    referenced = {message.id: other for message, other in zip(messages, others, strict=True)}
    marks_by_id: dict[int, MessageMarks] = {}
    for channel_id in {message.channel_id for message in messages}:
        ids = _with_referenced(messages, channel_id)
        marks_by_id |= await runtime.log.load_marks(channel_id, ids, caller_id, cold=True)
    await load_message_users(runtime, [*messages, *referenced.values()])
    return [
        (_render_hit(scope, message, referenced[message.id], marks_by_id),) for message in messages
    ]


def _with_referenced(messages: Sequence[Message], channel_id: int) -> list[int]:
    ids: set[int] = set()
    for message in messages:
        if message.channel_id == channel_id:
            ids.add(message.id)
            if message.reference is not None and message.shows_referenced:
                ids.add(message.reference.message_id)
    return sorted(ids)


def _render_hit(
    scope: GuildScope,
    message: Message,
    referenced: Message | None,
    marks_by_id: dict[int, MessageMarks],
) -> FoundMessageObject:
    rendered = render_message(scope, message, referenced, marks_by_id, full_content=True)
    rendered.reactions = UNSET
    return FoundMessageObject(**msgspec.structs.asdict(rendered))


# For the operator


class IndexRebuildResult(msgspec.Struct):
    """The number of messages that the index had before."""

    documents: int


# On a crash: the caller repeats what is missing.
@operation()
async def rebuild_search(scope: OperatorScope) -> IndexRebuildResult:
    """Clear the search index. The server rebuilds it immediately, or at its next start."""
    counts = await dispatch_to_all(scope.runtime, clear_leader_search, SYSTEM, {})
    return IndexRebuildResult(sum(counts))


@operation(runs_on="any_leader")
async def clear_leader_search(scope: SystemScope) -> int:
    """Clear this leader's search index."""
    return await clear_search_index(scope.runtime)


async def clear_search_index(runtime: Runtime) -> int:
    """Clear the index and wake its consumer, which rebuilds it; return the number of messages."""
    if runtime.search.index is None:
        return 0
    documents = await runtime.search.count()
    await clear_shards(runtime)
    runtime.search.wakeup.set()
    return documents
