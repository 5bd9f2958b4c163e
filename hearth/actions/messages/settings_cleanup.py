"""Deletes the notification settings of channels that were deleted."""

import time

from msgspec.structs import replace

from hearth.actions.messages.consumers.journal import throttle_since
from hearth.core.commits import Entity
from hearth.core.events.base import Event
from hearth.core.operations import SYSTEM, operation
from hearth.core.users.events import UserGuildSettingsUpdate
from hearth.core.users.settings import notification_settings_object
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope

BATCH_SIZE = 200


# On a crash: a job repeats the step.
def start_settings_cleanup(runtime: Runtime, channel_id: int | None) -> None:
    """Delete the settings of a deleted channel, or of all deleted ones, in the background.

    `delete_orphaned_settings` continues after a crash.
    """
    runtime.tasks.start(
        delete_orphaned_settings(runtime, channel_id), name=f"settings-{channel_id}"
    )


# On a crash: a job repeats the step.
async def delete_orphaned_settings(runtime: Runtime, channel_id: int | None = None) -> None:
    """Delete the settings of this channel, or of all channels, if the channel no longer exists."""
    user_id, guild_id = 0, -1
    while rows := await runtime.metadata.settings_with_overrides(
        user_id, guild_id, channel_id, BATCH_SIZE
    ):
        started_at = time.monotonic()
        user_id, guild_id = rows[-1].user_id, rows[-1].guild_id
        channel_ids = {override.channel_id for row in rows for override in row.overrides}
        existing = await runtime.metadata.existing_channels(channel_ids)
        deleted = channel_ids - existing
        for id in {r.user_id for r in rows if any(o.channel_id in deleted for o in r.overrides)}:
            await dispatch(runtime, forget_channel_settings, SYSTEM, {"user_id": id})
            await runtime.load.wait_for_idle()
        await throttle_since(started_at)


@operation(lock="call")
async def forget_channel_settings(scope: SystemUserScope) -> None:
    """Delete a user's notification settings of channels that no longer exist."""
    runtime, user_id = scope.runtime, int(scope.params["user_id"])
    now_ms = runtime.wall_ms()
    rows = await runtime.metadata.notification_settings(user_id)
    channel_ids = {override.channel_id for row in rows for override in row.overrides}
    existing = await runtime.metadata.existing_channels(channel_ids)
    save: list[Entity] = []
    events: list[Event] = []
    for row in rows:
        remaining = tuple(override for override in row.overrides if override.channel_id in existing)
        if remaining != row.overrides:
            after = replace(row, overrides=remaining, version=max(now_ms, row.version + 1))
            save.append(after)
            settings = notification_settings_object(after, now_ms)
            events.append(UserGuildSettingsUpdate(user_id, settings))
    if save:
        await runtime.commit(scope.aggregate, events=events, store_only=save)
