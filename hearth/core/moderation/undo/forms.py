"""Request and response models for undoing moderator actions. These are Hearth extensions."""

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.audit_log import AuditEntryObject
from hearth.core.guilds.bans import DAY_S
from hearth.core.serialization import Snowflake
from hearth.core.users.models import UserObject

HOUR_S = 3600

Period = Annotated[int, Meta(ge=1, le=365 * DAY_S)]
Ids = Annotated[list[Snowflake], Meta(max_length=1000)]

EffectStatus = Literal["ready", "done", "changed", "gone", "forbidden", "limit", "manual"]
"""Whether an effect can be reverted.

In order: it can be, it already was, it has changed since, its subject is gone, the caller lacks a
permission, a guild limit prevents it, or undo doesn't cover this kind of change.
"""


class UndoEffectObject(Struct, kw_only=True):
    """One effect of an action. `id` and `name` identify its channel, role or user.

    `key` is the changed field, or an overwrite's role or member. `count` is the number of messages
    or members. For a single member, `user_id` identifies them.
    """

    kind: str
    outlook: EffectStatus
    id: str
    name: str | UnsetType = UNSET
    key: str | UnsetType = UNSET
    count: int | UnsetType = UNSET
    user_id: str | UnsetType = UNSET
    channel_type: int | UnsetType = UNSET
    old_value: Any = UNSET
    new_value: Any = UNSET


class ModeratorActionObject(Struct, kw_only=True):
    """A moderator's action. After `expires_at` it cannot be undone."""

    id: str
    user_id: str | None
    action_type: int
    target_id: str | None
    reason: str | None
    expires_at: str
    effects: list[UndoEffectObject]


class ActionsObject(Struct, kw_only=True):
    """Actions, newest first, and the users they reference. `before` is the next page's cursor."""

    actions: list[ModeratorActionObject]
    users: list[UserObject]
    before: str | None
    keep_seconds: int
    manual: list[AuditEntryObject] = []
    """On the first page: the audited changes in this period that undo doesn't cover."""


class ActionsQuery(Struct, kw_only=True):
    """Query parameters for list_moderator_actions. `deleted` asks for deletions only."""

    user_id: Snowflake | None = None
    deleted: bool = False
    seconds: Period | None = None
    before: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=1000)] = 100


class UndoForm(Struct, kw_only=True):
    """Body of undo_moderator_actions: `action_ids`, or all of a user in the last `seconds`.

    With `overwrite`, later changes by others are overwritten too.
    """

    action_ids: Ids | None = None
    user_id: Snowflake | None = None
    seconds: Period = HOUR_S
    overwrite: bool = False


class UndoOwnForm(Struct, kw_only=True):
    """Body of undo_my_actions. The types are kick, ban, timeout and deletion of messages."""

    action_type: Literal[20, 22, 24, 72]
    user_ids: Ids


class UndoneObject(Struct, kw_only=True):
    """The undone actions, and those with some or all effects `left` in place."""

    undone: list[str]
    left: list[ModeratorActionObject]


class RecentMessagesDelete(Struct, kw_only=True):
    """Body of delete_recent_messages."""

    user_id: Snowflake
    seconds: Annotated[int, Meta(ge=1, le=7 * DAY_S)] = HOUR_S


class DeletedObject(Struct, gc=False):
    """The number of deleted messages."""

    deleted: int
