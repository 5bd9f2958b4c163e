"""DMs, group DMs and their recipients (Discord reference, "Channel resource")."""

from collections.abc import Iterable, Sequence
from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.e2ee.rosters import RosterText
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member, Nick
from hearth.core.serialization import Form, Snowflake, timestamp
from hearth.core.users.models import User, UserObject, user_json
from hearth.core.validation import FormProblem

MAX_GROUP_RECIPIENTS = 10
"""Maximum users in a group DM, with its owner."""


class Recipient(Struct, frozen=True, gc=False, kw_only=True):
    """A user in a DM. `open` indicates whether the channel is in their list."""

    channel_id: int
    user_id: int
    joined_at_ms: int
    open: bool = False
    greeting_only: bool = False
    """True while the DM has nothing but automatic greetings to this user."""


class DmChannel(Struct, frozen=True, gc=False):
    """A DM with its recipients by user ID."""

    channel: Channel
    recipients: tuple[Recipient, ...]


def dm_pair_key(user_id: int, other_id: int) -> str:
    """Return the order-independent key of two users' DM."""
    return f"{min(user_id, other_id)}-{max(user_id, other_id)}"


def as_member(recipient: Recipient) -> Member:
    """Return a recipient as the member of an aggregate. Its `guild_id` is the channel's ID."""
    return Member(
        guild_id=recipient.channel_id,
        user_id=recipient.user_id,
        joined_at_ms=recipient.joined_at_ms,
    )


# Responses


class DmChannelObject(Struct, gc=False, kw_only=True):
    """A DM or group DM as one user sees it. `recipients` are the others.

    Only groups have `name`, `icon` and `owner_id`.
    """

    id: str
    type: int
    last_message_id: str | None
    recipients: list[UserObject]
    flags: int = 0
    last_pin_timestamp: str | UnsetType | None = UNSET
    name: str | UnsetType | None = UNSET
    icon: str | UnsetType | None = UNSET
    owner_id: str | UnsetType = UNSET
    nicks: list[dict[str, str]] | UnsetType = UNSET
    roster: str | UnsetType = UNSET
    """The hash of the latest roster, if the conversation is end-to-end encrypted."""


def dm_channel_object(
    channel: Channel,
    others: Sequence[User],
    last_message_id: int | None = None,
    last_pin_ms: int | None = None,
) -> DmChannelObject:
    """Return a DM as one recipient sees it, with the `others` in it."""
    rendered = DmChannelObject(
        id=str(channel.id),
        type=channel.type,
        last_message_id=None if last_message_id is None else str(last_message_id),
        recipients=[user_json(user) for user in others],
        flags=channel.flags,
        last_pin_timestamp=None if last_pin_ms is None else timestamp(last_pin_ms),
        roster=channel.roster or UNSET,
    )
    if channel.type == ChannelType.GROUP_DM:
        rendered.name = channel.name or None
        rendered.icon = channel.icon
        rendered.owner_id = str(channel.owner_id)
        rendered.nicks = [{"id": str(id), "nick": nick} for id, nick in channel.nicks] or UNSET
    return rendered


# Requests


class DmCreateForm(Form, kw_only=True):
    """Request body for create_dm. Bots send `recipient_id`, and user clients send `recipients`.

    For a group, bots send `access_tokens` with the `gdm.join` scope, and `nicks` by user ID.
    """

    recipient_id: Snowflake | UnsetType | None = UNSET
    recipients: Annotated[list[Snowflake], Meta(max_length=100)] | UnsetType | None = UNSET
    access_tokens: Annotated[list[str], Meta(max_length=100)] | None = None
    nicks: Annotated[dict[str, Nick | None], Meta(max_length=100)] | None = None

    @property
    def user_ids(self) -> list[int]:
        """Return the IDs of the wanted recipients, each once."""
        if self.recipient_id:
            return [self.recipient_id]
        return list(dict.fromkeys(self.recipients or ()))

    def problems(self) -> Iterable[FormProblem]:
        """Check that there is a recipient."""
        if not self.user_ids and not self.access_tokens:
            yield ("recipient_id",), "BASE_TYPE_REQUIRED", "This field is required"


class RecipientPut(Form, kw_only=True):
    """Request body for add_group_dm_user."""

    access_token: str | None = None
    nick: Nick | None = None
    roster: RosterText | None = None
    """The signed roster that adds the user. An encrypted group requires it."""
