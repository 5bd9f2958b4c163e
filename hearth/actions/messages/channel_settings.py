"""Deletes the notification settings of channels that were deleted."""

import time

from msgspec.structs import replace

from hearth.actions.messages.consumers.follow import rest
from hearth.core.commits import Noun
from hearth.core.events.base import Event
from hearth.core.events.social import UserGuildSettingsUpdate
from hearth.core.models.settings import notification_settings_object
from hearth.core.operations import OPERATIONS, SYSTEM, operation
from hearth.world.gate import call
from hearth.world.scopes import OfUser
from hearth.world.world import World

PORTION = 200
"""Settings that are read at once."""


def forget_settings(world: World, channel_id: int | None) -> None:
    """Delete the settings of a deleted channel, or of all deleted ones, in the background.

    `forget_all_settings` continues after a crash.
    """
    world.tasks.start(forget_all_settings(world, channel_id), name=f"settings-{channel_id}")


async def forget_all_settings(world: World, channel_id: int | None = None) -> None:
    """Delete the settings of this channel, or of all channels, if the channel no longer exists."""
    user_id, guild_id = 0, -1
    while rows := await world.directory.overridden(user_id, guild_id, channel_id, PORTION):
        began = time.monotonic()
        user_id, guild_id = rows[-1].user_id, rows[-1].guild_id
        named = {each.channel_id for row in rows for each in row.overrides}
        there = await world.directory.existing_channels(named)
        gone = named - there
        for id in {r.user_id for r in rows if any(o.channel_id in gone for o in r.overrides)}:
            await call(world, OPERATIONS["forget_channel_settings"], SYSTEM, {"user_id": id})
            await world.calls.let_pass()
        await rest(began)


@operation(name="forget_channel_settings", commits=True)
async def forget_channel_settings(here: OfUser) -> None:
    """Delete a person's notification settings of channels that no longer exist."""
    world, user_id = here.world, int(here.params["user_id"])
    now_ms = world.wall_ms()
    rows = await world.directory.notification_settings(user_id)
    named = {each.channel_id for row in rows for each in row.overrides}
    there = await world.directory.existing_channels(named)
    save: list[Noun] = []
    tell: list[Event] = []
    for row in rows:
        left = tuple(each for each in row.overrides if each.channel_id in there)
        if left != row.overrides:
            after = replace(row, overrides=left, version=max(now_ms, row.version + 1))
            save.append(after)
            settings = notification_settings_object(after, now_ms)
            tell.append(UserGuildSettingsUpdate(user_id, settings))
    if save:
        await world.commit(here.home, [], [], tell, save)
