"""Remembers revoked sessions, so that their devices know to delete unsent drafts.

A session that was merely lost, for example by restoring a backup, is not recorded. Neither is one
that a token alone has ended, which may be a thief's. Its device keeps the drafts.
"""

import hashlib
from collections.abc import Iterable

from hearth.core.commits import Entity
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.models import OneTimeLink, SessionStatusForm, SessionStatusObject
from hearth.core.users.models import Token
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import PublicScope

REVOKED_LINK_KIND = "ended"
"""Revocations are stored as link rows of this kind, keyed by token hash."""

ERASED_LINK_KIND = "erased"
"""The kind instead, if the user has asked that the device also erase its DM key."""

REVOCATION_TTL_MS = 180 * 86_400_000
"""How long an ended session is remembered."""


def revocation_rows(
    runtime: Runtime, tokens: Iterable[Token], *, erases_dm_key: bool
) -> list[Entity]:
    """Return the rows that record these sessions as revoked."""
    kind = ERASED_LINK_KIND if erases_dm_key else REVOKED_LINK_KIND
    until_ms = runtime.wall_ms() + REVOCATION_TTL_MS
    # Without a user, the row also outlives a deleted account.
    return [
        OneTimeLink(hash=token.hash, kind=kind, user_id=None, expires_at_ms=until_ms)
        for token in tokens
    ]


async def prune_revocations(runtime: Runtime) -> None:
    """Forget sessions that ended long ago."""
    now_ms = runtime.expiry_clock.now_ms()
    revocations = await runtime.metadata.one_time_links(REVOKED_LINK_KIND)
    revocations += await runtime.metadata.one_time_links(ERASED_LINK_KIND)
    if expired := [link for link in revocations if link.expires_at_ms <= now_ms]:
        await runtime.write([], expired)


@operation(
    "POST", "/auth/sessions/ended", rate=Rate(20, per=60), runs_on="any_leader", extension=True
)
async def check_ended_session(scope: PublicScope, body: SessionStatusForm) -> SessionStatusObject:
    """Return whether an invalid token's session was deliberately revoked, and why."""
    revocation = await scope.runtime.metadata.one_time_link(
        hashlib.sha256(body.token.encode()).digest()
    )
    if revocation is None or revocation.kind not in (REVOKED_LINK_KIND, ERASED_LINK_KIND):
        return SessionStatusObject(ended=False)
    reason = "device_logout" if revocation.kind == ERASED_LINK_KIND else "other"
    return SessionStatusObject(ended=True, reason=reason)
