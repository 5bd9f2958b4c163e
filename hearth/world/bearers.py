"""Bearer tokens of OAuth2. No process caches them, so a revocation holds everywhere at once."""

import hashlib

from hearth.core.errors import INVALID_OAUTH2_TOKEN, MISSING_SCOPE, Refused
from hearth.core.models.accounts import ACTIVE
from hearth.core.operations import Bearer, Principal
from hearth.world.world import World


def digest(secret: str) -> bytes:
    """Return the stored form of a code or token."""
    # The HTTP door turns bytes that are not UTF-8 into lone surrogates.
    return hashlib.sha256(secret.encode(errors="replace")).digest()


async def is_active(world: World, user_id: int) -> bool:
    """Return whether an account is usable: not disabled, deleted, or a suspended person's bot."""
    if await world.standing.is_suspended(user_id):
        return False
    account = await world.directory.account(user_id)
    return account is None or account.disabled == ACTIVE


async def as_person(world: World, user_id: int, bearer: Bearer | None = None) -> Principal:
    """Return a person as the caller of something that they have authorized."""
    mfa = await world.directory.second_factor(user_id) is not None
    return Principal(kind="user", user_id=user_id, mfa=mfa, bearer=bearer)


async def authenticate(world: World, access_token: str) -> Principal | None:
    """Return the person for whom an application calls with this token; None if it is invalid."""
    token = await world.directory.access_token(digest(access_token))
    if token is None or token.expires_at_ms <= world.wall_ms():
        return None
    application = await world.applications.find(token.application_id)
    if application is None:
        return None
    if not await is_active(world, token.user_id) or not await is_active(world, application.bot_id):
        return None
    bearer = Bearer(token.application_id, token.scopes, token.expires_at_ms)
    return await as_person(world, token.user_id, bearer)


async def grantor(world: World, bot_id: int, access_token: str, scope: str) -> int:
    """Return the person who gave a bot's application this token with `scope`, or refuse."""
    who = await authenticate(world, access_token)
    if who is None or who.bearer is None:
        raise Refused(INVALID_OAUTH2_TOKEN)
    application = await world.applications.find(who.bearer.application_id)
    if application is None or application.bot_id != bot_id:
        raise Refused(INVALID_OAUTH2_TOKEN)
    if scope not in who.bearer.scopes:
        raise Refused(MISSING_SCOPE)
    await world.load_users([who.user_id])
    return who.user_id
