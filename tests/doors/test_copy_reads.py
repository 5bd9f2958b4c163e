"""Workers answer reads from their copies, and give the same answers as the owner."""

import asyncio
import shutil
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import msgspec
import pytest

from hearth.core.errors import MISSING_ACCESS, Refused
from hearth.core.fingerprints import STORED
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.guilds import Snapshot
from hearth.core.models.private import Recipient
from hearth.core.models.threads import ThreadCount
from hearth.core.operations import OPERATIONS, Principal, Reply
from hearth.core.wire import decode_query
from hearth.store.messages.log import LmdbLog
from hearth.store.messages.reads import LogCopy
from hearth.store.messages.tables import message_key
from hearth.world import demand
from hearth.world.gate import call
from hearth.world.world import IDLE_S, World
from tests import postgres
from tests.doors.followers import Follower, Followers, following, id_of, told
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
    for _ in range(demand.READS - 1):
        await read(world)
    world.drop_idle(lambda key: False)  # Rare reads do not add up.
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


async def test_a_read_outlasts_a_broken_wire(group: Followers, worker: Follower) -> None:
    """The wire breaks at each question of a read in turn."""
    await group.say("one")
    in_owner = []
    for questions in (1, 2, 3):
        wire, asked = worker.line._wire, worker.line._wire._number
        reading = asyncio.ensure_future(read(worker.world))
        while wire._number < asked + questions:
            assert not reading.done()
            await asyncio.sleep(0)
        wire.cut()
        assert [each["content"] for each in data(await reading)] == ["one"]
        in_owner.append(ran_in_owner(await reading))
        await worker.mend()
        await worker.line.caught_up()
    assert in_owner[1:] == [True, True]


def test_each_part_of_a_snapshot_is_compared_with_a_new_owner() -> None:
    in_memory = {"presences", "voice_states", "voice_channels", "stages", "calls", "joined", "n"}
    in_other_ways = {"guild", "users", "threads", "archived"}
    assert set(Snapshot.__struct_fields__) == {*STORED, *in_memory, *in_other_ways}


async def test_a_copy_does_not_outlast_a_change_that_it_missed(
    group: Followers, worker: Follower
) -> None:
    await worker.cut()
    rule = {"name": "r", "event_type": 1, "trigger_type": 1, "actions": [{"type": 1}]}
    rule["trigger_metadata"] = {"keyword_filter": ["x"]}
    await group.inside.call("create_auto_moderation_rule", ANN, rule, guild_id=DEN)
    await group.next_owner()
    await worker.mend()
    await worker.line.caught_up()
    rules = await read(worker.world, "list_auto_moderation_rules", ANN, guild_id=DEN)
    assert [each["name"] for each in data(rules)] == ["r"]


async def test_a_copy_takes_the_counters_of_threads_from_a_new_owner(
    group: Followers, worker: Follower
) -> None:
    do, first = group.inside.call, await group.say("one")
    await do("create_thread_from_message", ANN, {"name": "t"}, channel_id=TEXT, message_id=first)
    await read(worker.world)
    copy = worker.world.homes[DEN]
    await worker.cut()
    await group.world.save([ThreadCount(thread_id=first, messages=7, sent=7)], home=DEN)
    await group.next_owner()
    await worker.mend()
    await worker.line.caught_up()
    assert worker.world.homes[DEN] is copy
    page = await read(worker.world)
    assert (ran_in_owner(page), data(page)[0]["thread"]["message_count"]) == (False, 7)


async def test_the_owner_reads_for_a_worker_without_its_database(
    group: Followers, worker: Follower
) -> None:
    await group.inside.call("ban_user_from_guild", ANN, {}, guild_id=DEN, user_id=BOB)
    before = await read(worker.world, "list_guild_bans", ANN, guild_id=DEN)
    database = await asyncio.to_thread(postgres.Server)
    group.stack.callback(database.delete)
    worker.world.directory = await postgres.open_directory(database.create())
    group.stack.push_async_callback(worker.world.directory.close)
    await asyncio.to_thread(database.stop, "immediate")
    after = await read(worker.world, "list_guild_bans", ANN, guild_id=DEN)
    assert (ran_in_owner(before), ran_in_owner(after)) == (False, True)
    assert data(after) == data(before) != []


async def test_a_copy_for_reads_stays_for_a_member_who_joins_later(group: Followers) -> None:
    chat = Channel(id=5000, guild_id=None, type=ChannelType.GROUP_DM, name="g", owner_id=ANN)
    ann, bob = (Recipient(channel_id=chat.id, user_id=i, joined_at_ms=1) for i in (ANN, BOB))
    await group.world.save([chat, ann], home=chat.id)
    worker = await group.follower()
    client = await worker.connect(BOB)
    for _ in range(demand.READS):
        await read(worker.world, who=ANN, channel_id=chat.id)
    await until(lambda: chat.id in worker.world.homes)
    home = await group.world.home(chat.id)
    async with home.busy.turn:
        await group.world.commit(home, [bob], (), ())
    await group.say("first", chat.id)
    await told(client, "MESSAGE_CREATE")
    group.inside.clock.seconds += IDLE_S + 1
    worker.world.drop_idle(worker.gateway.uses)
    await group.say("later", chat.id)
    assert (await told(client, "MESSAGE_CREATE"))["content"] == "later"


async def test_removed_pins_leave_the_list(group: Followers, worker: Follower) -> None:
    do, ids = group.inside.call, [await group.say(each) for each in "abc"]
    for id in ids:
        await do("create_pin", ANN, channel_id=TEXT, message_id=id)
    await do("delete_pin", ANN, channel_id=TEXT, message_id=ids[0])
    await do("delete_message", ANN, channel_id=TEXT, message_id=ids[1])
    pins = data(await read(worker.world, "deprecated_list_pins"))
    assert [each["content"] for each in pins] == ["c"]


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
    await group.next_owner()
    await worker.mend()
    await until(lambda: group.world.log.damaged() == [(TEXT, damaged)])
