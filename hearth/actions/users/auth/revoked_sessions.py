"""Remembers login sessions that somebody ended, so that their devices delete unsent texts.

A server that has merely lost a session, such as after a restored backup, does not know it here. The
device then keeps the texts for the next login.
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
"""The kind of the rows in the table of links. Their hash is that of the session's token."""

REVOCATION_TTL_MS = 180 * 86_400_000
"""Time for which an ended session is remembered."""


def revocation_rows(runtime: Runtime, tokens: Iterable[Token]) -> list[Entity]:
    """Return what must be saved when somebody ends these sessions."""
    until_ms = runtime.wall_ms() + REVOCATION_TTL_MS
    # Without a user, the row also outlives a deleted account.
    return [
        OneTimeLink(hash=token.hash, kind=REVOKED_LINK_KIND, user_id=None, expires_at_ms=until_ms)
        for token in tokens
    ]


async def prune_revocations(runtime: Runtime) -> None:
    """Forget sessions that ended long ago."""
    now_ms = runtime.wall_ms()
    known = await runtime.metadata.one_time_links(REVOKED_LINK_KIND)
    if expired := [link for link in known if link.expires_at_ms <= now_ms]:
        await runtime.write([], expired)


@operation("POST", "/auth/sessions/ended", rate=Rate(20, per=60))
async def check_ended_session(scope: PublicScope, body: SessionStatusForm) -> SessionStatusObject:
    """Return whether somebody ended the session of a token that the server no longer accepts."""
    found = await scope.runtime.metadata.one_time_link(hashlib.sha256(body.token.encode()).digest())
    return SessionStatusObject(ended=found is not None and found.kind == REVOKED_LINK_KIND)
