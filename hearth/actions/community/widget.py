"""The widget: a guild's name and people online, for other sites. Reading it needs no account."""

import secrets
from itertools import chain, islice

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.guilds.guilds import SPOKEN
from hearth.actions.guilds.invites import CODE_LENGTH, CODE_LETTERS, INVITABLE
from hearth.core.errors import (
    STORAGE_FULL,
    UNKNOWN_GUILD,
    WIDGET_DISABLED,
    Refused,
    invalid_form,
    lacking,
)
from hearth.core.events.base import Event
from hearth.core.events.guilds import GuildUpdate, InviteCreate, InviteDelete
from hearth.core.languages.choose import texts_in
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.invites import Invite
from hearth.core.models.widgets import (
    WidgetChannelObject,
    WidgetMemberObject,
    WidgetObject,
    WidgetPatch,
    WidgetQuery,
    WidgetSettingsObject,
)
from hearth.core.operations import Png, operation
from hearth.core.outsiders import open_to_all
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.ports.pictures import BadPicture, Banner
from hearth.core.widget_avatars import widget_avatar_path
from hearth.world.scopes import Audit, InGuild, Open
from hearth.world.world import World

MOST_MEMBERS = 100
"""Maximum members in a widget."""


@operation("GET", "/guilds/{guild_id}/widget", needs=P.MANAGE_GUILD)
async def get_guild_widget_settings(here: InGuild) -> WidgetSettingsObject:
    """Return the settings of a guild's widget."""
    return _settings(here.guild)


@operation("PATCH", "/guilds/{guild_id}/widget", needs=P.MANAGE_GUILD, commits=True)
async def update_guild_widget_settings(here: InGuild, body: WidgetPatch) -> WidgetSettingsObject:
    """Turn the widget on or off, and choose the channel of its invite.

    The invite is the caller's. It is revoked when the widget goes off or gets another channel.
    """
    before = here.guild
    enabled = before.widget_enabled if body.enabled is None else body.enabled
    channel_id = before.widget_channel_id if body.channel_id is UNSET else body.channel_id
    if channel_id is not None and channel_id != before.widget_channel_id:
        _channel(here, channel_id)
    old = new = await _invite(here.world, before)
    if not enabled or channel_id is None:
        new = None
    elif old is None or old.channel_id != channel_id:
        new = _new_invite(here, _channel(here, channel_id))
    after = replace(
        before, widget_enabled=enabled, widget_channel_id=channel_id, widget_code=new and new.code
    )
    if after != before:
        made, revoked = ([each] if each and old != new else [] for each in (new, old))
        tell: list[Event] = [*map(InviteDelete, revoked), *map(InviteCreate, made), GuildUpdate()]
        was, now = _settings(before), _settings(after)
        changed = [
            Change("widget_enabled", was.enabled, now.enabled),
            Change("widget_channel_id", was.channel_id, now.channel_id),
        ]
        audit = [Audit(AuditAction.GUILD_UPDATE, before.id, changed)] if was != now else []
        await here.commit(save=[after], beside=made, delete=revoked, audit=audit, tell=tell)
    return _settings(after)


