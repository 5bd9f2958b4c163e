"""Settings of a user's clients and notifications.

The server itself reads few of them. (discord-userdoccers, "User settings", "User settings proto"
and "Guild settings".)
"""

import base64
import binascii
from collections.abc import Collection, Mapping, Sequence
from typing import Any

import msgspec
from msgspec import UNSET
from msgspec.structs import asdict, replace

from hearth.actions.users.users import render_own_user
from hearth.core.commits import Entity
from hearth.core.errors import UNKNOWN_GUILD, ApiError, invalid_form
from hearth.core.events.base import Event
from hearth.core.i18n.negotiation import negotiate_locale
from hearth.core.ids import MAX_ID
from hearth.core.operations import operation
from hearth.core.outbox import OutboxEntry
from hearth.core.rate_limits import Rate
from hearth.core.users.events import (
    UserGuildSettingsUpdate,
    UserSettingsProtoUpdate,
    UserSettingsUpdate,
    UserUpdate,
)
from hearth.core.users.settings import (
    DEFAULT_USER_SETTINGS,
    JSON_SETTINGS,
    MAX_FAVORITE_CHANNELS,
    MAX_OVERRIDES,
    MAX_PROTO_BYTES,
    ChannelOverride,
    ClientLanguage,
    FriendSources,
    MuteConfigPut,
    NotificationSettings,
    NotificationSettingsBulk,
    NotificationSettingsObject,
    NotificationSettingsPatch,
    ProtoObject,
    ProtoPatch,
    UserSetting,
    UserSettingsPatch,
    UserState,
    notification_settings_object,
)
from hearth.runtime.follow_ups import unfinished_entries
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope, Scope, SystemUserScope
from hearth.runtime.user_settings import load_user_settings

DM_GUILD_ID = 0
"""The guild ID under which DM notification settings are stored."""


# Settings in JSON


async def friend_sources(runtime: Runtime, user_id: int) -> FriendSources:
    """Return who can send friend requests to a user."""
    stored = (await load_user_settings(runtime, user_id)).friend_source_flags
    return stored or msgspec.convert(DEFAULT_USER_SETTINGS["friend_source_flags"], FriendSources)


def render_settings(stored: UserSettingsPatch) -> dict[str, Any]:
    """Merge stored settings into the defaults, with IDs as strings."""
    return DEFAULT_USER_SETTINGS | _serialize_settings(stored)


def _serialize_settings(stored: UserSettingsPatch) -> dict[str, Any]:
    rendered: dict[str, Any] = msgspec.to_builtins(stored)
    for name in ("restricted_guilds", "guild_positions", "guild_checklists", "favorite_channels"):
        if name in rendered:
            rendered[name] = [str(id) for id in rendered[name]]
    if rendered.get("last_channel_id") is not None:
        rendered["last_channel_id"] = str(rendered["last_channel_id"])
    for folder in rendered.get("guild_folders", ()):
        folder["guild_ids"] = [str(guild_id) for guild_id in folder["guild_ids"]]
    if rendered.get("custom_status"):
        emoji_id = rendered["custom_status"]["emoji_id"]
        rendered["custom_status"]["emoji_id"] = None if emoji_id is None else str(emoji_id)
    return rendered


@operation("GET", "/users/@me/settings", runs_on="any_worker", extension=True)
async def get_user_settings(scope: HumanScope) -> dict[str, Any]:
    """Return the settings that the caller's clients share."""
    return render_settings(await load_user_settings(scope.runtime, scope.caller.user_id))


@operation("PATCH", "/users/@me/settings", rate=Rate(30, per=60), lock="call", extension=True)
async def update_user_settings(scope: HumanScope, body: UserSettingsPatch) -> dict[str, Any]:
    """Update settings that the caller's clients share.

    Settings that Discord does not document are ignored.
    """
    caller_id = scope.caller.user_id
    return render_settings(
        await _save_settings(
            scope, caller_id, await load_user_settings(scope.runtime, caller_id), body
        )
    )


async def _save_settings(
    scope: Scope,
    user_id: int,
    before: UserSettingsPatch,
    body: UserSettingsPatch,
    finished: Sequence[OutboxEntry] = (),
) -> UserSettingsPatch:
    """Apply a settings patch, and return all non-default settings."""
    if body.locale is not UNSET:
        body = replace(body, locale_confirmed=True)
    changes = {name: value for name, value in _fields(body).items() if value is not UNSET}
    after = replace(before, **changes)
    if after != before:
        events: list[Event] = [UserSettingsUpdate(user_id, _serialize_settings(body))]
        if after.locale != before.locale:
            me = await render_own_user(scope.runtime, user_id)
            events.append(UserUpdate(user_id, replace(me, locale=after.locale or me.locale)))
        setting = UserSetting(user_id=user_id, kind=JSON_SETTINGS, data=msgspec.json.encode(after))
        await scope.runtime.commit(
            scope.aggregate, delete=finished, events=events, store_only=[setting]
        )
    return after


