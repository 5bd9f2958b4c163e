"""The `MetadataStore` queries for OAuth2 and integrations."""

from typing import Protocol

from hearth.core.oauth.integrations import Integration
from hearth.core.oauth.models import AccessToken, Authorization, AuthorizationCode, SigningKey
from hearth.core.users.models import Application


class OAuthStore(Protocol):
    """Queries for authorizations, their codes and tokens, and integrations."""

    async def get_authorization(self, user_id: int, application_id: int) -> Authorization | None:
        """Return what a user has granted an application."""
        ...

    async def list_authorizations(self, user_id: int) -> list[Authorization]:
        """Return all authorizations of a user, by application ID."""
        ...

    async def get_authorization_code(self, hash: bytes) -> AuthorizationCode | None:
        """Return the code with this SHA-256, even if it is used or has expired."""
        ...

    async def list_authorization_codes(
        self, user_id: int, application_id: int
    ) -> list[AuthorizationCode]:
        """Return an authorization's codes, by expiry."""
        ...

    async def get_access_token(self, hash: bytes) -> AccessToken | None:
        """Return the access token with this SHA-256, even if it has expired."""
        ...

    async def get_token_by_refresh_hash(self, refresh_hash: bytes) -> AccessToken | None:
        """Return the access token whose refresh token has this SHA-256."""
        ...

    async def list_access_tokens(self, user_id: int, application_id: int) -> list[AccessToken]:
        """Return an authorization's tokens, by expiry."""
        ...

    async def list_signing_keys(self) -> list[SigningKey]:
        """Return the keys for ID tokens, oldest first."""
        ...

    async def list_integrations(self, application_id: int) -> list[Integration]:
        """Return the stored integrations of an application, by guild ID."""
        ...

    async def list_guild_applications(self, guild_id: int) -> list[Application]:
        """Return the applications with an integration or a bot in a guild, by ID."""
        ...
