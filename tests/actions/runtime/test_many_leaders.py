"""What only a cluster can get wrong: foreign writes, handovers, stale caches and races."""

import asyncio
import hashlib
from collections.abc import Iterable
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.dm_access import open_dm_for
from hearth.actions.users.auth import tickets
from hearth.core.cluster.invalidations import TokenRotation
from hearth.core.commits import Commit, broadcast_part
from hearth.core.errors import SHUTTING_DOWN, ApiError
from hearth.core.fingerprints import fingerprint
from hearth.core.guilds.channels import Channel
from hearth.core.messages.dms.models import DmChannel, Recipient
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.operations import ANONYMOUS, OPERATIONS, Principal
from hearth.core.ports.workers import LeaderChangedError
from hearth.core.users.models import Application, Token
from hearth.core.users.relationships import Relationship
from hearth.runtime import handover
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.scopes import PublicScope
from tests.support.actions.accounts import PASSWORD, register
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.cluster import InProcessRpc
from tests.support.actions.console import run_admin

pytestmark = pytest.mark.parametrize("app", [2], indirect=True, ids=["cluster"])


def stall_writes(app: AppHarness, patch: pytest.MonkeyPatch) -> tuple[asyncio.Event, asyncio.Event]:
    """Make SQL writes set the first event and wait for the second."""
    reached, proceed, commit = asyncio.Event(), asyncio.Event(), app.leader.metadata.commit

    async def stalled(save: Iterable[Struct], delete: Iterable[Struct]) -> None:
        reached.set()
        await proceed.wait()
        await commit(save, delete)

    patch.setattr(app.leader.metadata, "commit", stalled)
    return reached, proceed


async def test_only_the_current_aggregate_of_its_leader_can_change(app: AppHarness) -> None:
    first, other = app.leader, app.coordinator
    outdated, copy = first.aggregates[GUILD], await other.load_aggregate(GUILD, members=[BOB])
    assert copy.snapshot is not None
    assert (BOB in copy.snapshot.members, CAT in copy.snapshot.members) == (True, False)
    await app.move(GUILD, other)
    await app.move(GUILD, first)
    for runtime, aggregate in (other, copy), (first, outdated), (first, first.user_aggregate(ANN)):
        with pytest.raises(NotLeaderError):
            runtime.publish(aggregate)
        with pytest.raises(NotLeaderError):
            await runtime.append(aggregate, LogEntry(EntryKind.DELETE, TEXT, 1))
        async with aggregate.call_state.lock:
            with pytest.raises(NotLeaderError) as caught:
                await runtime.commit(aggregate)
        assert (caught.value.error.status, caught.value.headers) == (503, {"Retry-After": "1"})
        runtime.partitions.rejected_writes = 0


