"""Recovery keys, with which users who have no password get back into their account.

A key is a password reset link that never expires. It is typed instead of opened, so it survives a
change of the server's domain. A new password voids it, like every reset link.
"""

import hashlib

from hearth.actions.users.auth.typed_codes import generate_typed_code, normalize_typed_code
from hearth.core.users.auth.models import RECOVERY_KEY_KIND, OneTimeLink
from hearth.runtime.runtime import Runtime

KEY_GROUPS = 6

KEY_TTL_MS = 1 << 52
"""Longer than any server runs. A key's expiry therefore only records when it was created."""


def generate_recovery_key(runtime: Runtime, user_id: int) -> tuple[str, OneTimeLink]:
    """Return a new key, and the row that stores its hash."""
    key = generate_typed_code(KEY_GROUPS)
    row = OneTimeLink(
        hash=hash_recovery_key(key),
        kind=RECOVERY_KEY_KIND,
        user_id=user_id,
        expires_at_ms=runtime.wall_ms() + KEY_TTL_MS,
    )
    return key, row


def hash_recovery_key(key: str) -> bytes:
    """Return the hash under which a key is stored."""
    return hashlib.sha256(f"{RECOVERY_KEY_KIND} {normalize_typed_code(key)}".encode()).digest()


async def load_recovery_keys(runtime: Runtime, user_id: int) -> list[OneTimeLink]:
    """Return the row of a user's key, if they have one."""
    links = await runtime.metadata.list_links_by_user(user_id)
    return [link for link in links if link.kind == RECOVERY_KEY_KIND]
