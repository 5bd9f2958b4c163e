"""Settings of a person's clients and notifications.

The server itself reads few of them. (discord-userdoccers, "User settings", "User settings proto"
and "Guild settings".)
"""

import base64
import binascii
from collections.abc import Collection, Mapping
from typing import Any

import msgspec
from msgspec import UNSET
from msgspec.structs import asdict, replace

from hearth.actions.people.users import my_user
from hearth.core.commits import Noun
from hearth.core.errors import UNKNOWN_GUILD, Refused, invalid_form
from hearth.core.events.base import Event
from hearth.core.events.social import (
    UserGuildSettingsUpdate,
    UserSettingsProtoUpdate,
    UserSettingsUpdate,
)
from hearth.core.events.users import UserUpdate
from hearth.core.ids import MAX_ID
from hearth.core.languages.choose import locale_in
from hearth.core.limits import Rate
from hearth.core.models.settings import (
    DEFAULTS,
    LEGACY,
    MOST_OVERRIDES,
    PROTO_BYTES,
    ChannelOverride,
    FriendSources,
    MuteConfigPut,
    NotificationSettings,
    NotificationSettingsBulk,
    NotificationSettingsObject,
    NotificationSettingsPatch,
    Personal,
    ProtoObject,
    ProtoPatch,
    Setting,
    Spoken,
    UserSettingsPatch,
    notification_settings_object,
)
from hearth.core.operations import operation
from hearth.world.scopes import AsPerson, OfUser, Scope
from hearth.world.user_settings import kept_settings
from hearth.world.world import World

PRIVATE = 0
"""Stands for private channels in place of a guild's ID."""

Wrong = tuple[tuple[str | int, ...], str, str]


# Settings in JSON


async def friend_sources(world: World, user_id: int) -> FriendSources:
    """Return who can send friend requests to a person."""
    kept = (await kept_settings(world, user_id)).friend_source_flags
    return kept or msgspec.convert(DEFAULTS["friend_source_flags"], FriendSources)


def shown_settings(kept: UserSettingsPatch) -> dict[str, Any]:
    """Return all settings, with IDs as strings. `kept` has the changed ones."""
    return DEFAULTS | _shown(kept)


def _shown(kept: UserSettingsPatch) -> dict[str, Any]:
    shown: dict[str, Any] = msgspec.to_builtins(kept)
    for name in ("restricted_guilds", "guild_positions", "guild_checklists"):
        if name in shown:
            shown[name] = [str(each) for each in shown[name]]
    for folder in shown.get("guild_folders", ()):
        folder["guild_ids"] = [str(each) for each in folder["guild_ids"]]
    if shown.get("custom_status"):
        emoji_id = shown["custom_status"]["emoji_id"]
        shown["custom_status"]["emoji_id"] = None if emoji_id is None else str(emoji_id)
    return shown


@operation("GET", "/users/@me/settings", anywhere=True)
async def get_user_settings(here: AsPerson) -> dict[str, Any]:
    """Return the settings that the caller's clients share."""
    return shown_settings(await kept_settings(here.world, here.who.user_id))


@operation("PATCH", "/users/@me/settings", rate=Rate(30, per=60), commits=True)
async def update_user_settings(here: AsPerson, body: UserSettingsPatch) -> dict[str, Any]:
    """Change settings that the caller's clients share.

    Settings that Discord does not document are ignored.
    """
    me = here.who.user_id
    return shown_settings(await _keep(here, me, await kept_settings(here.world, me), body))


async def _keep(
    here: Scope, user_id: int, before: UserSettingsPatch, body: UserSettingsPatch
) -> UserSettingsPatch:
    """Save changes of a person's settings; return all that the person has changed."""
    changes = {name: value for name, value in _fields(body).items() if value is not UNSET}
    after = replace(before, **changes)
    if after != before:
        told = UserSettingsUpdate(user_id, _shown(body))
        setting = Setting(user_id=user_id, kind=LEGACY, data=msgspec.json.encode(after))
        await here.world.commit(here.home, [], [], [told], [setting])
    if after.locale != before.locale:
        here.tell([UserUpdate(user_id, await my_user(here.world, user_id))])
    return after


