"""Searches all of a user's guilds and DMs: each leader finds its best page, and one merges them."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from typing import TypeVar

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.consumers.search import needs_build, prepare_search
from hearth.actions.messages.search import is_index_behind, render_hits, searchable_channel_ids
from hearth.core.errors import ApiError
from hearth.core.messages.dms.models import DmChannelObject, dm_channel_object
from hearth.core.messages.search.index import MAX_RESULTS, build_criteria
from hearth.core.messages.search.models import (
    TITLES_PER_SEARCH,
    FoundMessageObject,
    GlobalSearchObject,
    GlobalSearchQuery,
)
from hearth.core.messages.search.titles import TitleCriteria
from hearth.core.operations import SYSTEM, Principal, operation
from hearth.core.rate_limits import Rate
from hearth.core.threads.access import can_read_channel, can_read_history
from hearth.core.threads.events import render_thread
from hearth.core.threads.models import ThreadObject
from hearth.core.users.relationships import RelationshipType
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildLeaderScope, GuildScope, HumanScope, MessageScope

T = TypeVar("T")
Body = TypeVar("Body", bound=Struct)

LEADER_TIMEOUT_S = 4.0

INDEXING_BUDGET_S = 2.0
"""How long a search waits for missing indexes. Those that exist are searched regardless."""

MAX_CONCURRENT_SHARDS = 4


class LeaderSearch(Struct):
    """A user's search in some of one leader's guilds and DMs."""

    user_id: int
    aggregate_ids: list[int]
    blocked_ids: list[int]
    query: GlobalSearchQuery


class RankedHit(Struct):
    """A matching message or title. A deleted one has no objects, but still advances the cursor."""

    aggregate_id: int
    channel_id: int
    id: int
    size: int = 0
    message: FoundMessageObject | None = None
    thread: ThreadObject | None = None
    dm: DmChannelObject | None = None


class PartialResults(Struct, kw_only=True):
    """The best results of a shard, a leader or the whole server."""

    messages: list[RankedHit] = []
    titles: list[RankedHit] = []
    total: int = 0
    unavailable_ids: list[int] = []
    indexing_ids: list[int] = []
    documents_indexed: int = 0
    is_behind: bool = False


@operation("GET", "/users/@me/messages/search", rate=Rate(20, per=10), extension=True)
async def global_search(scope: HumanScope, query: GlobalSearchQuery) -> GlobalSearchObject:
    """Search the messages and thread titles of all the caller's guilds and DMs."""
    runtime, user_id = scope.runtime, scope.caller.user_id
    blocked_ids = [
        row.other_id
        for row in await runtime.metadata.relationships(user_id)
        if row.type == RelationshipType.BLOCKED and row.other_id not in (query.author_id or ())
    ]

    async def ask(ids: list[int]) -> PartialResults:
        search = LeaderSearch(user_id, ids, blocked_ids, query)
        found = await ask_leader(runtime, search_in_leader, ids[0], search)
        return found or PartialResults(unavailable_ids=ids)

    groups = group_by_leader(runtime, await _aggregate_ids(runtime, user_id, query))
    found = _merge(query, await asyncio.gather(*map(ask, groups)))
    hits = found.messages
    return GlobalSearchObject(
        messages=[(hit.message,) for hit in hits if hit.message],
        total_results=min(found.total, MAX_RESULTS),
        next_cursor=f"{hits[-1].size}-{hits[-1].id}" if found.total > len(hits) else None,
        titles=[hit.thread for hit in found.titles[:TITLES_PER_SEARCH] if hit.thread],
        has_more_titles=len(found.titles) > TITLES_PER_SEARCH,
        threads=[*{hit.channel_id: hit.thread for hit in hits if hit.thread}.values()],
        channels=[*{hit.channel_id: hit.dm for hit in hits if hit.dm}.values()],
        unavailable_ids=[*map(str, found.unavailable_ids)],
        indexing_ids=[*map(str, found.indexing_ids)],
        documents_indexed=found.documents_indexed,
        doing_deep_historical_index=found.is_behind,
    )


async def _aggregate_ids(runtime: Runtime, user_id: int, query: GlobalSearchQuery) -> list[int]:
    guild_ids = await runtime.metadata.user_guild_ids(user_id)
    if query.guild_id is not None:
        return [id for id in guild_ids if id == query.guild_id]
    dm_ids = await runtime.metadata.dm_channel_ids(user_id)
    if query.channel_id is not None:
        requested = set(query.channel_id)
        dm_ids = [id for id in dm_ids if id in requested]
        if len(dm_ids) == len(requested):
            return dm_ids
    return [*guild_ids, *reversed(dm_ids)]  # The oldest DMs are the last to be indexed.


