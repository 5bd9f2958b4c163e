"""Lost audio is repaired in both directions, within a budget and without reusing a nonce."""

import asyncio
import random
from itertools import pairwise

import pytest

from hearth.sfu import rtcp
from hearth.sfu.audio_repair import HISTORY_PACKETS, Redundancy
from hearth.sfu.transport import webrtc
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.websocket import Caller


async def say(speaker: TestPeer, numbers, lost=()) -> dict[int, bytes]:
    """Send numbered packets in real time. Return the lost ones by sequence number."""
    withheld = {}
    for number in numbers:
        speaker.sent = [] if number in lost else None
        speaker.say(b"%d" % number)
        if speaker.sent:
            withheld[int.from_bytes(speaker.sent[0][2:4])] = speaker.sent[0]
        speaker.sent = None
        await asyncio.sleep(0.02)
    return withheld


def heard(listener: TestPeer) -> list[int]:
    return [int(payload) for stream in listener.received.values() for payload in stream.payloads]


def requests(speaker: TestPeer) -> set[int]:
    nacks = [fact for fact in speaker.facts if isinstance(fact, rtcp.Nack)]
    return {sequence for nack in nacks for sequence in nack.sequences}


async def request(listener: TestPeer, *offsets: int) -> None:
    """NACK packets by their distance from the first one that the listener got."""
    ((ssrc, stream),) = listener.received.items()
    sequences = [(stream.sequences[0] + offset) % 65536 for offset in offsets]
    listener.send_rtcp(rtcp.nack(1, ssrc, sequences))
    await asyncio.sleep(0.001)


async def report(listener: TestPeer, loss: float) -> None:
    ((ssrc, stream),) = listener.received.items()
    block = rtcp.ReportBlock(ssrc, int(256 * loss), 0, stream.sequences[-1], 0, 0, 0)
    listener.send_rtcp(rtcp.receiver_report(1, [block]))
    await asyncio.sleep(0.001)


async def make_lossy(speaker: TestPeer, listener: TestPeer, lost=()) -> None:
    for _ in range(2):
        await say(speaker, range(130), lost)
        await report(listener, 0.1)


async def connect(call: Call):
    _, speaker, _ = await call.come(1)
    peer, listener, link = await call.come(2)
    await say(speaker, [0])
    listener.received.clear()
    return speaker, peer, listener, link


@virtual
async def test_a_listener_gets_lost_packets_again(call: Call) -> None:
    speaker, _, listener, link = await connect(call)
    assert "a=rtcp-fb:111 nack" in listener.answer
    await say(speaker, range(10))
    link.down.is_silent = True
    await say(speaker, range(10, 13))
    link.down.is_silent = False
    await say(speaker, [13])
    await request(listener, 10, 11, 12)
    assert heard(listener) == [*range(10), 13, 10, 11, 12]
    assert listener.bad == 0


@virtual
async def test_a_listener_cannot_multiply_its_traffic(call: Call) -> None:
    speaker, _, listener, link = await connect(call)
    await say(speaker, range(500))
    before = link.down.came
    for number in range(500, 700):
        await say(speaker, [number])
        await request(listener, *range(number - 90, number + 1))
    # The server also sends a few reports.
    assert 250 < link.down.came - before <= 200 * 1.5 + HISTORY_PACKETS + 20


@virtual
async def test_nothing_is_resent_after_a_permission_ends(call: Call) -> None:
    speaker, peer, listener, link = await connect(call)
    await say(speaker, range(10))
    link.down.is_silent = True
    await say(speaker, [10])
    link.down.is_silent = False
    peer.set_permissions(ALL_PERMISSIONS._replace(audio_out=False))
    await request(listener, 10)
    await say(speaker, range(11, 15))
    peer.set_permissions(ALL_PERMISSIONS)
    await say(speaker, range(15, 30))
    await request(listener, *range(10, 15))
    assert heard(listener) == [*range(10), *range(15, 30)]


@virtual
async def test_a_speakers_loss_is_repaired_for_every_kind_of_listener(call: Call) -> None:
    speaker, _, listener, _ = await connect(call)
    on_socket = Caller(call, 3)
    await say(speaker, range(5))
    for start in (5, 15):
        withheld = await say(speaker, range(start, start + 5), lost=(start + 1, start + 2))
        assert requests(speaker) >= withheld.keys()
        for packet in withheld.values():
            speaker.send_raw(packet)
        await say(speaker, range(start + 5, start + 10))
    assert sorted(heard(listener)) == [*range(25)]
    # Once a repair has arrived, the server waits for the next ones, and keeps the order.
    in_order = [int(message.payload) for message in on_socket.audio]
    assert in_order == [*range(6), 8, 9, 6, 7, *range(10, 25)]
    await say(speaker, range(25, 28), lost=(25,))
    await asyncio.sleep(0.2)
    assert [int(message.payload) for message in on_socket.audio[-3:]] == [24, 26, 27]


@virtual
async def test_only_recent_packets_are_requested_after_a_tunnel(call: Call) -> None:
    speaker, *_ = await connect(call)
    withheld = await say(speaker, range(101), lost=range(100))
    assert requests(speaker) == {*[*withheld][-12:]}


