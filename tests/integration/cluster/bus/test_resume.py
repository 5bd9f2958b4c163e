"""A session resumes on another worker with each event once, or not at all."""

import asyncio
from typing import Any

import pytest

from hearth.core.guilds import partial
from hearth.core.guilds.members import Member
from hearth.core.operations import Principal
from hearth.core.operator.releases import PREVIOUS_MIGRATION_COUNT
from hearth.core.permissions import P
from hearth.core.ports.broker import Topic
from hearth.net.cluster.bus.digests import writer
from hearth.net.cluster.huge_guilds import replicas
from hearth.net.cluster.leader_discovery import ClusterView
from hearth.net.cluster.sessions import journal, locations, mailbox, service
from hearth.net.cluster.sessions.service import ClusterSessions
from hearth.net.gateway import cohorts, ready, session_mover
from hearth.net.gateway.focus import presences
from hearth.net.gateway.hub import MAX_DETACHED
from tests.support.harness import wait_until
from tests.support.integration.bus import ClusterWorker, InProcessCluster, with_and_without_valkey
from tests.support.integration.digests import send_digest, set_focus
from tests.support.integration.followers import id_of, next_event
from tests.support.integration.gateway import (
    ALL_INTENTS,
    ANN,
    BOB,
    BOT,
    CAT,
    GUILD_ID,
    OTHER_GUILD_ID,
    TEXT,
    MemoryClient,
)

OPERATOR = Principal(kind="operator")

LOCAL_EVENTS = "READY", "RESUMED", "PRESENCE_UPDATE", "SESSIONS_REPLACE"
"""Events that don't come from the bus."""


class Worker(ClusterWorker):
    async def start(self) -> None:
        await super().start()
        self.sessions = ClusterSessions(self.gateway, self.client)
        await self.sessions.start()

    async def leave(self, how: str = "crash") -> None:
        """Exit, and let this worker's heartbeat expire."""
        if how == "drain":
            await self.sessions.drain()
        self.cluster.workers.remove(self)
        await self.stack.aclose()
        await pass_time(self.cluster, mailbox.HEARTBEAT_TTL_S)


class User:
    """A client, with the events of all its connections."""

    def __init__(self, user_id: int, client: MemoryClient) -> None:
        self.token, self.client, self.session_id = f"token{user_id}", client, client.session.id

    @classmethod
    async def at(cls, worker: Worker, user_id: int = BOB, **options: object) -> "User":
        client = MemoryClient(worker.gateway)
        identify = {"token": f"token{user_id}", "properties": {}, "intents": ALL_INTENTS}
        client.say((2, identify | options))
        await next_event(client, "READY")
        await worker.catch_up()
        return cls(user_id, client)

    async def resume(self, worker: Worker, seq: int | None = None) -> str | int:
        """Return "RESUMED", or the opcode or close code of the refusal."""
        self.client.take()
        earlier, client = self.client.told[:seq], MemoryClient(worker.gateway)
        self.client, client.told = client, earlier
        client.say((6, {"token": self.token, "session_id": self.session_id, "seq": client.seq}))
        await wait_until(lambda: client.take() or client.code or client.others[1:])
        await worker.catch_up()
        return client.code or ["RESUMED", *client.ops()[1:]][-1]

    def events(self) -> list[tuple[str, Any]]:
        self.client.take()
        assert [s for s, _, _ in self.client.told] == [*range(1, self.client.seq + 1)]
        return [(t, d) for _, t, d in self.client.told if t not in LOCAL_EVENTS]

    def texts(self) -> list[str]:
        return [d["content"] for t, d in self.events() if t == "MESSAGE_CREATE" and d["content"]]

    async def set_status(self, status: str) -> None:
        self.client.say((3, {"status": status}))
        await wait_until(lambda: self.client.session.presence.status == status)

    async def set_hidden(self, is_hidden: bool) -> None:
        self.client.say((37, {"subscriptions": {}, "focus": {"hidden": is_hidden}}))
        await next_event(self.client, "FOCUS_UPDATE")

    async def statuses(self, worker: Worker) -> dict[int, str]:
        """Return who is online on a page, once it has its waiting batch."""
        for name in "presences", "presence-catch-up":
            await worker.runtime.tasks.wait(name)
        worker.gateway.hub.focus.presences.flush(self.client.session)
        await worker.catch_up()
        self.client.take()
        entries: list[Any] = []
        for _, name, data in self.client.told:
            if name == "READY":
                entries += (entry for guild in data["guilds"] for entry in guild["presences"])
            elif name == "PRESENCE_UPDATE":
                entries.append(data)
            elif name == "PRESENCES_UPDATE":
                if "guild_ids" in data:
                    entries.clear()
                entries += data["presences"]
        statuses = {int(entry["user"]["id"]): entry["status"] for entry in entries}
        return {user_id: status for user_id, status in statuses.items() if status != "offline"}


