"""Keyframe requests must not overload a publisher's narrow uplink."""

from types import SimpleNamespace

import pytest

from hearth.sfu.frame_policy import MAGIC_MARKER
from hearth.sfu.frames import packetize_vp8
from hearth.sfu.rtp import RtpPacket
from hearth.sfu.upload import UploadPacer
from hearth.sfu.video import VideoTrack
from tests.support.websocket_caller import vp8_frame

TICK_S = 0.125


class Uplink:
    """A layer that receives one packet per tick, and the times of its keyframe requests."""

    def __init__(self, frames="any"):
        self.now = 0.0
        self.requests = []
        publisher = SimpleNamespace(permissions=SimpleNamespace(video_in=True, frames=frames))
        (self.layer,) = VideoTrack(publisher, "0", (), self._request, UploadPacer()).layers
        self.layer.bind(1, "VP8", None)

    def _request(self, ssrc):
        self.requests.append(self.now)
        return True

    def send_keyframe(self, seconds):
        """Send a keyframe. Once it takes long, a viewer keeps asking for one."""
        payloads = packetize_vp8(vp8_frame(100_000, keyframe=True), 1)
        last = int(seconds / TICK_S)
        for sequence, payload in enumerate([*payloads[:last], payloads[last] + MAGIC_MARKER]):
            packet = RtpPacket(sequence == last, 0, sequence, 0, 1, 0, 0, False, 0, len(payload))
            self.layer.track.forward(self.layer, packet, payload, self.now)
            if sequence:
                self.layer.on_picture_loss(self.now)
            self.wait(TICK_S)

    def wait(self, seconds):
        for _ in range(int(seconds / TICK_S)):
            self.now += TICK_S
            self.layer.tick(self.now)


@pytest.mark.parametrize("frames", ["any", "encrypted"])
def test_a_slow_keyframe_causes_no_further_ones(frames):
    uplink = Uplink(frames)
    uplink.send_keyframe(3)
    uplink.wait(10)
    assert uplink.requests == []
    uplink.layer.on_picture_loss(uplink.now)
    assert uplink.requests == [uplink.now]


def test_a_new_viewer_waits_until_the_link_has_drained():
    uplink = Uplink()
    uplink.send_keyframe(3)
    uplink.layer.request_keyframe(uplink.now)
    uplink.wait(3)
    assert uplink.requests == [6]


def test_requests_back_off_until_a_keyframe_arrives():
    uplink = Uplink()
    uplink.layer.request_keyframe(0)
    uplink.wait(6)
    assert uplink.requests == [0, 0.5, 1.5, 3.5, 5.5]
    uplink.send_keyframe(0)
    uplink.layer.on_picture_loss(uplink.now)
    assert uplink.requests[-1] == uplink.now
