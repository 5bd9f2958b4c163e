"""A user's stored change reaches their sessions, and a crash costs only the affected ones."""

import pytest

from hearth.net.cluster.bus.records import user_topic
from hearth.runtime import outbox
from tests.support.integration.bus import ClusterWorker, InProcessCluster, with_and_without_valkey
from tests.support.integration.followers import INVALID_SESSION
from tests.support.integration.gateway import ANN, BOB, CAT, GUILD_ID, TEXT, MemoryClient

CHANGES = {
    "create_relationship": (min(ANN, BOB), ANN, {}, {"user_id": BOB}),
    "update_user_settings": (BOB, BOB, {"theme": "light"}, {}),
    "update_my_profile": (BOB, BOB, {"bio": "new"}, {}),
    "create_my_guild": (BOB, BOB, {"name": "new"}, {}),
    "ack_pins": (GUILD_ID, BOB, None, {"channel_id": TEXT}),
    "ack_message": (GUILD_ID, BOB, {}, {"channel_id": TEXT, "message_id": 1}),
}
"""Operations that concern Bob, each with its aggregate, caller, body and path."""


@with_and_without_valkey
@pytest.mark.parametrize("name", CHANGES)
async def test_an_unpublished_change_ends_only_the_affected_sessions(
    cluster: InProcessCluster,
    worker: ClusterWorker,
    bob: MemoryClient,
    monkeypatch: pytest.MonkeyPatch,
    name: str,
) -> None:
    aggregate_id, caller, body, params = CHANGES[name]
    cat, leader = await worker.log_in(CAT), cluster.leader_of(aggregate_id)
    await worker.catch_up()
    monkeypatch.setattr(outbox, "PUBLISH_TIMEOUT_S", 0.0)
    scans: list[object] = []
    monkeypatch.setattr(worker.runtime.metadata, "memberships", lambda ids, **_: scans.append(ids))
    leader.broker.blocks_publishing = True
    await leader.call(name, caller, body, **params)
    await leader.runtime.read_states.flush()
    await cluster.fail_over(leader)
    await worker.verify()
    assert (INVALID_SESSION in bob.ops(), INVALID_SESSION in cat.ops(), scans) == (True, False, [])


@with_and_without_valkey
@pytest.mark.parametrize("is_cut", [False, True])
async def test_a_published_change_ends_a_session_only_if_it_is_lost_with_the_broker(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient, is_cut: bool
) -> None:
    cat, leader = await worker.log_in(CAT), cluster.leader_of(BOB)
    if is_cut:
        worker.broker.cut()
    await leader.call("update_user_settings", BOB, {"theme": "light"})
    await leader.runtime.tasks.wait("outbox-delete")
    if not is_cut:
        await worker.catch_up()
    await cluster.fail_over(leader)
    await worker.verify()
    is_lost = is_cut and cluster.broker is None
    assert (INVALID_SESSION in bob.ops(), INVALID_SESSION in cat.ops()) == (is_lost, False)
    assert [name for _, name, _ in bob.told].count("USER_SETTINGS_UPDATE") == (not is_lost)


@with_and_without_valkey
@pytest.mark.parametrize("case", ["read mark", "lost twice", "received"])
async def test_a_stream_that_is_lost_with_its_leader_hides_no_change(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient, case: str
) -> None:
    aggregate_id, caller, body, params = CHANGES[
        name := "update_user_settings" if case == "lost twice" else "ack_message"
    ]

    async def lose_both() -> None:
        if cluster.broker is not None:
            cluster.broker._streams.pop(user_topic(BOB), None)
        await cluster.fail_over(cluster.leader_of(aggregate_id))

    await worker.catch_up()
    if case != "received":
        worker.broker.cut()
    if case == "lost twice":
        await lose_both()
    leader = cluster.leader_of(aggregate_id)
    await leader.call(name, caller, body, **params)
    await leader.runtime.read_states.flush()
    await leader.runtime.tasks.wait("outbox-delete")
    if case == "received":
        await worker.catch_up()
        await lose_both()
        await worker.verify()
    await lose_both()
    await worker.verify()
    assert (INVALID_SESSION in bob.ops()) == (case != "received")


async def test_a_stream_is_lost_before_its_position_is_stored(
    cluster: InProcessCluster, worker: ClusterWorker, bob: MemoryClient
) -> None:
    leader = cluster.leader_of(BOB)
    confirm = leader.runtime.outbox.confirm

    async def lose_and_confirm(user_ids: list[int]) -> object:
        await leader.network.flush()
        del cluster.broker._streams[user_topic(BOB)]
        return await confirm(user_ids)

    leader.runtime.outbox.confirm = lose_and_confirm
    worker.broker.cut()
    await leader.call("update_user_settings", BOB, {"theme": "light"})
    await leader.runtime.tasks.wait("outbox-delete")
    await cluster.fail_over(leader)
    await worker.verify()
    assert INVALID_SESSION in bob.ops()