@operation(
    "PUT",
    "/users/@me/favorite-channels/{channel_id}",
    rate=Rate(30, per=60),
    lock="call",
    extension=True,
)
async def add_favorite_channel(scope: HumanScope, channel_id: int) -> None:
    """Add a channel or DM to the setting `favorite_channels`, and keep the others.

    The ID isn't checked, so the response says nothing about the channel.
    """
    caller_id = scope.caller.user_id
    before = await load_user_settings(scope.runtime, caller_id)
    favorites = before.favorite_channels or []
    if channel_id in favorites:
        return
    if len(favorites) >= MAX_FAVORITE_CHANNELS:
        message = f"Must be {MAX_FAVORITE_CHANNELS} or fewer in length."
        raise invalid_form((("favorite_channels",), "BASE_TYPE_MAX_LENGTH", message))
    patch = UserSettingsPatch(favorite_channels=[*favorites, channel_id])
    await _save_settings(scope, caller_id, before, patch)


@operation(
    "DELETE",
    "/users/@me/favorite-channels/{channel_id}",
    rate=Rate(30, per=60),
    lock="call",
    extension=True,
)
async def delete_favorite_channel(scope: HumanScope, channel_id: int) -> None:
    """Remove a channel or DM from the setting `favorite_channels`, and keep the others."""
    caller_id = scope.caller.user_id
    before = await load_user_settings(scope.runtime, caller_id)
    favorites = before.favorite_channels or []
    if channel_id in favorites:
        patch = UserSettingsPatch(favorite_channels=[id for id in favorites if id != channel_id])
        await _save_settings(scope, caller_id, before, patch)


@operation(lock="call")
async def restrict_guild(scope: SystemUserScope, guild_id: int) -> None:
    """Turn off direct messages from a guild that a user has just joined."""
    if (finished := await unfinished_entries(scope)) is None:
        return  # The user may have turned them on again.
    user_id = int(scope.params["user_id"])
    before = await load_user_settings(scope.runtime, user_id)
    requested = {*(before.restricted_guilds or ()), guild_id}
    # Former guilds are dropped, so that the list stays within its limit.
    restricted = [
        id for id in await scope.runtime.metadata.user_guild_ids(user_id) if id in requested
    ]
    await _save_settings(
        scope, user_id, before, UserSettingsPatch(restricted_guilds=restricted), finished
    )


@operation(lock="call")
async def learn_locale(scope: SystemUserScope, body: ClientLanguage) -> None:
    """Save the client's language as the user's locale, unless one is set."""
    await adopt_client_locale(scope, int(scope.params["user_id"]), body.language)


async def adopt_client_locale(scope: Scope, user_id: int, language: str) -> None:
    """Set the user's locale from an Accept-Language header, unless one is set.

    The caller must hold the user's lock.
    """
    locale, stored = negotiate_locale(language), await load_user_settings(scope.runtime, user_id)
    if locale and stored.locale is UNSET:
        await _save_settings(scope, user_id, stored, UserSettingsPatch(locale=locale))


def _fields(body: UserSettingsPatch) -> dict[str, Any]:
    return {name: getattr(body, name) for name in body.__struct_fields__}


# Settings that only clients read


def _parse_proto_type(text: str) -> int:
    """Return the type of protocol buffer: 1 preloaded, 2 frecency, 3 test settings."""
    if text not in ("1", "2", "3"):
        message = "Value must be one of {1, 2, 3}."
        raise invalid_form((("settings_type",), "BASE_TYPE_CHOICES", message))
    return int(text)


@operation("GET", "/users/@me/settings-proto/{settings_type}", extension=True)
async def get_proto_settings(scope: HumanScope, settings_type: str) -> ProtoObject:
    """Return settings that clients store as protocol buffers, by type."""
    data = await scope.runtime.metadata.setting(
        scope.caller.user_id, _parse_proto_type(settings_type)
    )
    return ProtoObject(settings=base64.b64encode(data or b"").decode())


