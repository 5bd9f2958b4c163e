"""The order and pace of TLS handshakes."""

import asyncio

import pytest

from hearth.net.tls import handshake_queue, handshake_threads
from hearth.net.tls.handshake_queue import MAX_TURNS_PER_STEP, MIN_TURNS_PER_STEP, HandshakeQueue

REQUEST, WEBSOCKET = b"\x00\x0c\x02h2\x08http/1.1", b"\x00\x09\x08http/1.1"
"""The ALPN extensions that Chromium sends."""


class Clock:
    seconds = 0.0


@pytest.fixture
async def clock(monkeypatch: pytest.MonkeyPatch) -> Clock:
    clock = Clock()
    monkeypatch.setattr(handshake_queue, "monotonic", lambda: clock.seconds)
    monkeypatch.setattr(handshake_threads, "monotonic", lambda: clock.seconds)
    return clock


async def serve(queue: HandshakeQueue, clients: list[tuple[str, bytes]]) -> list[str]:
    """Return the addresses in the order of their turns."""
    order: list[str] = []
    turns = [queue.wait_for_turn(*client) for client in clients]
    for (address, _), turn in zip(clients, turns, strict=True):
        turn.add_done_callback(lambda _, address=address: order.append(address))
    await asyncio.gather(*turns)
    return order


def crowd(name: str, hello: bytes) -> list[tuple[str, bytes]]:
    return [(f"{name}{number}", hello) for number in range(50)]


async def test_requests_and_second_sockets_pass_a_crowd(clock: Clock) -> None:
    queue, pages = HandshakeQueue(), crowd("page", WEBSOCKET)
    assert queue.try_turn("caller")
    order = await serve(queue, [*pages, ("poster", REQUEST), ("caller", WEBSOCKET)])
    assert order == ["page0", "poster", "caller", *(address for address, _ in pages[1:])]


async def test_the_crowd_waits_during_the_callers_head_start(clock: Clock) -> None:
    queue = HandshakeQueue()
    queue.give_head_start(["caller"], 0.5)
    assert not queue.try_turn("page")
    page = queue.wait_for_turn("page", WEBSOCKET)
    await serve(queue, [("caller", WEBSOCKET), ("poster", REQUEST), ("caller", WEBSOCKET)])
    assert not page.done()
    await page


async def test_a_flood_gets_only_its_share(clock: Clock) -> None:
    order = await serve(HandshakeQueue(), crowd("flood", REQUEST) + crowd("page", WEBSOCKET))
    assert order[1::2] == [address for address, _ in crowd("page", WEBSOCKET)]


@pytest.mark.parametrize(("pauses_s", "place"), [([20], 1), ([40], 50), ([20, 20], 50)])
async def test_addresses_are_forgotten(clock: Clock, pauses_s: list[int], place: int) -> None:
    queue = HandshakeQueue()
    assert queue.try_turn("caller")
    for pause_s in pauses_s:
        clock.seconds += pause_s
        assert queue.try_turn("other")
    order = await serve(queue, [*crowd("page", WEBSOCKET), ("caller", WEBSOCKET)])
    assert order.index("caller") == place


@pytest.mark.parametrize(
    ("step_s", "count"), [(0, MIN_TURNS_PER_STEP), (0.031, 10), (9, MAX_TURNS_PER_STEP)]
)
async def test_longer_iterations_start_more_handshakes(
    clock: Clock, step_s: float, count: int
) -> None:
    queue = HandshakeQueue()
    canceled, *turns = (queue.wait_for_turn(*client) for client in crowd("page", WEBSOCKET))
    canceled.cancel()
    assert not queue.try_turn("late")
    for steps in 1, 2:
        clock.seconds += step_s
        await asyncio.sleep(0)
        assert sum(turn.done() for turn in turns) == steps * count
    await asyncio.gather(*turns)
    await asyncio.sleep(0)
    assert sum(queue.try_turn("late") for _ in range(50)) == MIN_TURNS_PER_STEP


@pytest.mark.parametrize("cores", [1, 2])
async def test_only_a_crowd_uses_threads(
    clock: Clock, monkeypatch: pytest.MonkeyPatch, cores: int
) -> None:
    monkeypatch.setattr(handshake_threads, "_count_cores", lambda: cores)
    threads, limit = HandshakeQueue().threads, handshake_threads.CROWD_HANDSHAKES
    assert not any(threads.admit() for _ in range(limit))
    assert {threads.admit() for _ in range(limit)} == {cores > 1}
    clock.seconds += 1.1 * handshake_threads.CROWD_WINDOW_S
    assert threads.admit() == (cores > 1)
    clock.seconds += 1.1 * handshake_threads.CROWD_WINDOW_S
    assert not threads.admit()
