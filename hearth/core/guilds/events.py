"""Gateway events for guilds, channels, roles, members, expressions, bans and invites."""

from typing import Any, Literal

from hearth.core.events.base import Event, EventContext, Intent, event, guild_id_of
from hearth.core.guilds.audit_log import AuditEntry, audit_entry_object
from hearth.core.guilds.audit_log_access import (
    affected_channel_ids,
    can_read_entry,
    deleted_channel,
)
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel, channel_object
from hearth.core.guilds.invite_access import can_see_invite
from hearth.core.guilds.invites import STREAM_TARGET, Invite
from hearth.core.guilds.members import Member, member_object
from hearth.core.guilds.models import Snapshot, guild_object
from hearth.core.guilds.roles import Role, role_object
from hearth.core.messages.expressions.emojis import emoji_object
from hearth.core.messages.expressions.stickers import sticker_object
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.core.users.models import user_json

# Guilds


@event("GUILD_UPDATE", intent=Intent.GUILDS)
class GuildUpdate(Event):
    """The guild's settings changed."""

    def data(self, context: EventContext) -> Any:
        assert context.snapshot is not None
        return guild_object(context.snapshot)


RemovalReason = Literal["kicked", "banned", "deleted"]
"""Why a guild disappeared for a user who did not leave. The audit log has the full reason."""


@event("GUILD_DELETE", intent=Intent.GUILDS, to="user")
class GuildDelete(Event):
    """The user is no longer a member of the guild, or the guild was deleted."""

    guild_id: int
    removal: RemovalReason | None = None
    """A Hearth extension. Bots do not get it."""
    away: bool = False
    """Whether the user stays a member, and the guild is only unavailable to them."""
    by_sso: bool = False
    """Whether single sign-on groups caused the kick."""

    def data(self, context: EventContext) -> Any:
        rendered = {"id": str(self.guild_id)}
        if self.away:
            return {**rendered, "unavailable": True}
        if self.removal is None:
            return rendered
        return {**rendered, "removal": self.removal, **({"by_sso": True} if self.by_sso else {})}


# Channels


@event("CHANNEL_CREATE", intent=Intent.GUILDS, to="channel")
class ChannelCreate(Event):
    """A channel was created, or has become visible to the session."""

    channel: Channel

    @property
    def channel_id(self) -> int:
        return self.channel.id

    def data(self, context: EventContext) -> Any:
        channel_id = self.channel.id
        last_id, last_pin_ms = context.last_id(channel_id), context.last_pin_ms(channel_id)
        return channel_object(self.channel, last_id, last_pin_ms, in_event=True)


@event("CHANNEL_UPDATE", intent=Intent.GUILDS, to="channel")
class ChannelUpdate(ChannelCreate):
    """A channel's settings changed."""


@event("CHANNEL_DELETE", intent=Intent.GUILDS, to="channel")
class ChannelDelete(ChannelCreate):
    """A channel was deleted, or is no longer visible to the session."""


# Roles


@event("GUILD_ROLE_CREATE", intent=Intent.GUILDS)
class GuildRoleCreate(Event):
    """A role was created."""

    role: Role

    def data(self, context: EventContext) -> Any:
        return {"guild_id": str(self.role.guild_id), "role": role_object(self.role)}


@event("GUILD_ROLE_UPDATE", intent=Intent.GUILDS)
class GuildRoleUpdate(GuildRoleCreate):
    """A role changed."""


@event("GUILD_ROLE_DELETE", intent=Intent.GUILDS)
class GuildRoleDelete(Event):
    """A role was deleted."""

    role_id: int

    def data(self, context: EventContext) -> Any:
        return {"guild_id": str(guild_id_of(context)), "role_id": str(self.role_id)}


# Members


class _MemberEvent(Event):
    member: Member

    @property
    def user_id(self) -> int:
        return self.member.user_id


@event("GUILD_MEMBER_ADD", intent=Intent.GUILD_MEMBERS, small=True)
class GuildMemberAdd(_MemberEvent):
    """A user joined the guild."""

    def data(self, context: EventContext) -> Any:
        return member_object(self.member, context.user(self.member.user_id), in_event=True)


@event("GUILD_MEMBER_UPDATE", intent=Intent.GUILD_MEMBERS, small=True, own=True, guests=True)
class GuildMemberUpdate(GuildMemberAdd):
    """A member's roles, name or timeout changed."""


