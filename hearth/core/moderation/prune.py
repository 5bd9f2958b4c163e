"""Request and response models for pruning (Discord reference, "Guild resource")."""

from collections.abc import Sequence
from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.moderation.member_records import MemberPageQuery
from hearth.core.serialization import Form, Snowflake, parse_path_id

DEFAULT_DAYS = 7

Days = Annotated[int, Meta(ge=1, le=30)]
RoleIds = Annotated[str, Meta(max_length=5000, pattern=r"^([0-9]{1,19}(, ?[0-9]{1,19})*)?$")]
"""Comma-separated IDs. discord.py adds spaces."""

_Text = Annotated[str, Meta(max_length=5000)]
"""`RoleIds` for use in a union with a list.

msgspec 0.22 crashes on a pattern there, so `parse_role_ids` validates it instead.
"""


def parse_role_ids(given: Sequence[str | int] | str | None) -> frozenset[int]:
    """Parse `include_roles`. Libraries send lists or comma-separated strings."""
    parts = [given] if isinstance(given, str) else given or ()
    texts = (item.strip() for part in parts for item in str(part).split(","))
    return frozenset(parse_path_id("include_roles", text) for text in texts if text)


class PruneQuery(Form, kw_only=True):
    """Query parameters for preview_prune_guild."""

    days: Days = DEFAULT_DAYS
    include_roles: Annotated[list[RoleIds], Meta(max_length=250)] | None = None


class PrunedMembersQuery(MemberPageQuery, kw_only=True):
    """Query parameters for list_prunable_members."""

    days: Days = DEFAULT_DAYS
    include_roles: Annotated[list[RoleIds], Meta(max_length=250)] | None = None


class PruneBody(Form, kw_only=True):
    """Body of prune_guild."""

    days: Days | None = None
    compute_prune_count: bool | None = None
    include_roles: Annotated[list[Snowflake], Meta(max_length=250)] | _Text | None = None


class PruneObject(Struct, gc=False, kw_only=True):
    """The number of members that a prune removes."""

    pruned: int | None
