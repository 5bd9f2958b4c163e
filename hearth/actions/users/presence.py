"""Operations on presence, and the end of temporary memberships.

The gateway publishes its sessions without an operation (`net/gateway/presence`).
"""

import asyncio
from contextlib import suppress
from functools import partial
from typing import Any

from msgspec import json

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.errors import ApiError
from hearth.core.guilds.events import GuildMemberRemove
from hearth.core.operations import SYSTEM, operation
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.rate_limits import Rate
from hearth.core.users.events import (
    friend_presence,
)
from hearth.core.users.presence import (
    MAX_PRESENCE_BATCH,
    ActivityBatch,
    Presence,
    PresencePut,
    SessionPresence,
)
from hearth.runtime.dispatch import dispatch
from hearth.runtime.follow_ups import follow_up
from hearth.runtime.outbox import RETRY_DELAY_S, Step
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import (
    GuildScope,
    HumanScope,
    SystemScope,
    SystemUserScope,
    UserScope,
)
from hearth.util.batches import Batcher


@operation(op=3, rate=Rate(120, per=60))
async def update_presence(scope: UserScope, body: PresencePut) -> None:
    """Set the presence of one of the caller's sessions."""
    if not body.afk:
        scope.runtime.activity.record(scope.caller.user_id)
    user_id, presence = scope.caller.user_id, scope.runtime.presence
    session_id, client = str(scope.params["session_id"]), str(scope.params["client"])
    presence.report(SessionPresence(user_id, session_id, client, body))
    with suppress(DatabaseUnavailableError):
        for guild_id in await scope.runtime.metadata.user_guild_ids(user_id):
            presence.set_member(user_id, guild_id, is_member=True)


@operation()
async def find_presence(scope: SystemUserScope) -> Presence | None:
    """Return a user's presence as others see it."""
    user_id = int(scope.params["user_id"])
    return (await scope.runtime.presence.fetch([user_id])).get(user_id)


@operation("GET", "/users/@me/presences", rate=Rate(20, per=10), extension=True)
async def list_contact_presences(scope: HumanScope) -> list[dict[str, Any]]:
    """Return the presences of friends, and of users with whom a DM is open on both sides."""
    user_ids = await scope.runtime.metadata.presence_watchers(scope.caller.user_id)
    presences = await scope.runtime.presence.fetch(user_ids)
    online = [friend_presence(id, each) for id, each in presences.items()]
    # Activities are raw JSON, which a call between processes cannot carry.
    return json.decode(json.encode(online))


@operation()
async def record_activity(scope: SystemUserScope, body: ActivityBatch) -> None:
    """Record that users have just done something in another process of the cluster."""
    scope.runtime.activity.active_at |= dict.fromkeys(body.user_ids, scope.runtime.clock.now())


@operation()
async def find_activity(scope: SystemUserScope, body: ActivityBatch) -> dict[int, float]:
    """Return how many seconds ago users last did something."""
    now, active_at = scope.runtime.clock.now(), scope.runtime.activity.active_at
    return {user_id: now - active_at[user_id] for user_id in body.user_ids if user_id in active_at}


@operation()
async def is_connected(scope: SystemUserScope) -> bool:
    """Return whether a user may have a session, or has had one in the last few minutes."""
    return scope.runtime.presence.may_be_connected(int(scope.params["user_id"]))


def watch_departures(runtime: Runtime) -> None:
    """Let a user's leader end their temporary memberships once they have stayed away."""
    batches = Batcher[int](runtime.tasks, "presences", MAX_PRESENCE_BATCH, sequential=True)
    handler = partial(_end_temporary_stays, runtime)
    runtime.presence.on_user_gone = lambda user_id: batches.add(user_id, handler)


async def _end_temporary_stays(runtime: Runtime, user_ids: list[int]) -> None:
    """Wait out a full disk or an outage. A successor runs `remove_temporary_members` instead."""
    while user_ids:
        with suppress(ApiError, DatabaseUnavailableError):
            for member in await runtime.metadata.temporary_memberships(user_ids):
                await _request_removal(runtime, member.guild_id, member.user_id)
            return
        await asyncio.sleep(RETRY_DELAY_S)
        user_ids = [id for id in user_ids if runtime.partitions.leads(id)]


async def _request_removal(runtime: Runtime, guild_id: int, user_id: int) -> None:
    """End a temporary stay through the outbox, because it takes two leaders."""
    scope = SystemScope(runtime, runtime.null_aggregate, SYSTEM, {})
    step = Step("end_temporary_stay", {"guild_id": guild_id, "user_id": user_id})
    async with follow_up(scope, step) as entries:
        await runtime.write(entries)


async def remove_temporary_members(runtime: Runtime, partitions: PartitionFilter = None) -> None:
    """Remove temporary members who did not return after a restart."""
    for member in await runtime.metadata.temporary_members(partitions):
        await _request_removal(runtime, member.guild_id, member.user_id)


@operation(lock="call")
async def end_temporary_stay(scope: GuildScope) -> None:
    """Remove a temporary member who has stayed away for the grace period.

    Members with a role stay, and so do the owner and members who have returned meanwhile.
    """
    member = scope.snapshot.members.get(int(scope.params["user_id"]))
    if member is None or not member.temporary or member.roles:
        return
    if member.user_id == scope.guild.owner_id:
        return
    params: dict[str, int | str] = {"user_id": member.user_id}
    if await dispatch(scope.runtime, is_connected, SYSTEM, params):
        return
    await scope.commit(delete=[member], events=[GuildMemberRemove(member)])
