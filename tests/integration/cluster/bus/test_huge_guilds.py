"""A partial replica outlasts a failover, unless it has missed a change to any member."""

import pytest

from hearth.core.guilds import partial
from hearth.net.cluster.huge_guilds import list_client
from hearth.net.gateway.member_lists import subscriptions
from tests.support.integration.bus import ClusterWorker, InProcessCluster, with_and_without_valkey
from tests.support.integration.followers import INVALID_SESSION, next_event
from tests.support.integration.gateway import ANN, GUILD_ID, TEXT, MemoryClient


@pytest.fixture(autouse=True)
def every_guild_is_huge(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", 1)


@with_and_without_valkey
async def test_replayed_messages_and_member_lists_come_from_the_next_leader(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    await worker.call("update_my_guild_member", ANN, {"nick": "Annie"}, guild_id=GUILD_ID)
    bob.say((14, {"guild_id": str(GUILD_ID), "channels": {str(TEXT): [[0, 9]]}}))
    await next_event(bob, "GUILD_MEMBER_LIST_UPDATE")
    cluster.presence.sweep()
    assert ANN not in worker.runtime.aggregates[GUILD_ID].snapshot.members
    await cluster.leader.network.flush()
    cluster.leader.broker.blocks_publishing = True
    await cluster.leader.say("unpublished")
    await cluster.fail_over()
    await worker.verify()
    assert (await next_event(bob, "MESSAGE_CREATE"))["member"]["nick"] == "Annie"
    await worker.call("update_my_guild_member", ANN, {"nick": "Nan"}, guild_id=GUILD_ID)
    while "Nan" not in str(await next_event(bob, "GUILD_MEMBER_LIST_UPDATE")):
        pass


async def test_a_lost_change_to_a_member_who_is_not_held_is_noticed(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    await cluster.leader.network.flush()
    cluster.leader.broker.blocks_publishing = True
    await cluster.leader.call("update_my_guild_member", ANN, {"nick": "Nan"}, guild_id=GUILD_ID)
    await cluster.fail_over()
    await worker.verify()
    assert INVALID_SESSION in bob.ops()


async def test_a_presence_wakes_an_idle_member_list(
    worker: ClusterWorker, bob: MemoryClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in ("BUSY_POLLS", 0), ("IDLE_INTERVAL_S", 3600):
        monkeypatch.setattr(list_client, name, value)
    monkeypatch.setattr(subscriptions, "FLUSH_INTERVAL_S", 0.01)
    bob.say((14, {"guild_id": str(GUILD_ID), "channels": {str(TEXT): [[0, 9]]}}))
    await next_event(bob, "GUILD_MEMBER_LIST_UPDATE")
    await worker.log_in(ANN)
    assert (await next_event(bob, "GUILD_MEMBER_LIST_UPDATE"))["online_count"] == 2


async def test_an_idle_member_list_moves_to_the_next_leader(
    cluster: InProcessCluster, bob: MemoryClient, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in ("BUSY_POLLS", 0), ("IDLE_INTERVAL_S", 3600):
        monkeypatch.setattr(list_client, name, value)
    bob.say((14, {"guild_id": str(GUILD_ID), "channels": {str(TEXT): [[0, 9]]}}))
    await next_event(bob, "GUILD_MEMBER_LIST_UPDATE")
    await cluster.hand_over()
    assert (await next_event(bob, "GUILD_MEMBER_LIST_UPDATE"))["ops"][0]["op"] == "SYNC"
