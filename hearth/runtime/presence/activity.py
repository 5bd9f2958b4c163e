"""Keeps each user's last activity in the user's leader, where other leaders look it up.

Publishing it would make every watcher pay for every post. A lost report or a failed lookup only
means that a user gets a push notification while at their desk.
"""

import asyncio
from collections.abc import Callable, Iterable
from contextlib import suppress

from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.core.notifications.rules import ACTIVE_WINDOW_MS
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.users.presence import ActivityBatch
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

REPORT_INTERVAL_S = 60.0
"""A process reports each user at most once in this period."""

TIMEOUT_S = 1.0
"""A frozen leader must not hold up the notifications of others."""


class ActivityExchange:
    """Sends one call per leader for many users."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self.holder_of: Callable[[int], int] = lambda partition: 0
        """Returns equal values only for partitions that have the same leader."""
        self._pending: list[int] = []
        self._reported: set[int] = set()
        self._period_began_at = runtime.clock.now()
        runtime.activity.on_record = self.report

    def report(self, user_id: int) -> None:
        """Tell a user's leader soon that the user has done something."""
        runtime = self._runtime
        if (
            user_id not in self._reported
            and not runtime.leads(user_id)
            and not runtime.user(user_id).bot
        ):
            self._reported.add(user_id)
            self._pending.append(user_id)

    def rearm(self, user_ids: Iterable[int]) -> None:
        """Report these users' next activity at once, because their leaders have forgotten it."""
        self._reported.difference_update(user_ids)

    def flush(self) -> None:
        """Send the pending reports."""
        pending, self._pending = self._pending, []
        for batch in self._group(pending):
            self._runtime.tasks.start(self._call("record_activity", batch), name="activity")
        if (now := self._runtime.clock.now()) - self._period_began_at >= REPORT_INTERVAL_S:
            self._period_began_at, self._reported = now, set()

    async def load(self, user_ids: Iterable[int]) -> None:
        """Look up the online users who are not known to be active."""
        runtime, active_at = self._runtime, self._runtime.activity.active_at
        cutoff = runtime.clock.now() - ACTIVE_WINDOW_MS / 1000 + REPORT_INTERVAL_S
        unknown = (i for i in user_ids if active_at.get(i, cutoff) <= cutoff)
        batches = self._group(
            i for i in unknown if not runtime.leads(i) and runtime.presence.sessions(i)
        )
        for ages in await asyncio.gather(*(self._call("find_activity", b) for b in batches)):
            for user_id, age_s in (ages or {}).items():
                at = runtime.clock.now() - age_s
                active_at[user_id] = max(at, active_at.get(user_id, at))

    def _group(self, user_ids: Iterable[int]) -> Iterable[list[int]]:
        groups: dict[int, list[int]] = {}
        for user_id in user_ids:
            groups.setdefault(self.holder_of(partition_of(user_id)), []).append(user_id)
        return groups.values()

    async def _call(self, name: str, user_ids: list[int]) -> dict[int, float] | None:
        params, body = {"user_id": user_ids[0]}, ActivityBatch(user_ids)
        with suppress(ApiError, TimeoutError):
            async with asyncio.timeout(TIMEOUT_S):
                return await dispatch(self._runtime, OPERATIONS[name].handler, SYSTEM, params, body)
        return None