@operation(
    "PATCH",
    "/users/@me/settings-proto/{settings_type}",
    rate=Rate(30, per=60),
    lock="call",
    extension=True,
)
async def update_proto_settings(
    scope: HumanScope, settings_type: str, body: ProtoPatch
) -> ProtoObject:
    """Replace settings of one type that clients store as protocol buffers."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    kind = _parse_proto_type(settings_type)
    try:
        data = base64.b64decode(body.settings, validate=True)
    except (binascii.Error, ValueError):
        raise invalid_form((("settings",), "INVALID_BASE64", "Not base64")) from None
    if len(data) > MAX_PROTO_BYTES:
        message = f"Must be {MAX_PROTO_BYTES} or fewer bytes."
        raise invalid_form((("settings",), "BASE_TYPE_MAX_LENGTH", message))
    text = base64.b64encode(data).decode()
    if data != await runtime.metadata.setting(caller_id, kind):
        setting = UserSetting(user_id=caller_id, kind=kind, data=data)
        event = UserSettingsProtoUpdate(caller_id, kind, text)
        await runtime.commit(scope.aggregate, events=[event], store_only=[setting])
    return ProtoObject(settings=text)


# Notifications


@operation(
    "PATCH",
    "/users/@me/guilds/{guild_id}/settings",
    rate=Rate(30, per=60),
    lock="call",
    extension=True,
)
async def update_notification_settings(
    scope: HumanScope, guild_id: str, body: NotificationSettingsPatch
) -> NotificationSettingsObject:
    """Update the notification settings for a guild, or for DMs with `@me`."""
    (changed,) = await _update_notifications(scope, {guild_id: body}, nested=False)
    return changed


@operation(
    "PATCH", "/users/@me/guilds/settings", rate=Rate(30, per=60), lock="call", extension=True
)
async def update_all_notification_settings(
    scope: HumanScope, body: NotificationSettingsBulk
) -> list[NotificationSettingsObject]:
    """Update the notification settings for several guilds."""
    return await _update_notifications(scope, body.guilds, nested=True)


async def _update_notifications(
    scope: HumanScope, patches: Mapping[str, NotificationSettingsPatch], *, nested: bool
) -> list[NotificationSettingsObject]:
    runtime, caller_id = scope.runtime, scope.caller.user_id
    guild_ids = set(await runtime.metadata.user_guild_ids(caller_id))
    stored = {row.guild_id: row for row in await runtime.metadata.notification_settings(caller_id)}
    now = runtime.wall_ms()
    store_only: list[Entity] = []
    events: list[Event] = []
    rendered: list[NotificationSettingsObject] = []
    for name, patch in patches.items():
        path = ("guilds", name) if nested else ()
        guild_id = (
            DM_GUILD_ID if name in ("@me", "null", "0") else _parse_id(name, path or ("guild_id",))
        )
        if guild_id and guild_id not in guild_ids:
            raise ApiError(UNKNOWN_GUILD)
        before = stored.get(guild_id) or NotificationSettings(user_id=caller_id, guild_id=guild_id)
        after = _apply_patch(before, patch, path)
        if after != before:
            after = replace(after, version=max(now, before.version + 1))
            store_only.append(after)
            events.append(
                UserGuildSettingsUpdate(caller_id, notification_settings_object(after, now))
            )
        rendered.append(notification_settings_object(after, now))
    if store_only:
        await runtime.commit(scope.aggregate, events=events, store_only=store_only)
    return rendered


def _parse_id(text: str, path: tuple[str | int, ...]) -> int:
    if not (text.isascii() and text.isdigit()) or int(text) > MAX_ID:
        message = f'Value "{text[:20]}" is not snowflake.'
        raise invalid_form((path, "NUMBER_TYPE_COERCE", message))
    return int(text)


def _apply_patch(
    before: NotificationSettings, patch: NotificationSettingsPatch, path: tuple[str | int, ...]
) -> NotificationSettings:
    changes = _changed_fields(asdict(patch))
    overrides = {override.channel_id: override for override in before.overrides}
    for name, override in (patch.channel_overrides or {}).items():
        channel_id = _parse_id(name, (*path, "channel_overrides", name))
        old = overrides.get(channel_id) or ChannelOverride(channel_id=channel_id)
        after = replace(old, **_changed_fields(asdict(override)))
        if after == ChannelOverride(channel_id=channel_id):
            overrides.pop(channel_id, None)
        else:
            overrides[channel_id] = after
    if len(overrides) > MAX_OVERRIDES:
        message = f"Must be {MAX_OVERRIDES} or fewer in length."
        raise invalid_form(((*path, "channel_overrides"), "BASE_TYPE_MAX_LENGTH", message))
    return replace(before, **changes, overrides=tuple(overrides.values()))


def _changed_fields(patch: dict[str, Any]) -> dict[str, Any]:
    """Return the fields that a patch changes. A mute without an end lasts forever."""
    mute_config = patch.pop("mute_config", UNSET)
    patch.pop("channel_overrides", None)
    changes = {name: value for name, value in patch.items() if value is not UNSET}
    changes = {name: value for name, value in changes.items() if value is not None}
    if isinstance(mute_config, MuteConfigPut):
        changes["mute_until_ms"] = mute_config.end_ms
        changes["mute_window_s"] = mute_config.selected_time_window
    elif mute_config is None or changes.get("muted") is False:
        changes["mute_until_ms"] = changes["mute_window_s"] = None
    return changes


def settings_from_state(user_state: UserState) -> dict[str, Any]:
    """Return all shared settings of a user."""
    for setting in user_state.settings:
        if setting.kind == JSON_SETTINGS:
            return render_settings(msgspec.json.decode(setting.data, type=UserSettingsPatch))
    return DEFAULT_USER_SETTINGS


def render_notification_settings(
    runtime: Runtime, user_state: UserState, guild_ids: Collection[int]
) -> list[NotificationSettingsObject]:
    """Return the notification settings of these guilds and of DMs."""
    now = runtime.wall_ms()
    return [
        notification_settings_object(setting, now)
        for setting in user_state.notification_settings
        if setting.guild_id == DM_GUILD_ID or setting.guild_id in guild_ids
    ]
