"""Voice states at the gateway: receivers, order, and the end of a session."""

from pathlib import Path

import pytest

from hearth.core.guilds.channels import Channel, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.operations import OPERATOR
from hearth.core.permissions import P
from hearth.net.gateway.saved_sessions import restore, save
from hearth.util.session_files import list_session_files, session_file
from tests.support.integration.gateway import (
    ALL_INTENTS,
    ANN,
    BOB,
    BOT,
    CAT,
    GUILD_ID,
    OTHER_GUILD_ID,
    GatewayEnv,
    MemoryClient,
    advance_time,
)

TALK, BACK = GUILD_ID + 5, GUILD_ID + 6
GUILDS, VOICE = 1, 1 << 7


@pytest.fixture
async def guild_env(gateway_env: GatewayEnv) -> GatewayEnv:
    """Create a guild with a public voice channel and one that bob and the bot do not see."""
    hidden = (Overwrite(GUILD_ID, 0, deny=P.VIEW_CHANNEL), Overwrite(CAT, 1, allow=P.VIEW_CHANNEL))
    await gateway_env.runtime.save(
        [
            Channel(id=TALK, guild_id=GUILD_ID, type=2, name="talk"),
            Channel(id=BACK, guild_id=GUILD_ID, type=2, name="back", overwrites=hidden),
        ],
        aggregate_id=GUILD_ID,
    )
    await gateway_env.call("join_guild", OPERATOR, {"user": f"user{CAT}"}, guild_id=GUILD_ID)
    return gateway_env


def join(client: MemoryClient, channel: int | None) -> None:
    """Send op 4 for a channel of the guild."""
    client.say((4, {"guild_id": str(GUILD_ID), "channel_id": channel and str(channel)}))


def voice(client: MemoryClient) -> list[tuple[str, int | None]]:
    """Return the voice states since the last call, as (user, channel)."""
    return [
        (d["user_id"], d["channel_id"] and int(d["channel_id"]))
        for t, d in client.take()
        if t == "VOICE_STATE_UPDATE"
    ]


async def test_a_session_gets_the_address_and_token_for_voice(guild_env: GatewayEnv) -> None:
    ann, other = await guild_env.connect(f"token{ANN}"), await guild_env.connect(f"token{ANN}")
    ann.take()
    other.take()
    join(ann, TALK)
    await guild_env.settle()
    events = ann.take()
    assert [t for t, _ in events] == [
        "VOICE_STATE_UPDATE",
        "VOICE_CHANNEL_START_TIME_UPDATE",
        "VOICE_SERVER_UPDATE",
    ]
    state, server = events[0][1], events[2][1]
    assert (state["user_id"], state["channel_id"]) == (str(ANN), str(TALK))
    assert state["member"]["user"]["id"] == str(ANN)
    assert (server["guild_id"], server["endpoint"]) == (str(GUILD_ID), "here/voice")
    # Nobody else gets the token, not even other sessions of the same user.
    assert "VOICE_SERVER_UPDATE" not in other.names()


async def test_only_the_user_learns_that_a_moderator_removed_them(guild_env: GatewayEnv) -> None:
    bob, cat = [await guild_env.connect(f"token{who}") for who in (BOB, CAT)]
    for channel in (TALK, None, TALK):
        join(bob, channel)
        await guild_env.settle()
    await guild_env.call(
        "update_guild_member", OPERATOR, {"channel_id": None}, guild_id=GUILD_ID, user_id=BOB
    )
    await guild_env.settle()
    for client, last in ((bob, True), (cat, None)):
        flags = [d.get("by_moderator") for t, d in client.take() if t == "VOICE_STATE_UPDATE"]
        assert flags == [None, None, None, last]


async def test_voice_states_need_their_intent(guild_env: GatewayEnv) -> None:
    ann = await guild_env.connect(f"token{ANN}")
    with_intent = await guild_env.connect(f"token{BOT}", intents=GUILDS | VOICE)
    without = await guild_env.connect(f"token{BOT}", intents=ALL_INTENTS & ~VOICE)
    join(ann, TALK)
    await guild_env.settle()
    assert voice(with_intent) == [(str(ANN), TALK)]
    assert voice(without) == []
    for intents, expected in ((GUILDS | VOICE, [str(ANN)]), (ALL_INTENTS & ~VOICE, [])):
        late = await guild_env.connect(f"token{BOT}", intents=intents)
        (guild,) = [d for t, d in late.take() if t == "GUILD_CREATE"]
        assert [state["user_id"] for state in guild["voice_states"]] == expected
        assert all("guild_id" not in state for state in guild["voice_states"])
        if expected:
            assert str(ANN) in [member["user"]["id"] for member in guild["members"]]


