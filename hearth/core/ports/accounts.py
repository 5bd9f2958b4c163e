"""Reads of accounts: a part of the `Directory` port."""

from collections.abc import Iterable
from typing import Protocol

from hearth.core.models.accounts import (
    Account,
    OneTimeLink,
    RecoveryCode,
    SecondFactor,
)
from hearth.core.models.exports import Harvest
from hearth.core.models.users import Application, Credential, Token, User


class Accounts(Protocol):
    """How people and bots log in, and what belongs to an account alone."""

    async def credential(self, user_id: int) -> Credential | None:
        """Return a person's password hash."""
        ...

    async def token(self, hash: bytes) -> Token | None:
        """Return the token whose SHA-256 is `hash`."""
        ...

    async def token_hashes(self, user_ids: Iterable[int]) -> set[bytes]:
        """Return the hashes of all tokens of these users."""
        ...

    async def tokens_of(self, user_id: int) -> list[Token]:
        """Return every token of a user, the oldest first."""
        ...

    async def account(self, user_id: int) -> Account | None:
        """Return a user's private account data. None means the defaults."""
        ...

    async def deleted_among(self, user_ids: Iterable[int]) -> set[int]:
        """Return those of these users whose accounts are deleted."""
        ...

    async def second_factor(self, user_id: int) -> SecondFactor | None:
        """Return a person's authenticator."""
        ...

    async def recovery_codes(self, user_id: int) -> list[RecoveryCode]:
        """Return a person's unused recovery codes."""
        ...

    async def link(self, hash: bytes) -> OneTimeLink | None:
        """Return the single-use link whose SHA-256 is `hash`, also if it has expired."""
        ...

    async def links(self, kind: str) -> list[OneTimeLink]:
        """Return every single-use link of a kind, expired ones included, by expiry."""
        ...

    async def token_uses(self, user_id: int) -> dict[bytes, int]:
        """Return when each of a user's tokens was last used: epoch milliseconds by hash."""
        ...

    async def departing(self) -> list[int]:
        """Return the IDs of users whose deletion has begun but not ended, bots first."""
        ...

    async def harvest(self, user_id: int) -> Harvest | None:
        """Return the last data export that a user requested."""
        ...

    async def harvests(self) -> list[Harvest]:
        """Return the last data export of every user, the oldest first."""
        ...

    async def guilds_owned_by(self, user_id: int) -> list[int]:
        """Return the IDs of the guilds that a user owns, ascending."""
        ...

    async def applications_of(self, owner_id: int) -> list[Application]:
        """Return the applications that a user owns, by ID."""
        ...

    async def has_people(self) -> bool:
        """Return whether anyone can log in."""
        ...

    async def user_alike(self, skeleton: str) -> User | None:
        """Return the user whose name looks like this one (`core.names`)."""
        ...

    async def application_of(self, bot_id: int) -> Application | None:
        """Return a bot user's application."""
        ...
