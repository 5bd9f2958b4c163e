"""Merges session presences and fans them out to guilds and friends.

A change applies to the user's aggregate immediately. It then goes through a single queue, so all
guilds see changes in the same order. In a cluster, gossip does this (`runtime/presence`).

On one machine, batches take no user locks, which would let one slow account block the rest and
could deadlock. Publishing only the latest state could hide a real change behind a silent one after
a restart. Friends don't get superseded changes, which may predate the friendship.
"""

import asyncio
import logging
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from sys import intern
from typing import Any

from msgspec import Struct, json
from msgspec.structs import replace

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.events import GuildMemberRemove
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.rate_limits import Rate
from hearth.core.users.events import (
    FriendPresence,
    PresenceUpdate,
    SessionsReplace,
    friend_presence,
)
from hearth.core.users.presence import (
    NO_ACTIVITIES,
    ActivityBatch,
    ClientPresence,
    Presence,
    PresenceChange,
    PresencePut,
    SessionPresence,
    SessionPresences,
    merge_presences,
    session_object,
)
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import (
    GuildScope,
    HumanScope,
    Scope,
    SystemScope,
    SystemUserScope,
    UserScope,
)

logger = logging.getLogger(__name__)

MAX_CONCURRENT_LOADS = 8
"""Limits guild loads for presence updates, which would delay loads for messages."""

_DEFAULT_PRESENCE = PresencePut()


@operation(name="update_presence", op=3, rate=Rate(120, per=60))
async def update_presence(scope: UserScope, body: PresencePut) -> None:
    """Set the presence of one of the caller's sessions."""
    if not body.afk:
        scope.runtime.activity.record(scope.caller.user_id)
    # A new leader does not know whether others have seen this session.
    was_seen = "unseen" not in scope.params
    await _update_sessions(
        scope.runtime,
        [replace(_session_from_params(scope, scope.caller.user_id, body), was_seen=was_seen)],
    )


@operation(name="set_session_presence")
async def set_session_presence(scope: SystemUserScope, body: PresencePut | None) -> None:
    """Set a starting or ending session's presence, without a rate limit.

    `quiet` suppresses events, for a presence that is restored after a restart.
    """
    await _update_sessions(
        scope.runtime, [_session_from_params(scope, int(scope.params["user_id"]), body)]
    )


@operation(name="set_session_presences")
async def set_session_presences(scope: SystemScope, body: SessionPresences) -> None:
    """Set the presences of several sessions that begin or end, in the given order."""
    await _update_sessions(scope.runtime, body.sessions)


@operation(name="show_presence")
async def show_presence(scope: SystemUserScope) -> None:
    """Show a user's presence to a guild that the user has just joined."""
    if scope.runtime.presence.is_gossiped:
        return
    user_id, guild_id = int(scope.params["user_id"]), int(scope.params["guild_id"])
    presence = merge_presences(user_id, scope.aggregate.presences)
    await _enqueue(scope.runtime, [PresenceChange(user_id, presence, only_in=guild_id)])


def _session_from_params(scope: Scope, user_id: int, put: PresencePut | None) -> SessionPresence:
    params = scope.params
    return SessionPresence(
        user_id, str(params["session_id"]), str(params["client"]), put, "quiet" in params
    )


async def _update_sessions(runtime: Runtime, sessions: Iterable[SessionPresence]) -> None:
    if runtime.presence.is_gossiped:
        for session in sessions:
            runtime.presence.report(session)
        return
    changes = [_apply_session(runtime, session) for session in sessions]
    await _enqueue(runtime, [change for change in changes if change is not None])


def _apply_session(runtime: Runtime, session: SessionPresence) -> PresenceChange | None:
    """Update the presence of one session; return what that means for others, if anything."""
    user_id, put = session.user_id, session.put
    aggregate = runtime.user_aggregate(user_id)
    aggregate.used_at = runtime.clock.now()
    runtime.activity.visitors.add(user_id)
    before = merge_presences(user_id, aggregate.presences)
    others = tuple(
        [presence for presence in aggregate.presences if presence.session_id != session.session_id]
    )
    # Most sessions have identical values. Interning them saves 130 bytes each.
    client, put = intern(session.client), _DEFAULT_PRESENCE if put == _DEFAULT_PRESENCE else put
    own = () if put is None else (ClientPresence(session.session_id, client, put),)
    is_unknown = len(others) == len(aggregate.presences)
    aggregate.presences = (*others, *own)
    if others:  # A user's only session knows its own presence.
        rendered = [session_object(presence) for presence in aggregate.presences]
        runtime.publish(aggregate, events=[SessionsReplace(user_id, rendered)])
    after, disconnected = merge_presences(user_id, aggregate.presences), not aggregate.presences
    was_seen = session.was_seen and is_unknown and after is None and not aggregate.went_offline
    has_changed = after != before or was_seen
    if not has_changed and not disconnected:
        return None
    quiet = session.quiet
    # Any presence that a previous leader published has now been retracted.
    aggregate.went_offline |= has_changed and not quiet and after is None
    return PresenceChange(user_id, after, quiet, disconnected, has_changed and not quiet, was_seen)