async def pass_time(cluster: InProcessCluster, seconds: float) -> None:
    for step_s in 0.0, seconds:
        cluster.env.clock.seconds += step_s
        for worker in cluster.workers:
            await worker.sessions._mailbox.beat()


async def add_worker(cluster: InProcessCluster) -> Worker:
    cluster.workers.append(worker := Worker(cluster, PREVIOUS_MIGRATION_COUNT))
    await worker.start()
    return worker


@pytest.fixture
async def old(cluster: InProcessCluster, monkeypatch: pytest.MonkeyPatch) -> Worker:
    monkeypatch.setattr(service, "REPLY_TIMEOUT_S", 0.02)
    monkeypatch.setattr(session_mover, "RETRY_DELAY_S", 0.02)
    return await add_worker(cluster)


@pytest.fixture
async def new(cluster: InProcessCluster) -> Worker:
    return await add_worker(cluster)


@pytest.mark.parametrize("how", ["drain", "crash"])
async def test_a_session_moves_between_workers_that_get_only_digests(
    cluster: InProcessCluster, old: Worker, new: Worker, how: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in ("LARGE_GUILD_THRESHOLD", 2), ("NOTIFY_DELAY_S", 3600):
        monkeypatch.setattr(writer, name, value)
    bob, mentions = await User.at(old), [f"<@{BOB}> {number}" for number in range(3)]
    for user in bob, await User.at(new, ANN):
        await set_focus(user.client)
    for text in "plain", mentions[0], "plain":
        await new.say(text)
        await send_digest(cluster)
        await old.catch_up()
    await new.say(mentions[1])
    assert all(worker.client.subscriber.paused for worker in (old, new))
    await old.leave(how)
    assert await bob.resume(new) == "RESUMED"
    await new.say(mentions[2])
    await new.catch_up()
    assert [text for text in bob.texts() if text != "plain"] == mentions


async def change_everything(at: Worker) -> None:
    """Change Bob's access in many ways. He must not get the messages that say "secret"."""

    async def call(name: str, body: Any = None, who: Any = ANN, **params: int) -> Any:
        result = await at.call(name, who, body, **(params or {"guild_id": GUILD_ID}))
        await at.catch_up()
        return result

    async def hide(channel_id: int, deny: int) -> None:
        body = {"type": 0, "allow": "0", "deny": str(deny)}
        await call(
            "set_channel_permission_overwrite", body, channel_id=channel_id, overwrite_id=GUILD_ID
        )

    bob, cat = ({"guild_id": GUILD_ID, "user_id": user_id} for user_id in (BOB, CAT))
    await call("ack_message", who=BOB, channel_id=TEXT, message_id=await at.say("first"))
    await call("join_guild", {"user": f"user{CAT}"}, OPERATOR)
    await call("update_guild_member", {"nick": "Kitty"}, **cat)
    await call("create_message", {"content": "meow"}, CAT, channel_id=TEXT)
    await call("delete_guild_member", **cat)
    await hide(TEXT, int(P.VIEW_CHANNEL))
    await at.say("secret")
    role = id_of(await call("create_guild_role", {"permissions": str(int(P.ADMINISTRATOR))}))
    for roles, text in ([str(role)], "as admin"), ([], "secret"):
        await call("update_guild_member", {"roles": roles}, **bob)
        await at.say(text)
    await hide(TEXT, 0)
    channel = id_of(await call("create_guild_channel", {"name": "new"}))
    thread = id_of(await call("create_thread", {"name": "talk", "type": 12}, channel_id=channel))
    for text, change in ("secret", "add_thread_member"), ("in thread", "delete_thread_member"):
        await at.say(text, thread)
        await call(change, channel_id=thread, user_id=BOB)
    await at.say("secret", thread)
    await call("delete_channel", channel_id=channel)
    await at.say("in DM", id_of(await call("create_dm", {"recipient_id": str(BOB)})))
    await at.say("secret", OTHER_GUILD_ID + 1)
    await call("join_guild", {"user": f"user{BOB}"}, OPERATOR, guild_id=OTHER_GUILD_ID)
    await at.say("in new guild", OTHER_GUILD_ID + 1)
    await call("ban_user_from_guild", **bob)
    await at.say("secret")


def outline(user: User) -> list[list[object]]:
    """Return the events in their order within each guild, without what is rendered as of now."""
    fields = "id", "name", "content", "nick", "roles", "member", "user", "author", "reason"
    rows = [
        [d.get("guild_id") or (d["id"] if t.startswith("GUILD") else t), t, *map(d.get, fields)]
        for t, d in user.events()
    ]
    return sorted(rows, key=lambda row: row[0])


@pytest.mark.parametrize(
    ("cluster", "how", "user_ids"),
    [("shared", "crash", (BOB, BOT)), ("hosted", "drain", (BOB, BOT)), ("shared", "huge", (BOB,))],
    indirect=["cluster"],
)
async def test_the_gap_equals_what_a_connected_session_got(
    old: Worker, new: Worker, how: str, user_ids: tuple[int, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    if how == "huge":
        monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", 1)
    away, present = [[await User.at(at, i) for i in user_ids] for at in (old, new)]
    await old.leave(how)
    await change_everything(new)
    fresh = await add_worker(new.cluster)
    assert {*await asyncio.gather(*(user.resume(fresh) for user in away))} == {"RESUMED"}
    await new.catch_up()
    assert [*map(outline, away)] == [*map(outline, present)]
    assert {*away[0].texts()} == {"first", "meow", "as admin", "in thread", "in DM", "in new guild"}


@pytest.mark.parametrize("gap", ["joined", "rejoined", "grew"])
async def test_a_partial_replica_replays_members_that_no_commit_carries(
    old: Worker, new: Worker, gap: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", 3 if gap == "grew" else 1)
    user = await User.at(old, CAT if gap == "joined" else BOB)
    await old.leave()
    await new.say("hello")
    if gap == "rejoined":
        await new.call("leave_guild", BOB, guild_id=GUILD_ID)
    joiner = BOB if gap == "rejoined" else CAT
    await new.call("join_guild", OPERATOR, {"user": f"user{joiner}"}, guild_id=GUILD_ID)
    assert await user.resume(new) == "RESUMED"
    if gap == "grew":
        message = next(d for t, d in user.events() if t == "MESSAGE_CREATE")
        assert (message["author"]["username"], message["member"]["roles"]) == (f"user{ANN}", [])
    else:
        members = dict(user.events())["GUILD_CREATE"]["members"]
        assert {int(member["user"]["id"]) for member in members} == {ANN, BOB, BOT, joiner}


async def test_events_in_flight_survive_two_crashes(old: Worker, new: Worker) -> None:
    bob = await User.at(old)
    dm = id_of(await new.call("create_dm", ANN, {"recipient_id": str(BOB)}))
    for number, (source, target) in enumerate([(old, new), (new, await add_worker(new.cluster))]):
        await target.say(f"{number} sent", dm)
        await source.catch_up()
        await source.leave()
        await target.say(f"{number} missed", dm)
        assert await bob.resume(target, seq=1) == "RESUMED"
    assert bob.texts() == ["0 sent", "0 missed", "1 sent", "1 missed"]


@pytest.mark.low_thresholds
async def test_a_message_that_the_crashed_leader_only_stored_arrives(
    cluster: InProcessCluster, old: Worker, new: Worker
) -> None:
    bob = await User.at(old)
    await old.leave()
    await new.say("published")
    cluster.leader.broker.blocks_publishing = True
    await cluster.leader.say("stored")
    await cluster.fail_over()
    assert await bob.resume(new) == "RESUMED"
    assert bob.texts() == ["published", "stored"]


@pytest.mark.parametrize(
    "loss", ["flush", "journal", "unpublished kick", "unpublished note", "lineage", "token"]
)
async def test_a_session_that_may_have_a_gap_gets_nothing(
    cluster: InProcessCluster, old: Worker, new: Worker, loss: str
) -> None:
    bob = await User.at(old)
    old.broker.blocks_publishing = loss == "journal"
    await new.say("before")
    await old.catch_up()
    await old.leave()
    if loss == "flush":
        cluster.broker.clear()
        await new.catch_up()
        await pass_time(cluster, mailbox.HEARTBEAT_TTL_S)
    elif loss == "unpublished kick":
        await User.at(new, ANN)  # Her replica must not vouch for this takeover.
        cluster.leader.broker.blocks_publishing = True
        await cluster.leader.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
        await cluster.fail_over()
    elif loss == "unpublished note":
        cluster.leader_of(BOB).broker.blocks_publishing = True
        await cluster.leader_of(BOB).call("update_note", BOB, {"note": "x"}, user_id=ANN)
        await cluster.fail_over(cluster.leader_of(BOB))
        await new.catch_up()
    elif loss == "lineage":
        new.sessions.set_lineage(b"restored")
    elif loss == "token":
        await new.call("logout", BOB)
    await new.say("secret")
    assert await bob.resume(new) == (4004 if loss == "token" else 9)
    assert (bob.texts(), new.gateway.sessions) == (["before"], {})


@pytest.mark.parametrize("how", ["running", "drain", "crash"])
@pytest.mark.parametrize("is_location_stale", [False, True])
async def test_a_session_moves_after_the_broker_lost_its_records(
    cluster: InProcessCluster, monkeypatch: pytest.MonkeyPatch, how: str, is_location_stale: bool
) -> None:
    for name in "REPLY_TIMEOUT_S", "HEARTBEAT_INTERVAL_S":
        monkeypatch.setattr(service, name, 0.02)
    monkeypatch.setattr(session_mover, "RETRY_DELAY_S", 0.02)
    old, new = await add_worker(cluster), await add_worker(cluster)
    bob, values = await User.at(old), cluster.broker._values
    key = locations.GROUP, bob.session_id.encode()
    assert await bob.resume(new) == "RESUMED"
    stale = values[key]
    assert await bob.resume(old) == "RESUMED"
    claim = values[key][0]
    old.broker.muted = {"aggregate"}
    await new.say("lost")
    cluster.broker.clear()
    if is_location_stale:
        values[key] = stale
    if how == "crash":
        await old.catch_up()
        await wait_until(lambda: values.get(key, stale)[0] == claim)
        await wait_until(lambda: (journal.JOURNAL, b"%d" % old.sessions._worker) in values)
    if how != "running":
        await old.leave(how)
    await new.say("later")
    assert await bob.resume(new) == "RESUMED"
    assert bob.texts() == ["lost", "later"]


async def test_a_replica_that_outlived_an_interrupted_commit_vouches_for_the_stream(
    cluster: InProcessCluster, old: Worker, new: Worker
) -> None:
    bob, _ = await User.at(old), await User.at(new, ANN)
    await old.leave()
    async with cluster.leader.runtime.commit_guard(GUILD_ID):
        await cluster.fail_over()
    await new.say("after")
    assert (await bob.resume(new), bob.texts()) == ("RESUMED", ["after"])


@pytest.mark.parametrize(("how", "is_done"), [("drain", False), ("crash", False), ("crash", True)])
@pytest.mark.low_thresholds
async def test_a_session_never_moves_without_its_remaining_member_chunks(
    old: Worker, new: Worker, how: str, is_done: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", 1)
    monkeypatch.setattr(ready, "MEMBERS_PER_CHUNK", 1)
    monkeypatch.setattr(replicas, "CHUNK_POLL_S", 0 if is_done else 3600)
    bot = await User.at(old, BOT)
    bot.client.say((8, {"guild_id": str(GUILD_ID), "query": "", "limit": 0}))
    await next_event(bot.client, "GUILD_MEMBERS_CHUNK")
    if is_done:
        await old.runtime.tasks.wait("member-chunks")
        await old.catch_up()
    await old.leave(how)
    assert await bot.resume(new) == ("RESUMED" if is_done else 9)


async def test_the_last_cycle_of_a_trimmed_journal_is_enough(
    cluster: InProcessCluster, old: Worker, new: Worker
) -> None:
    bob = await User.at(old)
    await pass_time(cluster, journal.CYCLE_S)
    await new.say("hello")
    await old.catch_up()
    await old.leave()

    async def read(topic: Any, after: Any, *limit: int) -> list[bytes] | None:
        return await cluster.broker.read(topic, after, *limit) if after.offset else None

    new.broker.read = read
    assert await bob.resume(new) == "RESUMED"


async def test_nothing_is_sent_before_it_is_in_the_journal(old: Worker, new: Worker) -> None:
    bob, reached = await User.at(old), asyncio.Event()

    async def hang(*arguments: object) -> None:
        reached.set()
        await asyncio.Event().wait()

    old.broker.publish = hang
    await new.say("held")
    await reached.wait()
    await old.leave()
    assert bob.texts() == []
    assert (await bob.resume(new), bob.texts()) == ("RESUMED", ["held"])


async def test_only_a_session_without_a_record_skips_the_journal(
    cluster: InProcessCluster, old: Worker, new: Worker
) -> None:
    bob, third, release = await User.at(old), await add_worker(cluster), asyncio.Event()
    await old.leave()
    await third.say("missed")
    publish = new.broker.publish

    async def publish_late(*arguments: object) -> object:
        await release.wait()
        return await publish(*arguments)

    new.broker.publish = publish_late
    resuming = asyncio.create_task(bob.resume(new))
    await wait_until(lambda: bob.texts() == ["missed"])
    await third.say("later")
    await wait_until(lambda: new.gateway.sessions[bob.session_id].unsent)
    assert bob.texts() == ["missed"]
    release.set()
    assert await resuming == "RESUMED"
    await new.leave()
    assert (await bob.resume(third), bob.texts()) == ("RESUMED", ["missed", "later"])


@pytest.mark.parametrize("is_present", [False, True])
async def test_a_guild_that_is_joined_while_the_checkpoint_is_fetched_arrives(
    old: Worker, new: Worker, monkeypatch: pytest.MonkeyPatch, is_present: bool
) -> None:
    bob, find = await User.at(old), new.sessions._find_checkpoint
    if is_present:
        await User.at(new)
    await old.leave()

    async def join_first(*arguments: Any) -> object:
        await new.runtime.tasks.wait("prefetch-session")
        await new.call("join_guild", OPERATOR, {"user": f"user{BOB}"}, guild_id=OTHER_GUILD_ID)
        await new.catch_up()
        return await find(*arguments)

    monkeypatch.setattr(new.sessions, "_find_checkpoint", join_first)
    assert await bob.resume(new) == "RESUMED"
    assert [d["id"] for t, d in bob.events() if t == "GUILD_CREATE"] == [str(OTHER_GUILD_ID)]


async def test_a_session_whose_token_is_revoked_during_the_fetch_never_arrives(
    old: Worker, new: Worker, monkeypatch: pytest.MonkeyPatch
) -> None:
    bob, find = await User.at(old), new.sessions._find_checkpoint
    token = bob.client.session.token

    async def log_out_afterward(*arguments: Any) -> object:
        checkpoint = await find(*arguments)
        await new.call("logout", BOB)
        return checkpoint

    await old.leave()
    monkeypatch.setattr(new.sessions, "_find_checkpoint", log_out_afterward)
    await new.sessions.fetch(bob.session_id, token, bob.client.seq)
    assert not new.gateway.sessions


async def test_the_journal_outlives_an_outage_and_its_retention(
    cluster: InProcessCluster, old: Worker, new: Worker
) -> None:
    bob = await User.at(old)
    for number in range(9):
        old.broker.blocks_publishing = number == 1
        await pass_time(cluster, journal.CYCLE_S)
        await new.say(str(number))
        await old.catch_up()
    await old.leave()
    assert await bob.resume(new, seq=-2) == "RESUMED"
    assert bob.texts() == [*"012345678"]


async def test_a_thawed_worker_does_not_serve_its_old_copy(old: Worker, new: Worker) -> None:
    bob = await User.at(old)
    old.broker.cut()
    await new.say("one")
    assert await bob.resume(new) == "RESUMED"
    await new.say("two")
    await asyncio.gather(old.catch_up(), new.catch_up())
    assert (await bob.resume(old, seq=-1), bob.texts()) == ("RESUMED", ["one", "two"])
    await wait_until(lambda: not new.gateway.sessions)


@pytest.mark.parametrize("has_moved", [True, False], ids=["old copy", "only copy"])
async def test_a_thawed_worker_ends_only_the_calls_of_its_own_sessions(
    cluster: InProcessCluster, old: Worker, new: Worker, has_moved: bool
) -> None:
    bob, *others = [await User.at(old) for _ in range(MAX_DETACHED + 1)]
    clients, leader = [user.client for user in (bob, *others)], cluster.leader
    dm = id_of(await leader.call("create_dm", ANN, {"recipient_id": str(BOB)}))
    at = {"channel_id": dm, "session_id": bob.session_id, "endpoint": "localhost"}
    await leader.call("request_call_state", BOB, {"guild_id": None, "channel_id": str(dm)}, **at)
    await old.catch_up()
    old.broker.cut()
    old.sessions._mailbox._on_message = lambda message: None
    if has_moved:
        assert await bob.resume(new) == "RESUMED"
    cluster.env.clock.seconds += 1.0
    for client in clients:
        client.cut()
    assert bob.session_id not in old.gateway.sessions
    await old.runtime.tasks.wait("presences")
    old.broker.is_cut = False
    await old.runtime.tasks.wait("leave-voice")
    call = cluster.leader_of(dm).runtime.aggregates[dm].snapshot
    assert (BOB in call.voice_states) == has_moved
    assert old.runtime.presence.has_session(BOB, bob.session_id) == has_moved


@with_and_without_valkey
async def test_a_live_session_moves_back_and_forth_across_failovers(
    cluster: InProcessCluster, old: Worker, new: Worker
) -> None:
    bob = await User.at(old)
    for number, (source, target) in enumerate([(old, new), (new, old)] * 2):
        await source.say(str(number))
        if number:
            await cluster.fail_over()
            await source.catch_up()
            await pass_time(cluster, 0)
        assert await bob.resume(target) == "RESUMED"
        await wait_until(lambda: not source.gateway.sessions)  # noqa: B023
    assert bob.texts() == [*"0123"]


@pytest.mark.low_thresholds
async def test_two_resumes_at_once_leave_one_copy(old: Worker, new: Worker) -> None:
    bob, third = await User.at(old), await add_worker(new.cluster)
    twin = User(BOB, bob.client)
    assert "RESUMED" in await asyncio.gather(bob.resume(new), twin.resume(third))
    await wait_until(lambda: sum(len(each.gateway.sessions) for each in (old, new, third)) == 1)


@pytest.mark.low_thresholds
async def test_several_sessions_move_at_once(old: Worker, new: Worker) -> None:
    users = [await User.at(old, user_id) for user_id in (ANN, BOB, BOB)]
    await old.leave("drain")
    assert await asyncio.gather(*(user.resume(new) for user in users)) == ["RESUMED"] * 3
    assert new.gateway.sessions.keys() == {user.session_id for user in users}


async def test_a_wrong_resume_leaves_the_session_alone(old: Worker, new: Worker) -> None:
    bob = await User.at(old)
    for user_id, session_id in (CAT, bob.session_id), (BOB, "0" * 32), (BOB, "nonsense"):
        other = User(user_id, bob.client)
        other.session_id = session_id
        assert await other.resume(new) == 9
    assert await new.sessions.find_session(bob.session_id)
    await old.leave()
    assert not await new.sessions.find_session(bob.session_id)


async def test_a_made_up_session_stores_nothing_in_the_broker(old: Worker, new: Worker) -> None:
    bob = await User.at(old)
    bob.session_id = "0" * 32
    assert await bob.resume(new) == 9
    await new.runtime.tasks.wait(mailbox.MAILBOX)
    [position] = await new.broker.positions([Topic(mailbox.MAILBOX, 0)])
    assert position.offset == 0


@pytest.mark.low_thresholds
async def test_a_session_that_cannot_be_recorded_harms_no_other(old: Worker, new: Worker) -> None:
    ann, bob = await User.at(old, ANN), await User.at(old)
    ann.client.session.shard = 0, 1 << 70
    await pass_time(old.cluster, journal.CYCLE_S)
    await new.say("hello")
    await old.catch_up()
    await old.leave()
    assert [await ann.resume(new), await bob.resume(new)] == [9, "RESUMED"]
    assert ann.texts() == bob.texts() == ["hello"]


async def test_presence_and_member_lists_survive_a_crash(old: Worker, new: Worker) -> None:
    bob = await User.at(old)
    status = {"status": "dnd", "since": None, "activities": [], "afk": False}
    bob.client.say(
        (3, status), (14, {"guild_id": str(GUILD_ID), "channels": {str(TEXT): [[0, 99]]}})
    )
    await next_event(bob.client, "GUILD_MEMBER_LIST_UPDATE")
    await old.leave()
    assert await bob.resume(new) == "RESUMED"
    assert bob.client.session.presence.status == "dnd"
    await new.call("update_guild_member", ANN, {"nick": "Bobby"}, guild_id=GUILD_ID, user_id=BOB)
    await wait_until(lambda: any("LIST" in t and "Bobby" in str(d) for t, d in bob.events()))


@pytest.fixture
def no_batch_timers(monkeypatch: pytest.MonkeyPatch) -> None:
    """Let presence batches wait until something else sends them."""
    monkeypatch.setattr("hearth.net.gateway.focus.heads.SLOT_S", 1e12)


@pytest.mark.usefixtures("no_batch_timers")
@pytest.mark.parametrize("how", ["crash", "drain"])
@pytest.mark.parametrize("is_hidden", [False, True], ids=["visible", "hidden"])
async def test_a_page_gets_the_presences_that_its_worker_withheld(
    cluster: InProcessCluster, old: Worker, new: Worker, is_hidden: bool, how: str
) -> None:
    ann, phone = await User.at(new, ANN), await User.at(new)
    page = await User.at(old, batches_presences=True)
    await page.set_hidden(is_hidden)
    await pass_time(cluster, 10)
    await ann.set_status("idle")
    for user in phone, page:
        await user.set_status("dnd")
    # The journal goes on while the batch waits.
    await pass_time(cluster, presences.MAX_DELAY_S)
    await old.say("hello")
    await old.catch_up()
    await old.leave(how)
    assert await page.resume(new) == "RESUMED"
    assert await page.statuses(new) == {ANN: "online" if is_hidden else "idle", BOB: "dnd"}
    await page.set_hidden(False)
    assert await page.statuses(new) == {ANN: "idle", BOB: "dnd"}


@pytest.mark.parametrize(("before", "after"), [("online", "invisible"), ("invisible", "online")])
async def test_a_session_resumes_with_the_status_that_was_saved_meanwhile(
    old: Worker, new: Worker, before: str, after: str
) -> None:
    await old.call("update_user_settings", BOB, {"status": before})
    phone = await User.at(old)
    await old.leave("drain")
    await new.call("update_user_settings", BOB, {"status": after})
    assert await phone.resume(new) == "RESUMED"
    assert phone.client.session.presence.status == after


@pytest.mark.usefixtures("no_batch_timers")
async def test_no_batch_waits_for_a_page_that_arrives_hidden(
    old: Worker, new: Worker, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Later changes don't update the batch, so it would overwrite a friend's newer presence.
    ann, page = await User.at(new, ANN), await User.at(old, batches_presences=True)
    await page.set_hidden(True)
    await old.leave()
    claim = new.sessions._claim

    async def claim_after_a_change(*arguments: Any) -> bool:
        await ann.set_status("idle")
        return await claim(*arguments)

    monkeypatch.setattr(new.sessions, "_claim", claim_after_a_change)
    assert await page.resume(new) == "RESUMED"
    waiting = new.gateway.hub.focus.presences._pending
    assert ANN not in waiting.get(page.client.session, ())


@pytest.mark.parametrize("max_replicated", [1, 10], ids=["partial", "full"])
async def test_a_page_learns_that_a_guild_became_large_after_a_crash(
    old: Worker, new: Worker, monkeypatch: pytest.MonkeyPatch, max_replicated: int
) -> None:
    monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", max_replicated)
    for module in cohorts, presences:
        monkeypatch.setattr(module, "LARGE_GUILD_THRESHOLD", 3)
    page = await User.at(old, batches_presences=True)
    await page.set_hidden(True)
    await old.leave()
    member = Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)
    runtime = new.cluster.leader.runtime
    await runtime.write([member], ())
    runtime.publish(await runtime.load_aggregate(GUILD_ID), [member])
    await new.catch_up()
    assert await page.resume(new) == "RESUMED"
    notice = "PRESENCES_UPDATE", {"presences": [], "large_guild_id": str(GUILD_ID)}
    assert page.events().count(notice) == 1


@pytest.mark.parametrize("broken_links", [[0], [1], [1, 0]], ids=["none", "split", "healed"])
async def test_a_session_gets_all_presences_after_a_network_split(
    cluster: InProcessCluster, monkeypatch: pytest.MonkeyPatch, broken_links: list[int]
) -> None:
    old, new, since = await add_worker(cluster), await add_worker(cluster), []
    monkeypatch.setattr(new.gateway.hub.presences, "catch_up", lambda _, wall: since.append(wall))
    user = await User.at(old)
    await old.leave("drain")
    for count in broken_links:
        new.update(ClusterView(cluster.view.partitions, broken_links=count))
    assert await user.resume(new) == "RESUMED"
    assert [wall == 0 for wall in since] == [any(broken_links)]
