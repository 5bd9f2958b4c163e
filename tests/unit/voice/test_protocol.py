"""The protocol of the voice gateway: valid messages, timeouts and resuming."""

import json
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.core.voice.streams import VideoReport
from hearth.net.voice.dave.messages import DaveMessage
from hearth.net.voice.p2p_signals import (
    MAX_SDP_BYTES,
    AllowSignal,
    CandidatesSignal,
    DescriptionSignal,
    FlowsSignal,
    P2pCandidate,
    P2pSignal,
)
from hearth.net.voice.participants import ReplayBuffer
from hearth.net.voice.protocol import (
    HEARTBEAT_TIMEOUT_S,
    IDENTIFY_TIMEOUT_S,
    MAX_MESSAGE_BYTES,
    RATE_LIMIT,
    RATE_WINDOW_S,
    CloseVoice,
    MediaData,
    MediaSinkWants,
    SelectProtocol,
    Speaking,
    UdpProtocolData,
    VideoUpdate,
    VoiceHeartbeat,
    VoiceIdentify,
    VoiceProtocol,
    VoiceResume,
)

IDENTITY = {"server_id": "1", "user_id": "2", "session_id": "s", "token": "t"}


def say(talk: VoiceProtocol, op: Any, d: Any = None, now: float = 0.0) -> Any:
    """Return the result of one message."""
    return talk.receive(json.dumps({"op": op, "d": d}).encode(), now)


def begun() -> VoiceProtocol:
    """Return a conversation after IDENTIFY."""
    talk = VoiceProtocol(0.0)
    assert isinstance(say(talk, 0, IDENTITY), VoiceIdentify)
    return talk


def test_a_connection_starts_with_identify_or_resume() -> None:
    wish = say(VoiceProtocol(0.0), 0, {**IDENTITY, "max_dave_protocol_version": 1})
    assert (wish.server_id, wish.user_id, wish.session_id, wish.token) == (1, 2, "s", "t")
    gone = say(VoiceProtocol(0.0), 7, {"server_id": "1", "session_id": "s", "token": "t"})
    assert gone == VoiceResume(1, "s", "t", None)


@pytest.mark.parametrize("op", [1, 5, 12, 15, 100])
def test_other_first_messages_are_rejected(op: int) -> None:
    assert say(VoiceProtocol(0.0), op, {}) == CloseVoice(4003)


@pytest.mark.parametrize("op", [0, 7])
def test_a_second_identify_is_rejected(op: int) -> None:
    assert say(begun(), op, IDENTITY) == CloseVoice(4005)


def test_client_messages_are_parsed() -> None:
    talk = begun()
    udp = {"protocol": "udp", "data": {"address": "1.2.3.4", "port": 5, "mode": "m"}}
    assert say(talk, 1, udp) == SelectProtocol("udp", UdpProtocolData("m", "1.2.3.4", 5))
    offer = {"protocol": "webrtc", "type": "offer", "rev": 2, "data": "v=0"}
    assert say(talk, 1, offer) == SelectProtocol("webrtc", "v=0", rev=2)
    assert say(talk, 5, {"speaking": 1, "delay": 0, "ssrc": 9}) == Speaking(1, 0, 9)
    assert say(talk, 5, {"speaking": True}) == Speaking(True)
    assert isinstance(say(talk, 12, {"audio_ssrc": 9}), VideoUpdate)
    wants = {"any": 0, "7": 100, "pixelCounts": {"7": 921600.0}}
    assert say(talk, 15, wants) == MediaSinkWants(0, {7: 100}, {7: 921600})
    limits = {"7": "sender_cpu", "8": "newer", "9": None, "-1": "sender_cpu"}
    wants |= {"codecs": ["AV1", "VP8"], "limits": limits}
    assert say(talk, 15, wants).report == VideoReport(
        ("VP8",), {7: "sender_cpu"}, shows_status=True
    )
    assert say(talk, 100, {"type": "allow", "on": True}) == AllowSignal(True)
    long = "v" * MAX_SDP_BYTES
    described = {"type": "description", "id": 1, "kind": "offer", "sdp": long}
    assert say(talk, 100, described) == DescriptionSignal(1, "offer", long)
    candidates = {"type": "candidates", "id": 1, "candidates": [{"candidate": "c", "mid": "0"}]}
    assert say(talk, 100, candidates) == CandidatesSignal(1, [P2pCandidate("c", "0")])
    flows = {"type": "flows", "id": 1, "sound": True, "streams": [7]}
    assert say(talk, 100, flows) == FlowsSignal(1, True, [7])


