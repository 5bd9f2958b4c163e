"""Ports of passkeys and single sign-on: their reads in the `Directory`, and a provider."""

from typing import Protocol

from msgspec import Struct

from hearth.core.models.sign_in import Identity, Passkey, UsedChallenge
from hearth.core.retry import Failure


class SignIn(Protocol):
    """The ways to log in without a password."""

    async def passkey(self, credential_id: bytes) -> Passkey | None:
        """Return the passkey with the ID that its authenticator gave it."""
        ...

    async def passkeys(self, user_id: int) -> list[Passkey]:
        """Return a person's passkeys, the oldest first."""
        ...

    async def used_challenges(self, user_id: int) -> list[UsedChallenge]:
        """Return the challenges that a person's passkeys have answered, expired ones included."""
        ...

    async def identity(self, issuer: str, subject: str) -> Identity | None:
        """Return the link of an account at a provider."""
        ...

    async def identities(self, user_id: int) -> list[Identity]:
        """Return a person's accounts at providers, the oldest link first."""
        ...


class ProviderFailed(Exception):
    """A provider gave no answer that can be used. The text says why, and has no secrets."""

    def __init__(self, text: str, failure: Failure = Failure.OPERATOR) -> None:
        super().__init__(text)
        self.failure = failure


class Visit(Struct, frozen=True, gc=False, kw_only=True):
    """The values of one visit to a provider.

    With `max_age_s`, the person must have logged in there at most so long before `began_s`.
    """

    redirect_uri: str
    state: str
    nonce: str
    verifier: str
    began_s: int
    max_age_s: int | None = None


class Person(Struct, frozen=True, gc=False, kw_only=True):
    """A person for whom a provider vouches. Only `subject` identifies them."""

    subject: str
    username: str = ""
    name: str = ""


class Provider(Protocol):
    """A provider of OpenID Connect."""

    name: str
    issuer: str
    """Without a slash at its end."""
    new_accounts: str | None
    """The mode of registration for its people. None means the server's."""
    problem: str | None
    """Why logins fail, if the operator must know. The next successful login clears it."""

    async def login_url(self, visit: Visit) -> str:
        """Return the address where a visit begins. Raises `ProviderFailed`."""
        ...

    async def person(self, visit: Visit, code: str) -> Person:
        """Return the person who came back from a visit with `code`. Raises `ProviderFailed`."""
        ...
