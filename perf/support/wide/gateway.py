"""The cases of the gateway: payloads for each opcode that a client sends."""

import json
from collections.abc import Iterator
from functools import partial
from typing import Any, NamedTuple

from hearth.net.gateway import protocol as op
from perf.support.wide.clients import Socket
from perf.support.wide.fixture import Call, Case, Fixture
from perf.support.wide.templates import Many, Text
from tests.support.harness import ALL_INTENTS
from tests.support.sweeps.recipes import IN_GUILD


class Payload(NamedTuple):
    """A payload from a kind of user. The answer is the first message that contains `until`."""

    op: int
    data: Any
    until: str
    by: str = "busy"
    given: str = ""


ACK = f'"op":{op.HEARTBEAT_ACK}'
CHUNK = "GUILD_MEMBERS_CHUNK"
MEMBER_LIST = {
    "channels": {"{channel}": [[0, 99]]},
    "members": [Many(200, "crowd")],
    "threads": True,
}
PRESENCE = {
    "status": "dnd",
    "since": 0,
    "afk": False,
    "activities": [Many(10, build=lambda n: {"type": 0, "name": f"Game {n}", "state": Text(120)})],
}


def _marks(source: str) -> dict[str, Any]:
    marks = Many(100, source, lambda id: {"channel_id": id, "message_id": id})
    return {"read_states": [marks], "nonce": 1}


PAYLOADS = {
    "heartbeat": Payload(op.HEARTBEAT, None, ACK),
    "heartbeat with QoS": Payload(op.QOS_HEARTBEAT, {"seq": None}, ACK),
    "identify as a member": Payload(op.IDENTIFY, {}, '"READY"', by="old_member"),
    "identify as the busy member": Payload(op.IDENTIFY, {}, '"READY"'),
    "identify in many threads": Payload(op.IDENTIFY, {}, '"READY"', by="regular"),
    "identify as a bot": Payload(op.IDENTIFY, {}, '"GUILD_CREATE"', by="old_bot"),
    "resume": Payload(op.RESUME, [Many(100, "member_message")], '"RESUMED"'),
    "presence": Payload(op.PRESENCE_UPDATE, PRESENCE, '"dnd"'),
    "voice state": Payload(
        op.VOICE_STATE_UPDATE,
        IN_GUILD | {"channel_id": "{voice}", "self_mute": False, "self_deaf": False},
        "VOICE_STATE_UPDATE",
    ),
    "members, all": Payload(
        op.REQUEST_GUILD_MEMBERS,
        IN_GUILD | {"query": "", "presences": True},
        CHUNK,
        by="old_bot",
    ),
    "members by name": Payload(
        op.REQUEST_GUILD_MEMBERS, IN_GUILD | {"query": "zzzzqq", "limit": 100}, CHUNK
    ),
    "members by ID": Payload(
        op.REQUEST_GUILD_MEMBERS, IN_GUILD | {"user_ids": [Many(100, "crowd")]}, CHUNK
    ),
    "call": Payload(op.CALL_CONNECT, {"channel_id": "{dm}"}, "CALL_CREATE", "user", given="call"),
    "subscribe to a guild": Payload(
        op.SUBSCRIBE_GUILD, IN_GUILD | MEMBER_LIST, "GUILD_MEMBER_LIST_UPDATE"
    ),
    "subscribe to guilds": Payload(
        op.SUBSCRIBE_GUILDS,
        {"subscriptions": {Many(20, "other_guilds"): {"typing": True}, "{guild}": MEMBER_LIST}},
        "GUILD_MEMBER_LIST_UPDATE",
    ),
    "sounds": Payload(
        op.REQUEST_SOUNDBOARD_SOUNDS, {"guild_ids": [Many(20, "other_guilds")]}, "SOUNDBOARD_SOUNDS"
    ),
    "last messages of channels": Payload(
        op.LAST_MESSAGES, IN_GUILD | {"channel_ids": [Many(100, "channels")]}, "LAST_MESSAGES"
    ),
    "last messages of posts": Payload(
        op.LAST_MESSAGES,
        IN_GUILD | {"channel_ids": [Many(100, "archived_threads")]},
        "LAST_MESSAGES",
    ),
    "channel statuses": Payload(op.CHANNEL_STATUSES, IN_GUILD, "CHANNEL_STATUSES"),
    "channel info": Payload(op.CHANNEL_INFO, IN_GUILD | {"fields": ["status"]}, "CHANNEL_INFO"),
    "read marks of channels": Payload(op.READ_MARKS, _marks("channels"), f'"op":{op.READ_MARKS}'),
    "read marks of posts": Payload(
        op.READ_MARKS, _marks("archived_threads"), f'"op":{op.READ_MARKS}'
    ),
}
"""For a resume, `data` is what happens while the client is away."""


def list_gateway_cases() -> Iterator[Case]:
    for name, payload in PAYLOADS.items():
        yield Case(name, partial(_prepare, payload))


async def _prepare(payload: Payload, fixture: Fixture) -> Call:
    for kind in payload.given.split():
        await fixture.tenant.get(kind)
    token = await fixture.get_token(payload.by)
    identify: dict[str, object] = {"token": token, "properties": {}}
    if token.startswith("Bot "):
        identify["intents"] = ALL_INTENTS
    socket = await fixture.connect()
    if payload.op == op.IDENTIFY:
        return partial(socket.send, op.IDENTIFY, identify, payload.until)
    ready = await fixture.clients.run(socket.send(op.IDENTIFY, identify, '"READY"'))
    if payload.op == op.RESUME:
        await fixture.clients.run(socket.drop())
        await fixture.filler.fill(payload.data)
        resume = {"token": token, "session_id": json.loads(ready)["d"]["session_id"], "seq": 1}
        return partial((await fixture.connect()).send, op.RESUME, resume, payload.until)
    data = await fixture.filler.fill(payload.data)
    await fixture.settle(0.1)
    await fixture.clients.run(_skip_events(socket))
    return partial(socket.send, payload.op, data, payload.until)


async def _skip_events(socket: Socket) -> None:
    """Read what the preparation has caused, which could pass for the answer."""
    await socket.send(op.HEARTBEAT, None, ACK)
