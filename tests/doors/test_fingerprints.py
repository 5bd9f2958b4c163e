"""Events go on before a worker has compared all its copies with a new owner, and none leaks."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from hearth.core.errors import Refused
from hearth.core.models.members import Member
from hearth.core.models.private import Recipient
from hearth.core.ports.failures import Unavailable
from hearth.net.workers import door, leftovers, moves
from hearth.world.home import UNCONFIRMED
from hearth.world.world import IDLE_S
from tests.doors.followers import Follower, Followers, following, id_of, told
from tests.doors.inside import ANN, BOB, CAT, DEN, Client, Inside, told_status
from tests.doors.test_copy_reads import read
from tests.harness import until

INVALID_SESSION = 9


@pytest.fixture
async def group(inside: Inside, tmp_path: Path) -> AsyncIterator[Followers]:
    async with following(inside, tmp_path) as made:
        yield made


@pytest.fixture
async def worker(group: Followers) -> Follower:
    return await group.follower()


@pytest.fixture
async def chat(group: Followers) -> int:
    """Return a private channel of Ann and Bob. No presence lets an owner load it."""
    return id_of(await group.inside.call("create_dm", ANN, {"recipient_id": str(BOB)}))


async def busy_owner(group: Followers, worker: Follower) -> asyncio.Lock:
    """Go on with an owner that loads nothing in the background until the lock is released."""
    await group.next_owner()
    await group.owner._loading.acquire()
    await worker.mend()
    await worker.line.caught_up()
    return group.owner._loading


async def away(*_: object, **__: object) -> None:
    raise Unavailable("The database does not answer.", 1)


async def rename(group: Followers) -> None:
    await group.inside.call("update_guild", ANN, {"name": "Other"}, guild_id=DEN)


@pytest.mark.parametrize("owners", [1, 2])
async def test_messages_do_not_wait_for_other_homes(
    group: Followers, worker: Follower, chat: int, owners: int
) -> None:
    bob = await worker.connect(BOB)
    for _ in range(owners):
        await busy_owner(group, worker)
    await group.say("one")
    assert (await told(bob, "MESSAGE_CREATE"))["content"] == "one"
    assert chat not in group.world.homes
    assert worker.world.homes[chat].n == UNCONFIRMED
    await group.say("two", chat)
    assert (await told(bob, "MESSAGE_CREATE"))["content"] == "two"
    assert INVALID_SESSION not in bob.ops()


async def test_a_lost_permission_holds_for_the_first_message(
    group: Followers, worker: Follower
) -> None:
    bob = await worker.connect(BOB)
    await worker.cut()
    nothing = {"permissions": "0"}
    await group.inside.call("update_guild_role", ANN, nothing, guild_id=DEN, role_id=DEN)
    await group.next_owner()
    await group.say("secret")
    await worker.confirmed()
    assert "MESSAGE_CREATE" not in bob.names()
    assert INVALID_SESSION in bob.ops()


@pytest.mark.parametrize("lost", ["kick", "deletion"])
async def test_no_read_uses_an_unconfirmed_copy(
    group: Followers, worker: Follower, lost: str
) -> None:
    await worker.world.home(DEN)
    await worker.cut()
    if lost == "kick":
        await group.inside.call("delete_guild_member", ANN, guild_id=DEN, user_id=BOB)
    else:
        await group.inside.call("delete_guild", ANN, guild_id=DEN)
    await busy_owner(group, worker)
    with pytest.raises(Refused):
        await read(worker.world, "list_guild_roles", guild_id=DEN)


async def test_no_login_uses_an_unconfirmed_copy(group: Followers, worker: Follower) -> None:
    await worker.world.home(DEN)
    await worker.cut()
    await rename(group)
    await busy_owner(group, worker)
    bob = Client(worker.gateway)
    bob.say((2, {"token": f"token{BOB}", "properties": {}}))
    assert "Other" in str((await told(bob, "READY"))["guilds"])


@pytest.mark.parametrize("lost", ["nothing", "name", "deletion"])
async def test_quiet_homes_are_compared_in_the_background(
    group: Followers, worker: Follower, lost: str
) -> None:
    copy = await worker.world.home(DEN)
    await worker.cut()
    if lost == "name":
        await rename(group)
    elif lost == "deletion":
        await group.inside.call("delete_guild", ANN, guild_id=DEN)
    await group.next_owner()
    await worker.confirmed()
    assert worker.world.homes.get(DEN) is (copy if lost == "nothing" else None)
    assert group.owner.uses(DEN) or lost != "nothing"


async def test_a_lost_join_and_a_lost_name_arrive(group: Followers, worker: Follower) -> None:
    await group.inside.guild(3000, CAT)
    cat = await worker.connect(CAT)
    await worker.world.home(DEN)
    await worker.cut()
    await group.world.write([Member(guild_id=DEN, user_id=CAT, joined_at_ms=1)])
    await group.inside.call("update_my_user", BOB, {"global_name": "Robert"})
    await group.inside.call("delete_guild_member", ANN, guild_id=DEN, user_id=BOB)
    await group.next_owner()
    await worker.confirmed()
    assert (await told(cat, "GUILD_CREATE"))["id"] == str(DEN)
    assert worker.world.user(BOB).global_name == "Robert"


async def test_a_copy_outlasts_the_owner_forgetting_its_home(
    group: Followers, worker: Follower, chat: int
) -> None:
    bob = await worker.connect(BOB)
    await group.say("one", chat)
    await told(bob, "MESSAGE_CREATE")
    await worker.cut()
    await until(lambda: not group.owner.uses(chat))
    group.inside.clock.seconds += IDLE_S + 1
    group.world.drop_idle(group.owner.uses)
    assert chat not in group.world.homes
    await group.say("two", chat)
    await worker.confirmed()
    assert (await told(bob, "MESSAGE_CREATE"))["content"] == "two"


async def test_people_stay_online_while_the_owner_loads_guilds(
    group: Followers, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leftovers, "ABSENT_S", 0.0)
    await group.inside.guild(3000, CAT)
    await worker.world.home(3000)
    lost, bob = await group.follower(2), await worker.connect(BOB)
    await lost.connect(ANN)
    await until(lambda: told_status(bob, ANN) == ["online"])
    await lost.cut()
    lock = await busy_owner(group, worker)
    await until(lambda: lock._waiters)
    assert told_status(bob, ANN) == []
    lock.release()
    await until(lambda: told_status(bob, ANN) == ["offline"])


async def test_a_presence_of_the_new_owner_is_no_leftover(
    group: Followers, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(leftovers, "ABSENT_S", 0.0)
    worker.line._compare.__self__._leftovers._voice_s = 0.5
    await worker.connect(BOB)
    await group.next_owner()
    await worker.confirmed()
    await worker.line.tasks.wait("leftovers")
    assert BOB in worker.world.homes[DEN].snapshot.presences


@pytest.mark.parametrize("differs", [False, True])
async def test_versions_with_other_fields_compare_whole_snapshots(
    group: Followers, worker: Follower, chat: int, monkeypatch: pytest.MonkeyPatch, differs: bool
) -> None:
    bob = await worker.connect(BOB)
    await busy_owner(group, worker)
    await worker.cut()
    if differs:
        await rename(group)
    monkeypatch.setattr(door, "form", lambda: b"other")
    await busy_owner(group, worker)
    assert worker.world.homes[chat].n == group.world.homes[chat].n
    bob.take()
    assert (INVALID_SESSION in bob.ops()) == differs


async def test_a_copy_from_the_new_owner_needs_no_fingerprint(
    group: Followers, worker: Follower
) -> None:
    compare, early = worker.line._compare, []

    async def load_and_compare() -> None:
        early.append(await worker.world.home(DEN))
        await compare()

    worker.line.follow(load_and_compare)
    await group.next_owner()
    await worker.confirmed()
    assert early == [worker.world.homes.get(DEN)]


@pytest.mark.parametrize("way", ["resume", "stop"])
async def test_a_session_that_moves_early_gets_a_lost_join(
    group: Followers, worker: Follower, way: str
) -> None:
    await group.inside.guild(3000, CAT)
    other, session = await group.follower(2), (await worker.connect(CAT)).session
    await group.world.write([Member(guild_id=DEN, user_id=CAT, joined_at_ms=1)])
    worker.line.calm = asyncio.Event().wait  # Its work in the background never begins.
    await group.next_owner()
    await other.confirmed()
    await worker.mend()
    if way == "resume":
        await other.line.moves.fetch(session.id, session.token)
    else:
        await worker.line.moves.leave(worker.line.inherit)
    assert {*other.gateway.sessions[session.id].guilds} == {3000, DEN}


async def test_a_session_does_not_move_while_its_joins_cannot_be_checked(
    group: Followers, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    await group.inside.guild(3000, CAT)
    other, session = await group.follower(2), (await worker.connect(CAT)).session
    await group.world.write([Member(guild_id=DEN, user_id=CAT, joined_at_ms=1)])
    worker.line.calm = asyncio.Event().wait
    await group.next_owner()
    await other.confirmed()
    await worker.mend()
    with monkeypatch.context() as patch:
        patch.setattr(group.world.directory, "memberships", away)
        await other.line.moves.fetch(session.id, session.token)
    assert not other.gateway.sessions
    await other.line.moves.fetch(session.id, session.token)
    assert {*other.gateway.sessions[session.id].guilds} == {3000, DEN}


async def test_a_session_is_checked_after_a_takeover_in_the_middle_of_its_move(
    group: Followers, worker: Follower
) -> None:
    await group.inside.guild(3000, CAT)
    other, session = await group.follower(2), (await worker.connect(CAT)).session
    take = other.line.take

    async def take_late(turn: moves.Turn) -> bytes:
        other.line.take = take
        await group.world.write([Member(guild_id=DEN, user_id=CAT, joined_at_ms=1)])
        await group.next_owner()
        await other.confirmed()
        await worker.mend()
        return await take(turn)

    other.line.take, worker.line.calm = take_late, asyncio.Event().wait
    await other.line.moves.fetch(session.id, session.token)
    assert {*other.gateway.sessions[session.id].guilds} == {3000, DEN}


async def test_a_failed_check_keeps_no_other_session_from_leaving(
    group: Followers, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    other, ann = await group.follower(2), (await worker.connect(ANN)).session
    await worker.connect(BOB)
    worker.gateway.hub.doubts.users = {BOB}
    monkeypatch.setattr(group.world.directory, "memberships", away)
    monkeypatch.setattr(moves, "LEAVE_S", -1.0)
    await worker.line.moves.leave(worker.line.inherit)
    assert [*other.gateway.sessions] == [ann.id]


async def test_a_worker_gives_up_if_sessions_only_end(
    group: Followers, worker: Follower, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(moves, "BATCH", 1)
    await group.inside.guild(3000, CAT)
    sessions = [(await worker.connect(each)).session for each in (ANN, BOB, CAT)]

    async def refuse_slowly(_: bytes) -> None:
        worker.gateway.drop(sessions.pop())
        group.inside.clock.seconds += moves.LEAVE_S + 1
        await away()

    await worker.line.moves.leave(refuse_slowly)
    assert len(worker.gateway.sessions) == 2


async def test_a_second_login_does_not_hide_a_lost_private_channel(
    group: Followers, worker: Follower
) -> None:
    bob = await worker.connect(BOB)
    await worker.cut()
    await group.inside.call("create_dm", ANN, {"recipient_id": str(BOB)})
    await busy_owner(group, worker)
    second = Client(worker.gateway)
    second.say((2, {"token": f"token{BOB}", "properties": {}}))
    await told(second, "READY")
    await worker.confirmed()
    bob.take()
    assert INVALID_SESSION in bob.ops()
    assert second.session.id in worker.gateway.sessions


async def test_a_login_that_ends_an_older_session_keeps_its_private_channels(
    group: Followers, worker: Follower, chat: int
) -> None:
    first = (await worker.connect(BOB)).session
    await group.world.write([Recipient(channel_id=chat, user_id=BOB, joined_at_ms=1, open=True)])
    await busy_owner(group, worker)
    await until(lambda: not worker.gateway.hub.doubts.users)
    bob = Client(worker.gateway)
    bob.say((2, {"token": f"token{BOB}", "properties": {}}))
    await told(bob, "READY")
    assert first.id not in worker.gateway.sessions
    group.inside.clock.seconds += IDLE_S + 1
    worker.world.drop_idle(worker.gateway.uses)
    await group.say("later", chat)
    assert (await told(bob, "MESSAGE_CREATE"))["content"] == "later"


async def test_a_session_does_not_move_with_a_private_channel_that_it_has_lost(
    group: Followers, worker: Follower, chat: int
) -> None:
    session = (await worker.connect(BOB)).session
    await group.world.write([], [Recipient(channel_id=chat, user_id=BOB, joined_at_ms=1)])
    await busy_owner(group, worker)
    await until(lambda: not worker.gateway.hub.doubts.users)
    other = await group.follower(2)
    await other.line.moves.fetch(session.id, session.token)
    assert not other.gateway.sessions
    assert not worker.gateway.sessions
