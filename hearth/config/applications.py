"""The section `[applications]`: the people who can create applications, and how many."""

from typing import Annotated, Literal

from msgspec import Meta, Struct


class ApplicationsConfig(Struct, frozen=True, kw_only=True):
    """Applications and their bots."""

    creators: Literal["everyone", "operators", "nobody"] = "everyone"
    """The people who can create applications in the web client. `operators` means the accounts that
    `hearth admin operator list` shows. Existing applications keep working, and `hearth admin bot
    create` works with every value."""

    per_person: Annotated[int, Meta(ge=1, le=1000, description="a number from 1 to 1000")] = 10
    """The number of applications at which a person cannot create another one."""
