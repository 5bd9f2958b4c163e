"""A sender changes its codec, and learns which codecs its viewers can decode."""

import asyncio

import pytest

from hearth.core.voice.media_messages import H264, KEYFRAME
from hearth.core.voice.ports import FramePolicy
from hearth.core.voice.streams import VIDEO_CODECS, VideoReport
from hearth.sfu import rtcp
from hearth.sfu.frame_policy import MAGIC_MARKER
from hearth.sfu.frames import packetize_h264, packetize_vp8
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.peer import PAYLOAD_TYPES, TestPeer
from tests.support.sfu.websocket import H264_KEYFRAME, Caller
from tests.support.websocket_caller import vp8_frame

KEYFRAMES = {
    "VP8": packetize_vp8(vp8_frame(3000, keyframe=True) + MAGIC_MARKER, 1),
    "H264": packetize_h264(H264_KEYFRAME + MAGIC_MARKER),
}


async def send_keyframe(sender: TestPeer, codec: str, lose: int = -1) -> list[int]:
    """Send a keyframe without its packet number `lose`, and return the sequence numbers."""
    sender.codec, payloads = codec, KEYFRAMES[codec]
    timestamp = int(asyncio.get_running_loop().time() * 90_000)
    sequences = [
        sender.show("", payload, timestamp, marker=payload is payloads[-1], send=number != lose)
        for number, payload in enumerate(payloads)
    ]
    await asyncio.sleep(0.001)
    return sequences


async def start(call: Call, frames: FramePolicy = "any") -> tuple[TestPeer, TestPeer]:
    """Return a sender and a viewer that have both codecs."""
    peer, sender, _ = await call.come(1, camera=("",), codecs=VIDEO_CODECS)
    peer.set_permissions(ALL_PERMISSIONS._replace(frames=frames))
    await send_keyframe(sender, "VP8")
    _, viewer, _ = await call.come(2, video_slots=1, codecs=VIDEO_CODECS)
    await asyncio.sleep(1.1)
    await send_keyframe(sender, "VP8")
    return sender, viewer


def take_payload_types(viewer: TestPeer) -> set[int]:
    streams, viewer.received = viewer.received.values(), {}
    return {number for stream in streams for number in stream.payload_types}


@pytest.mark.parametrize("frames", ["any", "encrypted"])
def test_viewers_follow_a_change_of_codec(frames: FramePolicy) -> None:
    async def check(call: Call) -> None:
        fallback = Caller(call, 3)
        sender, viewer = await start(call, frames)
        for codec in ("H264", "VP8", "H264"):
            viewer.received.clear()
            await send_keyframe(sender, codec)
            ((ssrc, stream),) = viewer.received.items()
            assert stream.payloads == KEYFRAMES[codec]
            viewer.send_rtcp(rtcp.nack(1, ssrc, stream.sequences[:1]))
            await asyncio.sleep(0.1)
            assert sum(each.packets for each in viewer.received.values()) == stream.packets + 2
            assert take_payload_types(viewer) == {PAYLOAD_TYPES[codec], PAYLOAD_TYPES[codec] + 1}
            assert fallback.video[-1].flags == KEYFRAME | H264 * (codec == "H264")
        assert fallback.video[-1].payload == H264_KEYFRAME + MAGIC_MARKER

    virtual(check)()


@virtual
async def test_a_change_survives_lost_and_late_packets(call: Call) -> None:
    sender, viewer = await start(call)
    ssrc = sender.layer_ssrcs[""]
    lost = (await send_keyframe(sender, "VP8", lose=0))[0]
    assert rtcp.Nack(ssrc, [lost]) in sender.facts, "a NACK doesn't wait for the timer"
    sender.facts.clear()
    await send_keyframe(sender, "H264", lose=0)
    viewer.received.clear()
    sender.codec = "VP8"
    sender.repair("", lost, KEYFRAMES["VP8"][0], 0)
    await call.until(lambda: rtcp.KeyframeRequest(ssrc) in sender.facts, 1)
    assert not viewer.received


@pytest.mark.parametrize("lacking", ["offer", "decoder", "websocket"])
def test_the_sender_learns_what_all_viewers_can_decode(lacking: str) -> None:
    async def check(call: Call) -> None:
        sender, _ = await start(call)
        status = call.told.status
        assert status[1][0].codecs == VIDEO_CODECS
        if lacking == "websocket":
            caller = Caller(call, 3)
            peer, received = caller.peer, caller.video
        else:
            codecs = ("VP8",) if lacking == "offer" else VIDEO_CODECS
            peer, browser, _ = await call.come(3, video_slots=1, codecs=codecs)
            received = browser.received
        if lacking != "offer":
            peer.set_video_report(VideoReport(("VP8",)))
        await call.until(lambda: status[1][0].codecs == ("VP8",), 0.1)
        for _ in range(2):
            received.clear()
            await send_keyframe(sender, "H264")
            assert (status[3][0].limit, status[3][0].paused) == ("codec", True)
            assert not received
            await send_keyframe(sender, "VP8")
            assert (status[3][0].limit, status[3][0].paused) == (None, False)
            await send_keyframe(sender, "VP8")
            assert received
        peer.set_subscriptions(0, {}, {})
        await call.until(lambda: status[1][0].codecs == VIDEO_CODECS and not status[3], 0.1)

    virtual(check)()
