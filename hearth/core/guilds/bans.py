"""Bans (Discord reference, "Guild resource", "Ban object")."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.serialization import Snowflake
from hearth.core.users.models import User, UserObject, user_json

DAY_S = 24 * 3600


class Ban(Struct, frozen=True, gc=False, kw_only=True):
    """A guild ban.

    Bans that predate appeals have `id` 0. The banned user sees the reason only if `reason_shown` is
    set. That applies to bans by human moderators, and to others whose caller asked for it.
    """

    guild_id: int
    user_id: int
    reason: str | None = None
    id: int = 0
    reason_shown: bool = False


class BanSweep(Struct, frozen=True, gc=False, kw_only=True):
    """A running deletion of a banned user's messages, with IDs from `oldest` to `newest`.

    The `ModeratorAction` with `action_id` keeps the messages. Without one, they are erased.
    """

    guild_id: int
    user_id: int
    oldest: int
    newest: int
    action_id: int | None = None


class BanObject(Struct, gc=False, kw_only=True):
    """A ban in responses."""

    user: UserObject
    reason: str | None


def ban_object(ban: Ban, user: User) -> BanObject:
    """Serialize a ban."""
    return BanObject(user=user_json(user), reason=ban.reason)


DeleteSeconds = Annotated[int, Meta(ge=0, le=7 * DAY_S)]


class BanPut(Struct, kw_only=True):
    """Request body for ban_user_from_guild. The seconds take precedence over the days."""

    delete_message_seconds: DeleteSeconds | None = None
    delete_message_days: Annotated[int, Meta(ge=0, le=7)] | None = None

    @property
    def delete_s(self) -> int:
        """Length of the period whose messages are deleted, in seconds."""
        if self.delete_message_seconds is not None:
            return self.delete_message_seconds
        return (self.delete_message_days or 0) * DAY_S


class BulkBan(Struct, kw_only=True):
    """Request body for bulk_ban_users_from_guild."""

    user_ids: Annotated[list[Snowflake], Meta(max_length=200)]
    delete_message_seconds: DeleteSeconds | None = None


class BulkBanObject(Struct, gc=False, kw_only=True):
    """The users who were banned, and those who were not."""

    banned_users: list[str]
    failed_users: list[str]


class BansQuery(Struct, kw_only=True):
    """Query parameters for list_guild_bans. `before` takes precedence over `after`."""

    limit: Annotated[int, Meta(ge=1, le=1000)] = 1000
    before: Snowflake | None = None
    after: Snowflake | None = None