async def test_voice_states_in_hidden_channels_go_only_to_their_viewers(
    guild_env: GatewayEnv,
) -> None:
    bob, cat = await guild_env.connect(f"token{BOB}"), await guild_env.connect(f"token{CAT}")
    ann = await guild_env.connect(f"token{ANN}")
    for client in (ann, bob, cat):
        client.take()
    join(ann, BACK)
    await guild_env.settle()
    assert (voice(bob), voice(cat)) == ([], [(str(ANN), BACK)])
    late = await guild_env.connect(f"token{BOB}")
    (ready,) = [d for t, d in late.take() if t == "READY"]
    assert ready["guilds"][0]["voice_states"] == []
    # Ann moves to a visible channel and back. Users who do not see her new channel see her leave.
    join(ann, TALK)
    await guild_env.settle()
    assert (voice(bob), voice(cat)) == ([(str(ANN), TALK)], [(str(ANN), TALK)])
    join(ann, BACK)
    await guild_env.settle()
    assert (voice(bob), voice(cat)) == ([(str(ANN), None)], [(str(ANN), BACK)])
    join(ann, None)
    await guild_env.settle()
    assert (voice(bob), voice(cat)) == ([], [(str(ANN), None)])


async def test_voice_states_follow_changes_of_visibility(guild_env: GatewayEnv) -> None:
    bob, ann = await guild_env.connect(f"token{BOB}"), await guild_env.connect(f"token{ANN}")
    join(ann, BACK)
    await guild_env.settle()
    bob.take()
    at = {"channel_id": BACK, "overwrite_id": BOB}
    allow = {"type": 1, "allow": str(P.VIEW_CHANNEL)}
    await guild_env.call("set_channel_permission_overwrite", ANN, allow, **at)
    await guild_env.settle()
    assert bob.names()[:2] == ["CHANNEL_CREATE", "VOICE_STATE_UPDATE"]
    await guild_env.call("delete_channel_permission_overwrite", ANN, **at)
    await guild_env.settle()
    events = bob.take()
    assert [t for t, _ in events] == ["VOICE_STATE_UPDATE", "CHANNEL_DELETE"]
    assert events[0][1]["channel_id"] is None


async def test_members_leave_voice_channels_that_become_hidden(guild_env: GatewayEnv) -> None:
    bob, ann = await guild_env.connect(f"token{BOB}"), await guild_env.connect(f"token{ANN}")
    join(bob, TALK)
    await guild_env.settle()
    ann.take()
    bob.take()
    deny = {"type": 1, "deny": str(P.VIEW_CHANNEL)}
    at = {"channel_id": TALK, "overwrite_id": BOB}
    await guild_env.call("set_channel_permission_overwrite", ANN, deny, **at)
    await guild_env.settle()
    assert voice(ann) == [(str(BOB), None)]
    assert set(voice(bob)) == {(str(BOB), None)}
    assert guild_env.runtime.aggregates[GUILD_ID].snapshot.voice_states == {}  # type: ignore[union-attr]


@pytest.mark.parametrize("how", ["goodbye", "lost", "back"])
async def test_voice_ends_with_its_session(guild_env: GatewayEnv, how: str) -> None:
    bob, ann = await guild_env.connect(f"token{BOB}"), await guild_env.connect(f"token{ANN}")
    join(bob, TALK)
    await guild_env.settle()
    session, seq = bob.session.id, bob.seq
    ann.take()
    if how == "goodbye":
        bob.goodbye(1000)
        await guild_env.settle()
        assert voice(ann) == [(str(BOB), None)]
        return
    bob.cut()
    advance_time(guild_env, 14)
    await guild_env.settle()
    assert voice(ann) == []
    if how == "back":
        resumed = await guild_env.resume(f"token{BOB}", session, max(seq, 1))
        advance_time(guild_env, 30)
        await guild_env.settle()
        assert voice(ann) == []
        join(resumed, None)
    else:
        advance_time(guild_env, 3)
    await guild_env.settle()
    assert voice(ann) == [(str(BOB), None)]


async def test_call_events_go_only_to_members_of_the_channel(guild_env: GatewayEnv) -> None:
    ann, bob, cat = [await guild_env.connect(f"token{who}") for who in (ANN, BOB, CAT)]
    created = await guild_env.call("create_dm", ANN, {"recipient_id": str(BOB)})
    for client in (ann, bob, cat):
        client.take()
    ann.say((4, {"guild_id": None, "channel_id": created.id}))
    await guild_env.settle()
    events = bob.take()
    assert [t for t, _ in events][-2:] == ["CALL_CREATE", "VOICE_STATE_UPDATE"]
    assert (events[-1][1]["guild_id"], events[-1][1]["channel_id"]) == (None, created.id)
    assert cat.take() == []
    (server,) = [d for t, d in ann.take() if t == "VOICE_SERVER_UPDATE"]
    assert (server["guild_id"], server["channel_id"]) == (None, created.id)
    bob.say((13, {"channel_id": created.id}))
    await guild_env.settle()
    ((name, call),) = bob.take()
    assert (name, call["channel_id"]) == ("CALL_CREATE", created.id)
    ann.say((4, {"guild_id": None, "channel_id": None}))
    await guild_env.settle()
    assert bob.names()[:2] == ["VOICE_STATE_UPDATE", "CALL_DELETE"]


