"""Direct calls between two users: who can learn the other's address, and when this ends."""

import json
from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.core.guilds.members import Member
from hearth.core.voice.ports import MediaBackend, MediaListener, MediaSettings
from hearth.net.voice.gateway import VoiceGateway
from hearth.net.voice.p2p import MAX_SIGNALS
from hearth.net.voice.p2p_signals import (
    P2P_OPCODE,
    AllowSignal,
    CandidatesSignal,
    DescriptionSignal,
    FlowsSignal,
    P2pCandidate,
)
from hearth.net.voice.participants import Participant
from hearth.net.voice.protocol import VoiceIdentify, VoiceResume
from hearth.net.voice.turn import stun_urls
from hearth.sfu.media import open_media
from hearth.sfu.transport.udp import bind_udp
from tests.support.integration.gateway import ANN, BOB, CAT, GUILD_ID, GatewayEnv, MemoryClient
from tests.support.integration.voice_connections import FakeSocket

STUN = ("stun:stun.example.org:3478",)


class Phone:
    """A user's browser in a call, with its messages about direct media."""

    def __init__(self, call: "Call", user_id: int) -> None:
        self.call = call
        self.user_id = user_id
        self.client: MemoryClient
        self.participant: Participant
        self.line = FakeSocket()

    def take(self) -> list[dict[str, Any]]:
        """Return the messages since the last call. They go only to this user, and have no sequence
        number.
        """
        reported = [json.loads(item) for item in self.line.said]
        self.line.said.clear()
        mine = [item for item in reported if item["op"] == P2P_OPCODE]
        assert all("seq" not in item for item in mine)
        return [item["d"] for item in mine]

    def types(self) -> list[str]:
        """Return the types of the new messages."""
        return [event["type"] for event in self.take()]

    async def allow(self, on: bool = True) -> None:
        """Turn the setting for direct calls on or off."""
        self.call.voice_gateway.p2p.handle_signal(self.participant, AllowSignal(on))
        await self.call.gateway_env.settle()

    def say(self, word: DescriptionSignal | CandidatesSignal | FlowsSignal) -> None:
        """Send a message to the other browser."""
        self.call.voice_gateway.p2p.handle_signal(self.participant, word)


class Call:
    """A DM with a voice gateway."""

    def __init__(self, gateway_env: GatewayEnv, p2p: bool) -> None:
        self.gateway_env = gateway_env
        self.voice_gateway = VoiceGateway(gateway_env.runtimes[-1], self._open, p2p=p2p, stun=STUN)

    @staticmethod
    async def _open(listener: MediaListener) -> MediaBackend:
        settings = MediaSettings(host="127.0.0.1", hosts=())
        return open_media(listener, bind_udp("127.0.0.1", 0), settings)

    async def join(self, user_id: int, channel: str, guild: int | None = None) -> Phone:
        """Join the call, and complete the negotiation of media."""
        phone = await self.ring(user_id, channel, guild)
        result = dict(phone.client.take())
        state, server = result["VOICE_STATE_UPDATE"], result["VOICE_SERVER_UPDATE"]
        aggregate = guild or int(channel)
        participant = await self.voice_gateway.join(
            VoiceIdentify(aggregate, user_id, state["session_id"], server["token"], video=True)
        )
        assert participant is not None
        phone.participant = participant
        participant.connection, participant.is_browser = phone.line, True
        self.voice_gateway.introduce(participant)
        return phone

    async def ring(self, user_id: int, channel: str | None, guild: int | None = None) -> Phone:
        """Send only op 4."""
        phone = Phone(self, user_id)
        phone.client = await self.gateway_env.connect(f"token{user_id}")
        phone.client.take()
        phone.client.say((4, {"guild_id": guild and str(guild), "channel_id": channel}))
        await self.gateway_env.settle()
        return phone

    async def dm(self, *others: int) -> str:
        """Create a DM of ann, and return its ID."""
        body = {"recipients": [str(other) for other in others]}
        if len(others) == 1:
            body = {"recipient_id": str(others[0])}  # type: ignore[dict-item]
        return (await self.gateway_env.call("create_dm", ANN, body)).id


