"""Reloads the caches of a process that may have missed an invalidation."""

import asyncio
from collections.abc import Awaitable, Callable, Set
from functools import partial

from hearth.core.batches import batched
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session
from hearth.net.workers.stale_state import retry_until_available
from hearth.runtime.caches.users import BATCH_SIZE
from hearth.runtime.runtime import Runtime

USER_BATCH_INTERVAL_S = 0.1
"""Paces a reload of all users, because all processes do it at once."""


class CacheReloader:
    """Reloads tokens first, then runs the hooks, and then reloads users."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self.reload_hooks: list[Callable[[], Awaitable[None]]] = []
        """Reload from SQL what a missed invalidation may have changed."""
        self.reload_tokens: Callable[[Set[int] | None], Awaitable[None]] = (
            runtime.tokens.reload_revoked
        )
        self._is_reload_due = False
        self._reloading: asyncio.Task[None] | None = None
        self._suspects: set[int] | None = set()
        """The users to reload, or None for all."""
        self._reloading_users: asyncio.Task[None] | None = None

    @property
    def is_reloading(self) -> bool:
        """Whether SQL has yet to tell what a missed invalidation has changed."""
        return self._reloading is not None and not self._reloading.done()

    def refresh_soon(self, user_ids: Set[int] | None = None) -> None:
        """Clear the caches that grant access now, and reload the others in the background.

        With `user_ids`, the profiles and tokens of other users are known to be current.
        """
        self._runtime.clear_caches(user_ids)
        suspects = self._suspects
        self._suspects = None if user_ids is None or suspects is None else suspects.union(user_ids)
        self._is_reload_due = True
        if self._reloading is None or self._reloading.done():
            self._reloading = self._runtime.tasks.start(self._reload(), name="bus-reload")

    async def _reload(self) -> None:
        while self._is_reload_due:
            self._is_reload_due = False
            suspects, self._suspects = self._suspects, set[int]()
            for reload in partial(self.reload_tokens, suspects), *self.reload_hooks:
                await retry_until_available(reload)
            # A separate task, so that the next check of tokens doesn't wait for a million users.
            task = self._runtime.tasks.start(self._reload_users(suspects), name="bus-users")
            if suspects is None:
                if self._reloading_users is not None:
                    self._reloading_users.cancel()
                self._reloading_users = task

    async def _reload_users(self, user_ids: Set[int] | None) -> None:
        users = self._runtime.users
        due = [*(users.known_ids() if user_ids is None else user_ids)]
        for number, batch in enumerate(batched(due, BATCH_SIZE)):
            await asyncio.sleep(USER_BATCH_INTERVAL_S if number else 0)
            await retry_until_available(partial(users.refresh, batch))


async def reload_tokens(gateway: Gateway, user_ids: Set[int] | None = None) -> None:
    """Reload tokens, because a leader may have revoked some without publishing it."""
    gateway.runtime.clear_caches(user_ids)
    await end_revoked_sessions(gateway, gateway.revoke, user_ids)


async def end_revoked_sessions(
    gateway: Gateway, end: Callable[[Session], None], user_ids: Set[int] | None = None
) -> None:
    """End the sessions whose tokens SQL no longer has."""
    sessions = [s for s in gateway.sessions.values() if user_ids is None or s.user_id in user_ids]
    if not sessions:
        return
    tokens = [session.token for session in sessions]
    valid = await gateway.runtime.metadata.token_hashes({session.user_id for session in sessions})
    for session, token in zip(sessions, tokens, strict=True):
        if token not in valid and session.token == token:  # It may have been rotated meanwhile.
            end(session)
