"""Requests and replies that list and undo actions of moderators. Discord has none of them."""

from typing import Annotated, Any, Literal

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.guilds.bans import DAY_S
from hearth.core.serialization import Snowflake
from hearth.core.users.models import UserObject
from hearth.core.wire_names import wire_name

HOUR_S = 3600

Period = Annotated[int, Meta(ge=1, le=365 * DAY_S)]
Ids = Annotated[list[Snowflake], Meta(max_length=1000)]

EffectStatus = Literal["ready", "done", "changed", "gone", "forbidden", "limit"]
"""How an effect stands: it can be taken back, or is as before already, or was changed since, or its
subject no longer exists, or the caller lacks a right, or a limit of the guild is in the way."""


@wire_name("undo_forms.EffectObject")
class UndoEffectObject(Struct, kw_only=True):
    """One effect of an action. `id` and `name` belong to its channel, role or user.

    `key` is the changed field, or the role or member of an overwrite. `count` numbers messages or
    members. If `count` is one member, `user_id` is that member.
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


@wire_name("undo_forms.ActionObject")
class ModeratorActionObject(Struct, kw_only=True):
    """An action of a moderator. After `expires_at` it cannot be undone."""

    id: str
    user_id: str | None
    action_type: int
    target_id: str | None
    reason: str | None
    expires_at: str
    effects: list[UndoEffectObject]


class ActionsObject(Struct, kw_only=True):
    """Actions, the newest first, and the users that they name. `before` leads to the next page."""

    actions: list[ModeratorActionObject]
    users: list[UserObject]
    before: str | None
    keep_seconds: int


class ActionsQuery(Struct, kw_only=True):
    """Query of list_moderator_actions. `deleted` asks for deletions only."""

    user_id: Snowflake | None = None
    deleted: bool = False
    seconds: Period | None = None
    before: Snowflake | None = None
    limit: Annotated[int, Meta(ge=1, le=1000)] = 100


@wire_name("Undo")
class UndoForm(Struct, kw_only=True):
    """Body of undo_moderator_actions: `action_ids`, or all of a user in the last `seconds`.

    With `overwrite`, later changes by others are overwritten too.
    """

    action_ids: Ids | None = None
    user_id: Snowflake | None = None
    seconds: Period = HOUR_S
    overwrite: bool = False


@wire_name("UndoMine")
class UndoOwnForm(Struct, kw_only=True):
    """Body of undo_my_actions. The types are kick, ban, timeout and deletion of messages."""

    action_type: Literal[20, 22, 24, 72]
    user_ids: Ids


class UndoneObject(Struct, kw_only=True):
    """The actions that were taken back, and those of which some or all effects are `left`."""

    undone: list[str]
    left: list[ModeratorActionObject]


class RecentMessagesDelete(Struct, kw_only=True):
    """Body of delete_recent_messages."""

    user_id: Snowflake
    seconds: Annotated[int, Meta(ge=1, le=7 * DAY_S)] = HOUR_S


class DeletedObject(Struct, gc=False):
    """The number of deleted messages."""

    deleted: int