async def test_voice_states_survive_a_normal_restart(guild_env: GatewayEnv, tmp_path: Path) -> None:
    ann, bob, cat = [await guild_env.connect(f"token{who}") for who in (ANN, BOB, CAT)]
    for client in (ann, bob):
        join(client, TALK)
    await guild_env.settle()
    for client in (ann, bob, cat):
        client.take()
    session, seq = bob.session.id, bob.seq
    names = {who: client.session.id for who, client in ((ANN, ann), (CAT, cat))}
    seqs = {ANN: ann.seq, CAT: cat.seq}
    for client, address in (bob, "192.0.2.1"), (cat, "192.0.2.2"):
        client.connection.transport._extra["peername"] = address, 50_000
    guild_env.gateway.note_callers()
    await guild_env.gateway.close()
    await guild_env.settle()
    # Ann's session does not survive the restart.
    del guild_env.gateway.sessions[names[ANN]]
    await save(guild_env.gateway, tmp_path / "sessions")
    await guild_env.stop()
    later = GatewayEnv(guild_env.directory, 1)
    later.runtime.settings.key = guild_env.runtime.settings.key
    assert b"192.0.2" not in (tmp_path / "sessions").read_bytes()
    await restore(later.gateway, [tmp_path / "sessions"])
    states = later.runtime.aggregates[GUILD_ID].snapshot.voice_states  # type: ignore[union-attr]
    assert set(states) == {BOB}
    assert later.runtime.tokens.user_ids() == {BOB}  # A caller's return needs no SQL.
    assert later.gateway.caller_addresses == ["192.0.2.1"]
    assert later.gateway.head_start_s() > 0
    back = await later.resume(f"token{BOB}", session, seq)
    events = back.take()
    assert events[-1][0] == "RESUMED"
    server = [d for t, d in events if t == "VOICE_SERVER_UPDATE"][-1]
    assert server["guild_id"] == str(GUILD_ID)
    other = await later.resume(f"token{CAT}", names[CAT], seqs[CAT])
    assert voice(other) == [(str(ANN), None)]
    await later.stop()


async def test_nobody_leaves_voice_if_several_workers_have_saved_sessions(
    guild_env: GatewayEnv, tmp_path: Path
) -> None:
    ann, bob = [await guild_env.connect(f"token{who}") for who in (ANN, BOB)]
    for client in (ann, bob):
        join(client, TALK)
    await guild_env.settle()
    for client in (ann, bob):
        client.take()
    sessions, seq = (ann.session, bob.session), ann.seq
    await guild_env.gateway.close()
    for worker, session in enumerate(sessions):
        guild_env.gateway.sessions.clear()
        guild_env.gateway.sessions[session.id] = session
        await save(guild_env.gateway, session_file(tmp_path, worker))
    await guild_env.stop()
    later = GatewayEnv(guild_env.directory, 1)
    await restore(later.gateway, list_session_files(tmp_path))
    assert set(later.runtime.aggregates[GUILD_ID].snapshot.voice_states) == {ANN, BOB}
    assert voice(await later.resume(f"token{ANN}", sessions[0].id, seq)) == []
    await later.stop()


async def test_a_user_is_in_one_voice_channel_at_a_time(guild_env: GatewayEnv) -> None:
    await guild_env.runtime.save(
        [Channel(id=OTHER_GUILD_ID + 5, guild_id=OTHER_GUILD_ID, type=2, name="talk")],
        aggregate_id=OTHER_GUILD_ID,
    )
    desktop, phone = await guild_env.connect(f"token{ANN}"), await guild_env.connect(f"token{ANN}")
    join(desktop, TALK)
    await guild_env.settle()
    desktop.take()
    phone.say((4, {"guild_id": str(OTHER_GUILD_ID), "channel_id": str(OTHER_GUILD_ID + 5)}))
    await guild_env.settle()
    assert voice(desktop) == [(str(ANN), OTHER_GUILD_ID + 5), (str(ANN), None)]
    for key, there in ((GUILD_ID, set[int]()), (OTHER_GUILD_ID, {ANN})):
        snapshot = guild_env.runtime.aggregates[key].snapshot
        assert snapshot is not None
        assert set(snapshot.voice_states) == there


async def test_a_bot_can_be_in_voice_channels_of_many_guilds(guild_env: GatewayEnv) -> None:
    await guild_env.runtime.save(
        [
            Channel(id=OTHER_GUILD_ID + 5, guild_id=OTHER_GUILD_ID, type=2, name="talk"),
            Member(guild_id=OTHER_GUILD_ID, user_id=BOT, joined_at_ms=1),
        ],
        aggregate_id=OTHER_GUILD_ID,
    )
    bot = await guild_env.connect(f"token{BOT}", intents=GUILDS | VOICE)
    join(bot, TALK)
    bot.say((4, {"guild_id": str(OTHER_GUILD_ID), "channel_id": str(OTHER_GUILD_ID + 5)}))
    await guild_env.settle()
    for key in (GUILD_ID, OTHER_GUILD_ID):
        snapshot = guild_env.runtime.aggregates[key].snapshot
        assert snapshot is not None
        assert set(snapshot.voice_states) == {BOT}
