"""One user's backlog delays another user by at most one task."""

import asyncio

import pytest

from hearth.core.errors import ApiError
from hearth.runtime import fair_queue


async def test_users_take_turns_and_long_queues_are_rejected(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(fair_queue, "MAX_PENDING_USERS", 2)
    monkeypatch.setattr(fair_queue, "MAX_PENDING_PER_USER", 3)
    queue, steps = fair_queue.FairQueue(), list[int]()

    async def work(user_id: int) -> None:
        async with queue.turn(user_id):
            steps.append(user_id)
            await asyncio.sleep(0)
            steps.append(-user_id)

    results = await asyncio.gather(*map(work, [1, 1, 1, 1, 2, 3]), return_exceptions=True)
    assert [at for at, result in enumerate(results) if isinstance(result, ApiError)] == [3, 5]
    await work(3)
    assert steps == [1, -1, 2, -2, 1, -1, 1, -1, 3, -3]
