"""The part of a guild that a guest sees: one voice channel, its call, and its newest messages.

The guild, channel and members are rebuilt from what a guest needs, so a new field stays hidden.
"""

from msgspec.structs import replace

from hearth.core.events.base import Event
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.messages.events import MessageCreate, MessageDeleteBulk
from hearth.core.messages.models import HAS_THREAD, USER_MESSAGE_TYPES, Message, MessageType
from hearth.core.permissions import guest_permissions
from hearth.core.voice.events import VoiceStateUpdate


class GuestView:
    """A guest's view at one moment. `snapshot` is a guild that has nothing else."""

    def __init__(self, full: Snapshot, guest: Member) -> None:
        guild = full.required_guild
        self.guest = guest
        permissions = guest_permissions(full, guest)
        channel = full.channels.get(guest.guest_channel_id or 0) if permissions else None
        self.channel = channel and _reduce_channel(channel)
        self.role = Role(id=guild.id, guild_id=guild.id, name="@everyone", permissions=permissions)
        states = {i: s for i, s in full.voice_states.items() if self.has_channel(s.channel_id)}
        members = filter(None, map(full.members.get, (guest.user_id, *states)))
        self.snapshot = Snapshot(
            guild=Guild(id=guild.id, name=guild.name, icon=guild.icon, owner_id=0),
            channels={self.channel.id: self.channel} if self.channel else {},
            roles={guild.id: self.role},
            members={member.user_id: self._reduce_member(member) for member in members},
            users=full.users,
            presences={},
            voice_states=states,
        )

    def has_channel(self, channel_id: int | None) -> bool:
        """Return whether this is the guest's channel, and they may still enter it."""
        return self.channel is not None and self.channel.id == channel_id

    def has_message(self, message: Message) -> bool:
        """Return whether the guest sees a message.

        Forwards and system messages, such as a poll's result, repeat text from elsewhere.
        """
        return (
            self._is_new(message.channel_id, message.id)
            and message.type in USER_MESSAGE_TYPES
            and message.forward is None
        )

    def reduce_message(
        self, message: Message, referenced: Message | None
    ) -> tuple[Message, Message | None]:
        """Return a message and the one that it replies to, without what lies outside the view."""
        reference = message.reference
        if reference and not self._is_new(reference.channel_id, reference.message_id):
            kind = MessageType.DEFAULT if message.type == MessageType.REPLY else message.type
            message = replace(message, reference=None, type=kind)
        if interaction := message.interaction:  # Its target can be any member or message.
            interaction = replace(interaction, target_id=None, trigger=None, original_id=None)
        message = replace(
            message,
            interaction=interaction,
            mentions=tuple(filter(self.snapshot.members.__contains__, message.mentions)),
            mention_roles=(),
            mention_everyone=False,
            flags=message.flags & ~HAS_THREAD,
            page=None,
        )
        if referenced is None or not self.has_message(referenced):
            return message, None
        return message, self.reduce_message(referenced, None)[0]

    def reduce_event(self, event: Event) -> Event | None:
        """Return a guild's event as the guest gets it, or None if they don't."""
        if not event.guests:
            return None
        if isinstance(event, VoiceStateUpdate):
            return self._reduce_voice_event(event)
        if event.to == "guild":
            is_in_view = event.user_id in self.snapshot.members
        elif message_id := getattr(event, "message_id", None):
            is_in_view = self._is_new(event.channel_id, message_id)
        else:
            is_in_view = self.has_channel(event.channel_id)
        if not is_in_view:
            return None
        if isinstance(event, MessageCreate):
            message, referenced = self.reduce_message(event.message, event.referenced)
            is_shown = self.has_message(event.message)
            return replace(event, message=message, referenced=referenced) if is_shown else None
        if isinstance(event, MessageDeleteBulk):
            ids = tuple(id for id in event.ids if self._is_new(event.channel_id, id))
            return replace(event, ids=ids) if ids else None
        if member := getattr(event, "member", None):
            return replace(event, member=self._reduce_member(member))
        return event

    def _reduce_voice_event(self, event: VoiceStateUpdate) -> Event | None:
        if event.user_id == self.guest.user_id or self.has_channel(event.channel_id):
            return event
        return replace(event, gone=True) if self.has_channel(event.before) else None

    def _is_new(self, channel_id: int, message_id: int) -> bool:
        return self.has_channel(channel_id) and message_id >= self.guest.first_message_id

    def _reduce_member(self, member: Member) -> Member:
        if member.user_id == self.guest.user_id:
            return member
        return Member(
            guild_id=member.guild_id,
            user_id=member.user_id,
            joined_at_ms=self.guest.joined_at_ms,
            nick=member.nick,
            avatar=member.avatar,
            deaf=member.deaf,
            mute=member.mute,
            guest_channel_id=member.guest_channel_id,
        )


def _reduce_channel(channel: Channel) -> Channel:
    return Channel(
        id=channel.id,
        guild_id=channel.guild_id,
        type=channel.type,
        name=channel.name,
        nsfw=channel.nsfw,
        rate_limit_per_user=channel.rate_limit_per_user,
        bitrate=channel.bitrate,
        user_limit=channel.user_limit,
        rtc_region=channel.rtc_region,
        video_quality_mode=channel.video_quality_mode,
        voice_encryption=channel.voice_encryption,
    )
