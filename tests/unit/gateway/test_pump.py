"""Sending of events: the sessions that wait longest come first, in several event-loop steps."""

import asyncio

import pytest

from hearth.core.visibility import build_visibility
from hearth.net.gateway.pump import MAX_DELAYED_EVENTS, SESSIONS_PER_STEP, WritePump
from hearth.net.gateway.session import Cohort, Session
from hearth.net.gateway.websocket.codec import PLAIN, ZLIB_STREAM, Payload, encode_frames
from tests.support.harness import wait_until
from tests.support.unit.gateway import GUILD, guild


async def test_later_events_are_sent_together_with_waiting_ones() -> None:
    invalid: list[Session] = []
    pump = WritePump(invalid.append, lambda: False, lambda: None)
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
            pump.send(session, Payload.from_json(name, b"{}"))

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
    pump = WritePump(invalid.append, lambda: False, lambda: None)
    events = [Payload.from_json("EVENT", b'"100 %% of %d"' % number) for number in range(count)]
    written: dict[Session, list[bytes]] = {}

    def fail(data: bytes) -> None:
        raise RuntimeError("closed")

    for number in range(12):
        session = Session(str(number), number, b"", intents=1, bot=True)
        session.base = session.sent = 92 + number
        session.coding = PLAIN if number < 6 else ZLIB_STREAM
        session.write = fail if number == failing else written.setdefault(session, []).append
        for event in events:
            pump.send(session, event)
    await asyncio.sleep(0)
    assert [session.user_id for session in invalid] == [failing]
    for session, data in written.items():
        assert data == [encode_frames(events, session.base + 1, session.coding, 1000)[0]]
        assert session.unsent == 0


@pytest.mark.parametrize("first", [0, 16_370])
async def test_numbers_go_on_past_those_that_are_kept(first: int) -> None:
    pump, written = WritePump(lambda session: None, lambda: False, lambda: None), []
    session = Session("1", 1, b"", intents=1, bot=True)
    session.base = session.sent = first
    session.write = written.append
    events = [Payload.from_json("EVENT", b"{}")] * 3
    for _ in range(50):
        for event in events:
            pump.send(session, event)
        await asyncio.sleep(0)
    assert b"".join(written) == encode_frames(events * 50, first + 1, PLAIN, 1 << 20)[0]


async def test_an_event_for_users_follows_each_change_of_their_cohort() -> None:
    pump = WritePump(lambda session: None, lambda: False, lambda: None)
    cohort = Cohort(GUILD, (), (), 2, build_visibility(guild()))
    stays, leaves, comes, bot = sessions = [
        Session(str(number), number, b"", intents=1, bot=number == 3) for number in range(4)
    ]

    async def tell(cohort: Cohort, *names: str) -> None:
        for name in names:
            pump.send_to_users(cohort, Payload.from_json(name, b"{}"))
        pump.wake()
        await asyncio.sleep(0)
        assert not any(session.unsent for session in sessions)

    for session in sessions:
        session.write = len
    for session in stays, leaves, bot:
        cohort.add(session)
    await tell(cohort, "A", "B")
    await tell(cohort.empty_copy(), "SECRET")
    cohort.remove(leaves)
    pump.send_to_users(cohort, Payload.from_json("C", b"{}"))
    cohort.add(comes)
    await tell(cohort, "D")
    await tell(cohort, "E")
    assert ["".join(event.t for event in session.events) for session in sessions] == [
        *("ABCDE", "AB", "DE", "")
    ]


def crowd(pump: WritePump, count: int) -> tuple[list[Session], list[int]]:
    """Return sessions with one pending event, and the number of events in each of their writes."""
    writes: list[int] = []
    sessions = [Session(str(number), number, b"", intents=1, bot=True) for number in range(count)]
    for session in sessions:
        session.write = lambda data: writes.append(data.count(b'{"s":'))
        pump.send(session, Payload.from_json("FIRST", b"{}"))
    return sessions, writes


async def test_delayed_events_are_written_once_there_are_too_many() -> None:
    pump = WritePump(lambda session: None, lambda: False, lambda: None)
    (session,), writes = crowd(pump, 1)
    await wait_until(lambda: writes)
    for _ in range(MAX_DELAYED_EVENTS):
        pump.send_later(session, Payload.from_json("LATER", b"{}"))
    assert not session.dirty
    pump.send_later(session, Payload.from_json("LATER", b"{}"))
    await wait_until(lambda: not session.unsent)
    assert writes == [1, MAX_DELAYED_EVENTS + 1]


async def test_a_large_fan_out_takes_messages_along_that_are_being_stored() -> None:
    storing, hurried = True, asyncio.Event()
    pump = WritePump(lambda session: None, lambda: storing, hurried.set)
    sessions, writes = crowd(pump, 3 * SESSIONS_PER_STEP)
    await asyncio.sleep(0)
    assert (writes, hurried.is_set()) == ([], True)
    storing = False
    for session in sessions:
        pump.send(session, Payload.from_json("SECOND", b"{}"))
    pump.wake()
    for _ in range(5):
        await asyncio.sleep(0)
    assert writes == [2] * len(sessions)


async def test_a_small_fan_out_does_not_wait_for_the_log() -> None:
    sessions, writes = crowd(
        WritePump(lambda session: None, lambda: True, lambda: None), SESSIONS_PER_STEP
    )
    await asyncio.sleep(0)
    assert writes == [1] * len(sessions)


async def test_a_log_that_hangs_stops_no_fan_out() -> None:
    """After a wait that used the whole budget, several steps follow without one."""
    sessions, writes = crowd(
        WritePump(lambda session: None, lambda: True, lambda: None), 20 * SESSIONS_PER_STEP
    )
    while not writes:  # noqa: ASYNC110
        await asyncio.sleep(0)
    for _ in range(3):
        await asyncio.sleep(0)
    assert len(writes) >= 3 * SESSIONS_PER_STEP
    await wait_until(lambda: len(writes) == len(sessions))
