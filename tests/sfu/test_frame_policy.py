"""A room that requires encryption forwards no plain frame."""

from hearth.core.voice.media_messages import H264, KEYFRAME
from hearth.sfu.frame_policy import OPUS_SILENCE, PLAINTEXT_REPORT_PACKETS
from tests.support.sfu.call import Call, virtual
from tests.support.sfu.listener import ALL_PERMISSIONS
from tests.support.sfu.websocket import H264_KEYFRAME, Caller
from tests.support.websocket_caller import vp8_frame

TRAILER = b"auth tag\x01\x0c\xfa\xfa"
REQUIRED = ALL_PERMISSIONS._replace(frames="encrypted")


@virtual
async def test_plain_audio_is_dropped_and_reported(call: Call) -> None:
    speaker, listener = Caller(call, 1), Caller(call, 2)
    speaker.peer.set_permissions(REQUIRED)
    await speaker.stream(PLAINTEXT_REPORT_PACKETS)
    speaker.say(b"sound" + TRAILER)
    speaker.say(OPUS_SILENCE, age_s=-0.03)
    assert [message.payload for message in listener.audio] == [b"sound" + TRAILER, OPUS_SILENCE]
    assert call.told.plaintext == [1]


@virtual
async def test_plain_video_reaches_no_webrtc_viewer(call: Call) -> None:
    publisher = Caller(call, 1)
    publisher.peer.set_permissions(REQUIRED)
    _, viewer, _ = await call.watches(2)
    await publisher.stream(20)
    assert not viewer.shown
    publisher.peer.set_permissions(ALL_PERMISSIONS)
    await publisher.stream(20)
    assert viewer.shown


@virtual
async def test_only_encrypted_video_frames_arrive(call: Call) -> None:
    publisher, viewer = Caller(call, 1), Caller(call, 2)
    publisher.peer.set_permissions(REQUIRED)
    for frame, flags in (
        (vp8_frame(5000, keyframe=True), KEYFRAME),
        (vp8_frame(1101 - len(TRAILER), keyframe=True), KEYFRAME),  # The marker spans two packets.
        (H264_KEYFRAME, KEYFRAME | H264),
    ):
        viewer.video.clear()
        for trailer in (TRAILER, TRAILER, b"plain", b"plain", TRAILER):
            publisher.show(frame + trailer, flags)
        assert [message.payload for message in viewer.video] == [frame + TRAILER] * 3


@virtual
async def test_dropped_audio_does_not_count_as_packet_loss(call: Call) -> None:
    speaker, listener = Caller(call, 1), Caller(call, 2)
    for start, permissions, allowed, dropped in (
        (0, REQUIRED, b"sound" + TRAILER, b"sound"),
        (8, ALL_PERMISSIONS._replace(frames="plain"), b"sound", b"sound" + TRAILER),
    ):
        speaker.peer.set_permissions(permissions)
        listener.audio.clear()
        # Packet 4 is too late for a number of its own, and packet 6 is really lost.
        for index in (0, 1, 2, 3, 5, 4, 7):
            payload = dropped if index in (2, 3) else allowed
            speaker.say(payload, age_s=-0.02 * (start + index) - 0.01)
        first = listener.audio[0].sequence
        assert [message.sequence - first for message in listener.audio] == [0, 1, 2, 4]
