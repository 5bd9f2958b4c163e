"""After a crash, sessions get the events that the old leader would have sent, for every change."""

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import pytest

from hearth.core.cluster.partitions import partition_of
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.outlines import OUTLINE_TTL_S
from hearth.core.messages.record import encode_record
from hearth.store.broker.memory import MemoryBroker
from tests.support.harness import wait_until
from tests.support.integration import bus
from tests.support.integration.bus import InProcessCluster, in_process_cluster
from tests.support.integration.followers import INVALID_SESSION, id_of, next_event
from tests.support.integration.gateway import ANN, BOB, GUILD_ID, TEXT, GatewayEnv, MemoryClient
from tests.support.services import cassandra

PARTITION = partition_of(GUILD_ID)

ADD, REMOVE = "MESSAGE_REACTION_ADD", "MESSAGE_REACTION_REMOVE"
CREATE, UPDATE, PINS = "MESSAGE_CREATE", "MESSAGE_UPDATE", "CHANNEL_PINS_UPDATE"
VOTE, UNVOTE = "MESSAGE_POLL_VOTE_ADD", "MESSAGE_POLL_VOTE_REMOVE"

POLL = {"question": {"text": "secret"}, "answers": [{"poll_media": {"text": t}} for t in "ab"]}


async def make_changes(cluster: InProcessCluster) -> AsyncIterator[list[str]]:
    """Change messages in the current leader. After each group, yield the names of its events."""

    async def call(name: str, who: int = ANN, body: Any = None, **params: Any) -> Any:
        return await cluster.leader.call(name, who, body, channel_id=TEXT, **params)

    text = id_of(await call("create_message", BOB, {"content": "secret", "nonce": "n"}))
    reply = await cluster.leader.say("secret", message_reference={"message_id": str(text)})
    poll = id_of(await call("create_message", BOB, {"poll": POLL}))
    for emoji in "🔥👍🎉":
        await call("add_my_message_reaction", message_id=text, emoji_name=emoji)
    await call("delete_my_message_reaction", message_id=text, emoji_name="🔥")
    await call("delete_all_message_reactions_by_emoji", message_id=text, emoji_name="👍")
    await call("delete_all_message_reactions", message_id=text)
    for answer in 1, 2:
        await call("create_poll_vote", ANN, {"answer_ids": [answer]}, message_id=poll)
    yield [
        *[CREATE] * 3,
        *[ADD] * 3,
        REMOVE,
        f"{REMOVE}_EMOJI",
        f"{REMOVE}_ALL",
        VOTE,
        VOTE,
        UNVOTE,
    ]

    await call("create_pin", message_id=reply)
    await call("poll_expire", BOB, message_id=poll)  # The first of its two edits has no event.
    yield [UPDATE, PINS, CREATE, UPDATE, CREATE]

    await call("delete_pin", message_id=reply)
    runtime = cluster.leader.runtime
    record = encode_record(Message(id=7, channel_id=TEXT, author_id=ANN, type=0, content="secret"))
    for imported in (
        LogEntry(EntryKind.IMPORT, TEXT, 7, record),
        LogEntry(EntryKind.MARK, TEXT, 7, name="r🔥".encode(), user_id=ANN),
    ):
        await runtime.append(runtime.aggregates[GUILD_ID], imported)
    yield [UPDATE, PINS]

    await call("create_pin", message_id=text)
    yield [UPDATE, PINS, CREATE]

    await call("delete_message", message_id=reply)
    await call("bulk_delete_messages", ANN, {"messages": [str(text), str(poll)]})
    yield ["MESSAGE_DELETE", "MESSAGE_DELETE_BULK"]

    undo = {"user_id": str(ANN)}
    await cluster.leader.call("undo_moderator_actions", ANN, undo, guild_id=GUILD_ID)
    await cluster.leader.runtime.tasks.wait("restore-messages")
    yield ["MESSAGES_RESTORE", PINS]


def message_events(client: MemoryClient) -> list[tuple[str, Any]]:
    events = [each for each in client.take() if each[0].startswith(("MESSAGE", PINS))]
    return [each for each in events if each[0] != "MESSAGE_ACK"]


@pytest.mark.parametrize("setup", ["shared", "hosted", "cassandra"])
async def test_replayed_events_equal_live_ones(
    gateway_env: GatewayEnv, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, setup: str
) -> None:
    async def open_cassandra(cluster: InProcessCluster, leader: bus.ClusterLeader) -> Any:
        log = await cassandra.open_log(wall=gateway_env.clock.wall)
        cluster.stack.push_async_callback(log.close)
        return log

    if setup == "cassandra":
        cassandra.reset_keyspace()
        monkeypatch.setattr(InProcessCluster, "open_log", open_cassandra)
    broker = None if setup == "hosted" else MemoryBroker(gateway_env.clock)
    async with in_process_cluster(gateway_env, tmp_path, broker) as cluster:
        worker = await cluster.add_worker()
        # Bob is told of the deletions, and a lost event of his own makes him identify again.
        remote = await worker.log_in(ANN)

        async def cut_off_leader() -> MemoryClient:
            """Return a session inside the leader, which alone gets the live events from now on."""
            client = MemoryClient(cluster.leader.gateway)
            client.say((2, {"token": f"token{ANN}", "properties": {}}))
            await next_event(client, "READY")
            await worker.catch_up()
            cluster.leader.broker.blocks_publishing = True
            return client

        local = await cut_off_leader()
        async for names in make_changes(cluster):
            sessions = cluster.leader.gateway.sessions.values()
            await wait_until(lambda sessions=sessions: not any(each.unsent for each in sessions))
            live = message_events(local)
            assert [name for name, _ in live] == names
            assert not message_events(remote)
            await cluster.fail_over()
            await worker.verify()
            assert message_events(remote) == live
            local = await cut_off_leader()
        log = (await cluster.fail_over()).log
        await worker.verify()
        assert not message_events(remote)
        assert INVALID_SESSION not in remote.ops()
        rows = await log.journal(0, 100, partition=PARTITION)
        assert {entry[0] for row in rows for entry in row.entries} == {*EntryKind}
        if setup == "cassandra":
            stored = await log.session.select("SELECT outlines, TTL(outlines) FROM {}.journal")
            assert len(stored) == len(rows)
            assert all(b"secret" not in value and ttl <= OUTLINE_TTL_S for value, ttl in stored)


async def test_a_bulk_deletion_is_published_with_its_row(
    cluster: InProcessCluster, worker: bus.ClusterWorker, bob: MemoryClient
) -> None:
    ids = [str(await worker.say("spam")) for _ in range(2)]
    await worker.catch_up()
    bob.take()
    broker, publish = cluster.leader.broker, cluster.leader.broker.publish

    async def publish_once(*arguments: Any) -> Any:
        positions = await publish(*arguments)
        broker.blocks_publishing = True
        return positions

    cluster.leader.runtime.after_batch_hooks.append(
        lambda: setattr(broker, "publish", publish_once)
    )
    await cluster.leader.call("bulk_delete_messages", ANN, {"messages": ids}, channel_id=TEXT)
    await cluster.fail_over()
    await worker.verify()
    assert [event["ids"] for _, event in message_events(bob)] == [ids]