def group_by_leader(runtime: Runtime, aggregate_ids: Iterable[int]) -> list[list[int]]:
    """Return each leader's share of some guilds and DMs."""
    by_leader = defaultdict[object, list[int]](list)
    for aggregate_id in aggregate_ids:
        by_leader[runtime.placement.leader_key(aggregate_id)].append(aggregate_id)
    return [*by_leader.values()]


async def ask_leader(
    runtime: Runtime,
    handler: Callable[[GuildLeaderScope, Body], Awaitable[T]],
    aggregate_id: int,
    body: Body,
) -> T | None:
    """Return a leader's answer, or None if it is unavailable or predates the operation."""
    try:
        async with asyncio.timeout(None if runtime.leads(aggregate_id) else LEADER_TIMEOUT_S):
            return await dispatch(runtime, handler, SYSTEM, {"guild_id": aggregate_id}, body)
    except (ApiError, TimeoutError):
        return None


def _merge(query: GlobalSearchQuery, parts: Sequence[PartialResults]) -> PartialResults:
    def rank(hit: RankedHit) -> tuple[int, int]:
        return hit.size, hit.id if query.is_oldest_first else -hit.id

    messages = sorted((hit for part in parts for hit in part.messages), key=rank)
    titles = sorted((hit for part in parts for hit in part.titles), key=rank)
    return PartialResults(
        messages=messages[: query.limit],
        titles=titles[: TITLES_PER_SEARCH + 1],
        total=sum(part.total for part in parts),
        unavailable_ids=sorted(id for part in parts for id in part.unavailable_ids),
        indexing_ids=sorted(id for part in parts for id in part.indexing_ids),
        documents_indexed=sum(part.documents_indexed for part in parts),
        is_behind=any(part.is_behind for part in parts),
    )


# In each leader


@operation()
async def search_in_leader(scope: GuildLeaderScope, body: LeaderSearch) -> PartialResults:
    """Search any of this leader's guilds and DMs, with one index query per shard."""
    runtime = scope.runtime

    async def search(journal: int, ids: list[int], deadline: float) -> PartialResults:
        return await _search_shard(runtime, replace(body, aggregate_ids=ids), journal, deadline)

    parts = await search_shards(
        runtime, body.aggregate_ids, search, lambda ids: PartialResults(unavailable_ids=ids)
    )
    found = _merge(body.query, parts)
    for aggregate_id in {hit.aggregate_id for hit in (*found.messages, *found.titles)}:
        try:
            if reader := await authorize_reader(runtime, body.user_id, aggregate_id):
                await _render(reader, found)
        except ApiError:
            found.unavailable_ids.append(aggregate_id)
    return replace(found, is_behind=is_index_behind(runtime))


async def search_shards(
    runtime: Runtime,
    aggregate_ids: list[int],
    search: Callable[[int, list[int], float], Awaitable[T]],
    unavailable: Callable[[list[int]], T],
) -> list[T]:
    """Call `search` with each shard's journal and aggregates, and the deadline for indexing."""
    with suppress(ApiError):  # This only batches the reads. Each shard reports its own failure.
        await runtime.load_aggregates(aggregate_ids)
    deadline = runtime.clock.now() + INDEXING_BUDGET_S
    by_journal = defaultdict[int, list[int]](list)
    # Missing indexes come first, so that every search builds some of them.
    for aggregate_id in sorted(aggregate_ids, key=lambda id: not needs_build(runtime, id)):
        by_journal[runtime.log.journal_of(aggregate_id)].append(aggregate_id)
    slots = asyncio.Semaphore(MAX_CONCURRENT_SHARDS)

    async def search_shard(journal: int, ids: list[int]) -> T:
        with suppress(ApiError):
            async with slots:
                if all(map(runtime.leads, ids)):
                    return await search(journal, ids, deadline)
        return unavailable(ids)

    return await asyncio.gather(*(search_shard(*shard) for shard in by_journal.items()))


async def authorize_reader(runtime: Runtime, user_id: int, aggregate_id: int) -> GuildScope | None:
    """Return the user's scope in a guild or DM, or None if they are no longer in it."""
    aggregate = await runtime.load_aggregate(aggregate_id, members=[user_id])
    if aggregate.snapshot is None:
        return None
    runtime.require_led(aggregate)
    scope_type = MessageScope if aggregate.snapshot.guild is None else GuildScope
    caller = Principal(kind="user", user_id=user_id)
    scope = scope_type(runtime, aggregate, caller, {"channel_id": aggregate_id})
    try:
        scope.authorize()
    except ApiError:
        return None
    return scope