async def _enqueue(runtime: Runtime, changes: Sequence[PresenceChange]) -> None:
    """Queue changes in order, and wait until the loaded guilds have them."""
    fan_out = partial(_fan_out, runtime)
    if tasks := {runtime.presence_fanout.queue.add(change, fan_out) for change in changes}:
        await asyncio.wait(tasks)


async def _fan_out(runtime: Runtime, changes: list[PresenceChange]) -> None:
    """Publish changes to friends and guilds, with one commit per guild."""
    audiences = await _load_audiences(
        runtime, {change.user_id for change in changes if not change.only_in}
    )
    by_guild: dict[int, list[PresenceChange]] = {}
    for change in changes:
        for guild_id in (change.only_in,) if change.only_in else audiences[change.user_id][0]:
            by_guild.setdefault(guild_id, []).append(change)
        if change.for_friends and (friends := audiences[change.user_id][1]):
            aggregate = runtime.user_aggregate(change.user_id)
            # An outdated presence can be older than a friendship. The next change follows anyway.
            if change.presence == merge_presences(change.user_id, aggregate.presences):
                events = [
                    FriendPresence(friend, change.user_id, change.presence) for friend in friends
                ]
                runtime.publish(aggregate, events=events)
    waiting = runtime.presence_fanout.waiting
    for guild_id, guild_changes in by_guild.items():
        is_new = guild_id not in waiting
        waiting.setdefault(guild_id, []).extend(guild_changes)
        if guild_id in runtime.aggregates:
            await _announce(runtime, guild_id)
        # Do not block the queue: connecting sessions read no commands until it drains.
        elif is_new:
            runtime.presence_fanout.loads.add(guild_id, partial(_load_and_announce, runtime))


async def _load_and_announce(runtime: Runtime, guild_ids: list[int]) -> None:
    for start in range(0, len(guild_ids), MAX_CONCURRENT_LOADS):
        await asyncio.gather(
            *(
                _announce(runtime, guild_id)
                for guild_id in guild_ids[start : start + MAX_CONCURRENT_LOADS]
            )
        )


async def _announce(runtime: Runtime, guild_id: int) -> None:
    """Apply a guild's pending changes. A failure does not affect other guilds."""
    announce = OPERATIONS["announce_presence"]
    try:
        try:
            await runtime.load_aggregate(guild_id)
        finally:
            changes = runtime.presence_fanout.waiting.pop(guild_id, [])
        await dispatch(runtime, announce, SYSTEM, {"guild_id": guild_id}, PresenceBatch(changes))
    except ApiError:
        pass  # The guild was deleted, or the database is unavailable.
    except Exception:
        logger.exception("presences not published guild=%d", guild_id)


async def _load_audiences(
    runtime: Runtime, user_ids: set[int]
) -> Mapping[int, tuple[list[int], list[int]]]:
    """Return the guilds and the users that see the presence of each user."""
    try:
        return await runtime.metadata.presence_audiences(user_ids)
    except DatabaseUnavailableError:
        # Guilds that are not in memory have no presences.
        aggregates = runtime.aggregates.values()
        guilds = {h.id: h.snapshot.members for h in aggregates if h.snapshot and h.snapshot.guild}
        return {
            user_id: ([key for key, members in guilds.items() if user_id in members], [])
            for user_id in user_ids
        }


class PresenceBatch(Struct):
    """Presence changes for one guild, in order."""

    changes: list[PresenceChange]


@operation(name="announce_presence")
async def announce_presence(scope: GuildScope, body: PresenceBatch) -> None:
    """Store presences in the guild's snapshot, and publish them."""
    members, presences = scope.snapshot.members, scope.snapshot.presences
    ids = (change.user_id for change in body.changes)
    stored = {
        user_id: presences[user_id].for_user(user_id) for user_id in ids if user_id in presences
    }
    newest: dict[int, Presence | None] = {}
    previous: dict[int, Presence] = {}
    events: list[Event] = []
    for change in body.changes:
        user_id, member = change.user_id, members.get(change.user_id)
        if member is None:
            continue
        if change.gone and member.temporary:
            params = {"guild_id": scope.guild.id, "user_id": user_id}
            leave = dispatch(scope.runtime, OPERATIONS["end_temporary_stay"], SYSTEM, params)
            scope.runtime.tasks.start(leave, name="end-temporary-stay")
        old = newest.get(user_id, stored.get(user_id))
        if old is None and change.was_seen:
            old = Presence(user_id=user_id, status="online", activities=NO_ACTIVITIES, clients={})
        if change.presence != old:
            newest[user_id] = change.presence
            if old is not None:
                previous[user_id] = old
            if not change.quiet:
                events.append(PresenceUpdate(user_id, change.presence))
    # Replicas drop the events for a presence that they already have: see `Runtime.receive`.
    save = [
        change for i, change in newest.items() if change is not None and change != stored.get(i)
    ]
    delete = [change for i, change in previous.items() if newest[i] is None]
    if events or save or delete:
        scope.publish(events, save=save, delete=delete)