async def test_a_handover_finishes_writes_and_rejects_calls_that_outlast_it(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(handover, "DRAIN_TIMEOUT_S", 0.0)
    monkeypatch.setattr(handover, "LOCK_TIMEOUT_S", 60.0)
    old = app.leader
    reached, proceed = stall_writes(app, monkeypatch)
    writing, queued = (
        asyncio.create_task(app.call("update_guild", ANN, {"name": name}, guild_id=GUILD))
        for name in ("Stored", "Too late")
    )
    await reached.wait()
    old.read_states.set(BOB, TEXT, 7)
    moving = asyncio.create_task(app.move(GUILD, app.coordinator))
    while old.leads(GUILD):  # noqa: ASYNC110
        await asyncio.sleep(0)
    assert not moving.done()
    proceed.set()
    await asyncio.gather(moving, writing)
    with pytest.raises(ApiError, match="503"):
        await queued
    old.partitions.rejected_writes = 0

    assert (await app.snapshot()).required_guild.name == "Stored"
    assert [s.last_message_id for s in (await old.metadata.user_state(BOB)).read_states] == [7]
    await app.call("create_message", BOB, {"content": "hi"}, channel_id=TEXT)
    assert [commit.epoch for commit in app.commits if commit.aggregate_id == GUILD] == [0, 1]


async def test_a_stuck_lock_holder_cannot_block_a_handover(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, reached = app.leader_of(ANN), asyncio.Event()

    async def stuck(*_: object) -> None:
        reached.set()
        await asyncio.Event().wait()

    monkeypatch.setattr(old.users, "refresh", stuck)
    for name in ("DRAIN_TIMEOUT_S", "LOCK_TIMEOUT_S"):
        monkeypatch.setattr(handover, name, 0.0)
    renaming = asyncio.create_task(app.call("update_my_user", ANN, {"global_name": "Anne"}))
    await reached.wait()
    await app.move(ANN, app.coordinator)
    with pytest.raises(ApiError, match="503"):
        await renaming
    old.partitions.rejected_writes = 0
    assert (await app.call("update_my_user", ANN, {"global_name": "Annie"}))[
        "global_name"
    ] == "Annie"


async def test_a_load_that_outlasts_a_handover_is_not_kept(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    old = app.leader
    old.evict([GUILD])

    async def move_away(*_: object) -> None:
        await app.move(GUILD, app.coordinator)
        await app.call("update_guild", ANN, {"name": "Newer"}, guild_id=GUILD)

    monkeypatch.setattr(old.log, "open_aggregate", move_away)
    snapshot = (await old.load_aggregate(GUILD)).snapshot
    assert snapshot is not None
    assert (snapshot.required_guild.name, old.aggregates) == ("Newer", {})


async def test_posts_reactions_and_logins_involve_one_leader(app: AppHarness) -> None:
    assert app.cluster is not None
    guild, wave = app.leader.aggregates[GUILD], Emoji(id=77, guild_id=GUILD, name="wave")
    async with guild.call_state.lock:
        await app.leader.commit(guild, save=[wave])
    dm = int((await app.call("create_dm", ANN, {"recipient_id": BOB}))["id"])
    await register(app, "dan")
    dan = await app.entry.metadata.user_by_name("dan")
    assert dan is not None
    await app.move(dan.id, app.leader)
    app.principals[0] = ANONYMOUS
    app.cluster.peer_requests.clear()
    app.commits.clear()

    for channel_id, emoji in (TEXT, "👍"), (dm, "wave:77"):
        post = await app.call(
            "create_message", ANN, {"content": f"<@{BOB}>"}, channel_id=channel_id
        )
        at: dict[str, Any] = {"channel_id": channel_id, "message_id": int(post["id"])}
        await app.call("ack_message", BOB, **at)
        await app.call("add_my_message_reaction", BOB, emoji_name=emoji, **at)
    assert (await app.call("login", 0, {"login": "dan", "password": PASSWORD}))["token"]
    assert app.cluster.peer_requests == []
    assert not any(map(broadcast_part, app.commits))


@pytest.mark.parametrize("others", [[BOB], [CAT, BOB]])
async def test_the_creators_leader_opens_a_new_dm_without_reading_it(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, others: list[int]
) -> None:
    leader = app.leader_of(ANN)
    with monkeypatch.context() as patch:
        patch.setattr(leader.metadata, "load_snapshot", None)
        patch.setattr(leader.metadata, "aggregate_id_of", None)
        dm = int((await app.call("create_dm", ANN, {"recipients": others}))["id"])
    snapshot, stored = leader.aggregates[dm].snapshot, await leader.metadata.load_snapshot(dm)
    assert snapshot is not None
    assert stored is not None
    assert fingerprint(snapshot) == fingerprint(stored)
    assert [*snapshot.recipients] == [*stored.recipients]


@pytest.mark.parametrize("has_moved", [False, True])
async def test_a_new_dm_keeps_a_change_that_overtakes_its_creation(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, has_moved: bool
) -> None:
    first = app.leader_of(ANN)
    other, save = next(each for each in app.leaders if each is not first), first.save
    channel = Channel(id=first.make_colocated_id(ANN), guild_id=None, type=1, name="")
    recipient = Recipient(channel_id=channel.id, user_id=BOB, joined_at_ms=0)

    async def save_slowly(*args: Any, **kwargs: Any) -> None:
        await save(*args, **kwargs)
        if has_moved:
            await app.move(ANN, other)
        await open_dm_for(first, channel.id, [BOB])
        if has_moved:
            await app.move(ANN, first)

    monkeypatch.setattr(first, "save", save_slowly)
    await first.save_dm(DmChannel(channel, (recipient,)))
    snapshot = (await first.load_aggregate(channel.id)).snapshot
    assert snapshot is not None
    assert snapshot.recipients[BOB].open


async def test_a_join_waits_for_one_batch_of_reads_in_its_leader(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    code = (await app.call("create_channel_invite", ANN, {}, channel_id=TEXT))["code"]
    await app.call("leave_guild", BOB, guild_id=GUILD)
    submit = Mock(wraps=app.leader.metadata._database._submit)
    monkeypatch.setattr(app.leader.metadata._database, "_submit", submit)
    assert (await app.call("accept_invite", BOB, code=code))["new_member"]
    assert submit.call_count == 2  # The follower finds the guild with the first.


async def test_public_operations_spread_over_the_leaders(app: AppHarness) -> None:
    public = [op for op in OPERATIONS.values() if op.scope is PublicScope]
    assert {op.name for op in public if not op.any_leader} <= {
        "download_guild_export",
        "check_voice",
    }
    for number in range(10):
        params = {"address": f"192.0.2.{number}"}
        await dispatch_operation(app.entry, OPERATIONS["get_registration"], ANONYMOUS, params)
    assert all(leader.null_aggregate.call_state.buckets for leader in app.leaders[:2])


async def test_stages_are_listed_while_other_leaders_are_down(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def fail(*_: object) -> None:
        raise ApiError(SHUTTING_DOWN)

    monkeypatch.setattr(InProcessRpc, "call", fail)
    ann = Principal(kind="user", user_id=ANN)
    assert (
        await dispatch_operation(app.leader_of(ANN), OPERATIONS["list_live_stages"], ann, {})
    ).value == []


async def test_caches_follow_what_other_leaders_write(app: AppHarness) -> None:
    first, other = app.leader, app.coordinator

    async def standing() -> tuple[bool, bool, bool]:
        return (
            await first.sanctions.is_suspended(CAT),
            await first.relationships.is_blocked(ANN, CAT),
            await first.sanctions.departure(GUILD, CAT) is not None,
        )

    assert await standing() == (False, False, False)
    await app.move(GUILD, other)
    await app.call("delete_guild_member", ANN, guild_id=GUILD, user_id=CAT)
    await app.move(GUILD, first)
    await run_admin(app, "suspend_user", user="cat")
    await app.call("create_relationship", ANN, {"type": 2}, user_id=CAT)
    assert await standing() == (True, True, True)


@pytest.mark.parametrize("query", ["token_owner", "relationships_between", "get_application"])
async def test_only_a_change_of_its_own_row_repeats_a_cache_read(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch, query: str
) -> None:
    runtime, digest = app.leader, hashlib.sha256(b"token").digest()
    token = Token(hash=digest, user_id=ANN, created_at_ms=0)
    friend = Relationship(user_id=ANN, other_id=BOB, type=1, since_ms=0)
    bot = Application(id=7, bot_id=7, owner_id=ANN, name="bot")
    own = [token, friend, bot]
    others = [replace(token, hash=b"other"), replace(friend, other_id=CAT), replace(bot, id=8)]
    deletions = [own, others, []]

    async def read(*_: object) -> object:
        runtime.receive(Commit(0, 0, 0, (), deletions.pop(0)))
        return (None, None) if query == "relationships_between" else None

    monkeypatch.setattr(runtime.metadata, query, read)
    await runtime.tokens.authenticate("token")
    await runtime.relationships.get_type(ANN, BOB)
    await runtime.applications.find(7)
    assert deletions == [[]]


async def test_a_late_broadcast_undoes_no_block_or_secret_reset(app: AppHarness) -> None:
    runtime, current = app.leader, Application(id=BOB, bot_id=BOB, owner_id=ANN, name="bot")
    await runtime.write([current])
    await app.call("create_relationship", ANN, {"type": 2}, user_id=CAT)
    assert await runtime.applications.find(BOB) == current
    assert await runtime.relationships.is_blocked(ANN, CAT)
    friend = Relationship(user_id=ANN, other_id=CAT, type=1, since_ms=0)
    runtime.receive(Commit(0, 0, 0, [friend, replace(current, secret_hash=b"leaked")]))
    assert await runtime.relationships.is_blocked(ANN, CAT)
    assert await runtime.applications.find(BOB) == current


async def test_a_lagging_leaders_copy_of_a_user_replaces_nothing(app: AppHarness) -> None:
    stale = app.leader.user(BOB)
    await app.call("update_my_user", BOB, {"global_name": "Robert"})
    app.leader.users.loaded[BOB] = stale
    app.leader.publish(app.leader.aggregates[GUILD], [stale])
    await app.coordinator.load_aggregate(GUILD)
    await asyncio.sleep(0)
    assert [runtime.user(BOB).global_name for runtime in (app.entry, app.coordinator)] == [
        "Robert"
    ] * 2


async def test_a_broadcast_revocation_names_the_tokens_successor(app: AppHarness) -> None:
    token = await register(app, "dan")
    dan = await app.entry.tokens.authenticate(token)
    assert dan is not None
    app.principals[dan.user_id] = dan
    app.commits.clear()
    body = {"password": PASSWORD, "new_password": PASSWORD + " again"}
    await app.call("update_my_user", dan.user_id, body)
    (part,) = filter(None, map(broadcast_part, app.commits))
    assert [*map(type, (*part.save, *part.delete))] == [TokenRotation, Token]
    assert all(dan.token in leader.tokens.revoked for leader in app.leaders)
    assert await app.entry.tokens.authenticate(token) is None


async def test_leaders_that_race_spend_a_ticket_once_and_agree_on_a_key(app: AppHarness) -> None:
    spending = (tickets.spend(leader, "state", 60) for leader in app.leaders)
    outcomes = await asyncio.gather(*spending, return_exceptions=True)
    assert sorted(type(outcome) is ApiError for outcome in outcomes) == [False, True, True]

    get_keys = OPERATIONS["get_public_keys"]
    one, other = await asyncio.gather(
        *(dispatch_operation(r, get_keys, ANONYMOUS, {}) for r in app.leaders[:2])
    )
    assert one.value == other.value


async def test_remote_results_have_the_handlers_type(app: AppHarness) -> None:
    ann = Principal(kind="user", user_id=ANN)
    thread = await app.call("create_thread", ANN, {"name": "side", "type": 11}, channel_id=TEXT)
    dm = await app.call("create_dm", ANN, {"recipient_id": BOB})
    for channel_id in TEXT, int(thread["id"]), int(dm["id"]):
        params = {"channel_id": channel_id}
        results = [
            await dispatch_operation(r, OPERATIONS["get_channel"], ann, params) for r in app.leaders
        ]
        assert len({type(result.value) for result in results}) == 1


async def test_an_upload_whose_leader_exits_can_be_retried(app: AppHarness) -> None:
    """The check of an upload to a DM reads the leader's message log."""
    other = next(leader for leader in app.leaders if not leader.leads(GUILD))
    operation, read = OPERATIONS["create_message"], AsyncMock(side_effect=LeaderChangedError)
    with pytest.raises(ApiError) as raised:
        await dispatch_operation(
            other, operation, Principal(kind="user", user_id=ANN), {"channel_id": TEXT}, read=read
        )
    assert raised.value.headers == {"Retry-After": "1"}
