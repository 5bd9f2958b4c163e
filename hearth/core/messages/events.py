"""Gateway events for messages, reactions and pins (Discord topic, "Gateway events")."""

from collections.abc import Mapping
from typing import Any

from msgspec import UNSET, UnsetType

from hearth.core.community.role_menus.legend import reaction_role_objects
from hearth.core.events.base import (
    USERS_ONLY_INTENT,
    Event,
    EventContext,
    Intent,
    event,
    guild_id_field,
)
from hearth.core.guilds.members import Member, member_object
from hearth.core.messages.models import (
    HAS_THREAD,
    Message,
    MessageObject,
    add_event_fields,
    add_forwarded_mentions,
    add_interaction,
    mention_json,
    message_object,
)
from hearth.core.messages.reactions import ReactionEmoji, reaction_emoji_object
from hearth.core.serialization import timestamp
from hearth.core.threads.events import render_thread


def is_author_or_mentioned(message: Message | None, user_id: int) -> bool:
    """Return whether a user wrote a message or is mentioned in it, and so may always read it."""
    return message is not None and (user_id == message.author_id or user_id in message.mentions)


def _hide_open_poll_results(rendered: MessageObject) -> None:
    """Omit an open poll's results, because events do not have the vote counts."""
    if rendered.poll and rendered.poll.results and not rendered.poll.results.is_finalized:
        rendered.poll.results = UNSET


@event("MESSAGE_CREATE", intent=Intent.GUILD_MESSAGES, to="messages", content=True, guests=True)
class MessageCreate(Event):
    """A message was sent. `nonce` is the value that its author's client sent."""

    message: Message
    referenced: Message | None = None
    nonce: str | int | None = None

    @property
    def channel_id(self) -> int:
        return self.message.channel_id

    def concerns(self, user_id: int) -> bool:
        return is_author_or_mentioned(self.message, user_id) or is_author_or_mentioned(
            self.referenced, user_id
        )

    @property
    def has_mentions(self) -> bool:
        """Whether the message mentions a user, a role or everyone."""
        message = self.message
        return bool(message.mentions or message.mention_roles or message.mention_everyone)

    def data(self, context: EventContext) -> Any:
        return self._render(context, with_content=True, with_referenced=True)

    def redacted_data(self, context: EventContext) -> Any:
        return self._render(context, with_content=False, with_referenced=False)

    def data_for_bot(self, context: EventContext, user_id: int) -> Any:
        # A mention lets a bot read the message, but not the message that it replies to.
        return self._render(
            context,
            with_content=is_author_or_mentioned(self.message, user_id),
            with_referenced=is_author_or_mentioned(self.referenced, user_id),
        )

    def _render(
        self, context: EventContext, *, with_content: bool, with_referenced: bool
    ) -> MessageObject:
        snapshot = context.snapshot
        assert snapshot is not None
        guild, message = snapshot.guild, self.message
        # A DM has no members.
        members: Mapping[int, Member] = {} if guild is None else snapshot.members
        referenced: MessageObject | UnsetType | None = UNSET
        if message.shows_referenced:
            other = self.referenced
            referenced = None
            if other is not None:
                referenced = message_object(
                    context.renew_links(other),
                    context.user(other.author_id),
                    [mention_json(context.user(i), members.get(i)) for i in other.mentions],
                    with_content=with_referenced,
                    files=context.sign_attachments(other.channel_id, other.attachments),
                )
                referenced.pinned = context.pinned(other.channel_id, other.id)
                _hide_open_poll_results(referenced)
        rendered = message_object(
            context.renew_links(message),
            context.user(message.author_id),
            [mention_json(context.user(i), members.get(i)) for i in message.mentions],
            referenced,
            nonce=self.nonce,
            with_content=with_content,
            files=context.sign_attachments(message.channel_id, message.attachments),
        )
        if message.interaction is not None:
            add_interaction(rendered, message, context.user)
        if message.forward is not None:
            mentioned_users = (snapshot.users.get(i) for i in message.forward.mentions)
            add_forwarded_mentions(rendered, [user for user in mentioned_users if user is not None])
        if guild is None:
            for channel in snapshot.channels.values():
                rendered.channel_type = channel.type
            return rendered
        if message.flags & HAS_THREAD and (thread := snapshot.thread(message.id)) is not None:
            rendered.thread = render_thread(context, thread)
        return add_event_fields(rendered, guild.id, members.get(message.author_id))


@event("MESSAGE_UPDATE", intent=Intent.GUILD_MESSAGES, to="messages", content=True, guests=True)
class MessageUpdate(MessageCreate):
    """A message was edited. `d` is the whole message."""

    def _render(
        self, context: EventContext, *, with_content: bool, with_referenced: bool
    ) -> MessageObject:
        rendered = super()._render(
            context, with_content=with_content, with_referenced=with_referenced
        )
        # Read the pin now: it may have been set while the edit was written to the disk.
        rendered.pinned = context.pinned(self.message.channel_id, self.message.id)
        assert context.snapshot is not None
        rendered.reaction_roles = reaction_role_objects(context.snapshot, self.message.id)
        _hide_open_poll_results(rendered)
        return rendered


