"""Presences of many sessions share calls and commits, and everyone sees them in order."""

import asyncio
import random
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.commits import Commit
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.core.users.presence import (
    MAX_PRESENCE_BATCH,
    PresencePut,
    SessionPresence,
    SessionPresences,
)
from hearth.net.gateway import audience
from hearth.net.workers import follower
from hearth.runtime import rpc
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from tests.support.harness import WAIT_TIMEOUT_S, wait_until
from tests.support.integration.followers import InProcessMachine, in_process_machine, next_event
from tests.support.integration.gateway import (
    ANN,
    BOB,
    BOT,
    CAT,
    GUILD_ID,
    CallBarrier,
    GatewayEnv,
    MemoryClient,
    received_statuses,
)

FAR = 9000


@pytest.fixture
async def group(gateway_env: GatewayEnv, tmp_path: Path) -> AsyncIterator[InProcessMachine]:
    async with in_process_machine(gateway_env, tmp_path) as created:
        yield created


def shown(runtime: Runtime) -> dict[int, str]:
    """Return the status of each member who is online."""
    return {i: item.status for i, item in runtime.aggregates[GUILD_ID].snapshot.presences.items()}


def seen(client: MemoryClient) -> list[tuple[int, str]]:
    """Return the presences that a client has got since the last call."""
    received = [d for name, d in client.take() if name == "PRESENCE_UPDATE"]
    return [(int(d["user"]["id"]), d["status"]) for d in received]


def change(client: MemoryClient, status: str, *, quiet: bool = False) -> SessionPresence:
    put = None if status == "offline" else PresencePut(status=status)
    return SessionPresence(client.session.user_id, client.session.id, "web", put, quiet)


async def send(runtime: Runtime, *changes: SessionPresence) -> None:
    await dispatch(
        runtime, OPERATIONS["set_session_presences"], SYSTEM, {}, SessionPresences([*changes])
    )


async def test_changes_of_one_moment_keep_their_order(group: InProcessMachine) -> None:
    worker, other = await group.follower(), await group.follower(2)
    watcher, bob = await other.connect(ANN), await worker.connect(BOB)
    await other.reconnect()
    watcher.take()
    commits: list[Commit] = []
    group.runtime.bus.subscribe(commits.append)
    rng, statuses = random.Random(1), ["online"]
    while len(statuses) <= 2 * MAX_PRESENCE_BATCH + 1 or statuses[-1] != "dnd":
        statuses.append(rng.choice(sorted({"online", "idle", "dnd", "offline"} - {statuses[-1]})))
    await send(worker.runtime, *(change(bob, item) for item in statuses[1:]))
    await other.reconnect()
    assert received_statuses(watcher, BOB) == statuses[1:]
    assert shown(group.runtime) == shown(other.runtime) == {ANN: "online", BOB: "dnd"}
    assert len(commits) == 3


@pytest.mark.parametrize("is_earlier", [False, True], ids=["same owner", "earlier owner"])
async def test_an_announcement_never_undoes_a_command(
    group: InProcessMachine,
    monkeypatch: pytest.MonkeyPatch,
    is_earlier: bool,
) -> None:
    if is_earlier:
        known = {name: item for name, item in OPERATIONS.items() if name != "set_session_presences"}
        monkeypatch.setattr(rpc, "OPERATIONS", known)
    worker = await group.follower()
    bob = await worker.connect(BOB)
    for steps, status in enumerate(["idle", "dnd"] * 3):
        await wait_until(lambda: bob.pipe.reading)
        if not steps:
            bob.say((3, {"status": status}))
        announced = worker.gateway.announce(bob.session)
        for _ in range(steps - 1):
            await asyncio.sleep(0)
        if steps:
            bob.say((3, {"status": status}))
        await announced
        await wait_until(lambda: bob.pipe.reading)
        assert shown(group.runtime) == {BOB: status}
    assert bob.session.id in group.owner._sessions, "the leader knows the worker of the session"


async def test_a_replica_loses_a_presence_that_a_new_leader_had_for_a_moment(
    group: InProcessMachine,
) -> None:
    worker = await group.follower()
    bob = await worker.connect(BOB)
    await worker.cut()
    bob.session.present = False
    await group.replace_leader()
    await worker.reconnect()
    await group.runtime.load_aggregate(GUILD_ID)
    await send(worker.runtime, change(bob, "online"), change(bob, "offline"))
    await worker.reconnect()
    assert shown(worker.runtime) == {}


