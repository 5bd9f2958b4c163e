"""Webhook models (Discord reference, "Webhook resource")."""

from collections.abc import Iterable
from typing import Annotated, Literal

from msgspec import UNSET, Meta, Struct, UnsetType
from msgspec.structs import replace

from hearth.core.guilds.display_names import name_limits
from hearth.core.messages.models import FieldsWithPoll, MessageCreateForm
from hearth.core.serialization import Snowflake
from hearth.core.threads.forums import AppliedTags
from hearth.core.users.models import UserObject

MAX_WEBHOOKS_PER_CHANNEL, MAX_WEBHOOKS_PER_GUILD = 15, 1000

MAX_NAME_LENGTH = 80


class Webhook(Struct, frozen=True, gc=False, kw_only=True):
    """A secret URL that posts to a channel, created by `user_id`.

    `token_hash` is the SHA-256 of the creator's token. `sealed_token` is that token encrypted with
    the server key, because the API must return it. Other readers get their own (`tokens.py`). A
    follower webhook has a source instead of a token, and posts what that announcement channel
    publishes. A feed's webhook has neither.
    """

    id: int
    guild_id: int
    channel_id: int
    name: str
    token_hash: bytes
    sealed_token: bytes
    avatar: str | None = None
    user_id: int | None = None
    application_id: int | None = None
    source_guild_id: int | None = None
    source_channel_id: int | None = None
    former_user_id: int | None = None
    """The creator before the first takeover. A feed has one only if it passed on with the guild."""
    role_id: int | None = None
    """The role that a feed mentions."""
    tag_id: int | None = None
    """The tag of a feed's forum posts."""
    outlives_creator: bool = False
    """Set for the operator's webhooks and for those from before version 0.3.0.

    They need no creator who can manage them, but a sanction or a later demotion pauses them.
    """
    recovered_ids: tuple[int, ...] = ()
    """A user's ID for each time that the recovery of their account replaced their token."""

    def taken_over_by(self, user_id: int) -> "Webhook":
        """Return the webhook, dependent on this user's access. The operator's ID is 0."""
        return replace(self, user_id=user_id or None, outlives_creator=not user_id)

    def independent_reader(self, reader_id: int | None) -> int | None:
        """Return the reader on whose access their token depends. None means the creator's.

        An application's bot needs no permission for a webhook that a user has granted to it.
        """
        return None if reader_id == self.application_id else reader_id

    @property
    def is_feed(self) -> bool:
        """Return whether the webhook posts the entries of a feed."""
        return not self.token_hash and self.source_channel_id is None

    @property
    def type(self) -> int:
        """Return 2 for a webhook that follows a channel, and otherwise 1."""
        return 1 if self.source_channel_id is None else 2


class WebhookUse(Struct, frozen=True, gc=False, kw_only=True):
    """The time at which a webhook last posted or changed a message."""

    webhook_id: int
    used_at_ms: int


class SourceGuildObject(Struct, gc=False):
    """The guild of a followed channel."""

    id: str
    name: str
    icon: str | None


class SourceChannelObject(Struct, gc=False):
    """A followed channel."""

    id: str
    name: str


class WebhookObject(Struct, gc=False, kw_only=True):
    """A webhook. `last_used_at` is Hearth's own field, for those who manage webhooks."""

    id: str
    type: int
    guild_id: str
    channel_id: str
    name: str
    avatar: str | None
    application_id: str | None
    user: UserObject | UnsetType = UNSET
    token: str | UnsetType = UNSET
    url: str | UnsetType = UNSET
    last_used_at: str | UnsetType | None = UNSET
    paused: bool | UnsetType = UNSET
    """True while the creator's token, feed or follow doesn't work. Discord lacks this field."""
    source_guild: SourceGuildObject | UnsetType = UNSET
    source_channel: SourceChannelObject | UnsetType = UNSET
    feed: bool | UnsetType = UNSET
    """True if the webhook posts a feed's entries, and so has no token. Discord lacks this field."""


class WebhookCleanupObject(Struct, gc=False, kw_only=True):
    """The number of a webhook's messages that were deleted."""

    deleted: int


def webhook_object(webhook: Webhook) -> WebhookObject:
    """Return a webhook without its token and its creator."""
    return WebhookObject(
        id=str(webhook.id),
        type=webhook.type,
        guild_id=str(webhook.guild_id),
        channel_id=str(webhook.channel_id),
        name=webhook.name,
        avatar=webhook.avatar,
        application_id=None if webhook.application_id is None else str(webhook.application_id),
        feed=webhook.is_feed or UNSET,
    )


def webhooks_in_channel(webhooks: Iterable[Webhook], channel_id: int) -> list[Webhook]:
    """Return the webhooks that post into a channel."""
    return [webhook for webhook in webhooks if webhook.channel_id == channel_id]


# Requests

Name = Annotated[str, name_limits(1, MAX_NAME_LENGTH)]


class WebhookCreate(Struct, kw_only=True):
    """Body of create_webhook. `avatar` is a data URI."""

    name: Name
    avatar: str | None = None


class WebhookProfilePatch(Struct, kw_only=True):
    """Body of update_webhook_by_token."""

    name: Name | UnsetType = UNSET
    avatar: str | UnsetType | None = UNSET


class WebhookPatch(WebhookProfilePatch, kw_only=True):
    """Body of update_webhook."""

    channel_id: Snowflake | None = None


class WebhookCleanup(Struct, kw_only=True):
    """Body of bulk_delete_webhook_messages: up to seven days, as for a ban."""

    seconds: Annotated[int, Meta(ge=1, le=604_800)]


class ThreadQuery(Struct, frozen=True, kw_only=True):
    """Query parameters for the operations with a token. discord.py sends an empty `thread_id`."""

    thread_id: Snowflake | Literal[""] | None = None


class WaitQuery(ThreadQuery, frozen=True, kw_only=True):
    """Query parameters for the operations that post.

    Without `wait`, execute_webhook returns no message.
    """

    wait: bool | None = None


class EditQuery(ThreadQuery, frozen=True, kw_only=True):
    """Query parameters for update_webhook_message."""

    with_components: bool | None = None


class ExecuteQuery(WaitQuery, frozen=True, kw_only=True):
    """Query parameters for execute_webhook."""

    with_components: bool | None = None


class WebhookEdit(FieldsWithPoll, kw_only=True):
    """Body of update_webhook_message.

    Stickers are not allowed. Deferred responses accept a poll.
    """

    def as_edit(self) -> FieldsWithPoll:
        """Return the same change without stickers."""
        return FieldsWithPoll(
            poll=self.poll,
            content=self.content,
            embeds=self.embeds,
            allowed_mentions=self.allowed_mentions,
            flags=self.flags,
            attachments=self.attachments,
            components=self.components,
        )


class WebhookExecute(FieldsWithPoll, kw_only=True):
    """Body of execute_webhook. `username` and `avatar_url` apply to this message only."""

    username: Annotated[str, name_limits(0, MAX_NAME_LENGTH)] | None = None
    avatar_url: Annotated[str, Meta(max_length=2048)] | None = None
    tts: bool | None = None
    thread_name: Annotated[str, name_limits(0, 100)] | None = None
    applied_tags: AppliedTags | None = None

    def as_message(self) -> MessageCreateForm:
        """Return the same message as a body of create_message."""
        return MessageCreateForm(
            content=self.content,
            embeds=self.embeds,
            allowed_mentions=self.allowed_mentions,
            flags=self.flags,
            attachments=self.attachments,
            components=self.components,
            tts=self.tts,
            poll=self.poll,
        )
