"""Presences: how those of a user's sessions are merged, and reach guilds and friends.

A change takes effect in the user's home at once. Then it waits in one queue, which keeps the order
of changes the same in all guilds (decision 0124).
"""

import asyncio
import logging
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from sys import intern

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.errors import Refused
from hearth.core.events.base import Event
from hearth.core.events.guilds import GuildMemberRemove
from hearth.core.events.presence import PresenceUpdate
from hearth.core.events.social import FriendPresence, SessionsReplace
from hearth.core.limits import Rate
from hearth.core.models.presence import (
    NO_ACTIVITIES,
    Presence,
    PresenceChange,
    PresencePut,
    SessionPresence,
    SessionPresences,
    Shown,
    merge,
    session_object,
)
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.failures import Unavailable
from hearth.world.gate import call
from hearth.world.scopes import AsServer, InGuild, OfUser, Scope, SignedIn
from hearth.world.world import World

logger = logging.getLogger(__name__)

LOADS = 8
"""Maximum guilds that load at once for their presences. Guilds with messages wait behind them."""

_PLAIN = PresencePut()


@operation(name="update_presence", op=3, rate=Rate(120, per=60))
async def update_presence(here: SignedIn, body: PresencePut) -> None:
    """Set the presence of one of the caller's sessions."""
    if not body.afk:
        here.world.activity.note(here.who.user_id)
    # A new owner does not know yet whether others have seen the session.
    was_seen = "unseen" not in here.params
    await _set(here.world, [replace(_of_call(here, here.who.user_id, body), was_seen=was_seen)])


@operation(name="set_session_presence")
async def set_session_presence(here: OfUser, body: PresencePut | None) -> None:
    """Set the presence of a session that begins or ends, without a rate limit.

    With the parameter `quiet`, nobody is told: the presence is the same as before a restart.
    """
    await _set(here.world, [_of_call(here, int(here.params["user_id"]), body)])


@operation(name="set_session_presences")
async def set_session_presences(here: AsServer, body: SessionPresences) -> None:
    """Set the presences of several sessions that begin or end, in the given order."""
    await _set(here.world, body.sessions)


@operation(name="show_presence")
async def show_presence(here: OfUser) -> None:
    """Show a user's presence to a guild that the user has just joined."""
    user_id, guild_id = int(here.params["user_id"]), int(here.params["guild_id"])
    presence = merge(user_id, here.home.presences)
    await _queue(here.world, [PresenceChange(user_id, presence, only_in=guild_id)])


def _of_call(here: Scope, user_id: int, put: PresencePut | None) -> SessionPresence:
    at = here.params
    return SessionPresence(user_id, str(at["session_id"]), str(at["client"]), put, "quiet" in at)


async def _set(world: World, sessions: Iterable[SessionPresence]) -> None:
    changes = [_merged(world, each) for each in sessions]
    await _queue(world, [each for each in changes if each is not None])


def _merged(world: World, session: SessionPresence) -> PresenceChange | None:
    """Change the presence of one session; return what that means for others, if anything."""
    user_id, put = session.user_id, session.put
    home = world.user_home(user_id)
    home.touched = world.clock.now()
    world.activity.visitors.add(user_id)
    before = merge(user_id, home.presences)
    others = tuple([each for each in home.presences if each.session_id != session.session_id])
    # Most sessions have equal parts. Sharing them saves 130 bytes for each.
    client, put = intern(session.client), _PLAIN if put == _PLAIN else put
    own = () if put is None else (Shown(session.session_id, client, put),)
    is_unknown = len(others) == len(home.presences)
    home.presences = (*others, *own)
    if others:  # A user's only session knows its own presence.
        shown = [session_object(each) for each in home.presences]
        world.publish(home, tell=[SessionsReplace(user_id, shown)])
    after, gone = merge(user_id, home.presences), not home.presences
    was_seen = session.was_seen and is_unknown and after is None and not home.went_offline
    is_news = after != before or was_seen
    if not is_news and not gone:
        return None
    quiet = session.quiet
    # From now on, others know nothing from a former owner that another session must take back.
    home.went_offline |= is_news and not quiet and after is None
    return PresenceChange(user_id, after, quiet, gone, is_news and not quiet, was_seen)


async def _queue(world: World, changes: Sequence[PresenceChange]) -> None:
    """Let the changes follow all earlier ones, and wait until guilds in memory have them."""
    spread = partial(_spread, world)
    if tasks := {world.spreading.queue.add(each, spread) for each in changes}:
        await asyncio.wait(tasks)


async def _spread(world: World, changes: list[PresenceChange]) -> None:
    """Show changes to the guilds of their users, in one commit for each guild, and to friends."""
    audiences = await _audiences(world, {each.user_id for each in changes if not each.only_in})
    by_guild: dict[int, list[PresenceChange]] = {}
    for each in changes:
        for guild_id in (each.only_in,) if each.only_in else audiences[each.user_id][0]:
            by_guild.setdefault(guild_id, []).append(each)
        if each.for_friends and (friends := audiences[each.user_id][1]):
            home = world.user_home(each.user_id)
            # An outdated presence can be older than a friendship. The next change follows anyway.
            if each.presence == merge(each.user_id, home.presences):
                told = [FriendPresence(friend, each.user_id, each.presence) for friend in friends]
                world.publish(home, tell=told)
    waiting = world.spreading.waiting
    for guild_id, its in by_guild.items():
        is_new = guild_id not in waiting
        waiting.setdefault(guild_id, []).extend(its)
        if guild_id in world.homes:
            await _announce(world, guild_id)
        elif is_new:  # The queue must not wait: log-ins read no commands meanwhile.
            world.spreading.loads.add(guild_id, partial(_load, world))


