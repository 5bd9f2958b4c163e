"""Video on a WebSocket travels in paced fragments, so that it never fills a link's queue."""

import asyncio

import pytest

from hearth.core.voice.media_messages import (
    ACCEPTS_FRAGMENTS,
    ACK,
    ACK_NOW,
    CONTINUED,
    KEYFRAME,
    KEYFRAME_REQUEST,
    MAX_FRAME_BYTES,
    MORE,
    VIDEO,
    Lane,
    MediaMessage,
)
from hearth.sfu.frames import VideoFrame
from hearth.sfu.pacing import MIN_WINDOW_BYTES, CongestionWindow, Reassembler
from hearth.sfu.transport.websocket import WebSocketTransport
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.websocket import Caller
from tests.support.websocket_caller import CAMERA, vp8_frame


class Viewer(Caller):
    """A client whose sockets share one link."""

    def __init__(self, call: Call, user_id: int, kbits: int, *, paced: bool = True) -> None:
        super().__init__(call, user_id)
        self.bytes_per_s = kbits * 125
        self.audio_delay_s = 0.0
        self.peer.receive_media("audio", MediaMessage(ACK, ACCEPTS_FRAGMENTS * paced))
        self.peer.set_lane_open("video", True)

    def stall(self, lane: Lane, seconds: float) -> None:
        self.busy_until[lane] = max(self.busy_until.values())
        super().stall(lane, seconds)
        if lane == "audio":
            self.audio_delay_s = max(self.audio_delay_s, self.busy_until[lane] - self._loop.time())

    @property
    def frames(self) -> list[bytes]:
        return [frame.payload for frame in map(Reassembler().add, self.video) if frame]


@virtual
async def test_video_does_not_delay_audio_on_a_narrow_link(call: Call) -> None:
    sender, unpaced = Caller(call, 1), Viewer(call, 2, 500, paced=False)
    narrow, wide = Viewer(call, 3, 500), Viewer(call, 4, 20_000)
    await sender.stream(200, size=6000, keyframe_size=80_000)
    assert narrow.audio_delay_s < 0.08 < 1 < unpaced.audio_delay_s
    assert len(narrow.audio) == len(wide.frames) == 200
    assert narrow.frames[0] == vp8_frame(80_000, keyframe=True)
    assert len(narrow.frames) >= len(unpaced.frames)


@virtual
async def test_a_slow_keyframe_does_not_cause_another(call: Call) -> None:
    sender, viewer = Caller(call, 1), Viewer(call, 2, 400)
    await sender.stream(20, size=300)
    keyframes, sender.wants_keyframe = sender.keyframes, True
    await sender.stream(20, size=300, keyframe_size=150_000)
    request = MediaMessage(KEYFRAME_REQUEST, source=viewer.video[0].source)
    viewer.peer.receive_media("video", request)
    await sender.stream(160, size=300)
    assert (sender.keyframes, len(viewer.frames)) == (keyframes + 1, 200)

    # The same goes for an upload.
    sender.show(vp8_frame(1200, keyframe=True), KEYFRAME | MORE)
    viewer.peer.receive_media("video", request)
    await asyncio.sleep(1)
    assert not sender.wants_keyframe


@virtual
async def test_a_stalled_viewer_has_a_bounded_queue(call: Call) -> None:
    sender, viewer = Caller(call, 1), Viewer(call, 2, 20_000)
    viewer.stall("video", 5)
    await sender.stream(80, size=60_000)
    await asyncio.sleep(3)
    assert 0 < len(viewer.frames) < 10
    await sender.stream(10)
    assert viewer.frames[-1] == vp8_frame(2000, keyframe=False)


@virtual
async def test_huge_frames_need_fragments(call: Call) -> None:
    frame = VideoFrame("VP8", 0, True, vp8_frame(3_000_000, keyframe=True))
    for paced in (False, True):
        viewer = Viewer(call, paced, 50_000, paced=paced)
        assert isinstance(viewer.peer.websocket, WebSocketTransport)
        assert viewer.peer.websocket.send_video(1, 1, frame, call.sfu.now()) == paced
        await asyncio.sleep(1)
        assert b"".join(item.payload for item in viewer.video) == frame.data * paced


@virtual
async def test_uploaded_fragments_are_acknowledged_at_once_and_joined(call: Call) -> None:
    sender, viewer, frame = Caller(call, 1), Caller(call, 2), vp8_frame(3000, keyframe=True)
    for serial, flags, part in ((1, MORE, frame[:1200]), (2, CONTINUED, frame[1200:])):
        message = MediaMessage(VIDEO, KEYFRAME | ACK_NOW | flags, 1, 0, CAMERA, serial, part)
        sender.peer.receive_media("video", message)
        assert sender.acks == {"video": serial}
        # Viewers can start watching in time for the first keyframe.
        assert sender.peer.websocket.tracks[str(CAMERA)].active
    assert [(item.flags, item.payload) for item in viewer.video] == [(KEYFRAME, frame)]


@pytest.mark.parametrize(
    "fragments",
    [
        [(CONTINUED, 1, 9)],
        [(MORE, 1, 9), (MORE | CONTINUED, 2, 0), (CONTINUED, 1, 9)],
        [(MORE, 1, MAX_FRAME_BYTES), (CONTINUED, 1, 1)],
    ],
    ids=["no start", "dropped middle", "oversized"],
)
def test_broken_frames_are_dropped(fragments: list[tuple[int, int, int]]) -> None:
    reassembler, whole = Reassembler(), MediaMessage(VIDEO, payload=b"next")
    for flags, source, size in fragments:
        assert not reassembler.add(MediaMessage(VIDEO, flags, source=source, payload=bytes(size)))
    assert reassembler.add(whole) == whole


def test_the_window_recovers_on_a_longer_route() -> None:
    window = CongestionWindow()
    sizes: list[float] = []
    for second in range(45):
        window.update(0.3 if second else 0.02, int(window.size), second)
        sizes.append(window.size)
    assert sizes[20] == MIN_WINDOW_BYTES < sizes[-1] / 4
