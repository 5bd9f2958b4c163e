"""Media over WebSockets on a virtual clock: conversion, permissions, stalls and bad input."""

import asyncio
import random

import pytest

from hearth.core.voice.media_messages import (
    ACK,
    AUDIO,
    H264,
    KEYFRAME,
    KEYFRAME_REQUEST,
    VIDEO,
    MediaMessage,
    TrackDeclaration,
    parse_media_message,
)
from hearth.sfu.codecs import parse_vp8
from hearth.sfu.frames import DEPACKETIZERS, CachedPacket, FrameAssembler, packetize_vp8
from hearth.sfu.transport.websocket import MAX_VIDEO_BACKLOG_BYTES
from hearth.sfu.video import VideoTrack
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.camera import Camera
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.websocket import H264_KEYFRAME, START, TRACKS, Caller
from tests.support.websocket_caller import CAMERA, vp8_frame


@virtual
async def test_frames_arrive_unchanged_and_are_acknowledged(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    frames = [
        (vp8_frame(5000, keyframe=True), KEYFRAME),
        *((vp8_frame(size, keyframe=False), 0) for size in (1, 1100, 1101)),
        (H264_KEYFRAME, KEYFRAME | H264),
        *((START + b"\x41" * size, H264) for size in (1, 1101, 1102)),
    ]
    for frame in frames:
        one.show(*frame)
    one.say(b"hello")
    assert [(message.payload, message.flags) for message in two.video] == frames
    assert [(item.source, item.payload) for item in two.audio] == [(one.peer.ssrc, b"hello")]
    await asyncio.sleep(0.5)
    assert one.acks == {"audio": 7, "video": len(frames)}
    assert call.told.spoken == [(1, 1), (1, 0)]
    assert one.audio == one.video == []


@virtual
async def test_a_webrtc_viewer_joins_a_running_video(call: Call) -> None:
    one = Caller(call, 1)
    await one.stream(5)
    _, viewer, _ = await call.watches(2)
    await one.stream(20)
    assert len(viewer.shown) >= 18


@virtual
async def test_webrtc_video_waits_for_a_repair_and_then_for_a_keyframe(call: Call) -> None:
    viewer = Caller(call, 1)
    _, browser, _ = await call.come(2, camera=("f",))
    camera = Camera(browser, ("f",))
    await camera.until(lambda: viewer.video)
    for repaired in (True, False):
        await asyncio.sleep(0.1)
        viewer.video.clear()
        camera.frame(lose="f")
        lost = camera.sent["f"][-1]
        camera.frame()
        await asyncio.sleep(0.1)
        assert not viewer.video
        if repaired:
            browser.repair("f", *lost, marker=True)
        await camera.until(lambda: viewer.video)
        assert viewer.video[0].flags == (0 if repaired else KEYFRAME)
        assert viewer.video[0].payload.endswith(lost[1][5:]) == repaired


@virtual
async def test_permissions_apply_from_the_next_frame(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    for caller, permission, received in (
        (one, "audio_in", two.audio),
        (two, "audio_out", two.audio),
        (one, "video_in", two.video),
    ):
        await one.stream(2)
        received.clear()
        caller.peer.set_permissions(ALL_PERMISSIONS._replace(**{permission: False}))
        await one.stream(3)
        assert not received
        caller.peer.set_permissions(ALL_PERMISSIONS)
        await one.stream(3)
        assert received
    assert two.can_decode()


@virtual
async def test_screens_need_a_subscription_and_their_audio_a_permission(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    one.peer.select_websocket(
        [TrackDeclaration(CAMERA, "screen"), TrackDeclaration(9, "screen_audio")]
    )
    one.say(b"forbidden", source=9)
    await one.stream(3)
    assert two.audio == two.video == []
    _, screen, sound = one.peer.streams
    one.peer.set_permissions(ALL_PERMISSIONS._replace(screen_sound=True))
    two.peer.set_subscriptions(0, {screen.ssrc: 100}, {})
    one.say(b"music", source=9)
    await one.stream(3)
    assert (two.video[0].source, two.audio[0].source) == (screen.ssrc, sound.ssrc)


@virtual
async def test_a_stalled_viewer_harms_nobody_and_resumes_with_a_keyframe(call: Call) -> None:
    one, stalled, other = (Caller(call, number) for number in range(3))
    await one.stream(10)
    keyframes = one.keyframes
    stalled.stall("audio", 3)
    stalled.stall("video", 3)
    await one.stream(59)
    assert len(stalled.audio) <= 10 + 22
    assert len(stalled.video) <= 10 + 7, "late audio stops video early"
    assert one.keyframes == keyframes
    await one.stream(6)
    assert len(other.audio) == len(other.video) == 75
    assert stalled.audio[-1].timestamp == other.audio[-1].timestamp
    assert stalled.video[-1].timestamp == other.video[-1].timestamp
    assert stalled.can_decode()


@virtual
async def test_a_video_backlog_is_bounded_and_spares_audio(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    two.stall("video", 60)
    await one.stream(30, size=60_000)
    assert sum(len(item.payload) for item in two.video) < MAX_VIDEO_BACKLOG_BYTES + 60_000
    assert len(two.audio) == 30
    two.video.clear()
    two.peer.set_lane_open("video", True)
    await one.stream(4)
    assert two.can_decode()


@virtual
async def test_a_slow_viewer_causes_few_keyframes(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    two.bytes_per_s = 15_000
    await one.stream(400)
    assert 3 <= one.keyframes <= 7
    assert two.can_decode()


@virtual
async def test_a_large_keyframe_does_not_cause_another(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    two.bytes_per_s = 125_000
    await one.stream(20)
    two.peer.receive_media("video", MediaMessage(KEYFRAME_REQUEST, source=two.video[0].source))
    await one.stream(60, keyframe_size=100_000)
    assert [len(item.payload) for item in two.video[20:]] == [100_000] + [2000] * 59


@virtual
async def test_a_keyframe_above_the_backlog_limit_does_not_cause_another(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    two.bytes_per_s = 2_500_000
    await one.stream(20)
    one.wants_keyframe = True
    await one.stream(40, keyframe_size=500_000)
    assert [len(item.payload) for item in two.video[20:]] == [500_000] + [2000] * 39


@virtual
async def test_a_slowly_uploaded_keyframe_does_not_cause_another(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    await one.stream(20)
    two.peer.receive_media("video", MediaMessage(KEYFRAME_REQUEST, source=two.video[0].source))
    await asyncio.sleep(0.2)
    packets, before = [], one.keyframes
    with pytest.MonkeyPatch.context() as patch:  # Deliver it packet by packet, as WebRTC does.
        patch.setattr(VideoTrack, "forward", lambda *args: packets.append(args[:-1]))
        await one.stream(1, keyframe_size=40_000)
    for packet in packets:
        VideoTrack.forward(*packet, asyncio.get_running_loop().time())
        await asyncio.sleep(0.05)
    await one.stream(100)
    assert (one.keyframes, len(two.video)) == (before + 1, 121)


@virtual
async def test_a_viewer_that_cannot_decode_causes_few_keyframes(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    for _ in range(20):
        await one.stream(20)
        two.peer.receive_media("video", MediaMessage(KEYFRAME_REQUEST, source=two.video[0].source))
    assert 3 <= one.keyframes <= 8
    assert len(two.video) == 400


@virtual
async def test_a_slow_viewer_gets_a_smaller_layer(call: Call) -> None:
    viewer = Caller(call, 1)
    await call.films(2)
    await call.until(lambda: viewer.video and viewer.video[-1].payload[3:4] == b"f", 10)
    viewer.bytes_per_s = 100_000
    await call.until(lambda: viewer.video[-1].payload[3:4] in (b"h", b"q"), 4)


@virtual
async def test_old_audio_is_dropped_unless_the_delay_persists(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    one.say(b"first")
    await asyncio.sleep(2)
    for age_s in (1.9, 1.5, 1.0, 0.6, 0.2, 0.0):
        one.say(b"%.1f" % age_s, age_s=age_s)
        await asyncio.sleep(0.1)
    assert [item.payload for item in two.audio] == [b"first", b"0.2", b"0.0"]
    await asyncio.sleep(2)
    for _ in range(12):
        one.say(b"slower route", age_s=1)
        await asyncio.sleep(0.02)
    assert two.audio[-1].payload == b"slower route"


@virtual
async def test_excess_media_is_dropped_up_to_a_keyframe(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    for number in range(2000):
        one.say(b"flood", age_s=-0.02 * number - 0.01)
        one.show(vp8_frame(10, keyframe=not number), not number)
    assert (len(two.audio), len(two.video)) == (110, 65)
    one.wants_keyframe = False
    await one.stream(15)
    one.sequence += 1
    await one.stream(15)
    assert one.keyframes == 2
    assert two.can_decode()


@virtual
async def test_a_browser_switches_to_webrtc_and_back(call: Call) -> None:
    one, two = Caller(call, 1), Caller(call, 2)
    for _ in range(2):
        browser = call.browser()
        browser.answered(await one.peer.offer(browser.offer()))
        await browser.connected.wait()
        browser.say(b"webrtc")
        one.say(b"ignored")
        await asyncio.sleep(0.2)
        browser.say(b"webrtc")
        await asyncio.sleep(0.1)
        assert two.audio[-1].payload == b"webrtc"
        one.peer.select_websocket(TRACKS)
        one.say(b"websocket")
        assert two.audio[-1].payload == b"websocket"
    await asyncio.sleep(31)
    assert b"ignored" not in [item.payload for item in two.audio]
    assert call.told.gone == []


@virtual
async def test_mutated_messages_cause_no_errors(call: Call) -> None:
    rng = random.Random(47)
    fuzzer, one, two = (Caller(call, number) for number in range(3))
    await call.come(4, video_slots=1)
    valid = [
        MediaMessage(AUDIO, payload=b"sound"),
        MediaMessage(VIDEO, KEYFRAME, source=CAMERA, payload=vp8_frame(1500, keyframe=True)),
        MediaMessage(VIDEO, KEYFRAME | H264, source=CAMERA, payload=H264_KEYFRAME),
        MediaMessage(VIDEO, KEYFRAME | H264, source=CAMERA, payload=b"\0\0\1\x18" * 300),
        MediaMessage(ACK),
        MediaMessage(KEYFRAME_REQUEST),
    ]
    for _ in range(100):
        for _ in range(100):
            data = bytearray(rng.choice(valid).encode())
            for _ in range(rng.randrange(4)):
                data[rng.randrange(min(len(data), 40))] = rng.randrange(256)
            mutated = bytes(data[: rng.choice((None, rng.randrange(40)))])
            if (message := parse_media_message(mutated)) is not None:
                assert message.encode() == mutated
                fuzzer.peer.receive_media(rng.choice(("audio", "video")), message)
            for depacketize in DEPACKETIZERS.values():
                depacketize(rng.randbytes(rng.randrange(1, 8)))
        await one.stream(1)
    assert sum(item.source == one.peer.ssrc for item in two.audio) == 100
    assert sum(item.source == one.peer.streams[1].ssrc for item in two.video) == 100


@pytest.mark.parametrize(
    ("codec", "payload", "expected"),
    [
        ("VP8", b"\x10data", b"data"),
        ("VP8", b"\x90\x80\x05data", b"data"),
        ("VP8", b"\x90\xf0\x85\1\2\3data", b"data"),
        ("H264", b"\x78\0\2\x67a\0\2\x68b", START + b"\x67a" + START + b"\x68b"),
        ("H264", b"\x7c\x85data", START + b"\x65data"),
    ],
)
def test_payload_descriptors_are_removed(codec: str, payload: bytes, expected: bytes) -> None:
    assert DEPACKETIZERS[codec](payload) == expected


@pytest.mark.parametrize(("size", "fits"), [(2**22, True), (2**22 + 1, False)])
def test_assembly_handles_padding_wraparound_and_large_frames(size: int, fits: bool) -> None:
    frame = vp8_frame(size, keyframe=True)
    payloads = packetize_vp8(frame, 0)
    payloads.insert(1, b"")
    history: list[CachedPacket | None] = [None] * 4096
    for number, payload in enumerate(payloads, -1):
        marker = payload is payloads[-1]
        history[number] = CachedPacket(number % 65536, 0, marker, payload, parse_vp8(payload), 0)
    assembler = FrameAssembler("VP8", 65535)
    assert [item.data for item in assembler.read(history, len(payloads) - 2, 0)] == [frame] * fits
    assert assembler.failed != fits
