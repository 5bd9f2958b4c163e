"""Random input causes no errors and no leaks, and does not disturb other participants."""

import asyncio
import logging
import random
import time

import pytest

from hearth.sfu import rtcp, rtp, sdp
from hearth.sfu.sources import TokenBucket
from hearth.sfu.transport.aiortc_internals import srtp_protect_rtcp
from hearth.sfu.transport.ice_lite import MAX_ADDRESSES_PER_AGENT
from hearth.sfu.transport.webrtc import MAX_REPORTERS, MAX_SOURCES, MAX_UNBOUND
from tests.support.sfu.camera import Camera
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.peer import OPUS, RTX, VP8, TestPeer
from tests.support.sfu.rig import SfuRig, until
from tests.support.sfu.sdp import OFFER, answered

SEED = 20261128
SOAK = 1_000_000
FOR_S = 4.0
"""Maximum duration of a run in the ordinary tests, in seconds."""


def mutated(data: bytes, dice: random.Random) -> bytes:
    """Return the data after changing, cutting, repeating or inserting some bytes."""
    created = bytearray(data)
    for _ in range(dice.randint(1, 4)):
        at = dice.randrange(len(created) + 1)
        kind = dice.randrange(5)
        if kind == 0 and at < len(created):
            created[at] = dice.randrange(256)
        elif kind == 1 and at < len(created):
            created[at] ^= 1 << dice.randrange(8)
        elif kind == 2:
            del created[at:]
        elif kind == 3:
            created[at:at] = dice.randbytes(dice.randint(1, 8))
        else:
            created += created[at : at + 40]
    return bytes(created[:1900])


def resident() -> int:
    """Return the memory that this process uses, in bytes."""
    with open("/proc/self/statm") as file:
        return int(file.read().split()[1]) * 4096


def faults(caplog: pytest.LogCaptureFixture) -> list[str]:
    return [
        record.getMessage() + str(record.exc_info)
        for record in caplog.records
        if record.levelno >= logging.ERROR
    ]


async def run(rig: SfuRig, count: int, caplog: pytest.LogCaptureFixture) -> None:
    """Send this many packets to a room with two participants, who must still see and hear each
    other.
    """
    rng = random.Random(SEED)
    loop = asyncio.get_running_loop()
    one, of_one = await rig.join(1, 11, camera=("q", "h", "f"), video_slots=1)
    _two, of_two = await rig.join(1, 12, camera=("",), video_slots=1)
    camera = Camera(of_one)
    await camera.until(lambda: of_two.packets > 20)
    assert one.webrtc is not None
    # Lift the rate limits, so that the server processes every packet.
    one.webrtc.limit = TokenBucket(1e12, 1e12)
    others = [("127.0.0.1", 20_000 + port) for port in range(20)]
    whole = seeds(of_one, camera)
    web = rig.sfu.webrtc
    assert web is not None
    began, start = time.monotonic(), resident()
    for number in range(count):
        if count < SOAK and time.monotonic() - began > FOR_S:
            break
        if number == count // 10:
            start = resident()
        kind = number % 4
        address = of_one.address if kind < 3 else rng.choice(others)
        if kind == 0:
            data = mutated(rng.choice(whole), rng)
        elif kind == 1:
            # Encrypt the packet correctly, so that the server decrypts malformed content.
            plain = mutated(rng.choice(plains(of_one)), rng)
            if len(plain) < 12 or plain[0] >> 6 != 2 or len(plain) > 1400:
                continue
            try:
                data = of_one.seal(plain)
            except AssertionError:
                continue
        elif kind == 2:
            plain = mutated(rng.choice(reports(of_one)), rng)
            if len(plain) < 8:
                continue
            try:
                data = of_one.seal(plain, srtp_protect_rtcp)
            except AssertionError:
                continue
        else:
            data = rng.randbytes(rng.randint(0, 100))
        rig.sfu.udp.feed(data, address)
        if number % 200 == 0:
            await asyncio.sleep(0)
    assert not faults(caplog)
    assert one.webrtc is not None
    assert len(one.webrtc.sources) <= MAX_SOURCES
    assert len(one.webrtc.unbound) <= MAX_UNBOUND
    assert len(web.ice.by_address) <= 2 * MAX_ADDRESSES_PER_AGENT
    if count >= SOAK:
        assert resident() - start < 30 << 20
    # The other participant is not affected: a third one hears them.
    _, of_three = await rig.join(1, 13)

    def heard() -> bool:
        of_two.say(b"still here", level=10)
        return any(b"still here" in item.payloads for item in of_three.received.values())

    await until(heard)
    assert loop.is_running()


