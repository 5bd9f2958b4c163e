"""Presences of many sessions share calls and commits, and everybody sees them in order."""

import asyncio
import random
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.commits import Commit
from hearth.core.models.presence import MOST_TOGETHER, PresencePut
from hearth.core.operations import OPERATIONS
from hearth.net.cluster.digests import repair
from hearth.net.gateway import audience
from hearth.world import link
from hearth.world.world import World
from tests.doors.followers import Followers, following
from tests.doors.inside import ANN, BOB, BOT, CAT, DEN, Client, Gate, Inside, told_status
from tests.harness import until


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


def put(status: str) -> PresencePut | None:
    return None if status == "offline" else PresencePut(status=status)


@pytest.mark.parametrize("owner_takes_batches", [True, False])
async def test_changes_of_one_moment_keep_their_order(
    group: Followers,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    owner_takes_batches: bool,
) -> None:
    if not owner_takes_batches:  # So it is with an owner of an earlier version.
        known = {name: each for name, each in OPERATIONS.items() if name != "set_session_presences"}
        monkeypatch.setattr(link, "OPERATIONS", known)
    caplog.set_level("INFO")
    worker, other = await group.follower(), await group.follower(2)
    watcher = await other.connect(ANN)
    bob = await worker.connect(BOB)
    await until(lambda: BOB in shown(other.world))
    await other.mend()
    watcher.take()
    commits: list[Commit] = []
    group.world.bus.subscribe(commits.append)
    dice, statuses = random.Random(1), ["online"]
    while len(statuses) <= 2 * MOST_TOGETHER or statuses[-1] != "dnd":
        statuses.append(dice.choice(sorted({"online", "idle", "dnd", "offline"} - {statuses[-1]})))
    await asyncio.wait([worker.gateway.announce(bob.session, put(each)) for each in statuses[1:]])
    await other.mend()
    assert told_status(watcher, BOB) == statuses[1:]
    assert shown(group.world) == shown(other.world) == {ANN: "online", BOB: "dnd"}
    assert len(commits) == 3
    await repair(worker.gateway, worker.line)
    assert "presences compared" not in caplog.text, "the owner knows the worker of the session"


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
    announce = inside.gateway.announce
    announce(ann.session, put("dnd"), quiet=True)
    announce(cat.session, put("idle"))  # Cat is no member.
    await announce(bob.session, None)
    await inside.settle()
    assert (seen(ann), shown(inside.world)) == ([(BOB, "offline")], {ANN: "dnd"})


async def test_a_new_friend_gets_a_status_that_changes_meanwhile(inside: Inside) -> None:
    bob, cat = await inside.connect("token12"), await inside.connect("token13")
    await inside.call("create_relationship", BOB, {}, user_id=CAT)
    gate = Gate(inside, "commit", before=True)
    accepting = asyncio.ensure_future(inside.call("create_relationship", CAT, {}, user_id=BOB))
    await gate.reached.wait()
    await inside.gateway.announce(cat.session, put("dnd"))
    gate.open()
    await accepting
    await inside.settle()
    assert told_status(bob, CAT) == ["dnd"]


async def test_a_bot_gets_the_presences_of_a_large_guild(
    inside: Inside, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(audience, "LARGE", 2)
    ann = await inside.connect("token11")
    bob = await inside.connect("token12")
    bot = await inside.connect(f"token{BOT}", intents=1 | 1 << 8)
    ann.take()
    bot.take()
    await inside.gateway.announce(bob.session, put("idle"))
    await inside.settle()
    assert (seen(ann), seen(bot)) == ([], [(BOB, "idle")])
