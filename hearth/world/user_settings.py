"""Reads the settings that a person's clients share."""

import msgspec

from hearth.core.models.settings import LEGACY, UserSettingsPatch
from hearth.world.world import World


async def kept_settings(world: World, user_id: int) -> UserSettingsPatch:
    """Return the settings that a person has changed."""
    data = await world.directory.setting(user_id, LEGACY)
    return msgspec.json.decode(data or b"{}", type=UserSettingsPatch)
