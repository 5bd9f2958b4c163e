"""Workers answer reads from their copies, and give the same answers as the owner."""

import asyncio
import shutil
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.core.errors import MISSING_ACCESS, Refused
from hearth.core.operations import OPERATIONS, Principal, Reply
from hearth.core.wire import decode_query
from hearth.store.messages.log import LmdbLog
from hearth.store.messages.reads import LogCopy
from hearth.store.messages.tables import message_key
from hearth.world import demand
from hearth.world.gate import call
from hearth.world.world import World
from tests.doors.followers import Follower, Followers, following, id_of
from tests.doors.inside import ANN, BOB, DEN, TEXT, Inside
from tests.harness import until


@pytest.fixture
async def group(inside: Inside, tmp_path: Path) -> AsyncIterator[Followers]:
    async with following(inside, tmp_path) as made:
        yield made


@pytest.fixture
async def worker(group: Followers) -> Follower:
    made = await group.follower()
    await made.world.home(DEN)
    return made


async def read(world: World, name: str = "list_messages", who: int = BOB, **params: Any) -> Reply:
    """Run a read. Without parameters, it is for the text channel."""
    operation = OPERATIONS[name]
    query = operation.query and decode_query(operation.query, params.pop("query", {}))
    caller = Principal(kind="user", user_id=who)
    return await call(world, operation, caller, params or {"channel_id": TEXT}, None, query)


def ran_in_owner(reply: Reply) -> bool:
    """Return whether a worker got the reply as the owner's JSON."""
    return isinstance(reply.value, msgspec.Raw)


def data(reply: Reply) -> Any:
    """Return a reply as a client sees it."""
    return msgspec.json.decode(msgspec.json.encode(reply.value))


def test_only_reads_run_anywhere() -> None:
    kinds = {(each.method, each.commits) for each in OPERATIONS.values() if each.anywhere}
    assert kinds == {("GET", False)}


async def test_a_worker_shows_messages_as_the_owner_does(
    group: Followers, worker: Follower
) -> None:
    do, first = group.inside.call, await group.say("one")
    at = {"channel_id": TEXT, "message_id": first}
    await do("add_my_message_reaction", BOB, emoji_name="🔥", **at)
    await do("create_pin", ANN, **at)
    reply = {"content": f"<@{BOB}>", "message_reference": {"message_id": str(first)}}
    await do("create_message", ANN, reply, channel_id=TEXT)
    for name, params in (
        ("list_messages", {"channel_id": TEXT}),
        ("list_messages", {"channel_id": TEXT, "query": {"limit": "1"}}),
        ("list_messages", {"channel_id": TEXT, "query": {"around": str(first)}}),
        ("list_messages", {"channel_id": TEXT, "query": {"after": str(first)}}),
        ("get_message", at),
        ("list_pins", {"channel_id": TEXT}),
        ("count_messages", {"channel_id": TEXT, "query": {"after": str(first)}}),
        ("list_message_reactions_by_emoji", {**at, "emoji_name": "🔥"}),
        ("list_guild_channels", {"guild_id": DEN}),
    ):
        here = await read(worker.world, name, **params)
        assert not ran_in_owner(here)
        assert data(here) == data(await read(group.world, name, **params)) != []


async def test_an_archived_thread_keeps_its_newest_message(group: Followers) -> None:
    do, first = group.inside.call, await group.say("one")
    await do("create_thread_from_message", ANN, {"name": "t"}, channel_id=TEXT, message_id=first)
    inner = await group.say("inner", first)
    await do("update_channel", ANN, {"archived": True}, channel_id=first)
    await group.next_owner()
    worker = await group.follower()
    await worker.world.home(DEN)
    page = await read(worker.world)
    assert not ran_in_owner(page)
    assert data(page)[0]["thread"]["last_message_id"] == str(inner)
    assert id_of(data(await read(worker.world, channel_id=first))[0]) == inner


async def test_a_read_waits_for_changes_that_are_on_their_way(
    group: Followers, worker: Follower
) -> None:
    transport = worker.line._wire._transport
    assert transport is not None
    transport.pause_reading()
    await group.inside.call("delete_guild_member", ANN, guild_id=DEN, user_id=BOB)
    reading = asyncio.ensure_future(read(worker.world, "list_guild_roles", guild_id=DEN))
    await until(lambda: reading.done() or bool(worker.line._wire._asked))
    transport.resume_reading()
    with pytest.raises(Refused) as caught:
        await reading
    assert caught.value.error is MISSING_ACCESS
    assert caught.value.limit is not None


async def test_all_workers_share_one_limit(group: Followers, worker: Follower) -> None:
    other = await group.follower(2)
    limits = [(await read(each.world)).limit for each in (worker, other, worker)]
    assert [each.limit - each.remaining for each in limits if each] == [1, 2, 3]


async def test_reads_of_members_bring_a_copy(group: Followers) -> None:
    world = (await group.follower()).world
    for _ in range(2 * demand.READS):
        with pytest.raises(Refused):
            await read(world, who=999)
    for _ in range(demand.READS):
        assert DEN not in world.homes
        assert ran_in_owner(await read(world))
    await until(lambda: DEN in world.homes)
    assert not ran_in_owner(await read(world))


async def test_an_owner_of_another_version_runs_reads_itself(group: Followers) -> None:
    await group.next_owner(migrations=2)
    worker = await group.follower(migrations=1)
    await worker.world.home(DEN)
    assert ran_in_owner(await read(worker.world))


@pytest.mark.parametrize("steps", range(0, 20, 2))
async def test_a_read_outlasts_a_broken_wire(
    group: Followers, worker: Follower, steps: int
) -> None:
    await group.say("one")
    reading = asyncio.ensure_future(read(worker.world))
    for _ in range(steps):
        await asyncio.sleep(0)
    worker.line._wire.cut()
    assert [each["content"] for each in data(await reading)] == ["one"]


async def test_the_owner_learns_of_damage_that_a_worker_finds(
    group: Followers, tmp_path: Path
) -> None:
    damaged = await group.say("one")
    await group.next_owner()
    log, worker = group.world.log, await group.follower()
    assert isinstance(log, LmdbLog)
    with log._tables.env.begin(write=True) as txn:
        txn.put(message_key.pack(TEXT, damaged), b"noise", db=log._tables.messages)
    # One process cannot open a log twice.
    folder = shutil.copytree(tmp_path / "log", tmp_path / "same")
    copy = LogCopy(folder, 1 << 26, worker.line.damaged)
    group.stack.push_async_callback(copy.close)
    assert log.damaged() == []
    assert await copy.page(TEXT, 50, before=damaged + 1) == []
    await until(lambda: log.damaged() == [(TEXT, damaged)])
