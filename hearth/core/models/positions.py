"""Request bodies that move several channels or roles."""

from typing import Annotated

from msgspec import UNSET, Meta, Struct, UnsetType

from hearth.core.wire import Snowflake

Position = Annotated[int, Meta(ge=0, le=(1 << 31) - 1)]


class RolePosition(Struct, kw_only=True):
    """The new position of a role. Without ID or position, nothing changes."""

    id: Snowflake | None = None
    position: Position | None = None


class RoleMove(Struct, kw_only=True):
    """Body of move_guild_role: the role whose place the moved role takes."""

    target_id: Snowflake


class ChannelPosition(Struct, kw_only=True):
    """The new place of a channel, and whether it copies the overwrites of its category."""

    id: Snowflake | None = None
    position: Position | UnsetType | None = UNSET
    parent_id: Snowflake | UnsetType | None = UNSET
    lock_permissions: bool | None = None
