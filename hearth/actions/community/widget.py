"""The public widget, which shows a guild's name and online members on other sites."""

import secrets
from itertools import chain, islice

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.guilds import VOICE_CHANNEL_TYPES
from hearth.actions.guilds.invites import CODE_ALPHABET, CODE_LENGTH, INVITABLE_TYPES
from hearth.core.community.widget import (
    WidgetChannelObject,
    WidgetMemberObject,
    WidgetObject,
    WidgetPatch,
    WidgetQuery,
    WidgetSettingsObject,
)
from hearth.core.community.widget_avatars import widget_avatar_path
from hearth.core.errors import (
    STORAGE_FULL,
    UNKNOWN_GUILD,
    WIDGET_DISABLED,
    ApiError,
    invalid_form,
    missing_permissions,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import GuildUpdate, InviteCreate, InviteDelete
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.public_access import is_open_to_everyone
from hearth.core.i18n.english import ENGLISH
from hearth.core.i18n.negotiation import get_translations
from hearth.core.messages.files.image_processor import InvalidImageError, WidgetBanner
from hearth.core.operations import PngImage, operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope, Params, PublicScope

MAX_WIDGET_MEMBERS = 100
"""Maximum members in a widget."""


@operation("GET", "/guilds/{guild_id}/widget", needs=P.MANAGE_GUILD)
async def get_guild_widget_settings(scope: GuildScope) -> WidgetSettingsObject:
    """Return the settings of a guild's widget."""
    return _render_settings(scope.guild)


@operation("PATCH", "/guilds/{guild_id}/widget", needs=P.MANAGE_GUILD, lock="call")
async def update_guild_widget_settings(
    scope: GuildScope, body: WidgetPatch
) -> WidgetSettingsObject:
    """Enable or disable the widget, and set its invite channel.

    The invite belongs to the caller. Disabling the widget or changing the channel revokes it.
    """
    before = scope.guild
    enabled = before.widget_enabled if body.enabled is None else body.enabled
    channel_id = before.widget_channel_id if body.channel_id is UNSET else body.channel_id
    if channel_id is not None and channel_id != before.widget_channel_id:
        _require_invitable_channel(scope, channel_id)
    old = new = await _load_widget_invite(scope.runtime, before)
    if not enabled or channel_id is None:
        new = None
    elif old is None or old.channel_id != channel_id:
        new = new_permanent_invite(scope, _require_invitable_channel(scope, channel_id))
    after = replace(
        before, widget_enabled=enabled, widget_channel_id=channel_id, widget_code=new and new.code
    )
    if after != before:
        created, revoked = ([invite] if invite and old != new else [] for invite in (new, old))
        events: list[Event] = [
            *map(InviteDelete, revoked),
            *map(InviteCreate, created),
            GuildUpdate(),
        ]
        old_settings, new_settings = _render_settings(before), _render_settings(after)
        changed = [
            FieldChange("widget_enabled", old_settings.enabled, new_settings.enabled),
            FieldChange("widget_channel_id", old_settings.channel_id, new_settings.channel_id),
        ]
        audit = (
            [AuditDraft(AuditAction.GUILD_UPDATE, before.id, changed)]
            if old_settings != new_settings
            else []
        )
        await scope.commit(
            save=[after], store_only=created, delete=revoked, audit=audit, events=events
        )
    return _render_settings(after)


async def _path_guild_id(runtime: Runtime, params: Params, body: None) -> int:
    return int(params["guild_id"])


@operation("GET", "/guilds/{guild_id}/widget.json", runs_on=_path_guild_id)
async def get_guild_widget(scope: PublicScope, guild_id: int) -> WidgetObject:
    """Return the open voice channels of a guild, and up to 100 members who are online."""
    runtime = scope.runtime
    snapshot = await _require_widget_guild(runtime, guild_id)
    invite = await _load_widget_invite(runtime, snapshot.required_guild)
    channels = {
        item.id: WidgetChannelObject(id=str(item.id), name=item.name, position=item.position)
        for item in snapshot.channels.values()
        if item.type in VOICE_CHANNEL_TYPES and is_open_to_everyone(snapshot, item.id, P.CONNECT)
    }
    # Users in these channels come first, so that the limit does not empty the channels.
    in_voice = {i: item for i, item in snapshot.voice_states.items() if item.channel_id in channels}
    user_ids = chain(in_voice, (i for i in snapshot.presences if i not in in_voice))
    guild_members = snapshot.members
    online = (
        i
        for i in user_ids
        if i in snapshot.presences and i in guild_members and not guild_members[i].holds
    )
    members: list[WidgetMemberObject] = []
    for number, user_id in enumerate(islice(online, MAX_WIDGET_MEMBERS)):
        member, user = snapshot.members[user_id], runtime.user(user_id)
        avatar_path = widget_avatar_path(runtime.settings.key, guild_id, user)
        rendered = WidgetMemberObject(
            id=str(number),
            username=member.nick or user.global_name or user.username,
            status=snapshot.presences[user_id].status,
            avatar_url=runtime.settings.origin + avatar_path,
        )
        if (state := in_voice.get(user_id)) is not None:
            rendered.channel_id, rendered.suppress = str(state.channel_id), state.suppress
            rendered.deaf, rendered.mute = member.deaf, member.mute
            rendered.self_deaf, rendered.self_mute = state.self_deaf, state.self_mute
        members.append(rendered)
    return WidgetObject(
        id=str(guild_id),
        name=snapshot.required_guild.name,
        instant_invite=invite and f"{runtime.settings.origin}/invite/{invite.code}",
        channels=sorted(channels.values(), key=lambda item: item.position),
        members=members,
        presence_count=len(snapshot.presences),
    )


@operation("GET", "/guilds/{guild_id}/widget.png", runs_on=_path_guild_id)
async def get_guild_widget_png(scope: PublicScope, guild_id: int, query: WidgetQuery) -> PngImage:
    """Return an image with the number of members who are online, in the guild's language."""
    runtime = scope.runtime
    snapshot = await _require_widget_guild(runtime, guild_id)
    guild = snapshot.required_guild
    strings = get_translations(guild.preferred_locale).notifications
    english, online = ENGLISH.notifications, len(snapshot.presences)
    banner = WidgetBanner(
        style=query.style,
        name=guild.name,
        server=runtime.settings.name,
        online=strings.widget_online.format(count=online),
        join=strings.widget_join,
        english=(english.widget_online.format(count=online), english.widget_join),
    )
    icon = await runtime.metadata.asset(f"icons/{guild_id}") if guild.icon else None
    try:
        return PngImage(await runtime.images.render_banner(banner, icon and icon.blob))
    except InvalidImageError as error:  # The machine lacks memory or time.
        raise ApiError(STORAGE_FULL) from error


async def _require_widget_guild(runtime: Runtime, guild_id: int) -> Snapshot:
    snapshot = (await runtime.load_aggregate(guild_id)).snapshot if guild_id else None
    if snapshot is None or snapshot.guild is None:
        raise ApiError(UNKNOWN_GUILD)
    if not snapshot.guild.widget_enabled:
        raise ApiError(WIDGET_DISABLED)
    return snapshot


def _render_settings(guild: Guild) -> WidgetSettingsObject:
    channel_id = None if guild.widget_channel_id is None else str(guild.widget_channel_id)
    return WidgetSettingsObject(enabled=guild.widget_enabled, channel_id=channel_id)


async def _load_widget_invite(runtime: Runtime, guild: Guild) -> Invite | None:
    """Return the widget's invite, unless it was revoked or its channel was deleted."""
    if guild.widget_code is None or guild.widget_channel_id is None:
        return None
    return await runtime.metadata.invite(guild.widget_code)


def _require_invitable_channel(scope: GuildScope, channel_id: int) -> Channel:
    channel = scope.snapshot.channels.get(channel_id)
    if channel is None or not scope.permissions_in(channel) & P.VIEW_CHANNEL:
        raise invalid_form((("channel_id",), "CHANNEL_INVALID", "Channel does not exist."))
    if channel.type not in INVITABLE_TYPES:
        text = "The channel has the wrong type."
        raise invalid_form((("channel_id",), "CHANNEL_INVALID_TYPE", text))
    return channel


def new_permanent_invite(scope: GuildScope, channel: Channel) -> Invite:
    """Return an unsaved invite without limits, if the caller may create one."""
    if not scope.permissions_in(channel) & P.CREATE_INSTANT_INVITE:
        raise missing_permissions(P.CREATE_INSTANT_INVITE)
    return Invite(
        code="".join(secrets.choice(CODE_ALPHABET) for _ in range(CODE_LENGTH)),
        guild_id=scope.guild.id,
        channel_id=channel.id,
        inviter_id=scope.caller.user_id or None,
        created_at_ms=scope.runtime.wall_ms(),
    )
