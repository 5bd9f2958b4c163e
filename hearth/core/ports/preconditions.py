"""Conditions that the database checks in the transaction of a write.

A cluster's leaders share no lock, so a rule that spans aggregates must be enforced here. Pass a
precondition along with the rows to save.
"""

from msgspec import Struct


class Insert(Struct, frozen=True):
    """Saves a row, but raises `ConflictError` if its key exists."""

    row: Struct


class KeepOperator(Struct, frozen=True):
    """Raises `LAST_OPERATOR` unless someone other than this user is an active operator."""

    user_id: int


class StorageQuota(Struct, frozen=True, kw_only=True):
    """Raises `BODY_TOO_LARGE` unless a user, and a guild, have room for `added_bytes`."""

    user_id: int
    guild_id: int | None
    added_bytes: int
    max_user_bytes: int
    max_guild_bytes: int
    """Like `max_user_bytes`, 0 means no limit."""
    reserved_since_ms: int
    """Other members' uploads count toward the guild's quota if they are newer than this."""


Precondition = Insert | KeepOperator | StorageQuota
