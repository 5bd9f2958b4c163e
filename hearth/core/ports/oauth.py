"""Reads of the directory for OAuth2 and integrations."""

from typing import Protocol

from hearth.core.models.integrations import Integration
from hearth.core.models.oauth import AccessToken, Authorization, AuthorizationCode, SigningKey
from hearth.core.models.users import Application


class OAuth(Protocol):
    """Reads of authorizations, their codes and tokens, and integrations."""

    async def authorization(self, user_id: int, application_id: int) -> Authorization | None:
        """Return what a person has granted an application."""
        ...

    async def authorizations(self, user_id: int) -> list[Authorization]:
        """Return all authorizations of a person, by application ID."""
        ...

    async def authorization_code(self, hash: bytes) -> AuthorizationCode | None:
        """Return the code with this SHA-256, also if it is used or has expired."""
        ...

    async def authorization_codes(
        self, user_id: int, application_id: int
    ) -> list[AuthorizationCode]:
        """Return the codes of an authorization, by expiry."""
        ...

    async def access_token(self, hash: bytes) -> AccessToken | None:
        """Return the access token with this SHA-256, also if it has expired."""
        ...

    async def refreshable_token(self, refresh_hash: bytes) -> AccessToken | None:
        """Return the access token whose refresh token has this SHA-256."""
        ...

    async def access_tokens(self, user_id: int, application_id: int) -> list[AccessToken]:
        """Return the tokens of an authorization, by expiry."""
        ...

    async def signing_keys(self) -> list[SigningKey]:
        """Return the keys for ID tokens, oldest first."""
        ...

    async def integrations_of(self, application_id: int) -> list[Integration]:
        """Return the stored integrations of an application, by guild ID."""
        ...

    async def integrated_applications(self, guild_id: int) -> list[Application]:
        """Return the applications with an integration or a bot in a guild, by ID."""
        ...
