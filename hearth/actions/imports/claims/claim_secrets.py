"""Verification codes and personal links for claiming imported authors."""

import hmac
import secrets

from msgspec.structs import replace

from hearth.actions.guilds.invites import find_invite
from hearth.actions.imports.authors import BOT_TOKEN_PURPOSE
from hearth.actions.imports.claims.assignment import claim_error
from hearth.core.cooldowns import cooldown_left_ms
from hearth.core.encryption import keyed_hash, unseal
from hearth.core.errors import ApiError
from hearth.core.ids import MAX_ID
from hearth.core.imports.claims.models import PRESENT, ClaimSecret, ImportedAuthor, ImportOrigin
from hearth.core.permissions import P, resolve_permissions
from hearth.runtime.runtime import Runtime
from hearth.util.typed_input import normalize_code

CODE, BOT_LINK, ADMIN_LINK = "code", "sent link", "given link"
"""Secret kinds. A link sent by the bot does not invalidate one from an administrator."""

MINUTE_MS = 60_000
DAY_MS = 1440 * MINUTE_MS

SECRET_TTL_MS = {CODE: 15 * MINUTE_MS, BOT_LINK: DAY_MS, ADMIN_LINK: 14 * DAY_MS}

CODE_DIGITS = 8
MAX_GUESSES = 5
"""Wrong guesses after which a code stops working."""

RESEND_BACKOFF_MS = (MINUTE_MS, 10 * MINUTE_MS, 60 * MINUTE_MS, DAY_MS, 7 * DAY_MS)
"""Delay before the bot messages the same user again, by the number of messages sent so far."""

BACKOFF_RESET_MS = 30 * DAY_MS
"""Idle time after which the resend backoff resets."""

MAX_HOURLY_PER_SENDER, MAX_HOURLY_PER_GUILD = 10, 500
"""Hourly limits on bot messages, per requester and per guild."""

_RANDOM_LENGTH = 24
"""Number of random characters in a link secret. An invite code may follow them."""

_OWNER_BYTES = 8
"""Length of the hash prefix that identifies who requested a code."""


def get_bot_token(runtime: Runtime, origin: ImportOrigin) -> str | None:
    """Return the import bot's token, unless it has expired."""
    if origin.bot_token is None or origin.bot_until_ms <= runtime.wall_ms():
        return None
    plain = unseal(runtime.settings.key, BOT_TOKEN_PURPOSE, origin.bot_token)
    return None if plain is None else plain.decode()


async def delete_expired_bot_tokens(runtime: Runtime) -> None:
    """Delete import bot tokens that have expired."""
    async with runtime.claims.lock:
        origins = [
            o for o in await runtime.metadata.list_import_origins() if runtime.leads(o.guild_id)
        ]
        expired = [
            o
            for o in origins
            if o.bot_token is not None and o.bot_until_ms <= runtime.expiry_clock.now_ms()
        ]
        if expired:
            await runtime.write([replace(origin, bot_token=None) for origin in expired])


async def try_consume_quota(runtime: Runtime, key: tuple[str, int | str, int], limit: int) -> bool:
    """Count a bot message against an hourly `limit`. Return whether it is allowed."""
    limit = max(1, int(limit * runtime.settings.scale))
    return not await runtime.counters.use(runtime.counters.calls, key, limit, runtime.clock.now())


async def create_code(runtime: Runtime, author: ImportedAuthor, user_id: int) -> str:
    """Create a code that only this user can redeem. Raises if the bot is rate limited."""
    code = f"{secrets.randbelow(10**CODE_DIGITS):0{CODE_DIGITS}}"
    await _store_secret(runtime, author, CODE, _code_hash(runtime, author, user_id, code))
    return code


async def verify_code(runtime: Runtime, author: ImportedAuthor, user_id: int, entered: str) -> None:
    """Redeem a code, or raise. Only guesses by the user who requested it are counted."""
    hash = _code_hash(runtime, author, user_id, normalize_code(entered))
    async with runtime.claims.lock:
        stored = {
            secret.kind: secret for secret in await runtime.metadata.list_claim_secrets(author.id)
        }
        row = stored.get(CODE)
        if (
            row is None
            or row.hash[:_OWNER_BYTES] != hash[:_OWNER_BYTES]
            or row.guesses >= MAX_GUESSES
            or _is_expired(runtime, row)
        ):
            raise claim_error("secret", "CODE_EXPIRED", "This code has expired. Ask for a new one.")
        if not hmac.compare_digest(row.hash, hash):
            await runtime.write([replace(row, guesses=row.guesses + 1)])
            raise claim_error("secret", "CODE_WRONG", "Wrong code. Check the bot's latest message.")
        await runtime.write([replace(row, expires_at_ms=0)])


