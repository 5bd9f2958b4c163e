"""Reads the settings that a user's clients share."""

from collections.abc import Collection

import msgspec

from hearth.core.users.settings import JSON_SETTINGS, UserSettingsPatch
from hearth.runtime.runtime import Runtime


async def load_user_settings(runtime: Runtime, user_id: int) -> UserSettingsPatch:
    """Return the settings that a user has changed."""
    return decode_user_settings(await runtime.metadata.setting(user_id, JSON_SETTINGS))


def decode_user_settings(data: bytes | None) -> UserSettingsPatch:
    """Return the settings in a stored value, if there is one."""
    return msgspec.json.decode(data or b"{}", type=UserSettingsPatch)


async def load_settings_of_users(
    runtime: Runtime, user_ids: Collection[int]
) -> dict[int, UserSettingsPatch]:
    """Like `load_user_settings`, in one query. Users who have changed nothing are omitted."""
    rows = await runtime.metadata.settings_of_users(user_ids, JSON_SETTINGS) if user_ids else []
    return {row.user_id: decode_user_settings(row.data) for row in rows}
