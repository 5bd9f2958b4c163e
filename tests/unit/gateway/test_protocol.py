"""The gateway protocol: the reaction to each client message, and timeouts."""

from typing import Any

import msgspec
import pytest

from hearth.core.events.base import ALL_INTENTS
from hearth.core.users.presence import PresencePut
from hearth.net.gateway import protocol
from hearth.net.gateway.protocol import (
    CloseGateway,
    GatewayCommand,
    GatewayProtocol,
    Heartbeat,
    Identify,
    Resume,
)

IDENTIFY = {"token": "t", "properties": {}}
RESUME = {"token": "t", "session_id": "s", "seq": 3}


def say(talk: GatewayProtocol, op: Any, d: Any = None, now: float = 0.0) -> Any:
    """Return the result of one payload."""
    return talk.receive(msgspec.json.encode({"op": op, "d": d}), now)


def begun() -> GatewayProtocol:
    """Return a conversation after IDENTIFY."""
    talk = GatewayProtocol(0.0)
    assert isinstance(say(talk, protocol.IDENTIFY, IDENTIFY), Identify)
    return talk


def test_identify_is_parsed() -> None:
    wish = say(
        GatewayProtocol(0.0),
        protocol.IDENTIFY,
        {
            "token": "t",
            "properties": {"browser": "x"},
            "compress": True,
            "large_threshold": 250,
            "shard": [1, 4],
            "presence": {"status": "dnd", "activities": [], "since": 91, "afk": True},
            "intents": ALL_INTENTS,
            "capabilities": 16381,
            "client_state": {"guild_versions": {}},
        },
    )
    assert wish == Identify(
        token="t",
        properties={"browser": "x"},
        compress=True,
        large_threshold=250,
        shard=(1, 4),
        presence=PresencePut(status="dnd", since=91, afk=True),
        intents=ALL_INTENTS,
        capabilities=16381,
    )


def test_resume_is_parsed() -> None:
    assert say(GatewayProtocol(0.0), protocol.RESUME, RESUME) == Resume("t", "s", 3)
    nothing = {"token": "t", "session_id": None, "seq": None}
    assert say(GatewayProtocol(0.0), protocol.RESUME, nothing) == Resume("t", None, None)


@pytest.mark.parametrize("first", [(protocol.IDENTIFY, IDENTIFY), (protocol.RESUME, RESUME)])
@pytest.mark.parametrize("second", [(protocol.IDENTIFY, IDENTIFY), (protocol.RESUME, RESUME)])
def test_a_client_identifies_once_per_connection(
    first: tuple[int, Any], second: tuple[int, Any]
) -> None:
    talk = GatewayProtocol(0.0)
    say(talk, *first)
    assert say(talk, *second) == CloseGateway(protocol.ALREADY_AUTHENTICATED)
    talk.restart()
    assert isinstance(say(talk, *second), Identify | Resume)


@pytest.mark.parametrize(
    ("more", "code"),
    [
        ({"intents": 1 << 30}, protocol.INVALID_INTENTS),
        ({"intents": -1}, protocol.INVALID_INTENTS),
        ({"intents": "513"}, protocol.DECODE_ERROR),
        ({"shard": [2, 2]}, protocol.INVALID_SHARD),
        ({"shard": [-1, 2]}, protocol.INVALID_SHARD),
        ({"shard": [0, 0]}, protocol.INVALID_SHARD),
        ({"shard": [0, 1 << 80]}, protocol.INVALID_SHARD),
        ({"shard": [0]}, protocol.DECODE_ERROR),
        ({"token": 5}, protocol.DECODE_ERROR),
        ({"token": None}, protocol.DECODE_ERROR),
    ],
)
def test_an_invalid_identify_is_rejected(more: Any, code: int) -> None:
    talk = GatewayProtocol(0.0)
    assert say(talk, protocol.IDENTIFY, {**IDENTIFY, **more}) == CloseGateway(code)
    assert not talk.is_identified


@pytest.mark.parametrize("d", [None, {}, {**RESUME, "seq": None}, {**RESUME, "session_id": 5}])
def test_an_invalid_resume_is_rejected(d: Any) -> None:
    assert say(GatewayProtocol(0.0), protocol.RESUME, d) == CloseGateway(protocol.DECODE_ERROR)


OPTIONAL = [name for name in Identify.__struct_fields__ if name != "token"]


@pytest.mark.parametrize("name", OPTIONAL)
def test_null_means_the_default_of_each_optional_field(name: str) -> None:
    assert say(GatewayProtocol(0.0), protocol.IDENTIFY, {"token": "t", name: None}) == Identify("t")


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("properties", "x"),
        ("compress", "x"),
        ("large_threshold", "x"),
        ("large_threshold", 1 << 80),
        ("capabilities", "x"),
    ],
)
def test_invalid_client_properties_are_ignored(name: str, value: Any) -> None:
    assert say(GatewayProtocol(0.0), protocol.IDENTIFY, {"token": "t", name: value}) == Identify(
        "t"
    )


