"""Deletions and transfers of guilds, which the former owner can undo for the undo period."""

from typing import Literal

from msgspec import Struct

from hearth.core.users.auth.models import CurrentPassword


class OwnerAction(Struct, frozen=True, gc=False, kw_only=True):
    """A deletion or a transfer. `user_id` is the owner who made it, or None for the operator."""

    id: int
    guild_id: int
    user_id: int | None
    at_ms: int
    is_deletion: bool
    automations: tuple[str, ...] = ()
    """The fingerprints of the automations that passed on with a transfer."""


class OwnerProof(Struct, kw_only=True):
    """An owner's proof of identity. Bots send none."""

    password: CurrentPassword | None = None


class FormerGuildObject(Struct, gc=False, kw_only=True):
    """A guild that was deleted or transferred, and that can come back until `expires_at`."""

    id: str
    name: str
    reason: Literal["deleted", "transferred"]
    created_at: str
    """The time of the deletion or transfer."""
    expires_at: str


class FormerGuildsObject(Struct, gc=False, kw_only=True):
    """The guilds that can come back, newest first."""

    guilds: list[FormerGuildObject]
