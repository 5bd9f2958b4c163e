"""Participants in a call on a running server."""

from __future__ import annotations

import asyncio
import os
import struct
from contextlib import AsyncExitStack
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

from perf.scenarios.voice.forwarding import (
    FRAME_PACKETS,
    FRAMES_PER_S,
    KEYFRAME,
    VIDEO_BYTES,
)
from perf.support.harness import (
    BenchmarkError,
    Server,
)
from tests.support import harness as test_harness
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.video import remb
from tests.support.voice_bot import VoiceBot

VIDEO_PAYLOAD = os.urandom(VIDEO_BYTES - 15)

AUDIO_SLOTS, VIDEO_SLOTS = 8, 4
"""The slots that the web client requests when it joins."""


def send_video(camera: TestPeer, number: int) -> None:
    """Send one packet of a video with a keyframe each second."""
    frame, part = divmod(number, FRAME_PACKETS)
    image = struct.pack(">HB", 0x8000 | frame & 0x7FFF, frame & 0xFF)
    start = (b"\x90\xc0" if part == 0 else b"\x80\xc0") + image
    key = KEYFRAME if frame % FRAMES_PER_S == 0 else bytes([1] * 10)
    camera.show("", start + key + VIDEO_PAYLOAD, frame * 3000, marker=part == FRAME_PACKETS - 1)


HEARTBEAT_INTERVAL_S = 10.0
"""The interval of heartbeats, shorter than both gateways require."""


async def send_heartbeats(client: test_harness.Client, voice: VoiceBot) -> None:
    """Send the heartbeats of both gateways."""
    assert client.gateway is not None
    while True:
        await asyncio.sleep(HEARTBEAT_INTERVAL_S)
        await client.gateway.send(1, client.gateway.seq)
        await voice.say(3, {"t": 1, "seq_ack": -1})


async def _connect(stack: AsyncExitStack, voice: VoiceBot, channel: int, **peer: Any) -> TestPeer:
    client = voice.client
    await client.connect()
    stack.push_async_callback(voice.close)
    await voice.join(channel)
    await voice.dial()
    await voice.say(0, {**voice.identity(), "video": True, "streams": []})
    await voice.next(2)
    media = TestPeer(keep=False, **peer)
    stack.callback(media.close)
    offer = {"protocol": "webrtc", "type": "offer", "rev": 1, "data": media.offer()}
    await voice.say(1, {**offer, "rtc_connection_id": "x"})
    media.answered((await voice.next(4, 15))["sdp"])
    await asyncio.wait_for(media.connected.wait(), 15)
    beating = asyncio.create_task(send_heartbeats(client, voice))
    stack.callback(beating.cancel)
    return media


class VoiceGuild:
    """A running Hearth with a voice channel."""

    def __init__(self, server: Server, made: Any, scheme: str = "http") -> None:
        url = f"{scheme}://{server.host}:{server.port}"
        self.server = server
        self.made = made
        self.api = cast(
            test_harness.Server, SimpleNamespace(url=url, scheme=scheme, port=server.port)
        )
        self.tokens = Path(made.tokens).read_text().split()
        self.channel = 0
        self.gateways: list[VoiceBot] = []
        """The voice gateway connections, in the order of joining."""

    async def open(self) -> None:
        """Create the voice channel."""
        owner = test_harness.Client(self.api, 0, self.made.owner_token, name="owner")
        body = {"name": "talk", "type": 2}
        response = await owner.post(f"/guilds/{self.made.guild}/channels", body)
        if response.status != 201:
            raise BenchmarkError(f"no voice channel: {response.body}")
        self.channel = int(response.body["id"])
        await owner.close()

    async def join(self, stack: AsyncExitStack, number: int, **peer: Any) -> TestPeer:
        """Let a member join."""
        client = test_harness.Client(
            self.api, self.made.users[number], self.tokens[number], name=f"m{number}"
        )
        stack.push_async_callback(client.close)
        self.gateways.append(voice := VoiceBot(client, self.made.guild))
        return await _connect(stack, voice, self.channel, **peer)


BANDWIDTH_BPS = 40e6
"""More bandwidth than the whole call needs."""


async def report_bandwidth(voices: list[TestPeer]) -> None:
    """Report enough bandwidth for users who do not read their packets."""
    while True:
        for voice in voices:
            voice.send_rtcp(remb(1, BANDWIDTH_BPS))
        await asyncio.sleep(1)
