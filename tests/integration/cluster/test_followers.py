"""The sessions of a cluster's worker that was cut off, or whose leader was replaced."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from hearth.core.errors import ApiError
from hearth.core.operations import Principal
from hearth.net.cluster import feed
from hearth.net.cluster.presence_digests import repair
from hearth.net.workers import leader, missed_messages, stale_state
from tests.integration.support.followers import (
    Follower,
    InProcessCluster,
    id_of,
    in_process_cluster,
    next_event,
)
from tests.integration.support.gateway import (
    ANN,
    BOB,
    CAT,
    GUILD_ID,
    OTHER_GUILD_ID,
    TEXT,
    GatewayEnv,
    MemoryClient,
    received_statuses,
    token_of,
)
from tests.support.harness import wait_until

INVALID_SESSION = 9


@pytest.fixture
async def group(gateway_env: GatewayEnv, tmp_path: Path) -> AsyncIterator[InProcessCluster]:
    async with in_process_cluster(gateway_env, tmp_path) as created:
        yield created


@pytest.fixture
async def worker(group: InProcessCluster) -> Follower:
    return await group.follower()


@pytest.fixture
async def bob(worker: Follower) -> MemoryClient:
    return await worker.connect(BOB)


def messages(client: MemoryClient) -> list[tuple[str, Any]]:
    """Return the events of messages since the last call, with their texts."""
    return [(t[8:], d.get("content")) for t, d in client.take() if t.startswith("MESSAGE_")]


async def test_a_worker_that_returns_gets_each_message_once(
    group: InProcessCluster, worker: Follower, bob: MemoryClient
) -> None:
    await group.say("one")
    await next_event(bob, "MESSAGE_CREATE")
    await worker.cut()
    with pytest.raises(ApiError):
        await worker.line.flush()
    assert await worker.line.unready_reason() == "another node serves"
    await group.say("two")
    await worker.reconnect()
    assert messages(bob) == [("CREATE", "two")]
    assert await worker.line.unready_reason() is None


@pytest.mark.parametrize("owners", [1, 2])
async def test_a_new_leader_tells_what_former_ones_only_stored(
    group: InProcessCluster, worker: Follower, bob: MemoryClient, owners: int
) -> None:
    first, second = await group.say("one"), await group.say("two")
    await worker.reconnect()
    bob.take()
    await worker.cut()
    await group.gateway_env.call(
        "update_message", ANN, {"content": "1"}, channel_id=TEXT, message_id=first
    )
    await group.gateway_env.call("delete_message", ANN, channel_id=TEXT, message_id=second)
    await group.say("three")
    for _ in range(owners):
        await group.replace_leader()
        await group.say("more")
    await worker.reconnect()
    before = [("UPDATE", "1"), ("DELETE", None), ("CREATE", "three")]
    assert messages(bob) == before + owners * [("CREATE", "more")]


async def test_changes_of_a_new_leader_reach_a_late_worker_in_order(
    group: InProcessCluster, worker: Follower, bob: MemoryClient
) -> None:
    await worker.cut()
    await group.replace_leader()
    await group.say("for all")
    await group.gateway_env.call(
        "update_guild_role", ANN, {"permissions": "0"}, guild_id=GUILD_ID, role_id=GUILD_ID
    )
    await group.say("secret")
    await worker.reconnect()
    await wait_until(lambda: group.runtime.aggregates[GUILD_ID].snapshot.presences)
    await worker.reconnect()
    assert bob.names() == ["MESSAGE_CREATE", "CHANNEL_DELETE", "GUILD_ROLE_UPDATE"]
    assert INVALID_SESSION not in bob.ops()


@pytest.mark.parametrize("lost", ["permission", "pin", "frames", "rows"])
async def test_sessions_identify_again_if_events_cannot_be_repeated(
    group: InProcessCluster,
    worker: Follower,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    lost: str,
) -> None:
    await worker.cut()
    message = await group.say("secret")
    if lost == "permission":
        await group.gateway_env.call(
            "update_guild_role", ANN, {"permissions": "0"}, guild_id=GUILD_ID, role_id=GUILD_ID
        )
    elif lost == "pin":
        await group.gateway_env.call("create_pin", ANN, channel_id=TEXT, message_id=message)
    else:
        monkeypatch.setattr(
            *((feed, "KEPT_BYTES") if lost == "frames" else (missed_messages, "MAX_ROWS")), 0
        )
    await group.replace_leader()
    await group.say("secret")
    await worker.reconnect()
    assert not messages(bob)
    assert INVALID_SESSION in bob.ops()


async def test_a_token_that_a_former_leader_revoked_ends_its_session(
    group: InProcessCluster, worker: Follower, bob: MemoryClient
) -> None:
    await worker.cut()
    await group.runtime.save([], delete=[token_of(BOB)])
    await group.say("secret")
    await group.replace_leader()
    await worker.reconnect()
    assert not messages(bob)
    assert bob.code == 4004


async def test_the_leader_rejects_a_token_that_a_worker_still_trusts(
    group: InProcessCluster, worker: Follower
) -> None:
    who = Principal(kind="user", user_id=BOB, token=token_of(BOB).hash)
    await worker.line.call("get_my_user", who, {}, None, None, None)
    await group.runtime.save([], delete=[token_of(BOB)])
    with pytest.raises(ApiError) as refused:
        await worker.line.call("get_my_user", who, {}, None, None, None)
    assert refused.value.error.status == 401


@pytest.mark.parametrize("same_owner", [True, False])
async def test_a_dm_begins_while_a_worker_is_away(
    group: InProcessCluster, worker: Follower, bob: MemoryClient, same_owner: bool
) -> None:
    await worker.cut()
    dm = id_of(await group.gateway_env.call("create_dm", ANN, {"recipient_id": str(BOB)}))
    await group.say("one", dm)
    if not same_owner:
        await group.replace_leader()
    await group.say("two", dm)
    await worker.reconnect()
    if same_owner:
        await group.say("three", dm)
        await wait_until(lambda: any(d.get("content") == "three" for _, d in bob.take()))
        assert [d["content"] for _, t, d in bob.told if t == "MESSAGE_CREATE"] == [
            "one",
            "two",
            "three",
        ]
    await worker.confirmed()
    assert (INVALID_SESSION not in bob.ops()) == same_owner


async def test_a_call_in_a_channel_that_is_loading_belongs_to_one_session(
    group: InProcessCluster, worker: Follower, bob: MemoryClient
) -> None:
    second = MemoryClient(worker.gateway)
    second.say((2, {"token": f"token{BOB}", "properties": {}}))
    await next_event(second, "SESSIONS_REPLACE")
    await worker.cut()
    dm = id_of(await group.gateway_env.call("create_dm", BOB, {"recipient_id": str(ANN)}))
    at = {"channel_id": dm, "session_id": bob.session.id, "endpoint": "localhost"}
    wish = {"guild_id": None, "channel_id": str(dm)}
    await group.gateway_env.call("request_call_state", BOB, wish, **at)
    await worker.reconnect()
    await next_event(bob, "VOICE_SERVER_UPDATE")
    await worker.reconnect()
    assert "VOICE_SERVER_UPDATE" not in second.names()
    worker.gateway.invalidate(bob.session)
    await wait_until(lambda: not group.runtime.aggregates[dm].snapshot.voice_states)


async def test_a_guild_that_was_joined_under_a_former_leader_arrives(
    group: InProcessCluster, worker: Follower, bob: MemoryClient
) -> None:
    await worker.cut()
    await group.gateway_env.guild(OTHER_GUILD_ID + 1000, ANN, [BOB])
    await group.replace_leader()
    await worker.reconnect()
    assert (await next_event(bob, "GUILD_CREATE"))["id"] == str(OTHER_GUILD_ID + 1000)


async def test_a_user_has_left_with_the_last_connection_of_all_nodes(
    group: InProcessCluster, worker: Follower, bob: MemoryClient
) -> None:
    other = await group.follower(2)
    second = MemoryClient(other.gateway)
    second.say((2, {"token": f"token{BOB}", "properties": {}}))
    await next_event(bob, "SESSIONS_REPLACE")
    for client, line, has_left in (bob, worker.line, False), (second, other.line, True):
        client.cut()
        await line.flush()
        assert (BOB in group.runtime.activity.disconnected_at) == has_left


async def test_workers_know_the_newest_message_and_the_pins(group: InProcessCluster) -> None:
    message = await group.say("one")
    at = {"channel_id": TEXT, "message_id": message}
    await group.gateway_env.call("create_pin", ANN, **at)
    last = await group.say("two")
    bob = await (await group.follower()).connect(BOB)
    [channel] = bob.told[0][2]["guilds"][0]["channels"]
    assert channel["last_message_id"] == str(last)
    assert channel["last_pin_timestamp"]
    await group.say("three")
    await group.gateway_env.call("update_message", ANN, {"content": "1"}, **at)
    assert (await next_event(bob, "MESSAGE_UPDATE"))["pinned"]
    await group.gateway_env.call("delete_pin", ANN, **at)
    assert not (await next_event(bob, "CHANNEL_PINS_UPDATE")).get("last_pin_timestamp")


@pytest.mark.parametrize("with_owner", [False, True])
async def test_the_users_of_a_lost_node_go_offline(
    group: InProcessCluster,
    worker: Follower,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    with_owner: bool,
) -> None:
    monkeypatch.setattr(stale_state if with_owner else leader, "OFFLINE_DELAY_S", 0.1)
    lost = await group.follower(2)
    await lost.connect(ANN)
    await wait_until(lambda: received_statuses(bob, ANN) == ["online"])
    await lost.cut()
    if with_owner:
        await group.replace_leader()
        await worker.reconnect()
    await wait_until(lambda: received_statuses(bob, ANN) == ["offline"])
    await wait_until(lambda: [*worker.runtime.aggregates[GUILD_ID].snapshot.presences] == [BOB])


@pytest.mark.parametrize("seen", ["in READY", "in an event"])
async def test_a_friend_on_the_node_of_the_leader_goes_offline(
    group: InProcessCluster, worker: Follower, monkeypatch: pytest.MonkeyPatch, seen: str
) -> None:
    """Cat shares no community with Bob. Ann stays online, and two leaders follow each other."""
    monkeypatch.setattr(stale_state, "OFFLINE_DELAY_S", 0.5)
    for friend in ANN, CAT:
        await group.gateway_env.call("create_relationship", BOB, user_id=friend)
        await group.gateway_env.call("create_relationship", friend, user_id=BOB)
    await group.gateway_env.guild(3000, CAT)
    lost = await group.follower(2)
    if seen == "in READY":
        await lost.connect(CAT)
        worker = await group.follower(3)
    bob = await worker.connect(BOB)
    if seen == "in an event":
        await lost.connect(CAT)
    await worker.connect(ANN)
    await lost.cut()
    for _ in range(2):
        await group.replace_leader()
        await worker.reconnect()
    offline: list[int] = []

    def note_offline() -> list[int]:
        shown = [d for t, d in bob.take() if t == "PRESENCE_UPDATE"]
        offline.extend(int(d["user"]["id"]) for d in shown if d["status"] == "offline")
        return offline

    await wait_until(note_offline)
    assert offline == [CAT]


async def test_a_friend_goes_offline_for_a_session_that_has_moved(
    group: InProcessCluster, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Bob's new worker has started after Cat's login. Ann was never online."""
    monkeypatch.setattr(stale_state, "OFFLINE_DELAY_S", 0.1)
    for friend in ANN, CAT:
        await group.gateway_env.call("create_relationship", BOB, user_id=friend)
        await group.gateway_env.call("create_relationship", friend, user_id=BOB)
    await group.gateway_env.guild(3000, CAT)
    lost = await group.follower(2)
    await lost.connect(CAT)
    before = await worker.connect(BOB)
    heir = await group.follower(3)
    bob = MemoryClient(heir.gateway)
    bob.say((6, {"token": f"token{BOB}", "session_id": before.session.id, "seq": before.seq}))
    await next_event(bob, "RESUMED")
    await lost.cut()
    await group.replace_leader()
    await heir.confirmed()
    await heir.line.tasks.wait("leftovers")
    await heir.reconnect()
    shown = [(int(d["user"]["id"]), d["status"]) for t, d in bob.take() if t == "PRESENCE_UPDATE"]
    assert shown == [(CAT, "offline")]


