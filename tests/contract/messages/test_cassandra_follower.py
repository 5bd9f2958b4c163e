"""A standby node follows the leader's messages in a real Cassandra, and takes over."""

import asyncio
import time
from collections.abc import AsyncIterator, Callable, Sequence
from pathlib import Path

import pytest

from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.store.cassandra import cluster
from hearth.store.cassandra.following import Follower
from hearth.store.cassandra.schema import INSERT_CHANGES, INSERT_ITEM, MESSAGES, encode_changes
from hearth.store.cassandra.settler import requests
from hearth.store.messages.backend import MESSAGES_DIR, follow_messages, open_messages
from hearth.store.messages.log import LmdbLog
from hearth.store.messages.tables import message_key
from tests.contract.messages.test_message_log import contents
from tests.support.harness import wait_until
from tests.support.services import cassandra

pytestmark = pytest.mark.slow

SIZE = 1 << 30


class Nodes:
    """Two data directories that share a keyspace. One has the messages, the other one follows."""

    def __init__(self, folder: Path) -> None:
        self.address = cassandra.reset_keyspace()
        self.first, self.second = folder / "first", folder / "second"
        for item in (self.first, self.second):
            item.mkdir()
        self.logs: list[LmdbLog] = []
        self.followers: list[Follower] = []

    async def own(self, data: Path, lease: int, owns: Callable[[], bool] = lambda: True) -> LmdbLog:
        """Open the messages as the leader."""
        log = await open_messages(
            data,
            self.address,
            new=not self.logs,
            wall=time.time,
            map_size_bytes=SIZE,
            reserve_bytes=0,
            lease=lease,
            owns=owns,
        )
        log.subscribe(told)
        self.logs.append(log)
        return log

    def follow(self, data: Path) -> Follower:
        follower = follow_messages(data, self.address, SIZE)
        self.followers.append(follower)
        return follower


@pytest.fixture
async def nodes(tmp_path: Path) -> AsyncIterator[Nodes]:
    created = Nodes(tmp_path)
    yield created
    for follower in created.followers:
        await asyncio.to_thread(follower.close)
    for log in created.logs:
        await log.close()


def told(outcome: Sequence[tuple[LogEntry, Exception | None]]) -> None:
    """Give each entry's result to its future."""
    for entry, error in outcome:
        assert isinstance(entry.context, asyncio.Future)
        entry.context.set_result(error)  # pyright: ignore[reportUnknownMemberType]


def put(
    log: LmdbLog, id: int, kind: EntryKind = EntryKind.CREATE
) -> "asyncio.Future[Exception | None]":
    """Queue a change of a message in channel 1."""
    future: asyncio.Future[Exception | None] = asyncio.get_running_loop().create_future()
    value = b"%d" % id if kind in (EntryKind.CREATE, EntryKind.UPDATE) else None
    log.put(LogEntry(kind, 1, id, value, None, future))
    return future


def last_row() -> tuple[int, int]:
    """Return the number of the last change in the keyspace, and the time of its write."""
    found = cassandra.shared_connection().all("SELECT n, at FROM {}.changes WHERE part = 0")
    return max(found)


