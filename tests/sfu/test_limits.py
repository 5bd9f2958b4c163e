"""Limits of one connection, and the end of connections that stop answering."""

import asyncio

import pytest

from hearth.sfu import rtp
from hearth.sfu.sources import CONNECTION_RATE
from hearth.sfu.transport.webrtc import LOST_TIMEOUT_S, PAUSE_TIMEOUT_S
from hearth.sfu.video import VideoTrack
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.peer import OPUS
from tests.support.sfu.rig import SfuRig


@virtual
async def test_silent_clients_receive_nothing_and_are_removed_later(call: Call):
    """Test consent (RFC 7675): the server stops sending media to an address that does
    not answer.
    """
    _, speaker, _ = await call.come(11, audio_slots=0)
    _, listener, relay = await call.come(12, microphone=False)

    async def talk(seconds: float) -> int:
        """Return how many packets went to the listener during this time."""
        before, until = relay.down.came, call.sfu.now() + seconds
        while call.sfu.now() < until:
            speaker.say(b"opus")
            await asyncio.sleep(0.1)
        return relay.down.came - before

    assert await talk(2)
    listener.silent = True
    await talk(PAUSE_TIMEOUT_S + 3)
    assert await talk(5) == 0
    listener.silent = False
    listener.check()
    assert await talk(2) > 10
    listener.silent = True
    await talk(LOST_TIMEOUT_S + 3)
    assert call.told.gone == [(12, "silent")]


async def test_packets_above_the_maximum_size_are_dropped(rig: SfuRig):
    peer, browser = await rig.join(1, 11, audio_slots=0)
    mid = {rtp.MID: browser.sent_mids["audio"].encode()}

    def feed(octets: int) -> int:
        """Send one audio packet of this size, and return how many were accepted."""
        before = peer.microphone.packets
        number = browser.next(browser.ssrc)
        plain = browser.packet(OPUS, browser.ssrc, number, number * 960, b"", extensions=mid)
        sealed = browser.seal(plain + bytes(octets - len(plain)))
        rig.sfu.udp.feed(sealed, browser.address)
        return peer.microphone.packets - before

    assert [
        feed(octets) for octets in (100, rtp.MAX_PACKET_BYTES, rtp.MAX_PACKET_BYTES + 1, 100)
    ] == [1, 1, 0, 1]


async def test_clients_that_send_too_many_packets_are_removed(
    rig: SfuRig, monkeypatch: pytest.MonkeyPatch
):
    """Spread the packets over several layers, so that each single layer stays within its limit."""
    monkeypatch.setattr("hearth.sfu.transport.webrtc.MAX_EXCESS_PACKETS", 500)
    peer, browser = await rig.join(
        1, 11, camera=("q", "h", "f"), microphone=False, audio_slots=0, keep=False
    )
    web, browser.sent = rig.sfu.webrtc, []
    for number in range(1200):
        for rid in ("q", "h", "f"):
            browser.show(rid, b"\x90\x80\x01" + bytes(20), number * 3000, marker=True)
    packets, browser.sent = browser.sent, None
    assert web is not None
    now = web.now()
    web.now = lambda: now
    for packet in packets:
        rig.sfu.udp.feed(packet, browser.address)
    (track,) = (item for item in peer.tracks() if isinstance(item, VideoTrack))
    assert sum(layer.packets for layer in track.layers) == CONNECTION_RATE[0]
    assert rig.told.gone == [(11, "sends too much")]