@pytest.mark.parametrize(
    "way", ["invisible", "refused once", "leaves", "was invisible", "stays invisible"]
)
async def test_a_new_leader_tells_of_users_who_went_before_it_began(
    group: InProcessMachine, way: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for one, other in ((BOB, CAT), (CAT, BOB)):
        await group.gateway_env.call("create_relationship", one, {}, user_id=other)
    worker = await group.follower()
    ann, bob = await worker.connect(ANN), await worker.connect(BOB)
    cat = MemoryClient(worker.gateway)
    cat.say((2, {"token": f"token{CAT}", "properties": {}}))
    await next_event(cat, "READY")
    was_invisible = way in ("was invisible", "stays invisible")
    if was_invisible:
        bob.say((3, {"status": "invisible"}))
    await wait_until(lambda: bob.pipe.reading and cat.pipe.reading)
    await worker.reconnect()
    ann.take()
    cat.take()
    worker.line.gate.clear()
    await group.replace_leader()
    await wait_until(lambda: not worker.line.is_synced)
    if way == "refused once":
        with monkeypatch.context() as impatient:
            impatient.setattr(follower, "FAILOVER_TIMEOUT_S", 0.01)
            bob.say((3, {"status": "invisible"}))
            await wait_until(lambda: bob.pipe.reading)
    if way in ("invisible", "refused once", "stays invisible"):
        bob.say((3, {"status": "invisible", "afk": True}))
    else:
        bob.goodbye(1000)
    await worker.reconnect()
    await wait_until(lambda: GUILD_ID in group.runtime.aggregates and ANN in shown(group.runtime))
    await worker.reconnect()
    expected = [] if was_invisible else ["offline"]
    assert (received_statuses(ann, BOB), received_statuses(cat, BOB)) == (expected, expected)
    assert shown(worker.runtime) == {ANN: "online"}


async def test_a_new_leader_shows_only_the_presences_that_differ(group: InProcessMachine) -> None:
    worker = await group.follower()
    ann, bob = await worker.connect(ANN), await worker.connect(BOB)
    await worker.cut()
    ann.take()
    bob.session.presence = PresencePut(status="idle")
    await group.replace_leader()
    await worker.reconnect()
    await wait_until(lambda: shown(worker.runtime) == {ANN: "online", BOB: "idle"})
    await worker.reconnect()
    assert seen(ann) == [(BOB, "idle")]


async def test_one_commit_has_quiet_changes_beside_others(gateway_env: GatewayEnv) -> None:
    ann, bob = await gateway_env.connect("token11"), await gateway_env.connect("token12")
    cat = await gateway_env.connect("token13")
    ann.take()
    # Cat is no member.
    changes = change(ann, "dnd", quiet=True), change(cat, "idle"), change(bob, "offline")
    await send(gateway_env.runtime, *changes)
    await gateway_env.settle()
    assert (seen(ann), shown(gateway_env.runtime)) == ([(BOB, "offline")], {ANN: "dnd"})


async def test_a_new_friend_gets_a_status_that_changes_meanwhile(gateway_env: GatewayEnv) -> None:
    bob, cat = await gateway_env.connect("token12"), await gateway_env.connect("token13")
    await gateway_env.call("create_relationship", BOB, {}, user_id=CAT)
    gate = CallBarrier(gateway_env, "commit", before=True)
    accepting = asyncio.ensure_future(gateway_env.call("create_relationship", CAT, {}, user_id=BOB))
    await gate.reached.wait()
    await send(gateway_env.runtime, change(cat, "dnd"))
    gate.open()
    await accepting
    await gateway_env.settle()
    assert received_statuses(bob, CAT) == ["dnd"]


async def test_a_new_friend_gets_no_status_from_before(gateway_env: GatewayEnv) -> None:
    ann, bob, cat = [await gateway_env.connect(f"token{item}") for item in (ANN, BOB, CAT)]
    await gateway_env.call("create_relationship", CAT, {}, user_id=BOB)
    gate = CallBarrier(gateway_env, "presence_audiences")
    ann.say((3, {"status": "idle"}))
    await gate.reached.wait()
    hiding = asyncio.ensure_future(
        send(gateway_env.runtime, change(bob, "dnd"), change(bob, "invisible"))
    )
    await gateway_env.call("create_relationship", BOB, {}, user_id=CAT)
    gate.open()
    await hiding
    await gateway_env.settle()
    assert received_statuses(cat, BOB) == ["offline"]


async def test_a_guild_that_loads_delays_no_other_one(gateway_env: GatewayEnv) -> None:
    bob = await gateway_env.connect("token12")
    await gateway_env.guild(FAR, BOB)
    gate = CallBarrier(gateway_env, "load_snapshot")
    async with asyncio.timeout(WAIT_TIMEOUT_S):
        for status in ("idle", "dnd"):
            await send(gateway_env.runtime, change(bob, status))
            await gate.reached.wait()
    assert (shown(gateway_env.runtime)[BOB], FAR in gateway_env.runtime.aggregates) == (
        "dnd",
        False,
    )
    gate.open()
    await gateway_env.settle()
    assert gateway_env.runtime.aggregates[FAR].snapshot.presences[BOB].status == "dnd"
    assert gateway_env.runtime.presence_fanout.waiting == {}


async def test_a_bot_gets_the_presences_of_a_large_guild(
    gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audience, "LARGE_GUILD_THRESHOLD", 2)
    ann = await gateway_env.connect("token11")
    bob = await gateway_env.connect("token12")
    bot = await gateway_env.connect(f"token{BOT}", intents=1 | 1 << 8)
    ann.take()
    bot.take()
    await send(gateway_env.runtime, change(bob, "idle"))
    await gateway_env.settle()
    assert (seen(ann), seen(bot)) == ([], [(BOB, "idle")])
