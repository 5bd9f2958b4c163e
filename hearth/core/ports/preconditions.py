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


Precondition = Insert | KeepOperator