@pytest.fixture
async def call(gateway_env: GatewayEnv) -> AsyncIterator[Call]:
    """Return a call on a server that allows direct media."""
    created = Call(gateway_env, p2p=True)
    yield created
    await created.voice_gateway.close()


async def two(call: Call) -> tuple[Phone, Phone]:
    """Put ann and bob into a call with direct media."""
    dm = await call.dm(BOB)
    ann, bob = await call.join(ANN, dm), await call.join(BOB, dm)
    await ann.allow()
    assert ann.take() == bob.take() == []
    await bob.allow()
    return ann, bob


def description(id: int) -> DescriptionSignal:
    return DescriptionSignal(id, "offer", "v=0")


async def test_a_direct_call_starts_if_both_allow_it(call: Call) -> None:
    ann, bob = await two(call)
    (first,), (second,) = ann.take(), bob.take()
    servers = [{"urls": list(STUN)}]
    assert first == {
        "type": "begin",
        "id": first["id"],
        "user_id": str(BOB),
        "offers": True,
        "ice_servers": servers,
    }
    assert second == {**first, "user_id": str(ANN), "offers": False}
    id = first["id"]
    candidate = {"candidate": "candidate:1 1 udp 1 192.0.2.1 5 typ host", "mid": "0"}
    ann.say(description(id))
    ann.say(CandidatesSignal(id, [P2pCandidate(**candidate)]))
    bob.say(FlowsSignal(id, True, [7]))
    assert bob.take() == [
        {"type": "description", "id": id, "kind": "offer", "sdp": "v=0"},
        {"type": "candidates", "id": id, "candidates": [candidate]},
    ]
    assert ann.take() == [{"type": "flows", "id": id, "sound": True, "streams": [7]}]
    # Messages about another connection are dropped.
    ann.say(description(id + 1))
    assert bob.take() == []


@pytest.mark.parametrize("who", ["host", "neither", "one"])
async def test_no_direct_call_starts_unless_everyone_allows_it(
    gateway_env: GatewayEnv, who: str
) -> None:
    call = Call(gateway_env, p2p=who != "host")
    try:
        dm = await call.dm(BOB)
        ann, bob = await call.join(ANN, dm), await call.join(BOB, dm)
        if who != "neither":
            await ann.allow()
        if who == "host":
            await bob.allow()
        ann.say(description(1))
        bob.say(description(1))
        assert ann.take() == bob.take() == []
    finally:
        await call.voice_gateway.close()


async def test_calls_in_guilds_are_never_direct(call: Call) -> None:
    body = {"name": "talk", "type": 2}
    created = await call.gateway_env.call("create_guild_channel", ANN, body, guild_id=GUILD_ID)
    ann, bob = [await call.join(who, created.id, GUILD_ID) for who in (ANN, BOB)]
    await ann.allow()
    await bob.allow()
    assert ann.take() == bob.take() == []


async def test_bots_get_no_direct_calls(call: Call) -> None:
    """Only clients that connected with a browser's offer count as browsers."""
    dm = await call.dm(BOB)
    ann, bob = await call.join(ANN, dm), await call.join(BOB, dm)
    bob.participant.is_browser = False
    await ann.allow()
    await bob.allow()
    assert ann.take() == bob.take() == []


