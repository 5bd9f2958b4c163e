"""Validation and rate limits of media over WebSockets."""

import json
from typing import Any

import pytest

from hearth.core.voice.media_messages import AUDIO, VIDEO, MediaMessage, parse_media_message
from hearth.net.voice.protocol import CloseVoice, MediaData, VoiceAction, VoiceProtocol


def select(protocol: VoiceProtocol, tracks: Any) -> VoiceAction | None:
    protocol.is_identified = True
    message = {"op": 1, "d": {"protocol": "websocket", "tracks": tracks}}
    return protocol.receive(json.dumps(message).encode(), 0.0)


def test_the_header_matches_the_documentation() -> None:
    data = bytes.fromhex("02 01 0003 00000004 00000005 00000006 ff")
    assert parse_media_message(data) == MediaMessage(VIDEO, 1, 3, 4, 5, 6, b"\xff")


@pytest.mark.parametrize(("kind", "limit"), [(AUDIO, 1292), (VIDEO, 512 * 1024)])
def test_payload_sizes_are_limited(kind: int, limit: int) -> None:
    for size in (0, 1, limit, limit + 1):
        message = MediaMessage(kind, payload=bytes(size))
        assert parse_media_message(message.encode()) == (message if size in (1, limit) else None)


@pytest.mark.parametrize(
    "tracks",
    [
        [(0, "audio"), (1, "audio")],
        [(0, "audio"), (0, "video")],
        [(256, "video")],
        [(0, "text")],
        [(number, "video") for number in range(7)],
    ],
)
def test_invalid_tracks_are_rejected(tracks: list[tuple[int, str]]) -> None:
    declared = [{"id": number, "type": kind} for number, kind in tracks]
    assert select(VoiceProtocol(0.0), declared) == CloseVoice(4002)


@pytest.mark.parametrize(("size", "allowed"), [(16, 2000), (512 * 1024, 16)])
def test_media_has_its_own_rate_limit(size: int, allowed: int) -> None:
    protocol, data = VoiceProtocol(0.0), bytes(size)
    select(protocol, [])
    for now in (0.0, 2.0):
        for _ in range(allowed):
            assert protocol.receive(data, now, binary=True) == MediaData(data)
    assert protocol.receive(data, 3.0, binary=True) == CloseVoice(4021)