async def test_a_user_with_two_sessions_goes_offline_once(
    group: InProcessCluster, worker: Follower, bob: MemoryClient
) -> None:
    """The new leader knows neither session, and learns of their ends one after the other."""
    tabs = [await worker.connect(ANN), MemoryClient(worker.gateway)]
    tabs[1].say((2, {"token": f"token{ANN}", "properties": {}}))
    await next_event(tabs[1], "SESSIONS_REPLACE")
    sessions = [tab.session for tab in tabs]
    await worker.cut()
    for session in sessions:
        worker.gateway.hub.end(session)
    await group.replace_leader()
    await worker.confirmed()
    bob.take()
    for session in sessions:
        await worker.gateway.announce(session, gone=True)
    await worker.reconnect()
    assert received_statuses(bob, ANN) == ["offline"]


async def test_digests_repair_lost_announcements(
    group: InProcessCluster,
    worker: Follower,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
) -> None:
    monkeypatch.setattr(leader, "OFFLINE_DELAY_S", 0.0)
    caplog.set_level("INFO")
    ann = await worker.connect(ANN)
    await repair(worker.gateway, worker.line)
    assert "presences compared" not in caplog.text
    # The leader believes the opposite of the worker: that Ann is there, and Bob is gone.
    ann.session.present = False
    await worker.gateway.announce(bob.session, gone=True)
    await repair(worker.gateway, worker.line)
    await wait_until(lambda: [*group.runtime.aggregates[GUILD_ID].snapshot.presences] == [BOB])
    await repair(worker.gateway, worker.line)
    assert caplog.text.count("presences compared") == 1


async def test_a_worker_waits_for_a_leader_that_has_its_migrations(
    group: InProcessCluster, caplog: pytest.LogCaptureFixture
) -> None:
    starting = asyncio.create_task(group.follower(migrations=2))
    await wait_until(lambda: "waiting for a leader that runs" in caplog.text)
    assert not starting.done()
    await group.replace_leader(migrations=2)
    await starting
