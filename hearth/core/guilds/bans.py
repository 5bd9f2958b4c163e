"""Bans (Discord reference, "Guild resource", "Ban object")."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.serialization import Snowflake
from hearth.core.users.models import User, UserObject, user_json
from hearth.core.wire_names import wire_name

DAY_S = 24 * 3600


@wire_name("Ban")
class Ban(Struct, frozen=True, gc=False, kw_only=True):
    """A user who cannot join a guild.

    Bans from before appeals existed have the `id` 0. The user reads the reason only with
    `reason_shown`, which is for people's bans: the client tells them so. Bots are not told.
    """

    guild_id: int
    user_id: int
    reason: str | None = None
    id: int = 0
    reason_shown: bool = False


@wire_name("BanSweep")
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
    """A ban in replies."""

    user: UserObject
    reason: str | None


def ban_object(ban: Ban, user: User) -> BanObject:
    """Return a ban for a reply."""
    return BanObject(user=user_json(user), reason=ban.reason)


DeleteSeconds = Annotated[int, Meta(ge=0, le=7 * DAY_S)]


class BanPut(Struct, kw_only=True):
    """Body of ban_user_from_guild. The seconds take precedence over the days."""

    delete_message_seconds: DeleteSeconds | None = None
    delete_message_days: Annotated[int, Meta(ge=0, le=7)] | None = None

    @property
    def delete_s(self) -> int:
        """Length of the period whose messages are deleted, in seconds."""
        if self.delete_message_seconds is not None:
            return self.delete_message_seconds
        return (self.delete_message_days or 0) * DAY_S


class BulkBan(Struct, kw_only=True):
    """Body of bulk_ban_users_from_guild."""

    user_ids: Annotated[list[Snowflake], Meta(max_length=200)]
    delete_message_seconds: DeleteSeconds | None = None


class BulkBanObject(Struct, gc=False, kw_only=True):
    """The users who were banned, and those who were not."""

    banned_users: list[str]
    failed_users: list[str]


class BansQuery(Struct, kw_only=True):
    """Query of list_guild_bans. `before` takes precedence over `after`."""

    limit: Annotated[int, Meta(ge=1, le=1000)] = 1000
    before: Snowflake | None = None
    after: Snowflake | None = None
