"""The members page: search, filters and pages over the members in memory."""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from operator import attrgetter

from hearth.actions.guilds.members import SLICE, require_members_intent
from hearth.actions.moderation.desk import AsModerator, Signals, signals_in
from hearth.actions.people.visits import is_visiting, today
from hearth.core.errors import UNKNOWN_ROLE
from hearth.core.limits import Rate
from hearth.core.models.desk import (
    DAY_MS,
    PageQuery,
    RosterEntry,
    RosterObject,
    RosterQuery,
    date_of,
)
from hearth.core.models.members import Member, member_object
from hearth.core.models.users import User
from hearth.core.operations import operation
from hearth.core.text.words import fold
from hearth.core.wire import parse_timestamp
from hearth.world.scopes import InGuild

Filter = Callable[[Sequence[Member]], list[Member]]
"""Return those of some members who fit. A call for each member would take twice as long."""

_place: Callable[[Member], tuple[int, int]] = attrgetter("joined_at_ms", "user_id")


@operation("GET", "/guilds/{guild_id}/members/find", rate=Rate(30, per=10))
async def find_guild_members(here: AsModerator, query: RosterQuery) -> RosterObject:
    """Return members by name, role, time of joining, last activity and signals; for moderators.

    The search finds any part of a present or former name, and user IDs.
    """
    await require_members_intent(here)
    signals = await signals_in(here)
    filters = [*_plain_filters(here, query)]
    if query.flagged:
        filters.append(lambda some: [*filter(signals.has_any, some)])
    if query.active_days is not None:
        filters.append(_opposite(await inactive_for(here, query.active_days)))
    if query.inactive_days is not None:
        filters.append(await inactive_for(here, query.inactive_days))
    text = fold(query.query.strip().removeprefix("@"))
    if text:
        formerly, at_present = await asyncio.gather(
            here.world.directory.formerly_named(here.guild.id, text),
            _users_named([*here.snapshot.users.values()], text),
        )
        by_id = {int(text)} if text.isascii() and text.isdecimal() else set[int]()
        filters.append(_named(text, formerly | at_present | by_id))
    return await roster(here, filters, query, signals, text)


def _plain_filters(here: InGuild, query: RosterQuery) -> Iterable[Filter]:
    """Yield the filters that read only the members themselves."""
    role_id = query.role_id
    if role_id is not None and here.role(role_id, UNKNOWN_ROLE).id != here.guild.id:
        yield lambda some: [each for each in some if role_id in each.roles]
    if query.without_role:
        yield lambda some: [each for each in some if not each.roles]
    if (after_ms := parse_timestamp(query.joined_after or "")) is not None:
        yield lambda some: [each for each in some if each.joined_at_ms >= after_ms]
    if (before_ms := parse_timestamp(query.joined_before or "")) is not None:
        yield lambda some: [each for each in some if each.joined_at_ms < before_ms]


async def _users_named(users: Sequence[User], text: str) -> set[int]:
    """Return the IDs of the users with `text` in a name. Other work runs in between.

    A pass over all users is faster than finding the user of each member.
    """
    found: set[int] = set()
    for at in range(0, len(users), SLICE):
        found |= {
            each.id
            for each in users[at : at + SLICE]
            if text in fold(each.username) or (each.global_name and text in fold(each.global_name))
        }
        await asyncio.sleep(0)
    return found


def _named(text: str, also: set[int]) -> Filter:
    """Return the filter for members with `text` in their nickname, and for those in `also`."""
    return lambda some: [
        each for each in some if each.user_id in also or (each.nick and text in fold(each.nick))
    ]


async def inactive_for(here: InGuild, days: int) -> Filter:
    """Return the filter for members who neither joined nor used the server in the last `days`.

    Whole days count, so these members have been away for at least this long.
    """
    world = here.world
    since_day = today(world) - days
    # Read first: these users leave the set once their visits are saved, which can happen below.
    unsaved = set(world.activity.visitors)
    saved = await world.directory.visitors(here.guild.id, since_day)
    since_ms = since_day * DAY_MS
    return lambda some: [
        each
        for each in some
        if each.joined_at_ms < since_ms
        and each.user_id not in saved
        and each.user_id not in unsaved
        and not is_visiting(world, each.user_id)
    ]


def _opposite(keep: Filter) -> Filter:
    def others(some: Sequence[Member]) -> list[Member]:
        fitting = {each.user_id for each in keep(some)}
        return [each for each in some if each.user_id not in fitting]

    return others


async def last_active(here: InGuild, user_ids: Sequence[int]) -> dict[int, str]:
    """Return the date on which each of these members last used the server, if it is known."""
    world = here.world
    present = {each: today(world) for each in user_ids if is_visiting(world, each)}
    days = await world.directory.visits(user_ids) | present
    return {user_id: date_of(day) for user_id, day in days.items()}


async def matching(
    here: InGuild, filters: Sequence[Filter], *, backwards: bool = False
) -> AsyncIterator[list[Member]]:
    """Yield the members who fit all filters, in parts. Other work runs between two parts."""
    # A copy, because members can join and leave meanwhile.
    held = here.snapshot.members.values()
    members = list(reversed(held) if backwards else held)
    for at in range(0, len(members), SLICE):
        some = members[at : at + SLICE]
        for keep in filters:
            some = keep(some)
        yield some
        await asyncio.sleep(0)


async def roster(
    here: InGuild, filters: Sequence[Filter], query: PageQuery, signals: Signals, text: str = ""
) -> RosterObject:
    """Return one page of the members who fit all filters. `text` is the folded search."""
    page, total = await _first(here, filters, query)
    more, page = len(page) > query.limit, page[: query.limit]
    ids = [each.user_id for each in page]
    active = await last_active(here, ids)
    formerly: dict[int, str] = {}
    if text:
        at_present = await _users_named([here.home.user(each) for each in ids], text)
        named = {each.user_id for each in _named(text, at_present)(page)}
        others = set(ids) - named
        formerly = await here.world.directory.former_names_like(here.guild.id, others, text)
    entries = [
        RosterEntry(
            member=member_object(each, here.home.user(each.user_id)),
            last_active=active.get(each.user_id),
            signals=signals.of(each.user_id, each),
            former_name=formerly.get(each.user_id),
        )
        for each in page
    ]
    following = "-".join(map(str, _place(page[-1]))) if more else None
    return RosterObject(members=entries, total=total, next=following)


async def _first(
    here: InGuild, filters: Sequence[Filter], query: PageQuery
) -> tuple[list[Member], int]:
    """Return the members of a page and the one after them, and the number of all who fit."""
    newest = query.order == "newest"
    after = None if query.after is None else tuple(map(int, query.after.split("-")))
    page: list[Member] = []
    total = 0
    # Members are roughly in the order of joining, so the first parts decide most of the page.
    async for part in matching(here, filters, backwards=newest):
        total += len(part)
        some = part
        if len(page) > query.limit:
            edge_ms = page[-1].joined_at_ms
            if newest:
                some = [each for each in some if each.joined_at_ms >= edge_ms]
            else:
                some = [each for each in some if each.joined_at_ms <= edge_ms]
        if after is not None:
            some = [m for m in some if (_place(m) < after if newest else _place(m) > after)]
        page = sorted(page + some, key=_place, reverse=newest)[: query.limit + 1]
    return page, total
