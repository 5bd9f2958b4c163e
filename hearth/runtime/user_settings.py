"""Reads the settings that a user's clients share."""

import msgspec

from hearth.core.users.settings import JSON_SETTINGS, UserSettingsPatch
from hearth.runtime.runtime import Runtime


async def load_user_settings(runtime: Runtime, user_id: int) -> UserSettingsPatch:
    """Return the settings that a user has changed."""
    data = await runtime.metadata.setting(user_id, JSON_SETTINGS)
    return msgspec.json.decode(data or b"{}", type=UserSettingsPatch)
