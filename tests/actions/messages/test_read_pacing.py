"""History reads are paced while messages are being stored."""

from types import SimpleNamespace

import pytest

from hearth.actions.messages import history
from hearth.core.errors import ApiError
from hearth.runtime.load import MAX_WAIT_S, READ_INTERVAL_S
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness


def simulate_pending_append(app: AppHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    for runtime in (app.entry, app.leader):
        monkeypatch.setattr(runtime, "pending_appends", 1)


async def test_only_bursts_of_reads_wait_for_writes(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    delays: list[float] = []

    async def record(delay_s: float) -> None:
        delays.append(round(delay_s, 6))

    async def read(times: int) -> list[float]:
        delays.clear()
        for _ in range(times):
            await app.call("list_messages", BOB, channel_id=TEXT)
        return delays

    await app.snapshot()
    monkeypatch.setattr(history, "asyncio", SimpleNamespace(sleep=record))
    assert await read(3) == []
    simulate_pending_append(app, monkeypatch)
    assert await read(3) == [READ_INTERVAL_S, 2 * READ_INTERVAL_S]
    assert max(await read(15)) == MAX_WAIT_S
    app.clock.seconds += 2 * MAX_WAIT_S
    assert await read(1) == []


async def test_a_reader_who_is_kicked_while_waiting_gets_nothing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def kick(_: float) -> None:
        await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=BOB)

    await app.snapshot()
    monkeypatch.setattr(history, "asyncio", SimpleNamespace(sleep=kick))
    simulate_pending_append(app, monkeypatch)
    await app.call("list_messages", BOB, channel_id=TEXT)
    with pytest.raises(ApiError, match="Missing Access"):
        await app.call("list_messages", BOB, channel_id=TEXT)
