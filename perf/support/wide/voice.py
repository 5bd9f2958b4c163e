"""The cases of the voice gateway: each opcode from one of the people in a call."""

import json
from collections.abc import Iterator
from functools import partial
from typing import Any, NamedTuple

from hearth.net.gateway import protocol as gateway
from hearth.net.voice import protocol as op
from hearth.net.voice.dave.messages import CLIENT_OPCODES as DAVE_OPCODES
from hearth.net.voice.p2p_signals import P2P_OPCODE
from perf.support.seed import create_token
from perf.support.wide.clients import Socket
from perf.support.wide.fixture import Call, Case, Fixture
from perf.support.wide.templates import Many

CALLERS = 100
"""The size of the large call."""

UNMEASURED = {
    "It passes between two people, whatever the size of anything else.": {P2P_OPCODE},
    "It needs clients that compute MLS messages.": DAVE_OPCODES,
}
"""Opcodes without a case."""


class Payload(NamedTuple):
    """`data` None stands for the caller's credentials. Without an `answer`, a heartbeat follows."""

    op: int
    data: Any = None
    answer: int | None = None


TRACKS = [{"id": 0, "type": "audio"}, {"id": 1, "type": "video"}]
IDENTIFY = Payload(op.IDENTIFY, answer=op.READY)
SELECT = Payload(
    op.SELECT_PROTOCOL, {"protocol": "websocket", "tracks": TRACKS}, op.SESSION_DESCRIPTION
)
HEARTBEAT = Payload(op.HEARTBEAT, {"t": 1}, op.HEARTBEAT_ACK)

PAYLOADS = {
    "identify": IDENTIFY,
    "select a protocol": SELECT,
    "heartbeat": HEARTBEAT,
    "resume": Payload(op.RESUME, answer=op.RESUMED),
    "open the video lane": Payload(op.OPEN_VIDEO_LANE, answer=op.RESUMED),
    "start speaking": Payload(op.SPEAKING, {"speaking": 1}),
    "stop speaking": Payload(op.SPEAKING, {"speaking": 0}),
    "label streams": Payload(op.VIDEO, {"streams": [{"type": "screen", "mid": "1"}]}),
    "watch everybody": Payload(op.MEDIA_SINK_WANTS, {"any": 100, Many(CALLERS): 100}),
}


def list_voice_cases() -> Iterator[Case]:
    for name, payload in PAYLOADS.items():
        yield Case(name, partial(_prepare, payload))


async def _prepare(payload: Payload, fixture: Fixture) -> Call:
    fixture.start_voice()
    *others, user_id = fixture.copy.server.manifest.crowd[: fixture.filler.scale(CALLERS)]
    for other_id in others:
        await _connect(fixture, await _join(fixture, other_id), IDENTIFY, SELECT)

    credentials = await _join(fixture, user_id)
    handshake = [IDENTIFY, SELECT]
    done = handshake[: handshake.index(payload)] if payload in handshake else handshake
    socket = await _connect(fixture, credentials, *done)
    if payload.answer == op.RESUMED:
        socket = await _connect(fixture, credentials)
    payload = payload._replace(data=await fixture.filler.fill(payload.data))
    return partial(_send, socket, payload, credentials)


async def _join(fixture: Fixture, user_id: int) -> dict[str, Any]:
    """Join the call over the main gateway, and return the credentials for the voice gateway."""
    runtime, run = fixture.tenant.app.leader, fixture.clients.run
    stored, token = create_token(user_id, runtime.wall_ms())
    await runtime.write([stored])
    socket = await fixture.connect()
    await run(socket.send(gateway.IDENTIFY, {"token": token, "properties": {}}, '"READY"'))
    place = await fixture.filler.fill({"guild_id": "{guild}", "channel_id": "{voice}"})
    server = await run(socket.send(gateway.VOICE_STATE_UPDATE, place, "VOICE_SERVER_UPDATE"))
    state = await fixture.tenant.call("get_self_voice_state", by=str(user_id))
    return {
        "server_id": place["guild_id"],
        "user_id": str(user_id),
        "session_id": state["session_id"],
        "token": json.loads(server)["d"]["token"],
        "video": True,
    }


async def _connect(fixture: Fixture, credentials: dict[str, Any], *payloads: Payload) -> Socket:
    socket = await fixture.connect("/voice?v=8")
    for payload in payloads:
        await fixture.clients.run(_send(socket, payload, credentials))
    return socket


async def _send(socket: Socket, payload: Payload, credentials: dict[str, Any]) -> None:
    if payload.answer is None:
        await socket.post(payload.op, payload.data)
        payload = HEARTBEAT
    await socket.send(payload.op, payload.data or credentials, until=f'"op":{payload.answer},')
