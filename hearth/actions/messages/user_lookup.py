"""Finds the users that a search filter can name.

The rule: a reader finds those who share a guild or an open DM with them, and anybody else only
through a message that they can read. SQL proposes users by name, and the index finds that message.
"""

import asyncio
from collections.abc import AsyncGenerator, Sequence
from contextlib import asynccontextmanager

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.global_search import (
    ask_leader,
    group_by_leader,
    prepare_aggregates,
    search_shards,
    searchable_channels,
)
from hearth.actions.messages.render import decode_messages
from hearth.actions.messages.search import is_index_behind
from hearth.core.errors import rate_limited
from hearth.core.messages.models import Message, display_author
from hearth.core.messages.search.index import SearchCriteria, user_tags
from hearth.core.messages.search.models import GlobalSearchQuery
from hearth.core.messages.search.users import (
    USERS_PER_LOOKUP,
    FoundUserObject,
    NameMatch,
    NameRank,
    UserLookupObject,
    UserLookupQuery,
    rank_names,
)
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.models import User, user_object
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildLeaderScope, HumanScope
from hearth.util.fair_queue import on_behalf_of

MAX_PENDING_LOOKUPS = 32

CANDIDATES_PER_KIND = 250
"""The best-matching accounts, and as many imported authors, for which the index is asked."""

WEBHOOKS_PER_SHARD = 100
"""The most recently active webhooks, whose names are compared."""


class LeaderLookup(Struct):
    """A user's lookup in some of one leader's guilds and DMs. Better candidates come first."""

    user_id: int
    aggregate_ids: list[int]
    candidate_ids: list[int]
    query: UserLookupQuery


class SeenUsers(Struct, kw_only=True):
    """The candidates and the webhooks that appear in readable messages."""

    user_ids: list[int] = []
    webhooks: list[User] = []
    is_complete: bool = False


@operation("GET", "/users/@me/messages/search/users", rate=Rate(40, per=10), extension=True)
async def look_up_search_users(scope: HumanScope, query: UserLookupQuery) -> UserLookupObject:
    """Find members, DM recipients and the authors of readable messages by name."""
    runtime, user_id, metadata = scope.runtime, scope.caller.user_id, scope.runtime.metadata
    dms = await metadata.recipient_rows(user_id)
    ids = [*await metadata.user_guild_ids(user_id), *(dm.channel_id for dm in dms)]
    if only := {query.guild_id, query.channel_id} - {None}:
        ids = [id for id in ids if id in only]
    # A DM that somebody else created is a secret until its first message opens it.
    closed_ids = {dm.channel_id for dm in dms if not dm.open}
    listed_ids = [id for id in ids if id not in closed_ids]
    async with _take_turn(runtime, user_id):
        participants = await metadata.match_participants(listed_ids, query.folded, USERS_PER_LOOKUP)
        others = await metadata.match_possible_authors(ids, query.folded, CANDIDATES_PER_KIND)
    others.sort(key=lambda match: match.rank)
    participant_ids = {match.user_id for match in participants}
    candidates = {each.user_id: each for each in others if each.user_id not in participant_ids}

    async def ask(ids: list[int]) -> SeenUsers:
        lookup = LeaderLookup(user_id, ids, [*candidates], query)
        return await ask_leader(runtime, look_up_users_in_leader, ids[0], lookup) or SeenUsers()

    seen = _merge(await asyncio.gather(*map(ask, group_by_leader(runtime, ids))))
    matches = [*participants, *(candidates[id] for id in seen.user_ids)]
    users = await _render(runtime, query.folded, matches, seen.webhooks)
    return UserLookupObject(users=users, is_complete=seen.is_complete)


def _merge(parts: Sequence[SeenUsers]) -> SeenUsers:
    return SeenUsers(
        user_ids=[id for part in parts for id in part.user_ids],
        webhooks=[webhook for part in parts for webhook in part.webhooks],
        is_complete=all(part.is_complete for part in parts),
    )


