"""The section that says how long the actions of moderators can be undone."""

from typing import Annotated

from msgspec import Meta, Struct

RetentionHours = Annotated[int, Meta(ge=1, le=8760, description="a number from 1 to 8760")]


class ModerationConfig(Struct, frozen=True, kw_only=True):
    """[Moderation](moderate.md) in communities."""

    keep_deleted_hours: RetentionHours = 168
    """The time for which channels, roles and messages that a moderator deleted can be restored, and
    other actions undone. Afterwards they are erased. A change also counts for earlier deletions."""
