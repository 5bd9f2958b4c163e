"""Tracks that stop and resume on one connection."""

import pytest

from hearth.sfu import rtp
from hearth.sfu.transport.webrtc import MAX_SOURCES
from tests.support.sfu.peer import OPUS, VP8, TestPeer
from tests.support.sfu.rig import SfuRig

LABELS = {rtp.MID: b"0", rtp.RID: b"h"}
TRACKS = {
    "audio": {},
    "video": {"microphone": False, "camera": ("",)},
    "simulcast": {"microphone": False, "camera": ("q", "h", "f")},
}


def send(rig: SfuRig, browser: TestPeer, ssrc: int, sequence: int, labels: dict[str, bytes]):
    codec = VP8 if browser.camera else OPUS
    packet = browser.packet(codec, ssrc, sequence, 0, bytes(20), extensions=labels)
    rig.sfu.udp.feed(browser.seal(packet), browser.address)


@pytest.mark.parametrize("kind", TRACKS)
@pytest.mark.parametrize(
    ("start", "labels"), [(1, {}), (65_535, LABELS)], ids=["unlabeled", "after a rollover"]
)
async def test_a_track_resumes_with_its_ssrc(
    rig: SfuRig, kind: str, start: int, labels: dict[str, bytes]
):
    peer, browser = await rig.join(1, 11, **TRACKS[kind])
    send(rig, browser, 7, start, LABELS)
    for sequence in (start + 1, start + 3):
        await peer.offer(browser.offer().replace("a=sendonly", "a=inactive"))
        send(rig, browser, 7, sequence, labels)  # It was already on its way.
        assert not any(stream.active for stream in peer.streams)
        await peer.offer(browser.offer())
        send(rig, browser, 7, sequence + 1, labels)
        layers = [stream.layers for stream in peer.streams if stream.active]
        assert layers == [("h",) if kind == "simulcast" else ()]


async def test_only_the_newest_ended_ssrcs_are_remembered(rig: SfuRig):
    peer, browser = await rig.join(1, 11)
    ssrcs = list(range(1, MAX_SOURCES + 2))
    for ssrc in ssrcs:
        await peer.offer(browser.offer())
        send(rig, browser, ssrc, 1, LABELS)
        await peer.offer(browser.offer().replace("a=sendonly", "a=inactive"))
    assert peer.webrtc is not None
    assert list(peer.webrtc.ended) == ssrcs[1:]
