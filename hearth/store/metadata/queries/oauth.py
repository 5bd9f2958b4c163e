"""SQL storage for authorizations with their codes and tokens, signing keys and integrations."""

from hearth.core.oauth.integrations import Integration
from hearth.core.oauth.models import AccessToken, Authorization, AuthorizationCode, SigningKey
from hearth.core.users.models import Application
from hearth.store.metadata.base import BaseQueries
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
        return await self._one(AUTHORIZATIONS, _BY_USER_AND_APPLICATION, user_id, application_id)

    async def list_authorizations(self, user_id: int) -> list[Authorization]:
        return await self._few(AUTHORIZATIONS, "WHERE user_id = ? ORDER BY application_id", user_id)

    async def get_authorization_code(self, hash: bytes) -> AuthorizationCode | None:
        return await self._one(AUTHORIZATION_CODES, "hash = ?", hash)

    async def list_authorization_codes(
        self, user_id: int, application_id: int
    ) -> list[AuthorizationCode]:
        return await self._few(AUTHORIZATION_CODES, _BY_EXPIRY, user_id, application_id)

    async def get_access_token(self, hash: bytes) -> AccessToken | None:
        return await self._one(ACCESS_TOKENS, "hash = ?", hash)

    async def get_token_by_refresh_hash(self, refresh_hash: bytes) -> AccessToken | None:
        return await self._one(ACCESS_TOKENS, "refresh_hash = ?", refresh_hash)

    async def list_access_tokens(self, user_id: int, application_id: int) -> list[AccessToken]:
        return await self._few(ACCESS_TOKENS, _BY_EXPIRY, user_id, application_id)

    async def list_signing_keys(self) -> list[SigningKey]:
        return await self._few(SIGNING_KEYS, "ORDER BY id")

    async def list_integrations(self, application_id: int) -> list[Integration]:
        clause = "WHERE application_id = ? ORDER BY guild_id"
        return await self._few(INTEGRATIONS, clause, application_id)

    async def list_guild_applications(self, guild_id: int) -> list[Application]:
        clause = (
            "WHERE EXISTS (SELECT 1 FROM members m"
            " WHERE m.guild_id = ? AND m.user_id = applications.bot_id)"
            " OR id IN (SELECT application_id FROM integrations WHERE guild_id = ?) ORDER BY id"
        )
        return await self._few(APPLICATIONS, clause, guild_id, guild_id)
