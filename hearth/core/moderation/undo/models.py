"""Recorded moderator actions, and the data retained for undoing them.

New fields need a default, because effects are stored as JSON.
"""

from typing import Any, Literal

from msgspec import Struct

from hearth.core.community.scheduled_events.models import Attendance, ScheduledEvent
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.roles import Role
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.messages.files.assets import Asset
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.voice.soundboard import Sound
from hearth.core.wire_names import wire_name

Subject = Literal["guild", "channel", "role", "member"]

RestorableObject = Emoji | Sticker | Sound | AutomodRule | ScheduledEvent
"""The stored types of which only a deletion can be undone."""

GROUP_REMOVAL_REASON = "No single sign-on group grants this community."
"""Starts the reason of each kick by a provider's groups, and identifies it later."""


class FieldChanged(Struct, frozen=True, tag="field"):
    """A changed field, with its old and new values in JSON form."""

    subject: Subject
    id: int
    field: str
    old: Any
    new: Any


class OverwriteChanged(Struct, frozen=True, tag="overwrite"):
    """The overwrite of a channel for the role or member `id`. None means that there is none."""

    channel_id: int
    id: int
    old: Overwrite | None
    new: Overwrite | None


class HoldersChanged(Struct, frozen=True, tag="holders"):
    """The members who were `given` a role, or who lost it."""

    role_id: int
    given: bool
    user_ids: tuple[int, ...]


class ChannelCreated(Struct, frozen=True, tag="channel_created"):
    """A channel that was created or restored."""

    id: int
    name: str


class ChannelDeleted(Struct, frozen=True, tag="channel_deleted"):
    """A deleted channel or thread. Its row stays, marked by a `DeletedChannel`."""

    id: int


class RoleCreated(Struct, frozen=True, tag="role_created"):
    """A role that was created or restored."""

    id: int
    name: str


class RoleDeleted(Struct, frozen=True, tag="role_deleted"):
    """A deleted role. Its members and overwrites are effects of their own."""

    role: Role


class MembersRemoved(Struct, frozen=True, tag="removed", omit_defaults=True):
    """Members who were kicked, banned or pruned. Each user has a `RetainedMember`."""

    user_ids: tuple[int, ...]
    threads: tuple[tuple[int, int], ...] = ()
    """The threads that they had joined, as pairs of a thread's and a user's ID."""
    overwrites: tuple[OverwriteChanged, ...] = ()
    """The personal channel permissions that they lost."""


class BanChanged(Struct, frozen=True, tag="ban"):
    """A ban that was `added` or lifted."""

    ban: Ban
    added: bool


class ObjectDeleted(Struct, frozen=True, tag="object_deleted", omit_defaults=True):
    """A deleted emoji, sticker, sound, AutoMod rule or event. Exactly one of them is set."""

    emoji: Emoji | None = None
    sticker: Sticker | None = None
    sound: Sound | None = None
    rule: AutomodRule | None = None
    event: ScheduledEvent | None = None
    attendances: tuple[Attendance, ...] = ()
    """The RSVPs of the event."""

    @property
    def object(self) -> RestorableObject:
        """The one that is set."""
        found = self.emoji or self.sticker or self.sound or self.rule or self.event
        assert found is not None
        return found


class MessagesMoved(Struct, frozen=True, tag="messages_moved", kw_only=True):
    """Messages that were moved. The move may have started their thread, or closed the old one."""

    source_id: int
    target_id: int
    message_ids: tuple[int, ...]
    created_target: bool = False
    locked_source: bool = False
    solved_source: bool = False
    """Whether the target became the answer of the merged post."""


class PostMoved(Struct, frozen=True, tag="post_moved", kw_only=True):
    """A post that was moved between two forums. The last fields are from before that."""

    id: int
    source_id: int
    target_id: int
    tag_ids: tuple[int, ...] = ()
    message_ids: tuple[int, ...] = ()
    name: str | None = None


Effect = (
    FieldChanged
    | OverwriteChanged
    | HoldersChanged
    | ChannelCreated
    | ChannelDeleted
    | RoleCreated
    | RoleDeleted
    | MembersRemoved
    | BanChanged
    | ObjectDeleted
    | MessagesMoved
    | PostMoved
)


class ModeratorAction(Struct, frozen=True, kw_only=True):
    """One action in a guild with its effects. Deleted messages are rows of `RetainedMessage`.

    `action_type` and `target_id` are those of the audit log. `user_id` is None for the operator and
    the server. `undoes` is the action that this one undid. The actions of one request, such as
    the batches of a prune, share a `group_id`.
    """

    id: int
    guild_id: int
    user_id: int | None
    action_type: int
    target_id: int | None
    reason: str | None = None
    effects: tuple[Effect, ...] = ()
    undoes: int | None = None
    undone: bool = False
    group_id: int | None = None

    @property
    def is_group_removal(self) -> bool:
        """Return whether this is a kick by single sign-on groups that nobody has undone."""
        is_active = self.user_id is None and not self.undone
        return is_active and (self.reason or "").startswith(GROUP_REMOVAL_REASON)


class DeletedChannel(Struct, frozen=True, gc=False, kw_only=True):
    """Marks a channel as deleted. Its row, and every row that belongs to it, stays hidden."""

    channel_id: int
    action_id: int


@wire_name("KeptMember")
class RetainedMember(Struct, frozen=True, gc=False, kw_only=True):
    """A membership as it was before its removal."""

    action_id: int
    guild_id: int
    user_id: int
    member: Member | None = None


class RetainedMark(Struct, frozen=True, gc=False, array_like=True):
    """The users who set one mark on a message, such as a reaction."""

    name: bytes
    label: bytes
    user_ids: tuple[int, ...]


@wire_name("KeptMessage")
class RetainedMessage(Struct, frozen=True, gc=False, kw_only=True):
    """The copy of a deleted message. `author_id` is None for a webhook."""

    id: int
    action_id: int
    channel_id: int
    author_id: int | None
    record: bytes
    pinned_at_ms: int | None = None
    marks: tuple[RetainedMark, ...] = ()


@wire_name("KeptBlob")
class RetainedBlob(Struct, frozen=True, gc=False, kw_only=True):
    """Retains a deleted message's file, or an image together with its `asset`.

    `name` is the attachment ID or the image path. `user_id` owns the image.
    """

    action_id: int
    name: str
    blob: bytes
    message_id: int | None = None
    user_id: int | None = None
    asset: Asset | None = None
    uploader_id: int | None = None
    """The sender whose allowance `size` counts against."""
    size: int = 0