@operation(name="restrict_guild", commits=True)
async def restrict_guild(here: OfUser, guild_id: int) -> None:
    """Turn off direct messages from a guild that a person has just joined."""
    user_id = int(here.params["user_id"])
    before = await kept_settings(here.world, user_id)
    wanted = {*(before.restricted_guilds or ()), guild_id}
    # Former guilds are dropped, so that the list stays within its limit.
    restricted = [id for id in await here.world.directory.guilds_of(user_id) if id in wanted]
    await _keep(here, user_id, before, UserSettingsPatch(restricted_guilds=restricted))


@operation(name="learn_locale", commits=True)
async def learn_locale(here: OfUser, body: Spoken) -> None:
    """Keep the language of a person's client, unless their settings have one."""
    await keep_spoken(here, int(here.params["user_id"]), body.language)


async def keep_spoken(here: Scope, user_id: int, language: str) -> None:
    """Keep the language of a person's client, unless their settings have one.

    `language` is the header Accept-Language. The caller must hold the lock of the user's home.
    """
    locale, kept = locale_in(language), await kept_settings(here.world, user_id)
    if locale and kept.locale is UNSET:
        await _keep(here, user_id, kept, UserSettingsPatch(locale=locale))


def _fields(body: UserSettingsPatch) -> dict[str, Any]:
    return {name: getattr(body, name) for name in body.__struct_fields__}


# Settings that only clients read


def _kind(text: str) -> int:
    """Return the type of protocol buffer: 1 preloaded, 2 frecency, 3 test settings."""
    if text not in ("1", "2", "3"):
        message = "Value must be one of {1, 2, 3}."
        raise invalid_form((("settings_type",), "BASE_TYPE_CHOICES", message))
    return int(text)


@operation("GET", "/users/@me/settings-proto/{settings_type}")
async def get_proto_settings(here: AsPerson, settings_type: str) -> ProtoObject:
    """Return settings that clients store as protocol buffers, by type."""
    data = await here.world.directory.setting(here.who.user_id, _kind(settings_type))
    return ProtoObject(settings=base64.b64encode(data or b"").decode())


@operation(
    "PATCH", "/users/@me/settings-proto/{settings_type}", rate=Rate(30, per=60), commits=True
)
async def update_proto_settings(
    here: AsPerson, settings_type: str, body: ProtoPatch
) -> ProtoObject:
    """Replace settings of one type that clients store as protocol buffers."""
    world, me = here.world, here.who.user_id
    kind = _kind(settings_type)
    try:
        data = base64.b64decode(body.settings, validate=True)
    except (binascii.Error, ValueError):
        raise invalid_form((("settings",), "INVALID_BASE64", "Not base64")) from None
    if len(data) > PROTO_BYTES:
        message = f"Must be {PROTO_BYTES} or fewer bytes."
        raise invalid_form((("settings",), "BASE_TYPE_MAX_LENGTH", message))
    text = base64.b64encode(data).decode()
    if data != await world.directory.setting(me, kind):
        setting = Setting(user_id=me, kind=kind, data=data)
        told = UserSettingsProtoUpdate(me, kind, text)
        await world.commit(here.home, [], [], [told], [setting])
    return ProtoObject(settings=text)


# Notifications


@operation(
    "PATCH",
    "/users/@me/guilds/{guild_id}/settings",
    rate=Rate(30, per=60),
    commits=True,
)
async def update_notification_settings(
    here: AsPerson, guild_id: str, body: NotificationSettingsPatch
) -> NotificationSettingsObject:
    """Change the notifications of a guild, or with `@me` those of private channels."""
    (changed,) = await _change(here, {guild_id: body}, nested=False)
    return changed


