"""SQL storage for authorizations with their codes and tokens, signing keys and integrations."""

from hearth.core.oauth.integrations import Integration
from hearth.core.oauth.models import AccessToken, Authorization, AuthorizationCode, SigningKey
from hearth.core.users.models import Application
from hearth.store.metadata.base import IN_LIVE_GUILD, BaseQueries
from hearth.store.metadata.queries.applications import APPLICATIONS
from hearth.store.metadata.tables import Table

AUTHORIZATIONS = Table(Authorization, "authorizations", ["user_id", "application_id"])
AUTHORIZATION_CODES = Table(AuthorizationCode, "authorization_codes", ["hash"])
ACCESS_TOKENS = Table(AccessToken, "access_tokens", ["hash"])
SIGNING_KEYS = Table(SigningKey, "signing_keys", ids=["id"])
INTEGRATIONS = Table(Integration, "integrations", ["guild_id", "application_id"])

_BY_USER_AND_APPLICATION = "user_id = ? AND application_id = ?"
_BY_EXPIRY = f"WHERE {_BY_USER_AND_APPLICATION} ORDER BY expires_at_ms, hash"


class OAuthQueries(BaseQueries):
    """Queries for OAuth2."""

    async def get_authorization(self, user_id: int, application_id: int) -> Authorization | None:
        """Return what a user has granted an application."""
        return await self._one(AUTHORIZATIONS, _BY_USER_AND_APPLICATION, user_id, application_id)

    async def list_authorizations(self, user_id: int) -> list[Authorization]:
        """Return all authorizations of a user, by application ID."""
        return await self._few(AUTHORIZATIONS, "WHERE user_id = ? ORDER BY application_id", user_id)

    async def list_authorizations_via(
        self, application_id: int, redirect_uri: str, since_ms: int, limit: int
    ) -> list[Authorization]:
        """Return the authorizations whose codes may have gone to a URL that was added then."""
        # Expired codes are pruned, so every newer authorization counts too.
        clause = (
            "WHERE application_id = ? AND (created_at_ms >= ? OR user_id IN"
            " (SELECT user_id FROM authorization_codes WHERE redirect_uri = ?)) LIMIT ?"
        )
        values = application_id, since_ms, redirect_uri, limit
        return await self._many(AUTHORIZATIONS, clause, *values)

    async def get_authorization_code(self, hash: bytes) -> AuthorizationCode | None:
        """Return the code with this SHA-256, even if it is used or has expired."""
        return await self._one(AUTHORIZATION_CODES, "hash = ?", hash)

    async def list_authorization_codes(
        self, user_id: int, application_id: int
    ) -> list[AuthorizationCode]:
        """Return an authorization's codes, by expiry."""
        return await self._few(AUTHORIZATION_CODES, _BY_EXPIRY, user_id, application_id)

    async def get_access_token(self, hash: bytes) -> AccessToken | None:
        """Return the access token with this SHA-256, even if it has expired."""
        return await self._one(ACCESS_TOKENS, "hash = ?", hash)

    async def get_token_by_refresh_hash(self, refresh_hash: bytes) -> AccessToken | None:
        """Return the access token whose refresh token has this SHA-256."""
        return await self._one(ACCESS_TOKENS, "refresh_hash = ?", refresh_hash)

    async def list_access_tokens(self, user_id: int, application_id: int) -> list[AccessToken]:
        """Return an authorization's tokens, by expiry."""
        return await self._few(ACCESS_TOKENS, _BY_EXPIRY, user_id, application_id)

    async def list_signing_keys(self) -> list[SigningKey]:
        """Return the keys for ID tokens, oldest first."""
        return await self._few(SIGNING_KEYS, "ORDER BY id")

    async def list_integrations(self, application_id: int) -> list[Integration]:
        """Return the stored integrations of an application, by guild ID."""
        clause = f"WHERE application_id = ? AND {IN_LIVE_GUILD} ORDER BY guild_id"
        return await self._few(INTEGRATIONS, clause, application_id)

    async def list_guild_applications(self, guild_id: int) -> list[Application]:
        """Return the applications with an integration or a bot in a guild, by ID."""
        clause = (
            "WHERE EXISTS (SELECT 1 FROM members m"
            " WHERE m.guild_id = ? AND m.user_id = applications.bot_id)"
            " OR id IN (SELECT application_id FROM integrations WHERE guild_id = ?) ORDER BY id"
        )
        return await self._few(APPLICATIONS, clause, guild_id, guild_id)