@virtual
async def test_a_lossy_listener_gets_each_packet_twice_and_the_last_one_too(call: Call) -> None:
    speaker, _, listener, link = await connect(call)
    _, _, other_link = await call.come(3)
    await make_lossy(speaker, listener)
    listener.received.clear()
    await say(speaker, range(10))
    before = other_link.down.came
    await say(speaker, range(10, 58))
    link.down.is_silent = True
    await say(speaker, range(58, 60))
    link.down.is_silent = False
    await asyncio.sleep(0.2)
    assert heard(listener) == [*range(60)]
    assert other_link.down.came - before < 60


@virtual
async def test_a_pause_or_the_speakers_loss_is_not_held_against_a_listener(call: Call) -> None:
    speaker, peer, listener, _ = await connect(call)
    await make_lossy(speaker, listener, lost=range(5, 130, 10))
    peer.set_permissions(ALL_PERMISSIONS._replace(audio_out=False))
    await say(speaker, range(20))
    peer.set_permissions(ALL_PERMISSIONS)
    await say(speaker, [0])
    await request(listener, *range(260, 280))
    for loss in (0.1, 0):
        await say(speaker, range(250))
        await report(listener, loss)
        assert not peer.webrtc.needs_redundancy


@virtual
async def test_packets_that_wait_at_a_gap_survive_a_join(call: Call) -> None:
    speaker, *_ = await connect(call)
    on_socket = Caller(call, 3)
    (repair,) = (await say(speaker, range(3), lost=[1])).values()
    speaker.send_raw(repair)
    await say(speaker, range(3, 6), lost=[3])
    newcomer = Caller(call, 4)
    await say(speaker, range(6, 8))
    assert [int(message.payload) for message in on_socket.audio[-4:]] == [4, 5, 6, 7]
    assert int(newcomer.audio[0].payload) >= 6


@pytest.mark.parametrize(
    ("reports", "expected"),
    [
        ([(0.01, 0), (0, 7)], "--"),
        ([(0, 8), (0, 0), (0.05, 0)], "+++"),
        ([(0.1, 0), (0.01, 0), *[(0, 0)] * 6], "+++++++-"),
        # On a full link, redundancy raises the loss. It is tried again after a minute.
        ([(0.05, 0), (0.3, 0), (0.3, 0), *[(0.05, 0)] * 12], "++" + "-" * 12 + "+"),
    ],
)
def test_redundancy_is_used_only_while_it_helps(reports, expected) -> None:
    redundancy, states = Redundancy(), ""
    for number, (loss, requested) in enumerate(reports):
        redundancy.on_requests(requested)
        redundancy.on_report(250, 250 * loss, 5.0 * number)
        states += "+" if redundancy.is_on else "-"
    assert states == expected


@pytest.mark.parametrize("seed", range(3))
def test_no_number_is_ever_sent_with_other_bytes(seed, monkeypatch) -> None:
    """Two speakers take turns in one slot. They repeat, reorder and skip their numbers."""
    rng, sealed = random.Random(seed), {}
    protect = webrtc.protect_packet

    def record(sender, session, packet, *rtcp_function):
        if not rtcp_function:
            sealed.setdefault(packet[8:12] + packet[2:4], []).append(packet)
        return protect(sender, session, packet, *rtcp_function)

    monkeypatch.setattr(webrtc, "protect_packet", record)
    monkeypatch.setattr(webrtc, "HAS_SENDMMSG", False)

    @virtual
    async def talk(call: Call) -> None:
        peer, listener, _ = await call.come(1, audio_slots=1, microphone=False)
        speakers = [call.sfu.join(1, user, ALL_PERMISSIONS) for user in (2, 3)]
        (slot,) = peer.webrtc.slots.values()
        newest = 1000
        for step in range(600):
            newest += rng.choice((0, 1, 1, 1, 3))
            for speaker in speakers:
                sequence = newest - rng.choice((0, 0, 0, 1, 4, 40))
                speaker.receive_bot_audio(sequence, step, False, rng.randbytes(8))
            if rng.random() < 0.1:
                peer.room.connect(slot, rng.choice(speakers).microphone)
            first = newest + slot.offset - rng.randrange(10)
            listener.send_rtcp(rtcp.nack(1, slot.ssrc, [first % 65536]))
            peer.webrtc.needs_redundancy = step > 300
            await asyncio.sleep(0.02)

    talk()
    assert sum(len(packets) > 1 for packets in sealed.values()) > 50
    assert all(len(set(packets)) == 1 for packets in sealed.values())


@virtual
async def test_a_jump_in_the_numbers_cannot_make_srtp_lose_count(call: Call) -> None:
    """A listener's next number must be less than half of all numbers ahead of its last."""
    peer, listener, _ = await call.come(1, audio_slots=1, microphone=False)
    speaker = call.sfu.join(1, 2, ALL_PERMISSIONS)

    async def send(sequence: int, payload: bytes) -> None:
        speaker.receive_bot_audio(sequence % 65536, 0, False, payload)
        await asyncio.sleep(0.02)

    for sequence in (40_000, 40_001):
        await send(sequence, b"0")
    peer.webrtc.paused = True
    await send(72_700, b"1")
    peer.webrtc.paused = False
    await send(72_900, b"2")
    for sequence in (100_000, 130_000):
        await send(sequence, bytes(1600))
    await send(138_430, b"3")
    (stream,) = listener.received.values()
    assert heard(listener) == [0, 2, 3]
    assert all((after - before) % 65536 < 32768 for before, after in pairwise(stream.sequences))
