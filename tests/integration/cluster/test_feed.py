"""A worker of a cluster gets only the events that it needs, and each of them once."""

import asyncio
import random
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.commits import Commit
from hearth.net.cluster import feed
from tests.integration.cluster.test_followers import INVALID_SESSION, messages
from tests.integration.support.followers import (
    InProcessCluster,
    id_of,
    in_process_cluster,
    next_event,
)
from tests.integration.support.gateway import ANN, BOB, GUILD_ID, TEXT, GatewayEnv
from tests.support.harness import wait_until
from tests.support.sizes import size


@pytest.fixture
async def group(gateway_env: GatewayEnv, tmp_path: Path) -> AsyncIterator[InProcessCluster]:
    async with in_process_cluster(gateway_env, tmp_path) as created:
        yield created


@pytest.mark.parametrize("is_earlier", [False, True])
async def test_a_worker_without_a_replica_gets_only_changes_and_mentions(
    group: InProcessCluster, is_earlier: bool
) -> None:
    worker, heard = await group.follower(), list[Commit]()
    if is_earlier:
        worker.line.on_join = lambda: None
        await worker.cut()
        await worker.confirmed()
    worker.runtime.bus.subscribe(heard.append)
    await group.say("plain")
    await group.gateway_env.call("trigger_typing_indicator", ANN, channel_id=TEXT)
    await group.say(f"<@{BOB}>")
    await group.gateway_env.call("update_guild", ANN, {"name": "Other"}, guild_id=GUILD_ID)
    await worker.reconnect()
    needless = ["MESSAGE_CREATE", "TYPING_START"] if is_earlier else []
    names = [event.events[0].name for event in heard if event.aggregate_id == GUILD_ID]
    assert names == [*needless, "MESSAGE_CREATE", "GUILD_UPDATE"]


async def test_a_new_leader_repeats_no_message_from_before_a_replica(
    group: InProcessCluster,
) -> None:
    worker, heard = await group.follower(), list[Commit]()
    last = await group.say("old")
    assert (await worker.runtime.load_aggregate(GUILD_ID)).last_id(TEXT) == last
    worker.runtime.receivers.append(lambda home, before, commit: heard.append(commit))
    await worker.cut()
    await group.say("missed")
    await group.replace_leader()
    await worker.confirmed()
    assert [event.message.content for item in heard for event in item.events] == ["missed"]


@pytest.mark.parametrize("is_dropped", [False, True])
async def test_a_new_leader_follows_a_replica_once_it_loads_the_home(
    group: InProcessCluster, is_dropped: bool
) -> None:
    worker, heard = await group.follower(), list[Commit]()
    await worker.runtime.load_aggregate(GUILD_ID)
    worker.line.wait_for_backlog = asyncio.Event().wait  # Its work in the background never begins.
    await group.replace_leader()
    await worker.reconnect()
    await worker.line.wait_synced()
    if is_dropped:
        del worker.runtime.aggregates[GUILD_ID]
        worker.line.unfollow([GUILD_ID])
    await worker.line.flush()
    assert not group.feed.followers
    worker.runtime.bus.subscribe(heard.append)
    await group.say("one")
    await worker.reconnect()
    assert [event.aggregate_id for event in heard if event.events] == (
        [] if is_dropped else [GUILD_ID]
    )


async def test_a_worker_without_events_keeps_up_with_the_journal(group: InProcessCluster) -> None:
    worker = await group.follower()
    await group.say("one")
    worker.line.tasks.start(worker.line.monitor(lambda: 0), name="watch")
    await wait_until(lambda: worker.line._position.row == group.runtime.log.last_row() > 0)


@pytest.mark.parametrize("seed", range(size(3, 100)))
async def test_random_failures_lose_and_double_nothing(
    group: InProcessCluster, monkeypatch: pytest.MonkeyPatch, seed: int
) -> None:
    """Ann is in two guilds, and Bob in one of them. Each has a worker."""
    monkeypatch.setattr(feed, "FEW", 0)
    await group.gateway_env.guild(3000, ANN)
    do, rng = group.gateway_env.call, random.Random(seed)
    own = id_of(await do("create_guild_channel", ANN, {"name": "own"}, guild_id=3000))
    chat = id_of(await do("create_dm", ANN, {"recipient_id": str(BOB)}))
    workers = [await group.follower(number) for number in (1, 2)]
    ann, bob = await workers[0].connect(ANN), await workers[1].connect(BOB)
    await group.say("first", chat)
    for item in ann, bob:
        await next_event(item, "MESSAGE_CREATE")
    sent = []
    for number in range(40):
        sent.append((str(number), rng.choice([TEXT, own, own, chat])))
        await group.say(*sent[-1])
        worker, luck = rng.choice(workers), rng.random()
        if luck < 0.15:
            await group.replace_leader()
        elif luck < 0.3:
            await worker.cut()
        elif luck < 0.5:
            await worker.reconnect()
    for worker in workers:
        await worker.confirmed()
    assert messages(ann) == [("CREATE", text) for text, _ in sent]
    assert messages(bob) == [("CREATE", text) for text, to in sent if to != own]
    assert INVALID_SESSION not in ann.ops() + bob.ops()