@pytest.mark.parametrize(
    "how", ["setting", "leaves", "socket", "resumed", "goodbye", "block", "blocked", "too much"]
)
async def test_revoking_the_permission_ends_a_direct_call_at_once(call: Call, how: str) -> None:
    """After that, no message is passed on between the two browsers."""
    ann, bob = await two(call)
    (begin,), _ = ann.take(), bob.take()
    id = begin["id"]
    if how == "setting":
        await bob.allow(on=False)
    elif how == "leaves":
        bob.client.say((4, {"guild_id": None, "channel_id": None}))
    elif how == "socket":
        call.voice_gateway.detach(bob.participant, bob.line)
    elif how == "resumed":
        again = VoiceResume(
            bob.participant.aggregate_id,
            bob.participant.session_id,
            bob.participant.token,
            bob.participant.replay.last,
        )
        assert call.voice_gateway.resume(again) is bob.participant
    elif how == "goodbye":
        call.voice_gateway.hang_up(bob.participant)
    elif how == "block":
        await call.gateway_env.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
    elif how == "blocked":
        await call.gateway_env.call("create_relationship", BOB, {"type": 2}, user_id=ANN)
    else:
        for _ in range(MAX_SIGNALS):
            bob.say(description(id))
        assert ann.types() == ["description"] * MAX_SIGNALS
        bob.say(description(id))
    await call.gateway_env.settle()
    assert ann.take() == [{"type": "end", "id": id}]
    bob.take()
    for one, other in ((ann, bob), (bob, ann)):
        one.say(description(id))
        one.say(CandidatesSignal(id, []))
        one.say(FlowsSignal(id, True, []))
        assert other.take() == []


async def test_a_direct_call_can_start_again(call: Call) -> None:
    ann, bob = await two(call)
    (first,), _ = ann.take(), bob.take()
    await bob.allow(on=False)
    await bob.allow()
    events = ann.take()
    assert [event["type"] for event in events] == ["end", "begin"]
    assert events[1]["id"] > first["id"]
    assert bob.types() == ["end", "begin"]
    # After reconnecting, the browser must allow direct calls again.
    call.voice_gateway.detach(bob.participant, bob.line)
    bob.participant.connection = bob.line
    await ann.allow()
    assert ann.types() == ["end"]
    await bob.allow()
    assert ann.types() == bob.types() == ["begin"]


async def test_a_third_participant_ends_a_direct_call(call: Call) -> None:
    await call.gateway_env.runtime.save(
        [Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)], aggregate_id=GUILD_ID
    )
    group = await call.dm(BOB, CAT)
    ann, bob = await call.join(ANN, group), await call.join(BOB, group)
    await ann.allow()
    await bob.allow()
    (begin,) = ann.take()
    # The direct call ends when the third one appears, before the negotiation of media.
    cat = await call.ring(CAT, group)
    assert ann.types() == ["end"]
    assert bob.types() == ["begin", "end"]
    ann.say(description(begin["id"]))
    cat.client.say((4, {"guild_id": None, "channel_id": None}))
    await call.gateway_env.settle()
    assert ann.types() == bob.types() == ["begin"]
    third = await call.join(CAT, group)
    await third.allow()
    third.say(description(begin["id"] + 1))
    assert ann.types() == bob.types() == ["end"]
    assert third.take() == []
    await call.gateway_env.call("delete_group_dm_user", ANN, channel_id=int(group), user_id=CAT)
    await call.gateway_env.settle()
    assert third.line.code is not None
    assert ann.types() == bob.types() == ["begin"]
    # If the third participant is removed, the others are not notified again.
    await call.gateway_env.call("delete_group_dm_user", ANN, channel_id=int(group), user_id=BOB)
    await call.gateway_env.settle()
    assert bob.line.code is not None
    assert ann.types() == bob.types() == ["end"]


async def test_blocking_the_other_user_prevents_a_direct_call(call: Call) -> None:
    """A block that arrives while the database is read still counts."""
    dm = await call.dm(BOB)
    ann, bob = await call.join(ANN, dm), await call.join(BOB, dm)
    await ann.allow()
    call.voice_gateway.p2p.handle_signal(bob.participant, AllowSignal(True))
    await call.gateway_env.call("create_relationship", ANN, {"type": 2}, user_id=BOB)
    await call.gateway_env.settle()
    assert [event["type"] for event in ann.take()] in ([], ["begin", "end"])
    bob.take()
    await bob.allow(on=False)
    await bob.allow()
    assert ann.take() == bob.take() == []


def test_browsers_get_the_configured_stun_servers() -> None:
    turn = ["turn:a:1?transport=udp", "turn:a:1?transport=tcp", "turns:b:2?transport=tcp"]
    assert stun_urls(turn, "c:3") == ["stun:a:1", "stun:c:3"]
    assert stun_urls([], None) == []
