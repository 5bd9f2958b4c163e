"""Following announcement channels, and the copies of published messages."""

from msgspec import Struct

from hearth.core.serialization import Snowflake
from hearth.core.users.models import UserObject
from hearth.core.webhooks.models import SourceGuildObject

DELETED_TEXT = "[Original Message Deleted]"
"""The content of a copy whose original is gone."""


class Crosspost(Struct, frozen=True, gc=False, kw_only=True):
    """The copy of a published message for one follower's webhook, in the channel `channel_id`.

    `copy_id` is None until the copy is known to be posted. Its ID is above `after_id`.
    """

    message_id: int
    webhook_id: int
    source_channel_id: int
    channel_id: int
    after_id: int
    copy_id: int | None = None


class FollowChannelForm(Struct, kw_only=True):
    """Request body for follow_channel: the channel that gets the published messages."""

    webhook_channel_id: Snowflake


class FollowerObject(Struct, gc=False, kw_only=True):
    """A followed channel, and the webhook that posts its messages."""

    channel_id: str
    webhook_id: str


class ListedFollowerObject(Struct, gc=False, kw_only=True):
    """A follower as the channel's managers see it. It is `paused` if `user` lost access."""

    webhook_id: str
    guild: SourceGuildObject
    user: UserObject
    paused: bool