@event("MESSAGE_DELETE", intent=Intent.GUILD_MESSAGES, to="messages", guests=True)
class MessageDelete(Event):
    """A message was deleted."""

    channel: int
    message_id: int

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        return {
            "id": str(self.message_id),
            "channel_id": str(self.channel),
            **guild_id_field(context),
        }


@event("MESSAGE_ACK", to="user")
class MessageAck(Event):
    """The user has read a channel up to a message."""

    user: int
    channel: int
    message_id: int
    version: int = 1
    manual: bool = False
    mention_count: int | None = None
    last_viewed: int | None = None
    flags: int | None = None
    session_id: str = ""
    """The gateway session that sent the mark, and needs no event."""

    @property
    def user_id(self) -> int:
        return self.user

    def data(self, context: EventContext) -> Any:
        d: dict[str, Any] = {
            "channel_id": str(self.channel),
            "message_id": str(self.message_id),
            "version": self.version,
        }
        if self.manual:
            d |= {"manual": True, "mention_count": self.mention_count or 0}
        if self.last_viewed is not None:
            d["last_viewed"] = self.last_viewed
        if self.flags is not None:
            d["flags"] = self.flags
        return d


# Reactions, pins and bulk deletion


class _MessageEvent(Event):
    channel: int
    message_id: int

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        return {
            "channel_id": str(self.channel),
            "message_id": str(self.message_id),
            **guild_id_field(context),
        }


class _ReactionEvent(_MessageEvent):
    user: int
    emoji: ReactionEmoji

    def data(self, context: EventContext) -> Any:
        return {
            "user_id": str(self.user),
            **super().data(context),
            "emoji": reaction_emoji_object(self.emoji),
            "burst": False,
            "type": 0,
        }


@event("MESSAGE_REACTION_ADD", intent=Intent.GUILD_MESSAGE_REACTIONS, to="messages", guests=True)
class ReactionAdd(_ReactionEvent):
    """A user reacted to a message."""

    author_id: int
    member: Member | None = None

    def data(self, context: EventContext) -> Any:
        d = super().data(context)
        d["message_author_id"] = str(self.author_id)
        if self.member is not None:
            d["member"] = member_object(self.member, context.user(self.member.user_id))
        return d


@event("MESSAGE_REACTION_REMOVE", intent=Intent.GUILD_MESSAGE_REACTIONS, to="messages", guests=True)
class ReactionRemove(_ReactionEvent):
    """A reaction was removed."""


@event(
    "MESSAGE_REACTION_REMOVE_ALL", intent=Intent.GUILD_MESSAGE_REACTIONS, to="messages", guests=True
)
class ReactionRemoveAll(_MessageEvent):
    """All reactions of a message were removed."""


@event(
    "MESSAGE_REACTION_REMOVE_EMOJI",
    intent=Intent.GUILD_MESSAGE_REACTIONS,
    to="messages",
    guests=True,
)
class ReactionRemoveEmoji(_MessageEvent):
    """All reactions of a message with one emoji were removed."""

    emoji: ReactionEmoji

    def data(self, context: EventContext) -> Any:
        return {**super().data(context), "emoji": reaction_emoji_object(self.emoji)}


@event("MESSAGE_DELETE_BULK", intent=Intent.GUILD_MESSAGES, to="messages", guests=True)
class MessageDeleteBulk(Event):
    """Several messages were deleted at once."""

    channel: int
    ids: tuple[int, ...]

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        return {
            "ids": [str(id) for id in self.ids],
            "channel_id": str(self.channel),
            **guild_id_field(context),
        }


@event("MESSAGES_RESTORE", intent=USERS_ONLY_INTENT, to="messages", guests=True)
class MessagesRestore(MessageDeleteBulk):
    """Deleted messages were restored. Bots do not get this, because they would rerun commands."""


@event("CHANNEL_PINS_UPDATE", intent=Intent.GUILDS, direct=Intent.DIRECT_MESSAGES, to="messages")
class ChannelPinsUpdate(Event):
    """A message was pinned or unpinned. Deleting a pinned message sends no such event."""

    channel: int

    @property
    def channel_id(self) -> int:
        return self.channel

    def data(self, context: EventContext) -> Any:
        pinned_ms = context.last_pin_ms(self.channel)
        return {
            "channel_id": str(self.channel),
            "last_pin_timestamp": None if pinned_ms is None else timestamp(pinned_ms),
            **guild_id_field(context),
        }
