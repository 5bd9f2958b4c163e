"""Calls skip or share round trips to the broker, and keep what those have guaranteed."""

import asyncio
from typing import Any

import msgspec
import pytest

from hearth.core.cluster.partitions import partition_of
from hearth.core.errors import ApiError
from hearth.net.cluster.bus import recovery, subscriber
from hearth.net.cluster.bus.records import BROADCAST
from hearth.net.cluster.bus.recovery import Checkpoint
from tests.support.harness import wait_until
from tests.support.integration.bus import ClusterWorker, InProcessCluster
from tests.support.integration.followers import id_of, messages
from tests.support.integration.gateway import ANN, BOB, GUILD_ID, TEXT, MemoryClient


@pytest.fixture(autouse=True)
def no_periodic_requests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(subscriber, "HEARTBEAT_INTERVAL_S", 3600)
    monkeypatch.setattr(recovery, "SAVE_INTERVAL_S", 3600)


class Delay:
    """Holds back the replies of a broker's method until `release` is set."""

    def __init__(self, owner: Any, name: str) -> None:
        self.calls, self.release = 0, asyncio.Event()
        method = getattr(owner, name)

        async def call(*arguments: object) -> object:
            result = await method(*arguments)
            self.calls += 1
            await self.release.wait()
            return result

        setattr(owner, name, call)


async def is_waiting(task: asyncio.Task[Any]) -> bool:
    return not (await asyncio.wait([task], timeout=0.05))[0]


async def stored_checkpoint(cluster: InProcessCluster) -> Checkpoint:
    [saved] = await cluster.broker.get(recovery.GROUP, [b"%d" % partition_of(GUILD_ID)])
    return msgspec.msgpack.decode(saved, type=Checkpoint)


@pytest.mark.parametrize("crashes", [False, True])
async def test_a_post_is_answered_before_its_event_but_a_read_is_not(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient, crashes: bool
) -> None:
    await worker.catch_up()
    cluster.leader.broker.blocks_publishing = True
    posted = await worker.say("early")
    reading = asyncio.create_task(worker.call("list_messages", BOB, channel_id=TEXT))
    assert await is_waiting(reading)
    if crashes:
        await cluster.fail_over()
    cluster.leader.broker.blocks_publishing = False
    assert [*map(id_of, await reading)] == [posted]
    await worker.verify()
    assert messages(bob) == [("CREATE", "early")]


async def test_a_post_waits_for_changes_that_no_journal_has(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    thread = await worker.call("create_thread", ANN, {"name": "talk", "type": 11}, channel_id=TEXT)
    cluster.leader.broker.blocks_publishing = True
    joining = worker.call("create_message", BOB, {"content": "hi"}, channel_id=id_of(thread))
    posting = asyncio.create_task(joining)
    await wait_until(lambda: cluster.leader.log.last_id(id_of(thread)))
    assert await is_waiting(posting)
    cluster.leader.broker.blocks_publishing = False
    await posting


async def test_commits_share_the_write_of_their_checkpoints(cluster: InProcessCluster) -> None:
    leader = cluster.leader_of(BOB)
    await leader.network.flush()
    writes, entered, finish = Delay(leader.broker, "put"), set[int](), asyncio.Event()

    async def commit(aggregate_id: int) -> None:
        async with leader.runtime.commit_guard(aggregate_id):
            entered.add(aggregate_id)
            await finish.wait()

    ids = [*filter(leader.runtime.leads, range(1, 25))]
    commits = asyncio.gather(*map(commit, ids))
    await wait_until(lambda: writes.calls)
    assert not entered
    writes.release.set()
    await wait_until(lambda: len(entered) == len(ids))
    shared_writes = writes.calls
    finish.set()
    await commits
    assert shared_writes == 2


async def test_a_checkpoint_covers_everything_unpublished(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    await worker.say("published")
    leader = cluster.leader
    await leader.network.flush()
    row, writes = (await stored_checkpoint(cluster)).row, Delay(leader.broker, "put")
    writes.release.set()
    leader.broker.blocks_publishing = True
    await leader.say("unpublished")
    for name in "One", "Two":
        await leader.call("update_guild", ANN, {"name": name}, guild_id=GUILD_ID)
    assert (await stored_checkpoint(cluster), writes.calls) == (Checkpoint(row, [GUILD_ID], []), 1)

    leader.broker.blocks_publishing = False
    await leader.network.flush()
    assert await stored_checkpoint(cluster) == Checkpoint(row + 1, [], [])
    async with leader.runtime.commit_guard(GUILD_ID):
        assert (await stored_checkpoint(cluster)).committing == [GUILD_ID]


async def test_a_leader_checks_broadcasts_ahead_only_after_a_clients_call(
    cluster: InProcessCluster, worker: ClusterWorker, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(subscriber, "REVOCATION_DELAY_S", 0.02)
    network, checks = cluster.leader.network, Delay(cluster.leader.broker, "subscribe")
    checks.release.set()
    await network.check_current(None)
    await asyncio.sleep(0.05)
    assert checks.calls <= 1
    await worker.say("hello")
    await wait_until(lambda: checks.calls > 5)
    monkeypatch.setattr(subscriber, "KEEP_FRESH_S", 0.0)
    await worker.say("goodbye")
    await wait_until(lambda: network.subscriber._fresh_timer is None)


async def test_a_call_does_not_rely_on_a_check_that_began_before_a_logout(
    cluster: InProcessCluster, worker: ClusterWorker
) -> None:
    await worker.call("get_channel", BOB, channel_id=TEXT)
    leader = cluster.leader
    worker.broker.muted = leader.broker.muted = {BROADCAST.kind}
    checks = Delay(leader.broker, "subscribe")
    early = asyncio.create_task(leader.network.subscriber.sync([BROADCAST]))
    await wait_until(lambda: checks.calls)
    await (await cluster.add_worker()).call("logout", BOB)
    typing = asyncio.create_task(worker.call("trigger_typing_indicator", BOB, channel_id=TEXT))
    assert await is_waiting(typing)
    checks.release.set()
    await early
    with pytest.raises(ApiError) as rejected:
        await typing
    assert rejected.value.error.status == 401
