"""Member search for moderators: filters and paginates the in-memory member list.

A search takes linear time, but an index would cost every guild memory for a rarely used page.
Python's `casefold` also behaves the same everywhere, unlike case folding in SQLite and PostgreSQL.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from operator import attrgetter

from hearth.actions.guilds.members import SEARCH_BATCH_SIZE, require_members_intent
from hearth.actions.moderation.scopes import MemberSignals, ModeratorScope, load_signals
from hearth.actions.users.last_seen import is_recently_active, today, unsaved_visitors
from hearth.core.batches import batched
from hearth.core.errors import UNKNOWN_ROLE
from hearth.core.guilds.member_table import copy_members
from hearth.core.guilds.members import Member, member_object
from hearth.core.moderation.member_records import (
    DAY_MS,
    MemberPageQuery,
    RosterEntry,
    RosterObject,
    RosterQuery,
    day_to_date,
)
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.serialization import parse_timestamp
from hearth.core.text.words import fold
from hearth.core.users.models import User
from hearth.runtime.scopes import GuildScope

MemberFilter = Callable[[Sequence[Member]], list[Member]]
"""Filters a batch of members. One call per member would take twice as long."""

_sort_key: Callable[[Member], tuple[int, int]] = attrgetter("joined_at_ms", "user_id")


@operation("GET", "/guilds/{guild_id}/members/find", rate=Rate(30, per=10), extension=True)
async def find_guild_members(scope: ModeratorScope, query: RosterQuery) -> RosterObject:
    """Search members by name, role, join date, last activity and signals. Moderators only.

    The query matches user IDs and any part of a current or former name.
    """
    await require_members_intent(scope)
    signals = await load_signals(scope)
    filters = [*_attribute_filters(scope, query)]
    if query.flagged:
        filters.append(lambda batch: [*filter(signals.has_any, batch)])
    if query.active_days is not None:
        filters.append(_negate(await inactivity_filter(scope, query.active_days)))
    if query.inactive_days is not None:
        filters.append(await inactivity_filter(scope, query.inactive_days))
    text = fold(query.query.strip().removeprefix("@"))
    if text:
        former_matches, current_matches = await asyncio.gather(
            scope.runtime.metadata.search_former_names(scope.guild.id, text),
            _search_user_names([*scope.snapshot.users.values()], text),
        )
        by_id = {int(text)} if text.isascii() and text.isdecimal() else set[int]()
        filters.append(_name_filter(text, former_matches | current_matches | by_id))
    return await build_member_page(scope, filters, query, signals, text)


def _attribute_filters(scope: GuildScope, query: RosterQuery) -> Iterable[MemberFilter]:
    """Yield the filters that read only the members themselves."""
    role_id = query.role_id
    if role_id is not None and scope.get_role(role_id, UNKNOWN_ROLE).id != scope.guild.id:
        yield lambda batch: [member for member in batch if role_id in member.roles]
    if query.without_role:
        yield lambda batch: [member for member in batch if not member.roles]
    if (after_ms := parse_timestamp(query.joined_after or "")) is not None:
        yield lambda batch: [member for member in batch if member.joined_at_ms >= after_ms]
    if (before_ms := parse_timestamp(query.joined_before or "")) is not None:
        yield lambda batch: [member for member in batch if member.joined_at_ms < before_ms]


async def _search_user_names(users: Sequence[User], text: str) -> set[int]:
    """Return the IDs of users whose name contains `text`, yielding to the event loop.

    Scanning all users is faster than looking up each member's user.
    """
    matching_ids: set[int] = set()
    for batch in batched(users, SEARCH_BATCH_SIZE):
        matching_ids |= {
            user.id
            for user in batch
            if text in fold(user.username) or (user.global_name and text in fold(user.global_name))
        }
        await asyncio.sleep(0)
    return matching_ids


def _name_filter(text: str, also: set[int]) -> MemberFilter:
    """Return the filter for members with `text` in their nickname, and for those in `also`."""
    return lambda batch: [
        member
        for member in batch
        if member.user_id in also or (member.nick and text in fold(member.nick))
    ]


async def inactivity_filter(
    scope: GuildScope, days: int, user_ids: Sequence[int] | None = None
) -> MemberFilter:
    """Return a filter for members who neither joined nor were active in the last `days`.

    Activity is tracked in whole days, so matches have been inactive for at least that long.
    With `user_ids`, the filter is valid only for those members.
    """
    runtime = scope.runtime
    since_day = today(runtime) - days
    # Copy first, because users leave this set when it is flushed, possibly during the await.
    unsaved = await unsaved_visitors(runtime)
    if user_ids is None:
        saved = await runtime.metadata.get_active_member_ids(scope.guild.id, since_day)
    else:
        last_days = await runtime.metadata.get_last_seen_days(user_ids)
        saved = {user_id for user_id, day in last_days.items() if day >= since_day}
    since_ms = since_day * DAY_MS
    return lambda batch: [
        member
        for member in batch
        if member.joined_at_ms < since_ms
        and member.user_id not in saved
        and member.user_id not in unsaved
        and not is_recently_active(runtime, member.user_id)
    ]


def _negate(member_filter: MemberFilter) -> MemberFilter:
    def others(batch: Sequence[Member]) -> list[Member]:
        matched = {member.user_id for member in member_filter(batch)}
        return [member for member in batch if member.user_id not in matched]

    return others


async def get_last_active(scope: GuildScope, user_ids: Sequence[int]) -> dict[int, str]:
    """Return the date on which each of these members last used the server, if it is known."""
    runtime = scope.runtime
    present = {
        user_id: today(runtime) for user_id in user_ids if is_recently_active(runtime, user_id)
    }
    days = await runtime.metadata.get_last_seen_days(user_ids) | present
    # A stored day never moves back, even if a wrong clock has put it in the future.
    return {user_id: day_to_date(min(day, today(runtime))) for user_id, day in days.items()}


async def filter_members(
    scope: GuildScope, filters: Sequence[MemberFilter], *, backwards: bool = False
) -> AsyncIterator[list[Member]]:
    """Yield the members that match all filters in batches, letting other tasks run in between."""
    # A copy, because members can join and leave in the meantime.
    members = copy_members(scope.snapshot.members)
    remaining = reversed(members) if backwards else iter(members)
    for batch in batched(remaining, SEARCH_BATCH_SIZE):
        if scope.snapshot.guests:
            batch = [member for member in batch if not member.is_guest]
        for member_filter in filters:
            batch = member_filter(batch)
        yield batch
        await asyncio.sleep(0)


async def build_member_page(
    scope: GuildScope,
    filters: Sequence[MemberFilter],
    query: MemberPageQuery,
    signals: MemberSignals,
    text: str = "",
) -> RosterObject:
    """Return one page of matching members. `text` is the normalized search query."""
    page, total = await _select_page(scope, filters, query)
    has_more, page = len(page) > query.limit, page[: query.limit]
    ids = [member.user_id for member in page]
    active = await get_last_active(scope, ids)
    former_matches: dict[int, str] = {}
    if text:
        current_matches = await _search_user_names(
            [scope.aggregate.user(member) for member in ids], text
        )
        name_matches = {member.user_id for member in _name_filter(text, current_matches)(page)}
        others = set(ids) - name_matches
        former_matches = await scope.runtime.metadata.get_matching_former_names(
            scope.guild.id, others, text
        )
    entries = [
        RosterEntry(
            member=member_object(member, scope.aggregate.user(member.user_id)),
            last_active=active.get(member.user_id),
            signals=signals.for_user(member.user_id, member),
            former_name=former_matches.get(member.user_id),
        )
        for member in page
    ]
    cursor = "-".join(map(str, _sort_key(page[-1]))) if has_more else None
    return RosterObject(members=entries, total=total, next=cursor)


async def _select_page(
    scope: GuildScope, filters: Sequence[MemberFilter], query: MemberPageQuery
) -> tuple[list[Member], int]:
    """Return a page of members plus one extra, and the total number of matches."""
    newest = query.order == "newest"
    after = None if query.after is None else tuple(map(int, query.after.split("-")))
    page: list[Member] = []
    total = 0
    # Members are roughly in join order, so the first batches determine most of the page.
    async for part in filter_members(scope, filters, backwards=newest):
        total += len(part)
        batch = part
        if len(page) > query.limit:
            edge_ms = page[-1].joined_at_ms
            if newest:
                batch = [member for member in batch if member.joined_at_ms >= edge_ms]
            else:
                batch = [member for member in batch if member.joined_at_ms <= edge_ms]
        if after is not None:
            batch = [m for m in batch if (_sort_key(m) < after if newest else _sort_key(m) > after)]
        page = sorted(page + batch, key=_sort_key, reverse=newest)[: query.limit + 1]
    return page, total
