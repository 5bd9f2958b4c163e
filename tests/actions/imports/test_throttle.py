"""An import throttles itself while the server is in use."""

import time

import pytest

from hearth.actions.imports.throttle import BUSY_MESSAGES_PER_S, ImportThrottle
from hearth.runtime import load
from tests.support.actions.app import AppHarness


async def test_the_pieces_of_a_step_fill_its_time(app: AppHarness, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setattr(load, "RATE_WINDOW_S", 0.0)
    monkeypatch.setattr(load, "BUSY_CALLS_PER_S", 0.0)
    pace, began = ImportThrottle(app.leader), time.monotonic()
    await pace.wait(BUSY_MESSAGES_PER_S // 5)
    for left, least_s in ((3, 0.05), (2, 0.11), (1, 0.17)):
        await pace.spread(left)
        assert time.monotonic() - began > least_s
