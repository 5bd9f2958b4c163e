"""The media socket's share of a busy event loop."""

import asyncio
from contextlib import closing
from types import SimpleNamespace

import pytest

from hearth.sfu.transport import udp


@pytest.mark.parametrize(("other_work_s", "count"), [(0, 1), (0.02, 7), (9, 34)])
async def test_a_backlog_gets_as_much_time_as_other_work_took(monkeypatch, other_work_s, count):
    clock = SimpleNamespace(now=1.0, monotonic=lambda: clock.now)
    monkeypatch.setattr(udp, "time", clock)
    handled, turns = [], []

    def other_work():
        clock.now += other_work_s
        turns.append(len(handled))
        handled.clear()

    def handle(data, address):
        clock.now += 0.003
        if not handled:
            asyncio.get_running_loop().call_soon(other_work)
        handled.append(data)

    with closing(udp.UdpSocket()) as media:
        media.browsers = handle
        media.open(udp.bind_udp("127.0.0.1", 0))
        for _ in range(50):
            media.send(b"media", ("127.0.0.1", media.port))
        while len(turns) < 2:  # noqa: ASYNC110
            await asyncio.sleep(0)
    assert turns[:2] == [1, count]
