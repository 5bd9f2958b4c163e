"""Request and response models for viewing a guild as someone else and for permission dry runs."""

from collections.abc import Iterable
from typing import Annotated, Literal

from msgspec import Meta, Struct

from hearth.core.guilds.channels import OverwriteRequest
from hearth.core.guilds.members import MemberObject
from hearth.core.moderation.member_records import MAX_BULK_MEMBERS
from hearth.core.serialization import Bits, Form, Snowflake
from hearth.core.validation import FormProblem


class ViewQuery(Form, kw_only=True):
    """Query parameters for view_guild_as: a member, or someone with these roles.

    The default is @everyone.
    """

    user_id: Snowflake | None = None
    role_id: Annotated[list[Snowflake], Meta(max_length=250)] | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Yield an error if both a member and roles are given."""
        if self.user_id is not None and self.role_id:
            yield ("role_id",), "BASE_TYPE_CHOICES", "Give a user or roles, not both."


class ViewObject(Struct, gc=False, kw_only=True):
    """Someone's permissions in a guild, and by ID in each channel that the caller sees."""

    permissions: str
    channels: dict[str, str]


class PermissionExplanationQuery(Struct, kw_only=True):
    """Query parameters for explain_channel_permission.

    `permission` is a name, such as SEND_MESSAGES.
    """

    permission: Annotated[str, Meta(max_length=100)] = "VIEW_CHANNEL"


class PermissionExplanationObject(Struct, gc=False, kw_only=True):
    """Whether a member has a permission, and an English sentence for each rule that counts."""

    allowed: bool
    reasons: list[str]


_REQUIRED_FIELDS = {
    "role": ("role_id", "permissions"),
    "delete_role": ("role_id",),
    "give_role": ("role_id", "user_ids"),
    "take_role": ("role_id", "user_ids"),
    "overwrites": ("channel_id", "permission_overwrites"),
    "sync": ("channel_id", "parent_id"),
}
"""The fields that each change needs."""


class PermissionDryRunForm(Form, kw_only=True):
    """Body of dry_run_permissions. With `sync`, a channel takes the overwrites of a category."""

    change: Literal["role", "delete_role", "give_role", "take_role", "overwrites", "sync"]
    role_id: Snowflake | None = None
    permissions: Bits | None = None
    user_ids: Annotated[list[Snowflake], Meta(max_length=MAX_BULK_MEMBERS)] | None = None
    channel_id: Snowflake | None = None
    permission_overwrites: Annotated[list[OverwriteRequest], Meta(max_length=1000)] | None = None
    parent_id: Snowflake | None = None

    def problems(self) -> Iterable[FormProblem]:
        """Yield an error for each field that the change needs and lacks."""
        for name in _REQUIRED_FIELDS[self.change]:
            if getattr(self, name) is None:
                yield (name,), "BASE_TYPE_REQUIRED", "This field is required"


class VisibilityChangeObject(Struct, gc=False, kw_only=True):
    """Channels that the same `count` members gain or lose. `members` are the first of them."""

    channel_ids: list[str]
    count: int
    members: list[MemberObject]
    includes_you: bool


class PermissionDryRunObject(Struct, gc=False, kw_only=True):
    """The effects of a change, in the channels that the caller sees."""

    gains: list[VisibilityChangeObject]
    losses: list[VisibilityChangeObject]
