"""Authorizations with their codes and tokens, signing keys and integrations in SQL."""

from hearth.core.models.integrations import Integration
from hearth.core.models.oauth import AccessToken, Authorization, AuthorizationCode, SigningKey
from hearth.core.models.users import Application
from hearth.store.directory.applications import APPLICATIONS
from hearth.store.directory.queries import Queries
from hearth.store.directory.tables import Table

AUTHORIZATIONS = Table(Authorization, "authorizations", ["user_id", "application_id"])
AUTHORIZATION_CODES = Table(AuthorizationCode, "authorization_codes", ["hash"])
ACCESS_TOKENS = Table(AccessToken, "access_tokens", ["hash"])
SIGNING_KEYS = Table(SigningKey, "signing_keys", ids=["id"])
INTEGRATIONS = Table(Integration, "integrations", ["guild_id", "application_id"])

_OF_BOTH = "user_id = ? AND application_id = ?"
_BY_EXPIRY = f"WHERE {_OF_BOTH} ORDER BY expires_at_ms, hash"


class OAuthQueries(Queries):
    """Reads for OAuth2."""

    async def authorization(self, user_id: int, application_id: int) -> Authorization | None:
        return await self._one(AUTHORIZATIONS, _OF_BOTH, user_id, application_id)

    async def authorizations(self, user_id: int) -> list[Authorization]:
        return await self._few(AUTHORIZATIONS, "WHERE user_id = ? ORDER BY application_id", user_id)

    async def authorization_code(self, hash: bytes) -> AuthorizationCode | None:
        return await self._one(AUTHORIZATION_CODES, "hash = ?", hash)

    async def authorization_codes(
        self, user_id: int, application_id: int
    ) -> list[AuthorizationCode]:
        return await self._few(AUTHORIZATION_CODES, _BY_EXPIRY, user_id, application_id)

    async def access_token(self, hash: bytes) -> AccessToken | None:
        return await self._one(ACCESS_TOKENS, "hash = ?", hash)

    async def refreshable_token(self, refresh_hash: bytes) -> AccessToken | None:
        return await self._one(ACCESS_TOKENS, "refresh_hash = ?", refresh_hash)

    async def access_tokens(self, user_id: int, application_id: int) -> list[AccessToken]:
        return await self._few(ACCESS_TOKENS, _BY_EXPIRY, user_id, application_id)

    async def signing_keys(self) -> list[SigningKey]:
        return await self._few(SIGNING_KEYS, "ORDER BY id")

    async def integrations_of(self, application_id: int) -> list[Integration]:
        rest = "WHERE application_id = ? ORDER BY guild_id"
        return await self._few(INTEGRATIONS, rest, application_id)

    async def integrated_applications(self, guild_id: int) -> list[Application]:
        rest = (
            "WHERE EXISTS (SELECT 1 FROM members m"
            " WHERE m.guild_id = ? AND m.user_id = applications.bot_id)"
            " OR id IN (SELECT application_id FROM integrations WHERE guild_id = ?) ORDER BY id"
        )
        return await self._few(APPLICATIONS, rest, guild_id, guild_id)
