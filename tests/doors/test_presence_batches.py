"""Presences of many sessions share calls and commits, and everybody sees them in order."""

import asyncio
import random
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.commits import Commit
from hearth.core.models.presence import (
    MOST_TOGETHER,
    PresencePut,
    SessionPresence,
    SessionPresences,
)
from hearth.core.operations import OPERATIONS, SYSTEM
from hearth.net.cluster.digests import repair
from hearth.net.cluster.guide import View
from hearth.net.gateway import audience
from hearth.net.workers import door
from hearth.world import link
from hearth.world.gate import call
from hearth.world.world import World
from tests.doors.followers import Followers, following, told
from tests.doors.inside import ANN, BOB, BOT, CAT, DEN, Client, Gate, Inside, told_status
from tests.harness import WAIT_S, until

FAR = 9000


@pytest.fixture
async def group(inside: Inside, tmp_path: Path) -> AsyncIterator[Followers]:
    async with following(inside, tmp_path) as made:
        yield made


def shown(world: World) -> dict[int, str]:
    """Return the status of each member who is online."""
    return {i: each.status for i, each in world.homes[DEN].snapshot.presences.items()}


def seen(client: Client) -> list[tuple[int, str]]:
    """Return the presences that a client has got since the last call."""
    told = [d for name, d in client.take() if name == "PRESENCE_UPDATE"]
    return [(int(d["user"]["id"]), d["status"]) for d in told]


def change(client: Client, status: str, *, quiet: bool = False) -> SessionPresence:
    put = None if status == "offline" else PresencePut(status=status)
    return SessionPresence(client.session.user_id, client.session.id, "web", put, quiet)


async def send(world: World, *changes: SessionPresence) -> None:
    await call(world, OPERATIONS["set_session_presences"], SYSTEM, {}, SessionPresences([*changes]))


async def test_changes_of_one_moment_keep_their_order(group: Followers) -> None:
    worker, other = await group.follower(), await group.follower(2)
    watcher, bob = await other.connect(ANN), await worker.connect(BOB)
    await other.mend()
    watcher.take()
    commits: list[Commit] = []
    group.world.bus.subscribe(commits.append)
    dice, statuses = random.Random(1), ["online"]
    while len(statuses) <= 2 * MOST_TOGETHER + 1 or statuses[-1] != "dnd":
        statuses.append(dice.choice(sorted({"online", "idle", "dnd", "offline"} - {statuses[-1]})))
    await send(worker.world, *(change(bob, each) for each in statuses[1:]))
    await other.mend()
    assert told_status(watcher, BOB) == statuses[1:]
    assert shown(group.world) == shown(other.world) == {ANN: "online", BOB: "dnd"}
    assert len(commits) == 3


@pytest.mark.parametrize("is_earlier", [False, True], ids=["same owner", "earlier owner"])
async def test_an_announcement_never_undoes_a_command(
    group: Followers,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    is_earlier: bool,
) -> None:
    if is_earlier:
        known = {name: each for name, each in OPERATIONS.items() if name != "set_session_presences"}
        monkeypatch.setattr(link, "OPERATIONS", known)
    caplog.set_level("INFO")
    worker = await group.follower()
    bob = await worker.connect(BOB)
    for steps, status in enumerate(["idle", "dnd"] * 3):
        await until(lambda: bob.pipe.reading)
        if not steps:
            bob.say((3, {"status": status}))
        announced = worker.gateway.announce(bob.session)
        for _ in range(steps - 1):
            await asyncio.sleep(0)
        if steps:
            bob.say((3, {"status": status}))
        await announced
        await until(lambda: bob.pipe.reading)
        assert shown(group.world) == {BOB: status}
    await repair(worker.gateway, worker.line)
    assert "presences compared" not in caplog.text, "the owner knows the worker of the session"


async def test_a_copy_loses_a_presence_that_a_new_owner_had_for_a_moment(group: Followers) -> None:
    worker = await group.follower()
    bob = await worker.connect(BOB)
    await worker.cut()
    bob.session.present = False
    await group.next_owner()
    await worker.mend()
    await group.world.home(DEN)
    await send(worker.world, change(bob, "online"), change(bob, "offline"))
    await worker.mend()
    assert shown(worker.world) == {}


