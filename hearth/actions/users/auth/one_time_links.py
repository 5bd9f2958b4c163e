"""One-time links that create an operator's account or set a password."""

import hashlib
import secrets

from msgspec.structs import replace

from hearth.core.errors import INVALID_LINK, ApiError
from hearth.core.users.auth.models import OneTimeLink
from hearth.runtime.runtime import Runtime

LINK_TTL_S = 24 * 3600
"""How long a claim or reset link is valid."""

EMAIL_RESET_TTL_S = 3600
"""How long a reset link in an email is valid."""

OPERATOR_RESET_KIND = "reset"

EMAIL_RESET_KIND = "forgot"
"""The kind of reset links that are sent by email. They also need the second factor."""

CREATOR_KIND = "maker"
"""Link rows of this kind only record which operator created a reset link."""


async def create_one_time_link(
    runtime: Runtime,
    kind: str,
    user_id: int | None = None,
    *,
    creator_id: int = 0,
    code: str = "",
) -> str:
    """Create a link and return its URL. Older links of the same kind and user become invalid.

    A claim link replaces all earlier ones. Its user is the operator who made it in the console.
    For a reset link, that operator is `creator_id`. The default `code` is a long random one.
    """
    code = code or secrets.token_urlsafe(24)
    expires_at_ms = runtime.wall_ms() + _get_lifetime_s(kind) * 1000
    link = OneTimeLink(
        hash=hash_link_code(code), kind=kind, user_id=user_id, expires_at_ms=expires_at_ms
    )
    cutoff_ms = runtime.expiry_clock.now_ms()
    existing = await runtime.metadata.one_time_links(kind)
    obsolete = [
        other
        for other in existing
        if kind == "claim" or other.user_id == user_id or other.expires_at_ms <= cutoff_ms
    ]
    save = [link]
    if creator_id:
        save.append(replace(link, hash=creator_hash(link), kind=CREATOR_KIND, user_id=creator_id))
        obsolete += [
            other
            for other in await runtime.metadata.one_time_links(CREATOR_KIND)
            if other.expires_at_ms <= cutoff_ms
        ]
    await runtime.write(save, obsolete)
    page = "reset" if kind == EMAIL_RESET_KIND else kind
    return f"{runtime.settings.origin}/#{page}={code}"


async def require_one_time_link(runtime: Runtime, code: str, *kinds: str) -> OneTimeLink:
    """Return the link with `code`; raise 50020 if it is invalid or of another kind."""
    link = await runtime.metadata.one_time_link(hash_link_code(code))
    if link is None or link.kind not in kinds or is_link_expired(runtime, link):
        raise ApiError(INVALID_LINK)
    return link


def is_link_expired(runtime: Runtime, link: OneTimeLink) -> bool:
    """Return whether a claim or reset link has expired."""
    return runtime.has_expired(link.expires_at_ms, _get_lifetime_s(link.kind))


def _get_lifetime_s(kind: str) -> int:
    return EMAIL_RESET_TTL_S if kind == EMAIL_RESET_KIND else LINK_TTL_S


async def links_created_by(runtime: Runtime, user_id: int) -> list[OneTimeLink]:
    """Return the claim and reset links that a user created in the console, with creator rows.

    An intruder may have created them, so revoking the user's other sessions also revokes these.
    """
    links = await runtime.metadata.list_links_by_user(user_id)
    created = [link for link in links if link.kind in ("claim", CREATOR_KIND)]
    hashes = {link.hash for link in created}
    resets = await runtime.metadata.one_time_links(OPERATOR_RESET_KIND) if hashes else []
    return created + [link for link in resets if creator_hash(link) in hashes]


def creator_hash(link: OneTimeLink) -> bytes:
    """Return the key of the row that records who has created a reset link."""
    return hashlib.sha256(CREATOR_KIND.encode() + link.hash).digest()


def hash_link_code(code: str) -> bytes:
    """Return the hash under which a link is stored."""
    return hashlib.sha256(code.encode()).digest()
