"""Batched reads give each caller the same result as a single read."""

import asyncio
import threading

import msgspec
import pytest

from hearth.core.fingerprints import fingerprint
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.messages.dms.models import Recipient, dm_pair_key
from hearth.core.users.models import User
from hearth.core.users.relationships import UserNote
from hearth.runtime.rpc import decode_snapshot, encode_snapshot
from hearth.store.metadata import SqlMetadataStore
from hearth.store.sql.database import MAX_CONSISTENT_BATCH_KEYS, READS_PER_TASK, SqlConnection
from tests.support.harness import wait_until

USERS = range(1, 41)
GUILD, TEXT, CHAT = 1000, 2000, 3000
"""Added to a user's ID: their guild, its channel, and their chat with the next user."""


@pytest.fixture(autouse=True)
async def _people(store: SqlMetadataStore) -> None:
    rows: list[msgspec.Struct] = []
    for i in USERS:
        guild, chat, other = GUILD + i, CHAT + i, i % len(USERS) + 1
        rows += [
            User(id=i, username=f"user{i}"),
            UserNote(user_id=i, other_id=other, note=f"by {i}"),
            Guild(id=guild, name="Den", owner_id=i),
            Role(id=guild, guild_id=guild, name="@everyone", permissions=i),
            Channel(id=TEXT + i, guild_id=guild, type=ChannelType.GUILD_TEXT, name="talk"),
            Channel(
                id=chat, guild_id=None, type=ChannelType.DM, name="", pair=dm_pair_key(i, other)
            ),
        ]
        for item in i, other:
            rows.append(Member(guild_id=guild, user_id=item, joined_at_ms=1))
            rows.append(Recipient(channel_id=chat, user_id=item, joined_at_ms=1, open=True))
    await store.commit(rows, [])


@pytest.mark.parametrize(
    "name",
    [
        "load_snapshot",
        "aggregate_id_of",
        "ready_data",
        "presence_watchers",
        "open_dms",
        "dm_channel_ids",
    ],
)
async def test_each_caller_gets_only_its_own_rows(store: SqlMetadataStore, name: str) -> None:
    read = getattr(store, name)
    keys = [start + i for i in USERS for start in (0, GUILD, TEXT, CHAT)]
    alone = [await read(key) for key in keys]
    assert len({*map(repr, alone)}) > len(USERS)
    assert await asyncio.gather(*map(read, keys)) == alone


async def test_a_damaged_guild_fails_alone(store: SqlMetadataStore) -> None:
    damage = "UPDATE members SET roles = '[\"x\"]' WHERE guild_id = ?"
    await store._database.write(lambda connection: connection.execute(damage, (GUILD + 1,)))
    both = map(store.load_snapshot, (GUILD + 1, GUILD + 2))
    damaged, whole = await asyncio.gather(*both, return_exceptions=True)
    assert isinstance(damaged, msgspec.DecodeError)
    assert [*whole.members] == [2, 3]


@pytest.mark.low_thresholds
async def test_a_fingerprint_depends_on_rows_but_not_on_their_order(
    store: SqlMetadataStore,
) -> None:
    stored = await store.load_snapshot(GUILD + 1)
    copy = decode_snapshot(encode_snapshot(stored, 7))
    first = copy.members.pop(1)
    assert fingerprint(copy) != fingerprint(stored)
    copy.members[1] = first
    assert fingerprint(copy) == fingerprint(stored)


async def test_a_short_read_passes_the_guilds_that_wait_to_be_loaded(
    store: SqlMetadataStore,
) -> None:
    database, free, order = store._database, threading.Event(), list[int]()

    def load(connection: SqlConnection, keys: list[int]) -> dict[int, int]:
        free.wait()
        connection.one("SELECT 1")
        order.append(min(keys))
        return {}

    keys = range(20 * MAX_CONSISTENT_BATCH_KEYS)
    reads = [asyncio.create_task(database.read_batched(load, i, consistent=True)) for i in keys]
    await wait_until(lambda: not database._free_long_reads)
    reads.append(asyncio.create_task(database.read(lambda connection: order.append(-1))))
    try:
        await asyncio.sleep(0)
        await wait_until(lambda: not database._pending_reads)
        if database._engine.readers > database._engine.long_readers:
            await wait_until(lambda: order == [-1])
    finally:
        free.set()
    await asyncio.gather(*reads)
    assert order.index(-1) < len(order) // 2


async def test_short_reads_do_not_starve_a_guild_that_waits(store: SqlMetadataStore) -> None:
    database, free, order = store._database, threading.Event(), list[str]()

    def look(connection: SqlConnection) -> None:
        free.wait()
        connection.one("SELECT 1")
        order.append("short")

    def load(connection: SqlConnection, keys: list[int]) -> dict[int, int]:
        order.append("long")
        return {}

    reads = [database.read_batched(load, 1, consistent=True)]
    reads += [database.read(look) for _ in range(40 * READS_PER_TASK)]
    reading = asyncio.gather(*reads)
    await wait_until(lambda: database._free_threads < 0)
    free.set()
    await reading
    assert order.index("long") < len(order) // 2