async def _search_shard(
    runtime: Runtime, search: LeaderSearch, journal: int, deadline: float
) -> PartialResults:
    state, query, found = runtime.search, search.query, PartialResults()
    if state.index is None:
        return PartialResults(indexing_ids=search.aggregate_ids)
    ready_ids = await prepare_aggregates(runtime, search.aggregate_ids, deadline)
    found.indexing_ids = [*{*search.aggregate_ids}.difference(ready_ids)]
    if found.indexing_ids and runtime.clock.now() < deadline:
        found.documents_indexed = await state.index_of(journal).count()
    homes, thread_ids = await searchable_channels(runtime, search.user_id, query, ready_ids)
    criteria = build_criteria(query, sorted({*homes.values()}), [*homes])
    if criteria is None:
        return found
    criteria = criteria.without_authors(search.blocked_ids)
    if query.position is not None:
        criteria = criteria.resume_after(*query.position)
    elif thread_ids and criteria.phrases:
        titles = TitleCriteria(thread_ids, query.content or "", criteria, query.match_title_part)
        ids = await runtime.metadata.find_titles(titles, TITLES_PER_SEARCH + 1)
        found.titles = [RankedHit(homes[id], id, id) for id in ids]
        if query.match_title_part:  # Each shard's best title must survive the merge.
            found.titles = [replace(hit, size=rank) for rank, hit in enumerate(found.titles)]
    hits = await state.index_of(journal).find(criteria)
    runtime.jobs.completed["search"] += 1
    found.total = hits.total
    found.messages = [
        RankedHit(homes[channel_id], channel_id, id, hits.sizes.get(id, 0))
        for channel_id, id in hits.found
    ]
    return found


async def prepare_aggregates(runtime: Runtime, ids: list[int], deadline: float) -> list[int]:
    """Return the aggregates that can be searched, and start indexing the others."""
    if runtime.search.index is None:
        return []
    return [id for id in ids if await _prepare(runtime, id, deadline)]


# On a crash: a job repeats the step.
async def _prepare(runtime: Runtime, aggregate_id: int, deadline: float) -> bool:
    """Return whether an aggregate can be searched. A build that misses the deadline continues."""
    if not needs_build(runtime, aggregate_id):
        return await prepare_search(runtime, aggregate_id)
    if (timeout_s := deadline - runtime.clock.now()) <= 0:
        return False

    async def build() -> bool:
        with suppress(ApiError):
            return await prepare_search(runtime, aggregate_id)
        return False

    task = runtime.tasks.start(build(), name="search-build")
    await asyncio.wait([task], timeout=timeout_s)
    return task.done() and task.result()


async def searchable_channels(
    runtime: Runtime, user_id: int, query: GlobalSearchQuery, aggregate_ids: Iterable[int]
) -> tuple[dict[int, int], list[int]]:
    """Return the aggregate of each channel to search, and which of the channels are threads."""
    homes, thread_ids = dict[int, int](), list[int]()
    for aggregate_id in aggregate_ids:
        if reader := await authorize_reader(runtime, user_id, aggregate_id):
            is_adult = aggregate_id in (query.nsfw_guild_id or ())
            ids = await searchable_channel_ids(reader, query.channel_id, include_nsfw=is_adult)
            homes |= dict.fromkeys(ids, aggregate_id)
            thread_ids += [id for id in ids if id not in reader.snapshot.channels]
    return homes, thread_ids


async def _render(scope: GuildScope, found: PartialResults) -> None:
    """Fill in one aggregate's hits. The reader may have lost access while other shards answered."""
    runtime, aggregate, member = scope.runtime, scope.aggregate, scope.require_human()
    hits = [hit for hit in (*found.messages, *found.titles) if hit.aggregate_id == aggregate.id]
    channel_ids = {hit.channel_id for hit in hits}
    snapshot = await runtime.archived_threads.extend_snapshot(scope.snapshot, channel_ids)
    readable = {
        id: channel
        for id in channel_ids
        if (channel := snapshot.channel(id))
        and can_read_channel(snapshot, member.user_id, id)
        and can_read_history(snapshot, member, channel)
    }
    await runtime.log.load_heads([*readable])
    for hit in (hit for hit in hits if hit.channel_id in readable):
        if thread := snapshot.thread(hit.channel_id):
            hit.thread = render_thread(aggregate, thread, member.user_id)
        elif snapshot.guild is None:
            others = [runtime.user(id) for id in snapshot.members if id != member.user_id]
            hit.dm = dm_channel_object(readable[hit.channel_id], others)
    by_id = {hit.id: hit for hit in found.messages if hit.channel_id in readable}
    for (message,) in await render_hits(scope, [(hit.channel_id, id) for id, hit in by_id.items()]):
        by_id[int(message.id)].message = message