@event("GUILD_MEMBER_REMOVE", intent=Intent.GUILD_MEMBERS, small=True)
class GuildMemberRemove(_MemberEvent):
    """A member left the guild or was removed."""

    kicked: bool = False
    """Whether a moderator removed the member. Only the member's own clients are told."""
    by_sso: bool = False
    """Whether single sign-on groups caused the kick, so that regaining a group undoes it."""

    def data(self, context: EventContext) -> Any:
        user = user_json(context.user(self.member.user_id))
        return {"guild_id": str(self.member.guild_id), "user": user}


@event("GUILD_AUDIT_LOG_ENTRY_CREATE", intent=Intent.GUILD_MODERATION, needs=P.VIEW_AUDIT_LOG)
class AuditLogEntryCreate(Event):
    """The audit log has a new entry."""

    entry: AuditEntry

    def is_visible_to(self, snapshot: Snapshot, member: Member) -> bool:
        entry = self.entry
        channels = (
            snapshot.channels.get(id) or deleted_channel(entry)
            for id in affected_channel_ids(entry)
        )
        return can_read_entry(snapshot, member, entry, channels)

    def data(self, context: EventContext) -> Any:
        return audit_entry_object(self.entry, in_event=True)


# Emojis and stickers


@event("GUILD_EMOJIS_UPDATE", intent=Intent.GUILD_EXPRESSIONS)
class GuildEmojisUpdate(Event):
    """The guild's emojis changed. `d` lists all emojis."""

    guild_id: int

    def data(self, context: EventContext) -> Any:
        snapshot = context.snapshot
        assert snapshot is not None
        return {
            "guild_id": str(self.guild_id),
            "emojis": [emoji_object(emoji) for emoji in snapshot.emojis.values()],
        }


@event("GUILD_STICKERS_UPDATE", intent=Intent.GUILD_EXPRESSIONS)
class GuildStickersUpdate(Event):
    """The guild's stickers changed. `d` lists all stickers."""

    guild_id: int

    def data(self, context: EventContext) -> Any:
        snapshot = context.snapshot
        assert snapshot is not None
        return {
            "guild_id": str(self.guild_id),
            "stickers": [sticker_object(sticker) for sticker in snapshot.stickers.values()],
        }


# Bans


@event("GUILD_BAN_ADD", intent=Intent.GUILD_MODERATION, needs=P.BAN_MEMBERS | P.VIEW_AUDIT_LOG)
class GuildBanAdd(Event):
    """A user was banned."""

    ban: Ban

    def data(self, context: EventContext) -> Any:
        return {
            "guild_id": str(self.ban.guild_id),
            "user": user_json(context.user(self.ban.user_id)),
        }


@event("GUILD_BAN_REMOVE", intent=Intent.GUILD_MODERATION, needs=P.BAN_MEMBERS | P.VIEW_AUDIT_LOG)
class GuildBanRemove(GuildBanAdd):
    """A user was unbanned."""


# Invites


@event("INVITE_CREATE", intent=Intent.GUILD_INVITES, to="channel", needs=P.MANAGE_CHANNELS)
class InviteCreate(Event):
    """An invite was created."""

    invite: Invite

    @property
    def channel_id(self) -> int:
        return self.invite.channel_id

    def is_visible_to(self, snapshot: Snapshot, member: Member) -> bool:
        return can_see_invite(snapshot, member, self.invite)

    def data(self, context: EventContext) -> Any:
        invite = self.invite
        d: dict[str, Any] = {
            "channel_id": str(invite.channel_id),
            "guild_id": str(invite.guild_id),
            "code": invite.code,
            "created_at": timestamp(invite.created_at_ms),
            "max_age": invite.max_age_s,
            "max_uses": invite.max_uses,
            "temporary": invite.temporary,
            "uses": invite.uses,
            "type": 0,
            "flags": invite.flags,
            "role_ids": [str(role_id) for role_id in invite.role_ids],
            "expires_at": None if invite.expires_at_ms is None else timestamp(invite.expires_at_ms),
        }
        if invite.inviter_id is not None:
            d["inviter"] = user_json(context.user(invite.inviter_id))
        if invite.streamer_id is not None:
            d |= {
                "target_type": STREAM_TARGET,
                "target_user": user_json(context.user(invite.streamer_id)),
            }
        return d


@event("INVITE_DELETE", intent=Intent.GUILD_INVITES, to="channel", needs=P.MANAGE_CHANNELS)
class InviteDelete(Event):
    """An invite was revoked."""

    invite: Invite

    @property
    def channel_id(self) -> int:
        return self.invite.channel_id

    def data(self, context: EventContext) -> Any:
        return {
            "channel_id": str(self.invite.channel_id),
            "guild_id": str(self.invite.guild_id),
            "code": self.invite.code,
        }
