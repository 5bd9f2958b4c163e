"""Buffers notification decisions, and saves them in batches."""

import time
from collections.abc import Sequence

from hearth.actions.messages.consumers.journal import throttle_since
from hearth.core.notifications.models import (
    MAX_DECISIONS,
    Decision,
    DecisionResult,
    merge_decisions,
)
from hearth.core.notifications.rules import NotifiablePost
from hearth.runtime.runtime import Runtime

BATCH_SIZE = 200
"""Users whose decisions are saved in one transaction."""


MAX_INTERNED_DECISIONS = 1000


class DecisionLog:
    """Unsaved notification decisions, by user."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._interned: dict[tuple[int | str | None, ...], Decision] = {}
        """Recent decisions, interned because many users share the same one."""
        self._pending: dict[int, list[Decision]] = {}
        self._saving: dict[int, list[Decision]] = {}
        """Decisions that are being saved."""
        self._urgent: set[int] = set()

    def __len__(self) -> int:
        return len(self._pending)

    @property
    def urgent_count(self) -> int:
        """The number of users for whom a crash now would repeat a notification."""
        return len(self._urgent)

    def get_unsaved(self, user_id: int) -> Sequence[Decision]:
        """Return a user's decisions that may not be in the database yet."""
        return [*self._saving.get(user_id, ()), *self._pending.get(user_id, ())]

    def add(
        self,
        user_id: int,
        post: NotifiablePost,
        result: DecisionResult,
        rule: str,
        until_ms: int | None = None,
        *,
        transport: str = "",
        detail: str = "",
        urgent: bool = False,
    ) -> None:
        """Record a decision. Pass `urgent` if it must survive a crash."""
        key = post.id, result, rule, until_ms, transport, detail
        decision = self._interned.get(key)
        if decision is None:
            if len(self._interned) >= MAX_INTERNED_DECISIONS:
                self._interned.clear()
            decision = self._interned[key] = Decision(
                message_id=post.id,
                channel_id=post.channel_id,
                guild_id=post.guild_id,
                at_ms=self._runtime.wall_ms(),
                result=result,
                rule=rule,
                until_ms=until_ms,
                way=transport,
                detail=detail,
            )
        pending = self._pending.setdefault(user_id, [])
        pending.append(decision)
        if len(pending) > 2 * MAX_DECISIONS:  # The disk may be full for a while.
            self._pending[user_id] = merge_decisions((), pending)
        if urgent:
            self._urgent.add(user_id)

    async def save(self, *, all_users: bool) -> None:
        """Save all users' decisions, or only the urgent ones."""
        user_ids = list(self._pending if all_users else self._urgent)
        self._urgent = set()
        for start in range(0, len(user_ids), BATCH_SIZE):
            started_at = time.monotonic()
            batch = {
                user_id: self._pending.pop(user_id)
                for user_id in user_ids[start : start + BATCH_SIZE]
                if user_id in self._pending
            }
            self._saving = batch
            try:
                await self._runtime.metadata.add_decisions(batch, lock=self._runtime.has_peers)
            except BaseException:
                for user_id, decisions in batch.items():
                    self._pending[user_id] = [*decisions, *self._pending.get(user_id, ())]
                raise
            finally:
                self._saving = {}
            if start + BATCH_SIZE < len(user_ids):
                await throttle_since(started_at)
