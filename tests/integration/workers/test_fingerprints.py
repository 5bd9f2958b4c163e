"""Events go on before a worker has compared all its replicas with a new leader, and none leaks."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.errors import ApiError
from hearth.core.guilds.members import Member
from hearth.core.messages.dms.models import Recipient
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.workers import follower, session_transfer
from hearth.runtime.aggregate import UNCONFIRMED
from hearth.runtime.follow_ups import drain_outbox
from hearth.runtime.runtime import IDLE_TTL_S
from tests.support.actions.ownership import delete_for_good
from tests.support.harness import wait_until
from tests.support.integration.followers import (
    Follower,
    InProcessMachine,
    id_of,
    in_process_machine,
    next_event,
)
from tests.support.integration.gateway import (
    ANN,
    BOB,
    CAT,
    GUILD_ID,
    GatewayEnv,
    MemoryClient,
)
from tests.support.integration.replica_reads import read

INVALID_SESSION = 9


@pytest.fixture
async def group(gateway_env: GatewayEnv, tmp_path: Path) -> AsyncIterator[InProcessMachine]:
    async with in_process_machine(gateway_env, tmp_path) as created:
        yield created


@pytest.fixture
async def worker(group: InProcessMachine) -> Follower:
    return await group.follower()


@pytest.fixture
async def chat(group: InProcessMachine) -> int:
    """Return a private channel of Ann and Bob. No presence lets a leader load it."""
    return id_of(await group.gateway_env.call("create_dm", ANN, {"recipient_id": str(BOB)}))


async def busy_owner(group: InProcessMachine, worker: Follower) -> asyncio.Lock:
    """Go on with a leader that loads nothing in the background until the lock is released."""
    await group.replace_leader()
    await group.owner._load_lock.acquire()
    await worker.reconnect()
    await worker.line.wait_synced()
    return group.owner._load_lock


async def away(*_: object, **__: object) -> None:
    raise DatabaseUnavailableError("The database does not answer.", 1)


async def rename(group: InProcessMachine) -> None:
    await group.gateway_env.call("update_guild", ANN, {"name": "Other"}, guild_id=GUILD_ID)


@pytest.mark.parametrize("owners", [1, 2])
async def test_messages_do_not_wait_for_other_homes(
    group: InProcessMachine, worker: Follower, chat: int, owners: int
) -> None:
    bob = await worker.connect(BOB)
    for _ in range(owners):
        await busy_owner(group, worker)
    await group.say("one")
    assert (await next_event(bob, "MESSAGE_CREATE"))["content"] == "one"
    assert chat not in group.runtime.aggregates
    assert worker.runtime.aggregates[chat].version == UNCONFIRMED
    await group.say("two", chat)
    assert (await next_event(bob, "MESSAGE_CREATE"))["content"] == "two"
    assert INVALID_SESSION not in bob.ops()


async def test_a_lost_permission_holds_for_the_first_message(
    group: InProcessMachine, worker: Follower
) -> None:
    bob = await worker.connect(BOB)
    await worker.cut()
    nothing = {"permissions": "0"}
    await group.gateway_env.call(
        "update_guild_role", ANN, nothing, guild_id=GUILD_ID, role_id=GUILD_ID
    )
    await group.replace_leader()
    await worker.reconnect()
    await group.say("secret")
    await worker.confirmed()
    assert "MESSAGE_CREATE" not in bob.names()
    assert INVALID_SESSION in bob.ops()


@pytest.mark.parametrize("lost", ["kick", "deletion"])
async def test_no_read_uses_an_unconfirmed_replica(
    group: InProcessMachine, worker: Follower, lost: str
) -> None:
    await worker.runtime.load_aggregate(GUILD_ID)
    await worker.cut()
    if lost == "kick":
        await group.gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    else:
        await delete_for_good(group.runtime, GUILD_ID)
    await busy_owner(group, worker)
    with pytest.raises(ApiError):
        await read(worker.runtime, "list_guild_roles", guild_id=GUILD_ID)


async def test_no_login_uses_an_unconfirmed_replica(
    group: InProcessMachine, worker: Follower
) -> None:
    await worker.runtime.load_aggregate(GUILD_ID)
    await worker.cut()
    await rename(group)
    await busy_owner(group, worker)
    bob = MemoryClient(worker.gateway)
    bob.say((2, {"token": f"token{BOB}", "properties": {}}))
    assert "Other" in str((await next_event(bob, "READY"))["guilds"])


@pytest.mark.parametrize("lost", ["nothing", "name", "deletion"])
async def test_quiet_homes_are_compared_in_the_background(
    group: InProcessMachine, worker: Follower, lost: str
) -> None:
    copy = await worker.runtime.load_aggregate(GUILD_ID)
    await worker.cut()
    if lost == "name":
        await rename(group)
    elif lost == "deletion":
        await delete_for_good(group.runtime, GUILD_ID)
    await group.replace_leader()
    await worker.confirmed()
    assert worker.runtime.aggregates.get(GUILD_ID) is (copy if lost == "nothing" else None)
    assert group.owner.is_in_use(GUILD_ID) or lost != "nothing"


async def test_a_lost_join_and_a_lost_name_arrive(
    group: InProcessMachine, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("hearth.net.workers.missed_joins.BATCH_SIZE", 1)
    await group.gateway_env.guild(3000, CAT)
    await worker.connect(ANN)
    cat = await worker.connect(CAT)
    await worker.cut()
    await group.runtime.write([Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)])
    await group.gateway_env.call("update_my_user", BOB, {"global_name": "Robert"})
    await group.gateway_env.call("delete_guild_member", ANN, guild_id=GUILD_ID, user_id=BOB)
    await group.replace_leader()
    await worker.confirmed()
    assert (await next_event(cat, "GUILD_CREATE"))["id"] == str(GUILD_ID)
    assert worker.runtime.user(BOB).global_name == "Robert"


@pytest.mark.parametrize("differs", [False, True])
async def test_versions_with_other_fields_compare_whole_snapshots(
    group: InProcessMachine,
    worker: Follower,
    chat: int,
    monkeypatch: pytest.MonkeyPatch,
    differs: bool,
) -> None:
    monkeypatch.setattr("hearth.net.workers.resync.BATCH_SIZE", 1)
    bob = await worker.connect(BOB)
    await busy_owner(group, worker)
    await worker.cut()
    if differs:
        await rename(group)
    monkeypatch.setattr(follower, "fingerprint_format", lambda: b"other")
    await busy_owner(group, worker)
    assert worker.runtime.aggregates[chat].version == group.runtime.aggregates[chat].version
    bob.take()
    assert (INVALID_SESSION in bob.ops()) == differs


@pytest.mark.parametrize("is_confirmed", [True, False])
async def test_an_upgrade_after_a_clean_stop_waits_for_no_snapshots(
    group: InProcessMachine,
    worker: Follower,
    chat: int,
    monkeypatch: pytest.MonkeyPatch,
    is_confirmed: bool,
) -> None:
    bob = await worker.connect(BOB)
    if not is_confirmed:  # An earlier leader may have lost a change.
        await busy_owner(group, worker)
    await group.owner.close(has_published_all=True)
    monkeypatch.setattr(follower, "fingerprint_format", lambda: b"other")
    lock = await busy_owner(group, worker)
    await group.say("one")
    assert (await next_event(bob, "MESSAGE_CREATE"))["content"] == "one"
    assert (chat not in group.runtime.aggregates) == is_confirmed
    lock.release()
    await worker.confirmed()
    await group.say("two", chat)
    assert (await next_event(bob, "MESSAGE_CREATE"))["content"] == "two"
    assert INVALID_SESSION not in bob.ops()


async def test_a_replica_from_the_new_leader_needs_no_fingerprint(
    group: InProcessMachine, worker: Follower
) -> None:
    compare, early = worker.line._resync, []

    async def load_and_compare() -> None:
        early.append(await worker.runtime.load_aggregate(GUILD_ID))
        await compare()

    worker.line.follow(load_and_compare)
    await group.replace_leader()
    await worker.confirmed()
    assert early == [worker.runtime.aggregates.get(GUILD_ID)]


@pytest.mark.parametrize("way", ["resume", "stop"])
async def test_a_session_that_moves_early_gets_a_lost_join(
    group: InProcessMachine, worker: Follower, way: str
) -> None:
    await group.gateway_env.guild(3000, CAT)
    other, session = await group.follower(2), (await worker.connect(CAT)).session
    await group.runtime.write([Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)])
    worker.line.wait_for_backlog = asyncio.Event().wait  # Its work in the background never begins.
    await group.replace_leader()
    await other.confirmed()
    await worker.reconnect()
    if way == "resume":
        await other.line.transfers.fetch(session.id, session.token)
    else:
        await worker.line.transfers.hand_over_all(worker.line.hand_over)
    assert {*other.gateway.sessions[session.id].guilds} == {3000, GUILD_ID}


async def test_a_session_does_not_move_while_its_joins_cannot_be_checked(
    group: InProcessMachine, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    await group.gateway_env.guild(3000, CAT)
    other, session = await group.follower(2), (await worker.connect(CAT)).session
    await group.runtime.write([Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)])
    worker.line.wait_for_backlog = asyncio.Event().wait
    await group.replace_leader()
    await other.confirmed()
    await worker.reconnect()
    with monkeypatch.context() as patch:
        patch.setattr(group.runtime.metadata, "memberships", away)
        await other.line.transfers.fetch(session.id, session.token)
    assert not other.gateway.sessions
    await other.line.transfers.fetch(session.id, session.token)
    assert {*other.gateway.sessions[session.id].guilds} == {3000, GUILD_ID}


async def test_a_session_is_checked_after_a_takeover_in_the_middle_of_its_move(
    group: InProcessMachine, worker: Follower
) -> None:
    await group.gateway_env.guild(3000, CAT)
    other, session = await group.follower(2), (await worker.connect(CAT)).session
    take = other.line.run_barrier

    async def take_late(turn: session_transfer.TransferBarrier) -> bytes:
        other.line.run_barrier = take
        await group.runtime.write([Member(guild_id=GUILD_ID, user_id=CAT, joined_at_ms=1)])
        await group.replace_leader()
        await other.confirmed()
        await worker.reconnect()
        return await take(turn)

    other.line.run_barrier, worker.line.wait_for_backlog = take_late, asyncio.Event().wait
    await other.line.transfers.fetch(session.id, session.token)
    assert {*other.gateway.sessions[session.id].guilds} == {3000, GUILD_ID}


async def test_a_failed_check_keeps_no_other_session_from_leaving(
    group: InProcessMachine, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    other, ann = await group.follower(2), (await worker.connect(ANN)).session
    await worker.connect(BOB)
    worker.gateway.hub.unverified.users = {BOB}
    monkeypatch.setattr(group.runtime.metadata, "memberships", away)
    monkeypatch.setattr(session_transfer, "HANDOVER_TIMEOUT_S", -1.0)
    await worker.line.transfers.hand_over_all(worker.line.hand_over)
    assert [*other.gateway.sessions] == [ann.id]


async def test_a_worker_gives_up_if_sessions_only_end(
    group: InProcessMachine, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(session_transfer, "BATCH_SIZE", 1)
    await group.gateway_env.guild(3000, CAT)
    sessions = [(await worker.connect(item)).session for item in (ANN, BOB, CAT)]

    async def refuse_slowly(_: bytes) -> None:
        worker.gateway.drop(sessions.pop())
        group.gateway_env.clock.seconds += session_transfer.HANDOVER_TIMEOUT_S + 1
        await away()

    await worker.line.transfers.hand_over_all(refuse_slowly)
    assert len(worker.gateway.sessions) == 2


async def test_a_lost_user_event_ends_only_that_users_sessions(
    group: InProcessMachine, worker: Follower
) -> None:
    ann, bob = await worker.connect(ANN), await worker.connect(BOB)
    await group.gateway_env.call("update_note", ANN, {"note": "sent"}, user_id=BOB)
    await group.runtime.tasks.wait("outbox-delete")
    await worker.cut()
    group.runtime.outbox.finish = lambda entries: None  # The leader dies first.
    await group.gateway_env.call("update_note", BOB, {"note": "lost"}, user_id=ANN)
    await group.replace_leader()
    await worker.reconnect()
    await drain_outbox(group.runtime)
    await group.runtime.tasks.wait("follow-up")
    await worker.confirmed()
    assert (INVALID_SESSION in ann.ops(), INVALID_SESSION in bob.ops()) == (False, True)


async def test_a_second_login_does_not_hide_a_lost_dm(
    group: InProcessMachine, worker: Follower
) -> None:
    bob = await worker.connect(BOB)
    await worker.cut()
    await group.gateway_env.call("create_dm", ANN, {"recipient_id": str(BOB)})
    await busy_owner(group, worker)
    second = MemoryClient(worker.gateway)
    second.say((2, {"token": f"token{BOB}", "properties": {}}))
    await next_event(second, "READY")
    await worker.confirmed()
    bob.take()
    assert INVALID_SESSION in bob.ops()
    assert second.session.id in worker.gateway.sessions


async def test_a_login_that_ends_an_older_session_keeps_its_dms(
    group: InProcessMachine, worker: Follower, chat: int
) -> None:
    first = (await worker.connect(BOB)).session
    await group.runtime.write([Recipient(channel_id=chat, user_id=BOB, joined_at_ms=1, open=True)])
    await busy_owner(group, worker)
    await wait_until(lambda: not worker.gateway.hub.unverified.users)
    bob = MemoryClient(worker.gateway)
    bob.say((2, {"token": f"token{BOB}", "properties": {}}))
    await next_event(bob, "READY")
    assert first.id not in worker.gateway.sessions
    group.gateway_env.clock.seconds += IDLE_TTL_S + 1
    worker.runtime.evict_idle(worker.gateway.is_in_use)
    await group.say("later", chat)
    assert (await next_event(bob, "MESSAGE_CREATE"))["content"] == "later"


async def test_a_session_does_not_move_with_a_dm_that_it_has_lost(
    group: InProcessMachine, worker: Follower, chat: int
) -> None:
    session = (await worker.connect(BOB)).session
    await group.runtime.write([], [Recipient(channel_id=chat, user_id=BOB, joined_at_ms=1)])
    await busy_owner(group, worker)
    await wait_until(lambda: not worker.gateway.hub.unverified.users)
    other = await group.follower(2)
    await other.line.transfers.fetch(session.id, session.token)
    assert not other.gateway.sessions
    assert not worker.gateway.sessions