async def _load(world: World, guild_ids: list[int]) -> None:
    for start in range(0, len(guild_ids), LOADS):
        await asyncio.gather(*(_announce(world, each) for each in guild_ids[start : start + LOADS]))


async def _announce(world: World, guild_id: int) -> None:
    """Give a guild the changes that wait for it. A failure does not concern other guilds."""
    announce = OPERATIONS["announce_presence"]
    try:
        try:
            await world.home(guild_id)
        finally:
            changes = world.spreading.waiting.pop(guild_id, [])
        await call(world, announce, SYSTEM, {"guild_id": guild_id}, Announced(changes))
    except Refused:
        pass  # The guild was deleted, or the database is away.
    except Exception:
        logger.exception("presences not shown guild=%d", guild_id)


async def _audiences(world: World, user_ids: set[int]) -> Mapping[int, tuple[list[int], list[int]]]:
    """Return the guilds and the users that see the presence of each user."""
    try:
        return await world.directory.audiences(user_ids)
    except Unavailable:
        # Guilds that are not in memory have no presences.
        homes = world.homes.values()
        guilds = {h.key: h.snapshot.members for h in homes if h.snapshot and h.snapshot.guild}
        return {
            user_id: ([key for key, members in guilds.items() if user_id in members], [])
            for user_id in user_ids
        }


class Announced(Struct):
    """Changes on their way to one guild, in order."""

    changes: list[PresenceChange]


@operation(name="announce_presence")
async def announce_presence(here: InGuild, body: Announced) -> None:
    """Store presences of members in the guild's snapshot, and tell its sessions."""
    members, shown = here.snapshot.members, here.snapshot.presences
    ids = (each.user_id for each in body.changes)
    stored = {user_id: shown[user_id].of(user_id) for user_id in ids if user_id in shown}
    newest: dict[int, Presence | None] = {}
    former: dict[int, Presence] = {}
    tell: list[Event] = []
    for each in body.changes:
        user_id, member = each.user_id, members.get(each.user_id)
        if member is None:
            continue
        if each.gone and member.temporary:
            params = {"guild_id": here.guild.id, "user_id": user_id}
            leave = call(here.world, OPERATIONS["end_temporary_stay"], SYSTEM, params)
            here.world.tasks.start(leave, name="end-temporary-stay")
        old = newest.get(user_id, stored.get(user_id))
        if old is None and each.was_seen:
            old = Presence(user_id=user_id, status="online", activities=NO_ACTIVITIES, clients={})
        if each.presence != old:
            newest[user_id] = each.presence
            if old is not None:
                former[user_id] = old
            if not each.quiet:
                tell.append(PresenceUpdate(user_id, each.presence))
    # Copies drop the events of a saved presence that they have already: see `World.receive`.
    save = [each for i, each in newest.items() if each is not None and each != stored.get(i)]
    delete = [each for i, each in former.items() if newest[i] is None]
    if tell or save or delete:
        here.tell(tell, save=save, delete=delete)


@operation(name="find_presence")
async def find_presence(here: OfUser) -> Presence | None:
    """Return a user's presence as others see it."""
    return merge(int(here.params["user_id"]), here.home.presences)


async def presence_of(world: World, user_id: int) -> Presence | None:
    """Return a user's presence, from the process that has the user's home."""
    if world.placement.link(user_id) is None:
        home = world.homes.get(user_id)
        return None if home is None else merge(user_id, home.presences)
    operation = OPERATIONS["find_presence"]
    return (await call(world, operation, SYSTEM, {"user_id": user_id})).value


async def presences_of(world: World, user_ids: Sequence[int]) -> dict[int, Presence | None]:
    """Return `presence_of` by user. Questions to another process travel together."""
    if world.alone or len(user_ids) < 2:
        return {each: await presence_of(world, each) for each in user_ids}
    found = await asyncio.gather(*(presence_of(world, each) for each in user_ids))
    return dict(zip(user_ids, found, strict=True))


@operation(name="is_connected")
async def is_connected(here: OfUser) -> bool:
    """Return whether a user has a session, with or without a connection."""
    return bool(here.home.presences)


async def end_stays(world: World) -> None:
    """Remove temporary members who did not return after a restart."""
    for member in await world.directory.passing_members():
        at: dict[str, int | str] = {"guild_id": member.guild_id, "user_id": member.user_id}
        with suppress(Refused):  # The guild may be deleted, or the disk full.
            await call(world, OPERATIONS["end_temporary_stay"], SYSTEM, at)


@operation(name="end_temporary_stay", commits=True)
async def end_temporary_stay(here: InGuild) -> None:
    """Remove a temporary member whose last session has ended.

    Members with a role stay, and so do the owner and members who have returned meanwhile.
    """
    member = here.snapshot.members.get(int(here.params["user_id"]))
    if member is None or not member.temporary or member.roles:
        return
    if member.user_id == here.guild.owner_id:
        return
    at: dict[str, int | str] = {"user_id": member.user_id}
    if (await call(here.world, OPERATIONS["is_connected"], SYSTEM, at)).value:
        return
    await here.commit(delete=[member], tell=[GuildMemberRemove(member)])