async def test_messages_of_many_channels_share_requests_without_a_warning(nodes: Nodes) -> None:
    log, sizes = await nodes.own(nodes.first, 1), (1, 1, 1, 300, 1, 330, 2_000, 4_300, 60_000)
    wanted = {(1 + id % 250, id): bytes(sizes[id // 40 % len(sizes)]) for id in range(1, 400)}
    done = [asyncio.get_running_loop().create_future() for _ in wanted]
    for (place, value), future in zip(wanted.items(), done, strict=True):
        log.put(LogEntry(EntryKind.CREATE, *place, value, None, future))
    assert not any(await asyncio.gather(*done))
    await log.close()
    pages = cassandra.shared_connection().pages("SELECT channel_id, id, value FROM {}.messages")
    stored = {(channel_id, id): value for page in pages for channel_id, id, value in page}
    assert stored.keys() == wanted.keys()
    assert all(stored[place].endswith(value) for place, value in wanted.items())
    assert "batch" not in (cassandra.FOLDER / "node/system.log").read_text().lower()
    small = [[(INSERT_ITEM, (id, 0, id, b"", b"hello", 1))] for id in range(25)]
    assert [len(item) for item in requests(small)] == [10, 10, 5]


async def test_a_follower_takes_over_under_load(nodes: Nodes) -> None:
    """It begins with an empty disk, and has every message that the leader has acknowledged."""
    first = await nodes.own(nodes.first, 1)
    acknowledged: list[int] = []
    is_over = False

    async def write() -> None:
        id = 0
        while not is_over:
            done = [(id + more, put(first, id + more)) for more in range(1, 21)]
            id += 20
            for item, future in done:
                if await future is None:
                    acknowledged.append(item)

    writing = asyncio.create_task(write())
    await wait_until(lambda: len(acknowledged) > 500)
    follower = await asyncio.to_thread(nodes.follow, nodes.second)
    await wait_until(lambda: follower.fault is None)
    count = len(acknowledged)
    await wait_until(lambda: len(acknowledged) > count + 500)
    is_over = True
    await writing
    await first.close()
    await asyncio.to_thread(follower.close)
    second = await nodes.own(nodes.second, 2)
    assert await second.count_after(1, 0, 1 << 30) == len(acknowledged)
    assert second.last_id(1) == acknowledged[-1]
    assert await put(second, acknowledged[-1] + 1) is None
    await second.close()
    # The first one continues as a follower.
    behind = await asyncio.to_thread(nodes.follow, nodes.first)
    await wait_until(lambda: behind.fault is None)
    await asyncio.to_thread(behind.close)
    assert contents(nodes.first / MESSAGES_DIR) == contents(nodes.second / MESSAGES_DIR)


async def test_a_follower_takes_back_what_its_leader_replaces(nodes: Nodes) -> None:
    """A row can be visible before it is confirmed. The next write then replaces it."""
    owner = await nodes.own(nodes.first, 1)
    assert await put(owner, 1) is None
    n, at = last_row()
    changes = {(MESSAGES, message_key.pack(1, 1)): None, (MESSAGES, message_key.pack(1, 9)): b"no"}
    row = 0, n + 1, at, encode_changes(changes), 1, at
    cassandra.shared_connection().all(INSERT_CHANGES, row)
    follower = await asyncio.to_thread(nodes.follow, nodes.second)
    await wait_until(lambda: follower.row == n + 1)
    for id in (2, 3):
        assert await put(owner, id) is None
    await wait_until(lambda: follower.row == n + 2)
    await asyncio.to_thread(follower.close)
    await owner.close()
    assert contents(nodes.first / MESSAGES_DIR) == contents(nodes.second / MESSAGES_DIR)


async def test_only_the_newest_lease_can_write(nodes: Nodes) -> None:
    is_valid = True
    first = await nodes.own(nodes.first, 1, lambda: is_valid)
    assert await put(first, 1) is None
    is_valid = False
    assert isinstance(await put(first, 2), StorageUnavailableError)
    second = await nodes.own(nodes.second, 2)
    assert second.last_id(1) == 1
    await first.close()
    with pytest.raises(StorageOpenError, match="Another node of this cluster writes"):
        await nodes.own(nodes.first, 1)
    assert await put(second, 3) is None


@pytest.mark.parametrize("runs", [True, False])
async def test_rows_that_cassandra_has_lost_are_stored_again(
    nodes: Nodes, runs: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A loss of power takes the last seconds, while Hearth runs or not."""
    monkeypatch.setattr(cluster, "_LOOK_S", 0.0)
    owner = await nodes.own(nodes.first, 1)
    for id in range(1, 6):
        assert await put(owner, id) is None
    if not runs:
        await owner.close()
    n, at = last_row()
    cassandra.shared_connection().all(
        "DELETE FROM {}.changes USING TIMESTAMP ? WHERE part = 0 AND n > ?", (at, n - 3)
    )
    assert last_row()[0] == n - 3
    if not runs:
        owner = await nodes.own(nodes.first, 2)
    id = 6
    while (
        len(cassandra.shared_connection().all("SELECT n FROM {}.changes WHERE part = 0"))
        < last_row()[0]
    ):
        assert await put(owner, id) is None
        id += 1
    await owner.close()
    copy = await nodes.own(nodes.second, 3)
    assert await copy.count_after(1, 0, 1 << 30) == id - 1


async def test_late_rows_of_a_former_leader_are_ignored(nodes: Nodes) -> None:
    former = await nodes.own(nodes.first, 1)
    assert await put(former, 1) is None
    n, at = last_row()
    await former.close()
    owner = await nodes.own(nodes.second, 2)
    late = encode_changes({(MESSAGES, message_key.pack(1, 9)): b"late"})
    cassandra.shared_connection().all(INSERT_CHANGES, (0, n + 1, at + 1, late, 1, at + 1))
    follower = await asyncio.to_thread(nodes.follow, nodes.first)
    await wait_until(lambda: follower.fault is None)
    assert follower.row == n
    assert await put(owner, 2) is None
    await wait_until(lambda: follower.row == n + 1)
    await asyncio.to_thread(follower.close)
    await owner.close()
    assert contents(nodes.first / MESSAGES_DIR) == contents(nodes.second / MESSAGES_DIR)


async def test_the_search_index_of_a_follower_never_sees_the_last_row(nodes: Nodes) -> None:
    """The leader can still replace this row, and no later row would correct the index."""
    log = await nodes.own(nodes.first, 1)
    follower = nodes.follow(nodes.second)
    await wait_until(lambda: follower.fault is None)
    changes = (
        (1, EntryKind.CREATE),
        (2, EntryKind.CREATE),
        (1, EntryKind.DELETE),
        (2, EntryKind.DELETE),
        (3, EntryKind.CREATE),
    )
    for id, kind in changes:
        page, rows = await log.page(1, 10, after=0), await log.journal(0, 10)
        record = log.get(1, id)
        assert await put(log, id, kind) is None
        await wait_until(lambda: follower.row == last_row()[0])
        seen = follower.confirmed
        assert (await seen.page(1, 10, after=0), await seen.journal(0, 10)) == (page, rows)
        assert await seen.page(1, 1, after=0) == page[-1:]
        assert (seen.get(1, id), await seen.channels()) == (record, [1])
        # An index that is further ahead is of other messages, and must be built again.
        assert [n for n in range(10) if seen.is_unconfirmed(n)] == [seen.end() + 1]


async def test_the_leader_confirms_the_last_row_but_not_one_that_it_replaces(nodes: Nodes) -> None:
    log = await nodes.own(nodes.first, 1)
    assert await put(log, 1) is None
    n, at = last_row()
    unconfirmed = encode_changes({(MESSAGES, message_key.pack(1, 9)): b"no"})
    cassandra.shared_connection().all(INSERT_CHANGES, (0, n + 1, at, unconfirmed, 1, at))
    follower = await asyncio.to_thread(nodes.follow, nodes.second)
    await wait_until(lambda: follower.row == n + 1 and follower.fault is None)
    seen = follower.confirmed
    seen.confirm((n + 1, at + 1))  # The row that will replace it.
    assert await seen.page(1, 10, after=0) == [b"1"]
    assert await put(log, 2) is None
    assert log.confirmed() == last_row()

    def shows_all() -> bool:
        seen.confirm(log.confirmed())
        return seen.end() == log.last_row()

    await wait_until(shows_all)
    assert await seen.page(1, 10, after=0) == [b"2", b"1"]


async def test_a_follower_compacts_its_replica_and_goes_on(nodes: Nodes) -> None:
    first = await nodes.own(nodes.first, 1)
    await put(first, 1)
    follower = await asyncio.to_thread(nodes.follow, nodes.second)
    await wait_until(lambda: follower.fault is None)
    file = nodes.second / MESSAGES_DIR / "data.mdb"
    before = file.stat().st_ino
    await follower.compact(0)
    assert file.stat().st_ino != before
    await put(first, 2)
    await wait_until(lambda: follower.row >= first.confirmed()[0])
    await asyncio.to_thread(follower.close)
    await first.close()
    assert await (await nodes.own(nodes.second, 2)).page(1, 9) == [b"2", b"1"]
