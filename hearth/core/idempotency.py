"""Receipts and policies, which let a request with an `Idempotency-Key` take effect only once."""

from collections.abc import Awaitable, Callable, Mapping
from typing import Any

from msgspec import Struct

KEY_HEADER = "Idempotency-Key"
KEY_PATTERN = "^[!-~]{1,255}$"

KEY_PARAM = "idempotency_key"
"""The parameter that carries the header to the leader."""

NO_REPLAY_HEADER = "X-Hearth-No-Replay"
NO_REPLAY_PARAM = "no_replay"
"""Set if the caller may mean a new request, so that an earlier result must not pass for its own."""

CHANGE_HEADER = "X-Hearth-Change"
CHANGE_PATTERN = "^[0-9A-Za-z-]{1,36}(,[0-9A-Za-z-]{1,36}){0,16}$"
CHANGE_PARAM = "change_ids"
"""The ID of a change, followed by those of the changes that its client has abandoned."""

RECEIPT_TTL_MS = 90 * 86_400_000


class Receipt(Struct, frozen=True, gc=False, kw_only=True):
    """Proof that a request took effect. It holds no secret, and nothing that a user wrote."""

    hash: bytes
    """A keyed hash of the caller, the route and the idempotency key."""
    fingerprint: bytes
    """A keyed hash of the body."""
    at_ms: int
    result: str | None = None
    """A creation's ID, or an action's response (empty if withheld). None until an action ends."""


class Policy(Struct, frozen=True, kw_only=True):
    """How an operation treats a retry."""

    applies: Callable[[Mapping[str, int | str], Any], bool] | None = None
    """Takes the path parameters and the body. Returns False if this call is safe to repeat."""
    nonce: Callable[[Any], str | None] | None = None
    """Returns a key from the body. Unlike the header, it ignores changes to the other fields."""
    varying: tuple[str, ...] = ()
    """The body's fields that a retry may change, such as a ciphertext."""


class Creation(Policy, frozen=True):
    """The receipt shares a transaction with the new row, and a retry reads the object again."""

    row_type: type[Struct]
    read: Callable[[Any, str, Any], Awaitable[object]]
    """Takes the scope, the ID and the body. Returns None or raises if the object is gone."""
    id_field: str = "id"


class Action(Policy, frozen=True):
    """The receipt is stored no later than the first effect, and completed after the last."""

    stores_response: bool = False
    """Set this only if the response has nothing but IDs, counts and fixed texts."""