async def create_link(
    runtime: Runtime,
    author: ImportedAuthor,
    kind: str,
    invite_code: str,
    *,
    own_invite: bool = False,
    issuer_id: int | None = None,
) -> str:
    """Create a personal link. The secret is in the URL fragment, which browsers never send.

    With `own_invite`, the link expires with `invite_code` instead of the public invitation.
    """
    secret = f"{author.id}-{secrets.token_urlsafe(_RANDOM_LENGTH * 3 // 4)}"
    if own_invite:
        secret += invite_code
    hash = await _link_hash(runtime, author.guild_id, secret)
    await _store_secret(runtime, author, kind, hash, issuer_id)
    return f"{invitation_url(runtime, invite_code)}#as={secret}"


def invitation_url(runtime: Runtime, invite_code: str) -> str:
    """Return the URL of the landing page for members of the source guild."""
    return f"{runtime.settings.origin}/move/{invite_code}"


async def get_invitation_code(runtime: Runtime, origin: ImportOrigin) -> str | None:
    """Return the public invitation's code, unless it was revoked."""
    return await _valid_invite_code(runtime, origin.invite_code)


async def _valid_invite_code(runtime: Runtime, code: str | None) -> str | None:
    try:
        return code and (await find_invite(runtime, code))[0].code
    except ApiError:
        return None


async def resolve_link(runtime: Runtime, guild_id: int, secret: str) -> ImportedAuthor | None:
    """Return the author of a valid personal link for this guild."""
    id = secret.partition("-")[0]
    if not (id.isascii() and id.isdecimal() and len(id) < 20 and int(id) <= MAX_ID):
        return None
    hash = await _link_hash(runtime, guild_id, secret)
    for row in await runtime.metadata.list_claim_secrets(int(id)):
        if not _is_expired(runtime, row) and hmac.compare_digest(row.hash, hash):
            if row.issuer_id and not await _is_administrator(runtime, guild_id, row.issuer_id):
                return None
            authors = await runtime.metadata.get_authors(guild_id, [row.author_id])
            return next((author for author in authors if author.state == PRESENT), None)
    return None


async def _is_administrator(runtime: Runtime, guild_id: int, user_id: int) -> bool:
    snapshot = await runtime.load_membership(guild_id, [user_id])
    member = snapshot and snapshot.members.get(user_id)
    if snapshot is None or member is None or await runtime.sanctions.is_suspended(user_id):
        return False
    return bool(resolve_permissions(snapshot, member, None, runtime.wall_ms()) & P.ADMINISTRATOR)


def _is_expired(runtime: Runtime, secret: ClaimSecret) -> bool:
    return runtime.has_expired(secret.expires_at_ms, SECRET_TTL_MS[secret.kind] // 1000)


async def _store_secret(
    runtime: Runtime, author: ImportedAuthor, kind: str, hash: bytes, issuer_id: int | None = None
) -> None:
    async with runtime.claims.lock:
        now, sent_count = runtime.wall_ms(), 0
        if kind != ADMIN_LINK:
            rows = await runtime.metadata.list_claim_secrets(author.id)
            last = next((row for row in rows if row.kind == kind), None)
            if last is not None and cooldown_left_ms(last.made_at_ms, BACKOFF_RESET_MS, now):
                sent_count = last.made
                backoff_ms = RESEND_BACKOFF_MS[min(sent_count, len(RESEND_BACKOFF_MS)) - 1]
                if cooldown_left_ms(last.made_at_ms, backoff_ms, now):
                    raise too_soon_error()
            if not await try_consume_quota(
                runtime, ("claim messages", author.guild_id, 0), MAX_HOURLY_PER_GUILD
            ):
                raise too_soon_error()
        row = ClaimSecret(
            author_id=author.id,
            kind=kind,
            hash=hash,
            expires_at_ms=now + SECRET_TTL_MS[kind],
            made_at_ms=now,
            made=sent_count + 1,
            issuer_id=issuer_id,
        )
        await runtime.write([row])


def too_soon_error() -> ApiError:
    """Return the error for a rate-limited bot message."""
    text = "The bot cannot send another message yet. Try again later, or ask an administrator."
    return claim_error("step", "CODE_TOO_SOON", text)


def _code_hash(runtime: Runtime, author: ImportedAuthor, user_id: int, code: str) -> bytes:
    key, owner = runtime.settings.key, f"{author.id}/{user_id}"
    digest = keyed_hash(key, "claim code", f"{owner}/{code}".encode(errors="replace"))
    return keyed_hash(key, "claim code", owner.encode())[:_OWNER_BYTES] + digest


async def _link_hash(runtime: Runtime, guild_id: int, secret: str) -> bytes:
    """Hash a link together with its invite, so that the link dies with the invite."""
    code = secret.partition("-")[2][_RANDOM_LENGTH:]
    if not (code.isascii() and code.isalnum()):
        origin = await runtime.metadata.get_import_origin(guild_id)
        code = origin and origin.invite_code
    text = f"{await _valid_invite_code(runtime, code)}/{secret}"
    return keyed_hash(runtime.settings.key, "claim link", text.encode(errors="replace"))