def plains(browser: TestPeer) -> list[bytes]:
    """Return unencrypted packets, as a browser creates them."""
    mid = browser.sent_mids["video"].encode()
    layer, repair = browser.layer_ssrcs["q"], browser.repair_ssrcs["q"]
    named = {rtp.MID: mid, rtp.RID: b"q", rtp.TRANSPORT_CC: b"\x01\x02"}
    number = browser.next(layer)
    return [
        browser.packet(
            OPUS, browser.ssrc, number, number * 960, b"opus", extensions={rtp.MID: b"0"}
        ),
        browser.packet(
            VP8, layer, number, number, b"\x90\xc0\x80\x01\x02" + bytes(20), extensions=named
        ),
        browser.packet(
            RTX,
            repair,
            number,
            number,
            bytes(20),
            extensions={rtp.MID: mid, rtp.REPAIRED_RID: b"q"},
        ),
    ]


def reports(browser: TestPeer) -> list[bytes]:
    """Return unencrypted RTCP packets."""
    slots = [ssrc for ssrcs in browser.slot_ssrcs.values() for ssrc in ssrcs]
    return [
        rtcp.sender_report(browser.ssrc, 1.0, 2, 3, 4),
        rtcp.receiver_report(1, [rtcp.ReportBlock(ssrc, 1, 2, 3, 4, 5, 6) for ssrc in slots]),
        *(rtcp.nack(1, ssrc, [1, 2, 60_000]) for ssrc in slots),
        *(rtcp.pli(1, ssrc) for ssrc in slots),
        rtcp.transport_feedback(1, 2, bytes(12)),
        bytes.fromhex("8fce00050000000100000000") + b"REMB" + bytes.fromhex("010ee5a500000005"),
    ]


def seeds(browser: TestPeer, camera: Camera) -> list[bytes]:
    """Return complete packets that a browser sends."""
    sent = browser.sent = []
    browser.check()
    browser.say(b"hello")
    camera.frame()
    browser.sent = None
    hello = b"\x16\xfe\xff" + bytes(8) + b"\x00\x40\x01" + bytes(63)
    return [*sent, hello, b"\x16\xfe\xfd" + bytes(11), b"\x00\x01\x00\x46" + bytes(70)]


async def test_mutated_packets_cause_no_errors(rig: SfuRig, caplog: pytest.LogCaptureFixture):
    await run(rig, 20_000, caplog)


@pytest.mark.soak
async def test_a_million_mutated_packets(rig: SfuRig, caplog: pytest.LogCaptureFixture):
    await run(rig, SOAK, caplog)


def offers(count: int) -> None:
    """Check that mutated offers are answered or rejected."""
    rng = random.Random(SEED)
    lines = [str(line) for line in OFFER.split("\r\n")]
    began = time.monotonic()
    for _ in range(count):
        if count < SOAK and time.monotonic() - began > FOR_S:
            return
        created: list[str] = list(lines)
        for _ in range(rng.randint(1, 4)):
            kind, at = rng.randrange(4), rng.randrange(len(created))
            if kind == 0:
                del created[at]
            elif kind == 1:
                created.insert(rng.randrange(len(created)), created[at])
            elif kind == 2:
                created[at] = mutated(created[at].encode(), rng).decode("utf-8", "replace")
            else:
                created[at] = created[at].replace("1", str(rng.randrange(1 << rng.randrange(70))))
            created = created or lines
        text = "\r\n".join(created)
        try:
            sdp.parse(text)
        except ValueError:
            continue
        answered(text)


def test_mutated_offers_cause_no_errors():
    offers(20_000)


@pytest.mark.soak
def test_a_million_mutated_offers():
    offers(SOAK)


async def test_the_number_of_ssrcs_per_connection_is_limited(rig: SfuRig):
    """libsrtp stores data for each SSRC from which it decrypted a packet."""
    peer, browser = await rig.join(1, 11, camera=("q", "h", "f"))
    side = peer.webrtc
    assert side is not None
    for ssrc in range(1000, 1200):
        browser.send_raw(browser.seal(browser.packet(OPUS, ssrc, 1, 1, b"x")))
    # Send the reports last: once they are counted, all earlier packets have arrived.
    for ssrc in range(1000, 1200):
        browser.send_rtcp(rtcp.receiver_report(ssrc, []))
    await until(lambda: len(side.unbound) == MAX_UNBOUND and len(side.reporters) == MAX_REPORTERS)
    assert not side.sources
    # A new offer gives unassigned SSRCs another chance.
    await peer.offer(browser.offer())
    assert not side.unbound
    camera = Camera(browser)
    await camera.until(lambda: len(side.sources) == 3)


async def test_unfinished_handshakes_leave_no_memory_behind(rig: SfuRig):
    for number in range(300):
        peer = rig.sfu.join(2, number, ALL_PERMISSIONS)
        browser = rig.browser(keep=False)
        browser.answered(await peer.offer(browser.offer()))
        browser.close()
        peer.close()
    web = rig.sfu.webrtc
    assert web is not None
    assert not web.ice.by_ufrag
    assert not web.ice.by_address
    assert 2 not in rig.sfu.rooms
