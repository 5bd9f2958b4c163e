"""OAuth2 bearer tokens. They are never cached, so revocation takes effect immediately."""

import hashlib

from hearth.core.errors import INVALID_OAUTH2_TOKEN, MISSING_SCOPE, ApiError
from hearth.core.operations import BearerGrant, Principal
from hearth.core.users.auth.models import ACTIVE
from hearth.runtime.runtime import Runtime

ACCESS_TOKEN_TTL_S = 604_800


def hash_secret(secret: str) -> bytes:
    """Return the stored form of a code or token."""
    # The HTTP parser decodes invalid UTF-8 as lone surrogates.
    return hashlib.sha256(secret.encode(errors="replace")).digest()


async def is_active(runtime: Runtime, user_id: int) -> bool:
    """Return whether an account is usable: not disabled, deleted, or a suspended user's bot."""
    if await runtime.sanctions.is_suspended(user_id):
        return False
    account = await runtime.metadata.account(user_id)
    return account is None or account.disabled == ACTIVE


async def user_principal(
    runtime: Runtime, user_id: int, bearer: BearerGrant | None = None
) -> Principal:
    """Return a caller for something that a user has authorized."""
    mfa = await runtime.metadata.second_factor(user_id) is not None
    return Principal(kind="user", user_id=user_id, mfa=mfa, bearer=bearer)


async def authenticate_bearer(runtime: Runtime, access_token: str) -> Principal | None:
    """Return the user for whom an application calls with this token; None if it is invalid."""
    token = await runtime.metadata.get_access_token(hash_secret(access_token))
    if token is None or runtime.has_expired(token.expires_at_ms, ACCESS_TOKEN_TTL_S):
        return None
    application = await runtime.applications.find(token.application_id)
    if application is None:
        return None
    if not await is_active(runtime, token.user_id) or not await is_active(
        runtime, application.bot_id
    ):
        return None
    bearer = BearerGrant(token.application_id, token.scopes, token.expires_at_ms)
    return await user_principal(runtime, token.user_id, bearer)


async def require_grantor(runtime: Runtime, bot_id: int, access_token: str, scope: str) -> int:
    """Return the user who gave a bot's application this token with `scope`, or reject."""
    caller = await authenticate_bearer(runtime, access_token)
    if caller is None:
        raise ApiError(INVALID_OAUTH2_TOKEN)
    assert caller.bearer is not None
    application = await runtime.applications.find(caller.bearer.application_id)
    if application is None or application.bot_id != bot_id:
        raise ApiError(INVALID_OAUTH2_TOKEN)
    if scope not in caller.bearer.scopes:
        raise ApiError(MISSING_SCOPE)
    await runtime.load_users([caller.user_id])
    return caller.user_id