@pytest.mark.parametrize(
    "way", ["invisible", "refused once", "leaves", "was invisible", "stays invisible"]
)
async def test_a_new_owner_tells_of_people_who_went_before_it_began(
    group: Followers, way: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for one, other in ((BOB, CAT), (CAT, BOB)):
        await group.inside.call("create_relationship", one, {}, user_id=other)
    worker = await group.follower()
    ann, bob = await worker.connect(ANN), await worker.connect(BOB)
    cat = Client(worker.gateway)
    cat.say((2, {"token": f"token{CAT}", "properties": {}}))
    await told(cat, "READY")
    was_invisible = way in ("was invisible", "stays invisible")
    if was_invisible:
        bob.say((3, {"status": "invisible"}))
    await until(lambda: bob.pipe.reading and cat.pipe.reading)
    await worker.mend()
    ann.take()
    cat.take()
    worker.member.tell(View(None, group.epoch))
    await group.next_owner()
    await until(lambda: not worker.line.is_level)
    if way == "refused once":
        with monkeypatch.context() as impatient:
            impatient.setattr(door, "PATIENCE_S", 0.01)
            bob.say((3, {"status": "invisible"}))
            await until(lambda: bob.pipe.reading)
    if way in ("invisible", "refused once", "stays invisible"):
        bob.say((3, {"status": "invisible", "afk": True}))
    else:
        bob.goodbye(1000)
    await worker.mend()
    await until(lambda: DEN in group.world.homes and ANN in shown(group.world))
    await worker.mend()
    expected = [] if was_invisible else ["offline"]
    assert (told_status(ann, BOB), told_status(cat, BOB)) == (expected, expected)
    assert shown(worker.world) == {ANN: "online"}


async def test_a_new_owner_shows_only_the_presences_that_differ(group: Followers) -> None:
    worker = await group.follower()
    ann, bob = await worker.connect(ANN), await worker.connect(BOB)
    await worker.cut()
    ann.take()
    bob.session.presence = PresencePut(status="idle")
    await group.next_owner()
    await worker.mend()
    await until(lambda: shown(worker.world) == {ANN: "online", BOB: "idle"})
    await worker.mend()
    assert seen(ann) == [(BOB, "idle")]


async def test_one_commit_has_quiet_changes_beside_others(inside: Inside) -> None:
    ann, bob = await inside.connect("token11"), await inside.connect("token12")
    cat = await inside.connect("token13")
    ann.take()
    # Cat is no member.
    changes = change(ann, "dnd", quiet=True), change(cat, "idle"), change(bob, "offline")
    await send(inside.world, *changes)
    await inside.settle()
    assert (seen(ann), shown(inside.world)) == ([(BOB, "offline")], {ANN: "dnd"})


async def test_a_new_friend_gets_a_status_that_changes_meanwhile(inside: Inside) -> None:
    bob, cat = await inside.connect("token12"), await inside.connect("token13")
    await inside.call("create_relationship", BOB, {}, user_id=CAT)
    gate = Gate(inside, "commit", before=True)
    accepting = asyncio.ensure_future(inside.call("create_relationship", CAT, {}, user_id=BOB))
    await gate.reached.wait()
    await send(inside.world, change(cat, "dnd"))
    gate.open()
    await accepting
    await inside.settle()
    assert told_status(bob, CAT) == ["dnd"]


async def test_a_new_friend_gets_no_status_from_before(inside: Inside) -> None:
    ann, bob, cat = [await inside.connect(f"token{each}") for each in (ANN, BOB, CAT)]
    await inside.call("create_relationship", CAT, {}, user_id=BOB)
    gate = Gate(inside, "audiences")
    ann.say((3, {"status": "idle"}))
    await gate.reached.wait()
    hiding = asyncio.ensure_future(send(inside.world, change(bob, "dnd"), change(bob, "invisible")))
    await inside.call("create_relationship", BOB, {}, user_id=CAT)
    gate.open()
    await hiding
    await inside.settle()
    assert told_status(cat, BOB) == ["offline"]


async def test_a_guild_that_loads_delays_no_other_one(inside: Inside) -> None:
    bob = await inside.connect("token12")
    await inside.guild(FAR, BOB)
    gate = Gate(inside, "home")
    async with asyncio.timeout(WAIT_S):
        for status in ("idle", "dnd"):
            await send(inside.world, change(bob, status))
            await gate.reached.wait()
    assert (shown(inside.world)[BOB], FAR in inside.world.homes) == ("dnd", False)
    gate.open()
    await inside.settle()
    assert inside.world.homes[FAR].snapshot.presences[BOB].status == "dnd"
    assert inside.world.spreading.waiting == {}


async def test_a_bot_gets_the_presences_of_a_large_guild(
    inside: Inside, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audience, "LARGE", 2)
    ann = await inside.connect("token11")
    bob = await inside.connect("token12")
    bot = await inside.connect(f"token{BOT}", intents=1 | 1 << 8)
    ann.take()
    bot.take()
    await send(inside.world, change(bob, "idle"))
    await inside.settle()
    assert (seen(ann), seen(bot)) == ([], [(BOB, "idle")])
