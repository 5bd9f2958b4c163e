"""Counts a user's unread mentions, by their notification settings."""

from collections.abc import Iterable

from hearth.actions.users.settings import DM_GUILD_ID
from hearth.core.guilds.models import Snapshot
from hearth.core.users.settings import NotificationSettings, UserState
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.runtime import Runtime


async def load_user_state(runtime: Runtime, user_id: int) -> UserState:
    """Return a user's settings and read states, including those not saved yet."""
    if runtime.read_states.has_unwritten(user_id):
        await runtime.read_states.flush()
    return await runtime.metadata.user_state(user_id)


async def count_mentions(
    runtime: Runtime,
    user_id: int,
    user_state: UserState,
    aggregates: Iterable[Aggregate],
    dm_ids: Iterable[int],
) -> dict[int, int]:
    """Return the stored unread mentions by channel, by the rules of `build_read_states`."""
    now = runtime.wall_ms()
    settings = {setting.guild_id: setting for setting in user_state.notification_settings}
    dm_settings = settings.get(DM_GUILD_ID)
    muted = _muted_channel_ids(dm_settings, now)
    targets = {user_id}
    if dm_settings is None or not dm_settings.is_muted_at(now):
        targets |= {*dm_ids} - muted
    for aggregate in aggregates:
        snapshot = aggregate.snapshot
        member = None if snapshot is None else snapshot.members.get(user_id)
        if snapshot is None or member is None:
            continue
        guild_settings = settings.get(aggregate.id)
        if guild_settings is None:
            targets.update((aggregate.id, *member.roles))
        elif not guild_settings.is_muted_at(now):
            if not guild_settings.suppress_everyone:
                targets.add(aggregate.id)
            if not guild_settings.suppress_roles:
                targets.update(member.roles)
            muted |= _with_children(snapshot, _muted_channel_ids(guild_settings, now))
    return await runtime.metadata.mention_counts(user_id, targets, muted)


def _muted_channel_ids(settings: NotificationSettings | None, now: int) -> set[int]:
    if settings is None:
        return set()
    return {override.channel_id for override in settings.overrides if override.is_muted_at(now)}


def _with_children(snapshot: Snapshot, muted: set[int]) -> set[int]:
    """Return the channels, the channels in these categories, and the threads of all of them."""
    if not muted:
        return muted
    channels = snapshot.channels
    channel_ids = set(muted)
    for channel in (*channels.values(), *(thread.channel for thread in snapshot.threads.values())):
        parent = channels.get(channel.parent_id or 0)
        if parent is not None and not muted.isdisjoint((parent.id, parent.parent_id)):
            channel_ids.add(channel.id)
    return channel_ids
