"""Sending of events: the sessions that wait longest come first, in several event-loop steps."""

import asyncio

import pytest

from hearth.net.gateway.codec import PLAIN, ZLIB_STREAM, Payload, frames
from hearth.net.gateway.pump import SESSIONS_PER_STEP, Pump
from hearth.net.gateway.session import Session


async def test_later_events_are_sent_together_with_waiting_ones() -> None:
    invalid: list[Session] = []
    pump = Pump(invalid.append)
    writes: list[tuple[int, int]] = []
    sessions: list[Session] = []
    for number in range(3 * SESSIONS_PER_STEP):
        session = Session(str(number), number, b"", intents=1, bot=True)

        def write(data: bytes, number: int = number) -> None:
            writes.append((number, data.count(b'{"s":')))

        session.write = write
        sessions.append(session)

    def tell_all(name: str) -> None:
        for session in sessions:
            pump.tell(session, Payload(name, b"{}"))

    tell_all("FIRST")
    # The event loop runs this between the first and the second step of the pump.
    asyncio.get_running_loop().call_soon(tell_all, "SECOND")
    for _ in range(20):
        await asyncio.sleep(0)
    early, late = range(SESSIONS_PER_STEP), range(SESSIONS_PER_STEP, 3 * SESSIONS_PER_STEP)
    assert writes == [
        *((number, 1) for number in early),
        *((number, 2) for number in late),
        *((number, 1) for number in early),
    ]
    assert invalid == []


@pytest.mark.parametrize("count", [1, 3])
@pytest.mark.parametrize("failing", [0, 3, 11])
async def test_sessions_share_events_but_no_numbers_or_failures(count: int, failing: int) -> None:
    invalid: list[Session] = []
    pump = Pump(invalid.append)
    events = [Payload("EVENT", b'"100 %% of %d"' % number) for number in range(count)]
    written: dict[Session, list[bytes]] = {}

    def fail(data: bytes) -> None:
        raise RuntimeError("closed")

    for number in range(12):
        session = Session(str(number), number, b"", intents=1, bot=True)
        session.base = session.sent = 92 + number
        session.coding = PLAIN if number < 6 else ZLIB_STREAM
        session.write = fail if number == failing else written.setdefault(session, []).append
        for event in events:
            pump.tell(session, event)
    await asyncio.sleep(0)
    assert [session.user_id for session in invalid] == [failing]
    for session, data in written.items():
        assert data == [frames(events, session.base + 1, session.coding, 1000)[0]]
        assert session.unsent == 0