@operation(name="find_presence")
async def find_presence(scope: SystemUserScope) -> Presence | None:
    """Return a user's presence as others see it."""
    return scope.runtime.presence.get(int(scope.params["user_id"]))


async def get_presence(runtime: Runtime, user_id: int) -> Presence | None:
    """Return a user's presence. Outside a cluster, a worker has to ask the leader."""
    if runtime.is_leader or runtime.presence.is_gossiped:
        return runtime.presence.get(user_id)
    operation = OPERATIONS["find_presence"]
    return (await dispatch(runtime, operation, SYSTEM, {"user_id": user_id})).value


async def get_presences(runtime: Runtime, user_ids: Sequence[int]) -> dict[int, Presence | None]:
    """Return presences by user ID. RPCs to another process are batched."""
    if runtime.is_leader or runtime.presence.is_gossiped or len(user_ids) < 2:
        return {user_id: await get_presence(runtime, user_id) for user_id in user_ids}
    presences = await asyncio.gather(*(get_presence(runtime, user_id) for user_id in user_ids))
    return dict(zip(user_ids, presences, strict=True))


@operation("GET", "/users/@me/presences", rate=Rate(20, per=10))
async def list_contact_presences(scope: HumanScope) -> list[dict[str, Any]]:
    """Return the presences of friends, and of users with whom a DM is open on both sides."""
    user_ids = await scope.runtime.metadata.presence_watchers(scope.caller.user_id)
    presences = await get_presences(scope.runtime, user_ids)
    online = [friend_presence(id, each) for id, each in presences.items() if each is not None]
    # Activities are raw JSON, which a call between processes cannot carry.
    return json.decode(json.encode(online))


@operation(name="record_activity")
async def record_activity(scope: SystemUserScope, body: ActivityBatch) -> None:
    """Record that users have just done something in another process of the cluster."""
    scope.runtime.activity.active_at |= dict.fromkeys(body.user_ids, scope.runtime.clock.now())


@operation(name="find_activity")
async def find_activity(scope: SystemUserScope, body: ActivityBatch) -> dict[int, float]:
    """Return how many seconds ago users last did something."""
    now, active_at = scope.runtime.clock.now(), scope.runtime.activity.active_at
    return {user_id: now - active_at[user_id] for user_id in body.user_ids if user_id in active_at}


@operation(name="is_connected")
async def is_connected(scope: SystemUserScope) -> bool:
    """Return whether a user may have a session, with or without a connection."""
    return scope.runtime.presence.may_be_connected(int(scope.params["user_id"]))


def on_user_gone(runtime: Runtime, user_id: int) -> None:
    """In a cluster, let a user's leader end their temporary memberships with the last session."""
    runtime.presence_fanout.departures.add(user_id, partial(_end_temporary_stays, runtime))


async def _end_temporary_stays(runtime: Runtime, user_ids: list[int]) -> None:
    with suppress(DatabaseUnavailableError):
        for member in await runtime.metadata.temporary_memberships(user_ids):
            params = {"guild_id": member.guild_id, "user_id": member.user_id}
            with suppress(ApiError):  # The guild may be deleted, or the disk full.
                await dispatch(runtime, OPERATIONS["end_temporary_stay"], SYSTEM, params)


async def remove_temporary_members(runtime: Runtime, partitions: PartitionFilter = None) -> None:
    """Remove temporary members who did not return after a restart."""
    for member in await runtime.metadata.temporary_members(partitions):
        params: dict[str, int | str] = {"guild_id": member.guild_id, "user_id": member.user_id}
        with suppress(ApiError):  # The guild may be deleted, or the disk full.
            await dispatch(runtime, OPERATIONS["end_temporary_stay"], SYSTEM, params)


@operation(name="end_temporary_stay", commits=True)
async def end_temporary_stay(scope: GuildScope) -> None:
    """Remove a temporary member whose last session has ended.

    Members with a role stay, and so do the owner and members who have returned meanwhile.
    """
    member = scope.snapshot.members.get(int(scope.params["user_id"]))
    if member is None or not member.temporary or member.roles:
        return
    if member.user_id == scope.guild.owner_id:
        return
    params: dict[str, int | str] = {"user_id": member.user_id}
    if (await dispatch(scope.runtime, OPERATIONS["is_connected"], SYSTEM, params)).value:
        return
    await scope.commit(delete=[member], events=[GuildMemberRemove(member)])