async def _render(
    runtime: Runtime, folded: str, matches: Sequence[NameMatch], webhooks: Sequence[User]
) -> list[FoundUserObject]:
    """Return the best matches, each user once."""
    users = {user.id: user for user in await runtime.metadata.users(m.user_id for m in matches)}
    named = [(users[match.user_id], match.nick) for match in matches if match.user_id in users]
    named += [(webhook, None) for webhook in webhooks]
    ranked: list[tuple[bool, NameRank, FoundUserObject]] = []
    for user, nick in named:
        shown = user_object(user)
        if user.id not in users:
            shown = replace(shown, discriminator="0000")  # This marks a webhook.
        if rank := rank_names(folded, [shown.username, shown.global_name, nick]):
            ranked.append((user.username != folded, rank, FoundUserObject(user=shown, nick=nick)))
    best: dict[str, FoundUserObject] = {}
    for *_, found in sorted(ranked, key=lambda each: each[:2]):
        best.setdefault(found.user.id, found)
    return [*best.values()][:USERS_PER_LOOKUP]


# In each leader


@operation()
async def look_up_users_in_leader(scope: GuildLeaderScope, body: LeaderLookup) -> SeenUsers:
    """Return who appears in the messages that a user can read in this leader's guilds and DMs."""
    runtime = scope.runtime

    async def look_up(journal: int, ids: list[int], deadline: float) -> SeenUsers:
        ready_ids = await prepare_aggregates(runtime, ids, deadline)
        seen = await _look_up_in_shard(runtime, body, journal, ready_ids)
        seen.is_complete = ready_ids == ids and not is_index_behind(runtime)
        return seen

    return _merge(await search_shards(runtime, body.aggregate_ids, look_up, lambda _: SeenUsers()))


async def _look_up_in_shard(
    runtime: Runtime, lookup: LeaderLookup, journal: int, aggregate_ids: list[int]
) -> SeenUsers:
    query = lookup.query
    everything = GlobalSearchQuery(nsfw_guild_id=query.nsfw_guild_id)
    homes, _ = await searchable_channels(runtime, lookup.user_id, everything, aggregate_ids)
    if not homes:
        return SeenUsers()
    index = runtime.search.index_of(journal)
    readable = SearchCriteria(homes=sorted({*homes.values()}), channels=[*homes])
    groups = [user_tags(id, mentioned=query.mentioned) for id in lookup.candidate_ids]
    async with _take_turn(runtime, lookup.user_id):
        keys = await index.find_newest_of_each(readable, groups, USERS_PER_LOOKUP)
        if not query.mentioned:
            keys += await index.find_newest_by_webhooks(readable, WEBHOOKS_PER_SHARD)
    # The index can lag behind a deletion, an edit or a claim, so the messages have the last word.
    messages = decode_messages(await runtime.log.fetch([*dict.fromkeys(keys)]))
    seen_ids = {message.author_id for message in messages if not message.by_webhook}
    if query.mentioned:
        seen_ids.update(*(message.mentions for message in messages))
    return SeenUsers(
        user_ids=[id for id in lookup.candidate_ids if id in seen_ids],
        webhooks=[] if query.mentioned else _webhook_authors(runtime, messages),
    )


def _webhook_authors(runtime: Runtime, messages: Sequence[Message]) -> list[User]:
    """Return webhooks as these messages show them. Imported and deleted ones have no other name."""
    return [
        display_author(message, runtime.user(message.author_id))
        for message in messages
        if message.by_webhook
    ]


@asynccontextmanager
async def _take_turn(runtime: Runtime, user_id: int) -> AsyncGenerator[None]:
    """Wait for the user's turn, or raise a rate limit error if the queue is too long."""
    queue = runtime.search.user_lookups
    with on_behalf_of(user_id):
        if queue.is_full(MAX_PENDING_LOOKUPS):
            raise rate_limited(1.0)
        async with queue.turn():
            yield
