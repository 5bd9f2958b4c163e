"""Verification levels (Discord reference, "Guild resource")."""

from typing import Literal

from msgspec import Struct

NONE, LOW, MEDIUM, HIGH, VERY_HIGH = range(5)

MIN_ACCOUNT_AGE_MS = 5 * 60_000
"""Required from MEDIUM up."""

MIN_MEMBERSHIP_MS = 10 * 60_000
"""Required from HIGH up."""


class VerificationRequirement(Struct, frozen=True, gc=False):
    """A requirement that a member does not meet yet. Waiting ends in `retry_after` seconds."""

    type: Literal["email", "account_age", "membership"]
    retry_after: float | None = None


class VerificationStatusObject(Struct, gc=False, kw_only=True):
    """A guild's level, what the caller still lacks, and the checks that this server skips."""

    verification_level: int
    unmet: VerificationRequirement | None
    skipped: list[Literal["email", "phone"]]
