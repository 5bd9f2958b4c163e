"""The outbox: steps of a change that must still happen if their leader dies."""

from msgspec import Struct

BATCH_PARAM = "is_batch"
"""Marks a step as part of a large change. If it returns True, it has work left and runs again."""

REFRESH_MEMBERS = "refresh_members"
RESTORE_MEMBERS = "restore_members"
"""While one of these two steps is pending, members can still have a deleted role."""


class OutboxEntry(Struct, frozen=True, kw_only=True):
    """A pending call of an internal operation."""

    id: int
    partition_id: int
    """The partition whose leader makes the call."""
    operation: str
    params: dict[str, int | str]
    body: bytes
    """The operation's request in MessagePack."""


class SealedBody(Struct):
    """A step's encrypted request."""

    content: bytes


class AffectedUsers(Struct):
    """The users who must learn of a transaction."""

    user_ids: list[int]


class StreamPosition(Struct, frozen=True, gc=False, kw_only=True):
    """How far a worker must have read a user's topic to know of all their stored changes."""

    user_id: int
    generation: int
    last_offset: int
    at_ms: int