@operation("GET", "/guilds/{guild_id}/widget.json")
async def get_guild_widget(here: Open, guild_id: int) -> WidgetObject:
    """Return the open voice channels of a guild, and up to 100 members who are online."""
    world = here.world
    snapshot = await _with_widget(world, guild_id)
    invite = await _invite(world, snapshot.the_guild)
    channels = {
        each.id: WidgetChannelObject(id=str(each.id), name=each.name, position=each.position)
        for each in snapshot.channels.values()
        if each.type in SPOKEN and open_to_all(snapshot, each.id, P.CONNECT)
    }
    # People in these channels come first, so that the limit does not empty the channels.
    talking = {i: each for i, each in snapshot.voice_states.items() if each.channel_id in channels}
    people = chain(talking, (i for i in snapshot.presences if i not in talking))
    known = snapshot.members
    online = (i for i in people if i in snapshot.presences and i in known and not known[i].holds)
    members: list[WidgetMemberObject] = []
    for number, user_id in enumerate(islice(online, MOST_MEMBERS)):
        member, user = snapshot.members[user_id], world.user(user_id)
        picture = widget_avatar_path(world.settings.key, guild_id, user)
        shown = WidgetMemberObject(
            id=str(number),
            username=member.nick or user.global_name or user.username,
            status=snapshot.presences[user_id].status,
            avatar_url=world.settings.origin + picture,
        )
        if (state := talking.get(user_id)) is not None:
            shown.channel_id, shown.suppress = str(state.channel_id), state.suppress
            shown.deaf, shown.mute = member.deaf, member.mute
            shown.self_deaf, shown.self_mute = state.self_deaf, state.self_mute
        members.append(shown)
    return WidgetObject(
        id=str(guild_id),
        name=snapshot.the_guild.name,
        instant_invite=invite and f"{world.settings.origin}/invite/{invite.code}",
        channels=sorted(channels.values(), key=lambda each: each.position),
        members=members,
        presence_count=len(snapshot.presences),
    )


@operation("GET", "/guilds/{guild_id}/widget.png")
async def get_guild_widget_png(here: Open, guild_id: int, query: WidgetQuery) -> Png:
    """Return a picture with the number of members who are online, in the guild's language."""
    world = here.world
    snapshot = await _with_widget(world, guild_id)
    guild = snapshot.the_guild
    words = texts_in(guild.preferred_locale).notices
    banner = Banner(
        style=query.style,
        name=guild.name,
        server=world.settings.name,
        online=words.widget_online.format(count=len(snapshot.presences)),
        join=words.widget_join,
    )
    icon = await world.directory.asset(f"icons/{guild_id}") if guild.icon else None
    try:
        return Png(await world.pictures.banner(banner, icon and icon.blob))
    except BadPicture as error:  # The machine lacks memory or time.
        raise Refused(STORAGE_FULL) from error


async def _with_widget(world: World, guild_id: int) -> Snapshot:
    # The guild may belong to another process. Its copy is enough, because nothing is changed.
    snapshot = (await world.home(guild_id)).snapshot if guild_id else None
    if snapshot is None or snapshot.guild is None:
        raise Refused(UNKNOWN_GUILD)
    if not snapshot.guild.widget_enabled:
        raise Refused(WIDGET_DISABLED)
    return snapshot


def _settings(guild: Guild) -> WidgetSettingsObject:
    channel_id = None if guild.widget_channel_id is None else str(guild.widget_channel_id)
    return WidgetSettingsObject(enabled=guild.widget_enabled, channel_id=channel_id)


async def _invite(world: World, guild: Guild) -> Invite | None:
    """Return the widget's invite, unless it was revoked or its channel was deleted."""
    if guild.widget_code is None or guild.widget_channel_id is None:
        return None
    return await world.directory.invite(guild.widget_code)


def _channel(here: InGuild, channel_id: int) -> Channel:
    channel = here.snapshot.channels.get(channel_id)
    if channel is None or not here.permissions_in(channel) & P.VIEW_CHANNEL:
        raise invalid_form((("channel_id",), "CHANNEL_INVALID", "Channel does not exist."))
    if channel.type not in INVITABLE:
        text = "The channel has the wrong type."
        raise invalid_form((("channel_id",), "CHANNEL_INVALID_TYPE", text))
    return channel


def _new_invite(here: InGuild, channel: Channel) -> Invite:
    if not here.permissions_in(channel) & P.CREATE_INSTANT_INVITE:
        raise lacking(P.CREATE_INSTANT_INVITE)
    return Invite(
        code="".join(secrets.choice(CODE_LETTERS) for _ in range(CODE_LENGTH)),
        guild_id=here.guild.id,
        channel_id=channel.id,
        inviter_id=here.who.user_id or None,
        created_at_ms=here.world.wall_ms(),
    )
