"""A caller on the WebSocket transport."""

import asyncio
from itertools import pairwise

from hearth.core.voice.media_messages import (
    ACK,
    AUDIO,
    KEYFRAME,
    KEYFRAME_REQUEST,
    VIDEO,
    Lane,
    MediaMessage,
    TrackDeclaration,
    parse_media_message,
)
from tests.support.sfu.call import Call
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.websocket_caller import CAMERA, MICROPHONE, vp8_frame

TRACKS = TrackDeclaration(MICROPHONE, "audio"), TrackDeclaration(CAMERA, "video")
START = b"\0\0\0\1"
H264_KEYFRAME = START + b"\x67sps" + START + b"\x68pps" + START + b"\x65" + b"slice" * 700


class Caller:
    """A client behind a proxy with an unlimited buffer."""

    def __init__(self, call: Call, user_id: int) -> None:
        self.peer = call.sfu.join(1, user_id, ALL_PERMISSIONS)
        self.audio: list[MediaMessage] = []
        self.video: list[MediaMessage] = []
        self.acks: dict[Lane, int] = {}
        self.keyframes = self.sequence = 0
        self.wants_keyframe = True
        self.bytes_per_s = 1e9
        self.busy_until: dict[Lane, float] = {"audio": 0.0, "video": 0.0}
        self._loop = asyncio.get_running_loop()
        call.told.sockets[self.peer] = self._receive
        self.peer.select_websocket(TRACKS)
        self.peer.set_lane_open("video", True)

    def _receive(self, lane: Lane, data: bytes) -> None:
        message = parse_media_message(data)
        assert message is not None
        if message.type == KEYFRAME_REQUEST:
            self.wants_keyframe = True
        elif message.type == ACK:
            self.acks[lane] = message.serial
        else:
            (self.audio if lane == "audio" else self.video).append(message)
            self.stall(lane, len(data) / self.bytes_per_s)
            ack = MediaMessage(ACK, serial=message.serial)
            self._loop.call_at(self.busy_until[lane], self.peer.receive_media, lane, ack)

    def stall(self, lane: Lane, seconds: float) -> None:
        self.busy_until[lane] = max(self.busy_until[lane], self._loop.time()) + seconds

    def say(self, payload: bytes, *, age_s: float = 0.0, source: int = MICROPHONE) -> None:
        timestamp = int((self._loop.time() - age_s) * 48_000)
        message = MediaMessage(AUDIO, 20, timestamp // 960 % 65536, timestamp, source, 7, payload)
        self.peer.receive_media("audio", message)

    def show(self, frame: bytes, flags: int) -> None:
        number = self.sequence = self.sequence + 1
        message = MediaMessage(VIDEO, flags, number, number * 4500, CAMERA, number, frame)
        self.peer.receive_media("video", message)

    async def stream(self, frames: int, size: int = 2000, keyframe_size: int = 4000) -> None:
        """Send audio and video 20 times a second."""
        for _ in range(frames):
            keyframe, self.wants_keyframe = self.wants_keyframe, False
            self.keyframes += keyframe
            self.say(b"sound")
            self.show(vp8_frame(keyframe_size if keyframe else size, keyframe=keyframe), keyframe)
            await asyncio.sleep(0.05)

    def can_decode(self) -> bool:
        """Return whether the video starts with a keyframe, and has one after each gap."""
        return bool(self.video[0].flags & KEYFRAME) and all(
            after.flags & KEYFRAME or after.timestamp - before.timestamp == 4500
            for before, after in pairwise(self.video)
        )