@operation("PATCH", "/users/@me/guilds/settings", rate=Rate(30, per=60), commits=True)
async def update_all_notification_settings(
    here: AsPerson, body: NotificationSettingsBulk
) -> list[NotificationSettingsObject]:
    """Change the notifications of several guilds."""
    return await _change(here, body.guilds, nested=True)


async def _change(
    here: AsPerson, patches: Mapping[str, NotificationSettingsPatch], *, nested: bool
) -> list[NotificationSettingsObject]:
    world, me = here.world, here.who.user_id
    mine = set(await world.directory.guilds_of(me))
    kept = {each.guild_id: each for each in await world.directory.notification_settings(me)}
    now = world.wall_ms()
    beside: list[Noun] = []
    tell: list[Event] = []
    shown: list[NotificationSettingsObject] = []
    for name, patch in patches.items():
        path = ("guilds", name) if nested else ()
        guild_id = PRIVATE if name in ("@me", "null", "0") else _id(name, path or ("guild_id",))
        if guild_id and guild_id not in mine:
            raise Refused(UNKNOWN_GUILD)
        before = kept.get(guild_id) or NotificationSettings(user_id=me, guild_id=guild_id)
        after = _patched(before, patch, path)
        if after != before:
            after = replace(after, version=max(now, before.version + 1))
            beside.append(after)
            tell.append(UserGuildSettingsUpdate(me, notification_settings_object(after, now)))
        shown.append(notification_settings_object(after, now))
    if beside:
        await world.commit(here.home, [], [], tell, beside)
    return shown


def _id(text: str, path: tuple[str | int, ...]) -> int:
    if not (text.isascii() and text.isdigit()) or int(text) > MAX_ID:
        message = f'Value "{text[:20]}" is not snowflake.'
        raise invalid_form((path, "NUMBER_TYPE_COERCE", message))
    return int(text)


def _patched(
    before: NotificationSettings, patch: NotificationSettingsPatch, path: tuple[str | int, ...]
) -> NotificationSettings:
    changes = _changes(asdict(patch))
    overrides = {each.channel_id: each for each in before.overrides}
    for name, each in (patch.channel_overrides or {}).items():
        channel_id = _id(name, (*path, "channel_overrides", name))
        old = overrides.get(channel_id) or ChannelOverride(channel_id=channel_id)
        after = replace(old, **_changes(asdict(each)))
        if after == ChannelOverride(channel_id=channel_id):
            overrides.pop(channel_id, None)
        else:
            overrides[channel_id] = after
    if len(overrides) > MOST_OVERRIDES:
        message = f"Must be {MOST_OVERRIDES} or fewer in length."
        raise invalid_form(((*path, "channel_overrides"), "BASE_TYPE_MAX_LENGTH", message))
    return replace(before, **changes, overrides=tuple(overrides.values()))


def _changes(patch: dict[str, Any]) -> dict[str, Any]:
    """Return the fields that a patch changes. A mute without an end lasts forever."""
    asked = patch.pop("mute_config", UNSET)
    patch.pop("channel_overrides", None)
    changes = {name: value for name, value in patch.items() if value is not UNSET}
    changes = {name: value for name, value in changes.items() if value is not None}
    if isinstance(asked, MuteConfigPut):
        changes["mute_until_ms"] = asked.end_ms
        changes["mute_window_s"] = asked.selected_time_window
    elif asked is None or changes.get("muted") is False:
        changes["mute_until_ms"] = changes["mute_window_s"] = None
    return changes


def settings_in(personal: Personal) -> dict[str, Any]:
    """Return all shared settings of a person."""
    for each in personal.settings:
        if each.kind == LEGACY:
            return shown_settings(msgspec.json.decode(each.data, type=UserSettingsPatch))
    return DEFAULTS


def shown_notification_settings(
    world: World, personal: Personal, guild_ids: Collection[int]
) -> list[NotificationSettingsObject]:
    """Return the notification settings of these guilds and of private channels."""
    now = world.wall_ms()
    return [
        notification_settings_object(each, now)
        for each in personal.notification_settings
        if each.guild_id == PRIVATE or each.guild_id in guild_ids
    ]
