"""Notices that only a cluster's broadcast topic carries. They are never stored."""

from msgspec import Struct


class StandingChange(Struct, frozen=True, gc=False, array_like=True):
    """A user's account or email address was written, so cached sanctions may be stale."""

    user_id: int
    disabled: int | None = None
    """The account's state, or None if the email address changed."""


class RecipientChange(Struct, frozen=True, gc=False, array_like=True):
    """A change to a user's notification settings, DM privacy or devices, which leaders cache."""

    user_id: int


class TokenRotation(Struct, frozen=True, gc=False, array_like=True):
    """A revoked token has a successor, so its connections stay open for a new IDENTIFY.

    The event that says so travels on the user's topic, and can arrive after the revocation.
    """

    user: int
    before: bytes
    after: bytes
