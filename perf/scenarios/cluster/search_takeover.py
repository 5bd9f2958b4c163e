"""Measures what the first search costs a leader that has never led the guild."""

import asyncio
import random
import time

from hearth.core.cluster.partitions import partition_of
from hearth.core.ids import first_id
from hearth.core.messages.log import CONSUMERS, EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from perf.support.harness import cpu_ns, progress
from perf.support.population import create_cluster
from perf.support.registry import Result, Scale, scenario
from tests.support.cluster.nodes import Node, wait_balanced
from tests.support.cluster.outages import kill, start_all
from tests.support.contract.cassandra_log import put_all, resolve
from tests.support.harness import Client
from tests.support.services import cassandra

HISTORY, NEW_MESSAGES = 5_000, 200
MAX_RATIO = 2
TIMEOUT_S, SETTLE_S = 240, 2

_WORDS = [f"w{number:x}" for number in range(20_000)]


async def _store_history(node: Node, guild: int, channel: int, author: int, count: int) -> None:
    """Write old messages while no node runs, as if all consumers had seen them."""
    import psycopg

    chance, partition = random.Random(count), partition_of(guild)
    start, entries = first_id(int(time.time() - 86_400) * 1000), list[LogEntry]()
    for id in range(start, start + count):
        text = " ".join(chance.choices(_WORDS, k=12))
        message = Message(id=id, channel_id=channel, author_id=author, type=0, content=text)
        record = encode_record(message)
        entries.append(LogEntry(EntryKind.IMPORT, channel, id, record, aggregate_id=guild))
    log = await cassandra.open_log(partition)
    log.subscribe(resolve)
    await put_all(log, entries)
    with psycopg.connect(node.env["HEARTH_STORAGE_METADATA"]) as connection:
        for name in CONSUMERS:
            connection.execute(
                "INSERT INTO cursors (consumer, n) VALUES (%s, %s)"
                " ON CONFLICT (consumer) DO UPDATE SET n = excluded.n",
                (f"{name}/{partition}", log.last_row(partition=partition)),
            )
    await log.close()


async def _count(client: Client, guild: int, word: str) -> int:
    path = f"/guilds/{guild}/messages/search?limit=1&content={word}"
    while (response := await client.get(path)).status != 200:  # noqa: ASYNC110
        await asyncio.sleep(0.2)
    return response.body["total_results"]


async def _measure(first: Node, second: Node, sizes: list[int], new: int) -> list[float]:
    """Return the leader's CPU milliseconds for a guild of each size."""
    await start_all([first])
    owner = first.create_user("ann")
    guilds: dict[int, tuple[int, int]] = {}
    while len(guilds) < len(sizes):
        guild, channel = first.guild("Den", "ann")
        guilds[partition_of(guild)] = guild, channel
    first.stop()
    for (guild, channel), size in zip(guilds.values(), sizes, strict=True):
        await _store_history(first, guild, channel, owner.id, size)
    await start_all([first])
    for partition, (guild, channel) in guilds.items():
        await _count(owner, guild, "fresh")
        while f"snapshot saved partition={partition} " not in first.log.read_text():  # noqa: ASYNC110
            await asyncio.sleep(0.2)
        path = f"/channels/{channel}/messages"
        for _ in range(new):
            assert (await owner.post(path, {"content": "fresh"})).status == 200
    await start_all([second])
    kill(first)
    await wait_balanced([second])
    await asyncio.sleep(SETTLE_S)
    owner.server, leader, costs = second, second.member(), list[float]()
    for guild, _ in guilds.values():
        before = cpu_ns(leader)
        assert await _count(owner, guild, "fresh") == new
        costs.append((cpu_ns(leader) - before) / 1e6)
    await owner.close()
    return costs


@scenario("scaleout.search", rounds=1)
def search_takeover(scale: Scale) -> list[Result]:
    history = scale.of(HISTORY, 1_100)
    with create_cluster(2, workers=1) as ((first, second), _):
        # The first search of a process also loads modules and opens connections.
        work = _measure(first, second, [1_100, history, 10 * history], scale.of(NEW_MESSAGES, 20))
        _, small, large = asyncio.run(asyncio.wait_for(work, TIMEOUT_S))
    progress(f"  {small:.0f} ms, and {large:.0f} ms with ten times the history")
    ratio = large / small
    return [Result("scaleout.search", f"{ratio:.1f}", f"≤ {MAX_RATIO}", ratio <= MAX_RATIO)]
