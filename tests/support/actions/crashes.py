"""Imitates a leader that is killed between two steps, and starts again."""

import asyncio
from math import inf
from typing import Any

import pytest

from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.ports.errors import StorageFullError
from hearth.runtime import dispatch
from hearth.runtime.follow_ups import drain_outbox
from hearth.runtime.outbox import Outbox
from hearth.store.sql.database import Database
from tests.support.actions.app import AppHarness
from tests.support.memory_log import MemoryLog


class KillSwitch:
    """Counts calls and writes. Once none are `left`, nothing runs and nothing is stored."""

    def __init__(self, patch: pytest.MonkeyPatch) -> None:
        self.left = inf
        self._guard(patch, Database, "write", StorageFullError("killed"))
        self._guard(patch, MemoryLog, "put", StorageFullError("killed"))
        self._guard(patch, dispatch, "_dispatch_in_leader", ApiError(SHUTTING_DOWN))

    def _guard(self, patch: pytest.MonkeyPatch, owner: Any, name: str, error: Exception) -> None:
        original = getattr(owner, name)

        def guarded(*args: Any, **options: Any) -> Any:
            self.left -= 1
            if self.left < 0:
                raise error
            return original(*args, **options)

        patch.setattr(owner, name, guarded)


async def settle(app: AppHarness) -> None:
    for name in "follow-up", "outbox-delete":
        await asyncio.wait_for(app.leader.tasks.wait(name), 20)


async def restart(app: AppHarness) -> None:
    """Forget all work in progress, and run the job."""
    for leader in app.leaders:
        if leader.outbox._deleting is not None:
            leader.outbox._deleting.cancel()
        leader.outbox = Outbox(leader.metadata, leader.tasks, leader.partitions)
    await app.run_job(drain_outbox)
    await settle(app)
