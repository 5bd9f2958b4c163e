"""The pauses of an import on a server in use."""

import time

import pytest

from hearth.actions.imports.pace import BUSY_MESSAGES_PER_S, Pace
from hearth.world import calls
from tests.actions.house import House


async def test_the_pieces_of_a_step_fill_its_time(house: House, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(calls, "RATE_S", 0.0)
    monkeypatch.setattr(calls, "IN_USE_PER_S", 0.0)
    pace, began = Pace(house.owner), time.monotonic()
    await pace.rest(BUSY_MESSAGES_PER_S // 5)
    for left, least_s in ((3, 0.05), (2, 0.11), (1, 0.17)):
        await pace.spread(left)
        assert time.monotonic() - began > least_s
