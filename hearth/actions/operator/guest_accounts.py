"""Ends guests' visits, and deletes their accounts."""

from contextlib import suppress

from hearth.actions.operator.account_deletion import delete_account
from hearth.actions.users.guests.knocks import KNOCK_TTL_S, announce_knocks, require_open_link
from hearth.actions.users.guests.removal import remove_guest
from hearth.core.errors import ApiError
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.operations import SYSTEM, operation
from hearth.core.permissions import allows_guests
from hearth.core.voice.guests import GuestVisit, host_sessions
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope

GUEST_GRACE_S = 120.0
"""How long a guest can be outside the call, or in it without a host."""

POLL_INTERVAL_S = 5.0
"""How often a leader checks its guests and knocks, as long as it has any."""


# On a crash: a job repeats the step.
async def end_guest_visits(runtime: Runtime) -> float | None:
    """End the knocks and visits that are due. Return when to look again, if any exist."""
    await _expire_knocks(runtime)
    visits = await runtime.metadata.list_guest_visits()
    visits = [visit for visit in visits if runtime.jobs.covers(visit.guild_id)]
    # A leader that is new to a guest gives them, and their hosts, time to reconnect.
    seen_at, now = runtime.voice.guests_seen_at, runtime.clock.now()
    runtime.voice.guests_seen_at = {v.user_id: seen_at.get(v.user_id, now) for v in visits}
    for visit in visits:
        with suppress(ApiError):  # The guild has moved, or the disk is full.
            await _end_if_due(runtime, visit)
    return POLL_INTERVAL_S if visits or runtime.voice.knocks else None


async def _find_closed_links(runtime: Runtime) -> set[str]:
    """Return the links that visitors have knocked with, and that no longer work."""
    closed = {each.code for knocks in runtime.voice.knocks.values() for each in knocks.values()}
    for code in [*closed]:
        with suppress(ApiError):
            await require_open_link(runtime, code)
            closed.remove(code)
    return closed


async def _expire_knocks(runtime: Runtime) -> None:
    """Drop the knocks that were abandoned, or that nobody can admit anymore."""
    closed_links = await _find_closed_links(runtime)
    deadline = runtime.clock.now() - KNOCK_TTL_S
    for guild_id, knocks in [*runtime.voice.knocks.items()]:
        expired = [
            knocks.pop(each.id)
            for each in [*knocks.values()]
            if each.seen_at < deadline or (each.state == "waiting" and each.code in closed_links)
        ]
        if not knocks:
            del runtime.voice.knocks[guild_id]
        if aggregate := runtime.jobs.covers(guild_id) and runtime.aggregates.get(guild_id):
            for channel_id in {each.channel_id for each in expired if each.state == "waiting"}:
                announce_knocks(runtime, aggregate, channel_id)


async def _end_if_due(runtime: Runtime, visit: GuestVisit) -> None:
    params = {"guild_id": visit.guild_id, "user_id": visit.user_id}
    snapshot = (await runtime.load_aggregate(visit.guild_id)).snapshot
    if snapshot is not None and (guest := snapshot.members.get(visit.user_id)):
        if _may_stay(runtime, snapshot, guest):
            return
        await dispatch(runtime, remove_guest, SYSTEM, params)
    await dispatch(runtime, erase_guest, SYSTEM, params)


def _may_stay(runtime: Runtime, snapshot: Snapshot, guest: Member) -> bool:
    channel = snapshot.channels.get(guest.guest_channel_id or 0)
    if not runtime.settings.guest_links or channel is None or not allows_guests(snapshot, channel):
        return False
    seen_at, now = runtime.voice.guests_seen_at, runtime.clock.now()
    if guest.user_id in snapshot.voice_states and host_sessions(snapshot, channel.id):
        seen_at[guest.user_id] = now
    return now - seen_at[guest.user_id] < GUEST_GRACE_S


@operation(lock="call")
async def erase_guest(scope: SystemUserScope) -> None:
    """Delete a former guest's account. One that is banned stays until the ban is lifted."""
    metadata, user_id = scope.runtime.metadata, scope.aggregate.id
    visit = await metadata.get_guest_visit(user_id)
    # The guest may have become a member, or their admission may not be in the snapshot yet.
    if visit is None or await metadata.user_guild_ids(user_id):
        return
    if not await metadata.bans_for_users(visit.guild_id, [user_id]):
        await delete_account(scope, keep_one=False, by_operator=False)