@pytest.mark.parametrize(
    ("op", "d"),
    [
        (0, {"server_id": "1"}),
        (0, None),
        (1, {"protocol": 1}),
        (5, {"speaking": "loud"}),
        (15, []),
        (15, {"codecs": "VP8"}),
        (15, {"limits": {"screen": "sender_cpu"}}),
        (15, {"7": "x"}),
        (15, {"pixelCounts": {"x": 1}}),
        (15, {str(n): 1 for n in range(300)}),
        (100, {"type": "begin", "id": 1}),
        (100, {"type": "allow"}),
        (100, {"type": "description", "id": 1, "kind": "rollback", "sdp": ""}),
        (100, {"type": "description", "id": 1, "kind": "offer", "sdp": "v" * (MAX_SDP_BYTES + 1)}),
        (100, {"type": "candidates", "id": 1, "candidates": [{"candidate": "", "mid": ""}] * 17}),
        (100, {"type": "candidates", "id": 1, "candidates": [{"candidate": "c" * 513, "mid": ""}]}),
        (100, {"type": "flows", "id": 1, "sound": True, "streams": [1] * 9}),
        ("x", None),
    ],
)
def test_invalid_messages_close_the_connection(op: Any, d: Any) -> None:
    talk = begun() if op else VoiceProtocol(0.0)
    assert say(talk, op, d) == CloseVoice(4002)


def test_only_offers_can_be_long() -> None:
    talk = begun()
    long = "x" * MAX_MESSAGE_BYTES
    assert isinstance(say(talk, 1, {"protocol": "webrtc", "data": long}), SelectProtocol)
    assert say(talk, 5, {"speaking": 1, "x": long}) == CloseVoice(4002)


def test_unknown_opcodes_are_rejected() -> None:
    talk = begun()
    assert say(talk, 23, {}) is None
    assert talk.receive(b"\x1b\0\0", 0.0, binary=True) is None
    assert say(talk, 99, {}) == CloseVoice(4001)


def test_heartbeats_are_answered() -> None:
    talk = begun()
    assert say(talk, 3, {"t": 5, "seq_ack": 2}, 10.0) == VoiceHeartbeat(5, 2)
    assert say(talk, 3, 7, 20.0) == VoiceHeartbeat(7, is_object=False)
    assert talk.tick(20.0 + HEARTBEAT_TIMEOUT_S - 0.1) is None
    assert talk.tick(20.0 + HEARTBEAT_TIMEOUT_S) == CloseVoice(4009)


def test_a_silent_client_times_out() -> None:
    talk = VoiceProtocol(0.0)
    assert say(talk, 3, {"t": 5}, 10.0) == VoiceHeartbeat(5)
    assert talk.tick(IDENTIFY_TIMEOUT_S - 0.1) is None
    assert talk.tick(IDENTIFY_TIMEOUT_S) == CloseVoice(4009)


def test_too_many_messages_close_the_connection() -> None:
    talk = begun()
    reported = [say(talk, 5, {"speaking": 1}) for _ in range(RATE_LIMIT)]
    assert reported[-2:] == [Speaking(1), CloseVoice(4021)]
    assert say(begun(), 5, {"speaking": 1}, RATE_WINDOW_S) == Speaking(1)


def test_numbered_messages_are_repeated_after_a_resume() -> None:
    sent = ReplayBuffer()
    created = [sent.append(5, b"%d" % n) for n in range(4)]
    assert json.loads(created[2]) == {"op": 5, "d": 2, "seq": 3}
    assert sent.after(-1) == created
    assert sent.after(2) == created[2:]
    sent.acknowledge(2)
    assert sent.after(1) is None
    assert (sent.after(2), sent.after(4), sent.after(5)) == (created[2:], [], None)
    for _ in range(2 * ReplayBuffer.MAX_MESSAGES):
        sent.append(5, b"0")
    assert sent.after(4) is None
    assert len(sent.after(sent.last - ReplayBuffer.MAX_MESSAGES) or ()) == ReplayBuffer.MAX_MESSAGES


@given(st.binary(max_size=200))
def test_random_bytes_cause_no_errors(data: bytes) -> None:
    for talk in (VoiceProtocol(0.0), begun()):
        output = talk.receive(data, 0.0)
        assert output is None or isinstance(
            output,
            CloseVoice
            | VoiceHeartbeat
            | Speaking
            | VideoUpdate
            | MediaSinkWants
            | SelectProtocol
            | VoiceIdentify
            | VoiceResume
            | P2pSignal,
        )


def test_binary_sequence_numbers_wrap_around() -> None:
    sent = ReplayBuffer()
    messages = [sent.append_binary(27, b"data") for _ in range(65_538)]
    assert messages[-1] == b"\0\2\x1bdata"
    assert sent.after(1) == sent.after(65_537) == messages[-1:]
    assert sent.after(65_535) == messages[-3:]


def test_dave_shares_a_socket_with_media() -> None:
    talk = VoiceProtocol(0.0)
    say(talk, 0, IDENTITY | {"max_dave_protocol_version": 1})
    say(talk, 1, {"protocol": "websocket"})
    assert talk.receive(b"\1audio", 0.0, binary=True) == MediaData(b"\1audio")
    for _ in range(RATE_LIMIT):
        assert talk.receive(b"\x1aabc", 0.0, binary=True) == DaveMessage(26, b"abc")
        assert say(talk, 26, {"data": "YWJj"}) == DaveMessage(26, b"abc")
    assert say(talk, 28, {"data": "?"}) == say(talk, 23, {"transition_id": -1}) == CloseVoice(4002)