@pytest.mark.parametrize("bit", range(28))
def test_every_intent_of_discord_is_accepted(bit: int) -> None:
    identify = say(GatewayProtocol(0.0), protocol.IDENTIFY, {"token": "t", "intents": 1 << bit})
    assert identify == Identify("t", intents=1 << bit)


@pytest.mark.parametrize("seq", [None, 0, 251])
def test_heartbeats_are_answered_before_and_after_identify(seq: int | None) -> None:
    assert say(GatewayProtocol(0.0), protocol.HEARTBEAT, seq) == Heartbeat(seq)
    assert say(begun(), protocol.HEARTBEAT, seq) == Heartbeat(seq)
    assert say(begun(), protocol.QOS_HEARTBEAT, {"seq": seq, "qos": {"ver": 26}}) == Heartbeat(seq)


def test_a_heartbeat_can_omit_d() -> None:
    assert GatewayProtocol(0.0).receive(b'{"op":1}', 0.0) == Heartbeat(None)


@pytest.mark.parametrize("op", sorted(protocol.COMMANDS))
def test_commands_wait_for_identify(op: int) -> None:
    assert say(GatewayProtocol(0.0), op, {"x": 1}) == CloseGateway(protocol.NOT_AUTHENTICATED)
    assert say(begun(), op, {"x": 1}) == GatewayCommand(op, b'{"x":1}')


@pytest.mark.parametrize("op", sorted(protocol.IGNORED_OPCODES))
def test_opcodes_of_other_clients_do_nothing(op: int) -> None:
    assert say(GatewayProtocol(0.0), op, {"x": 1}) is None


@pytest.mark.parametrize("op", [0, 7, 9, 10, 11, 15, 99, -1])
def test_an_unknown_opcode_is_rejected(op: int) -> None:
    assert say(begun(), op) == CloseGateway(protocol.UNKNOWN_OPCODE)


@pytest.mark.parametrize(
    "text",
    [
        b"",
        b"x",
        b"[]",
        b"{}",
        b'{"op":"1"}',
        b'{"op":1,"d":"x"}',
        b'{"op":1,"d":1.5}',
        b'{"op":2,"d":',
        b'{"op":40,"d":null}',
        b'{"op":2,"d":' + b'{"properties":' * 20_000 + b"}" * 20_001,
        # Python 3.14 limits nesting only by the size of the stack.
        b'{"op":2,"d":{"token":"t","properties":{"x":' + b"[" * 500_000 + b"]" * 500_000 + b"}}}",
    ],
)
def test_invalid_payloads_are_rejected(text: bytes) -> None:
    assert GatewayProtocol(0.0).receive(text, 0.0) == CloseGateway(protocol.DECODE_ERROR)


def test_too_many_messages_in_a_window_are_rejected() -> None:
    talk = GatewayProtocol(0.0)
    for _ in range(protocol.RATE_LIMIT):
        assert say(talk, protocol.HEARTBEAT, None, 59.9) == Heartbeat(None)
    assert say(talk, protocol.HEARTBEAT, None, 59.9) == CloseGateway(protocol.RATE_LIMITED)
    assert say(talk, protocol.HEARTBEAT, None, 60.0) == Heartbeat(None)


def test_the_message_limit_can_be_configured() -> None:
    talk = GatewayProtocol(0.0, rate_limit=1)
    assert say(talk, 99) == CloseGateway(protocol.UNKNOWN_OPCODE)
    assert say(talk, 99) == CloseGateway(protocol.RATE_LIMITED)


def test_a_connection_without_heartbeats_times_out() -> None:
    talk = GatewayProtocol(10.0)
    assert talk.wake_at() == 10.0 + protocol.HEARTBEAT_TIMEOUT_S
    assert talk.tick(talk.wake_at() - 0.1) is None
    say(talk, protocol.IDENTIFY, IDENTIFY, 30.0)
    assert talk.tick(10.0 + protocol.HEARTBEAT_TIMEOUT_S) == CloseGateway(protocol.TIMED_OUT)
    say(talk, protocol.HEARTBEAT, None, 30.0)
    assert talk.tick(10.0 + protocol.HEARTBEAT_TIMEOUT_S) is None
    say(talk, protocol.QOS_HEARTBEAT, {"seq": None}, 40.0)
    assert talk.wake_at() == 40.0 + protocol.HEARTBEAT_TIMEOUT_S


def test_every_close_has_a_reason() -> None:
    codes = {
        value
        for name, value in vars(protocol).items()
        if name.isupper() and value in range(4000, 4020)
    }
    assert codes == set(protocol.CLOSE_REASONS)
    assert all(CloseGateway(code).reason for code in protocol.CLOSE_REASONS)
