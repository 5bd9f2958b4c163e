"""Measures the public archive: the cost of a page, and what a crawler flood does to chat."""

import asyncio
import gc
import os
import random
import time
from collections import Counter, deque

import uvloop
from msgspec import Struct, json

from hearth.actions.messages.copy_sync import BACKFILL_CURSOR
from hearth.commands.config import load_config
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.ids import MAX_ID, SnowflakeGenerator
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message
from hearth.core.messages.record import encode_record
from hearth.core.messages.search.index import IndexProgress
from hearth.runtime.maintenance import CONSUMERS
from hearth.server.bootstrap import open_runtime
from hearth.server.http import raise_open_file_limit
from hearth.store.messages.log import LmdbLog
from perf.support import harness, seed, servers
from perf.support.evening.dataset import random_text
from perf.support.evening.wire import Connection, Link
from perf.support.harness import (
    BenchmarkError,
    LoadGenerator,
    Server,
    format_spread,
    median,
    progress,
)
from perf.support.registry import Result, Scale, scenario, seed_guild
from perf.support.year_dataset import BatchWriter

MEMBERS, LONG_POSTS, MESSAGES_PER_PAGE = 400, 100, 50
MESSAGES_PER_S, REQUESTS_PER_S = 200, 500
TEXTS = (
    "{}",
    "{}",
    "**Try** `this`: {}",
    "> Why?\n{} https://example.com/a",
    "{}\n```py\nrun(1)\n```",
)


async def add_forum(guild: seed.SeededGuild, posts: int) -> tuple[int, list[int]]:
    """Store a forum, and return its ID and those of the posts that fill a page."""
    rng, ids, now_ms = random.Random(1), SnowflakeGenerator(1), int(time.time() * 1000)
    forum = ids.generate(now_ms - posts)
    rows: list[Struct] = [
        Channel(id=forum, guild_id=guild.guild, type=ChannelType.GUILD_FORUM, name="help")
    ]
    texts = [rng.choice(TEXTS).format(random_text(rng)) for _ in range(1000)]
    entries, long_posts = list[LogEntry](), list[int]()
    for number in range(posts):
        count = 1 if number % (posts // LONG_POSTS) else MESSAGES_PER_PAGE
        post, *replies = (ids.generate(now_ms - posts + number) for _ in range(count))
        authors = rng.choices(guild.users, k=count)
        rows.append(
            Channel(
                id=post,
                guild_id=guild.guild,
                parent_id=forum,
                type=ChannelType.PUBLIC_THREAD,
                name=f"Question {number}",
                owner_id=authors[0],
                archived=True,
                archive_changed_ms=now_ms,
            )
        )
        for id, author in zip((post, *replies), authors, strict=True):
            text = rng.choice(texts)
            sent = Message(
                id=id, channel_id=post, author_id=author, type=0, content=text, public=True
            )
            entries.append(LogEntry(EntryKind.CREATE, post, id, encode_record(sent)))
        if replies:
            long_posts.append(post)
    writer = BatchWriter()
    log = LmdbLog(guild.data / "messages", writer.committed, sync=False)
    await writer.put(log, entries)
    await log.close()
    async with open_runtime(load_config(None, str(guild.data), "127.0.0.1:0")) as runtime:
        await runtime.metadata.commit(rows, [])
        for name in CONSUMERS:  # They would catch up during the measurement.
            await runtime.metadata.consume(name, runtime.log.last_row(), [], [])
        await runtime.metadata.consume(BACKFILL_CURSOR, MAX_ID, [], [])
        await runtime.search.index_of(0).put(
            [], [], IndexProgress(runtime.log.last_row(), built=True)
        )
    return forum, long_posts


class Crawlers:
    """Requests from many addresses, which ignore Retry-After."""

    def __init__(self, server: Server) -> None:
        self.statuses = Counter[int]()
        self._link, self._idle = Link(server.port, None), deque[Connection]()
        self._rng = random.Random(1)

    async def get(self, path: str) -> bytes:
        connection = self._idle.pop() if self._idle else await Connection.open(self._link)
        address = f"192.0.2.{self._rng.randrange(250)}"
        headers = {"Accept-Encoding": "gzip", "X-Forwarded-For": address}
        status, _, body = await asyncio.wait_for(connection.request("GET", path, headers), 30)
        self.statuses[status] += 1
        self._idle.append(connection)
        return body

    async def flood(self, paths: list[str], seconds: float) -> None:
        """Send requests at a fixed rate, however slowly the server responds."""
        start = time.monotonic()
        async with asyncio.TaskGroup() as tasks:
            for number in range(int(seconds * REQUESTS_PER_S)):
                await asyncio.sleep(start + number / REQUESTS_PER_S - time.monotonic())
                tasks.create_task(self.get(self._rng.choice(paths)))


async def publish(server: Server, token: str, forum: int) -> None:
    body, owner = json.encode({"published": True}), await Connection.open(Link(server.port, None))
    headers = {"Authorization": token, "Content-Type": "application/json"}
    headers["Content-Length"] = str(len(body))
    await owner.request("PUT", f"{seed.API}/channels/{forum}/archive", headers, body)
    owner.close()


async def page_cpu_ms(server: Server, crawlers: Crawlers, paths: list[str]) -> float:
    await crawlers.get(paths[0])
    before = 0
    async with asyncio.timeout(60):
        while server.cpu_ns() - before > 25e6:  # The jobs that run at startup aren't done yet.
            before = server.cpu_ns()
            await asyncio.sleep(1)
    before = server.cpu_ns()
    for path in paths[1:]:
        if (await crawlers.get(path)).count(b"<article") != MESSAGES_PER_PAGE:
            raise BenchmarkError(f"{path} is incomplete: {crawlers.statuses}")
    return (server.cpu_ns() - before) / 1e6 / (len(paths) - 1)


async def measure(
    server: Server, guild: seed.SeededGuild, forum: int, posts: list[int], scale: Scale
) -> list[Result]:
    await publish(server, guild.owner_token, forum)
    crawlers, paths = Crawlers(server), [f"/archive/{forum}/{post}" for post in posts]
    lists = [f"/archive/{forum}?before={post}" for post in posts[::10]]
    others = [*lists, f"/archive/{forum}/feed.xml", f"/sitemap-{forum}-0.xml", "/sitemap.xml"]
    seconds, slowdowns = scale.of(4, 1), list[float]()
    with LoadGenerator(server) as chat:

        def ack_p99_ms() -> float:
            options = {"rate": MESSAGES_PER_S, "seconds": seconds, "conns": 8, "sleeps": 1}
            return chat.run(requests=guild.posts, seed=1, **options)["ack"]["p99"]

        cpu_ms = await page_cpu_ms(server, crawlers, paths[::3])
        ack_p99_ms()  # Warms up.
        for _ in range(scale.rounds):
            calm = ack_p99_ms()
            flood = crawlers.flood(paths + others, seconds)
            flooded, _ = await asyncio.gather(asyncio.to_thread(ack_p99_ms), flood)
            progress(
                f"  ack p99 {calm:.1f} ms, flooded {flooded:.1f} ms, {dict(crawlers.statuses)}"
            )
            slowdowns.append(flooded / calm)
    if crawlers.statuses.keys() != {200, 429}:
        raise BenchmarkError(f"unexpected statuses: {crawlers.statuses}")
    return [
        Result("archive.page", f"{cpu_ms:.1f}", "< 10", cpu_ms < 10),
        Result("archive.flood", format_spread(slowdowns), "≤ 1.5", median(slowdowns) <= 1.5),
    ]


@scenario("archive.page", "archive.flood", rounds=3)
def archive(scale: Scale) -> list[Result]:
    raise_open_file_limit()
    guild = seed_guild(MEMBERS)
    forum, posts = asyncio.run(add_forum(guild, scale.of(100_000, 1000)))
    # The rate limits are the defaults, so the members take turns.
    request = f"POST {seed.API}/channels/{guild.channels[0]}/messages"
    guild.posts.write_text("".join(f"{request} {t}\n" for t in guild.tokens.read_text().split()))
    with servers.hearth(
        guild.data,
        HEARTH_ARCHIVE_ENABLED="true",
        HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1",
        HEARTH_LIMITS_SCALE="1",
    ) as server:
        os.sched_setaffinity(0, {harness.LOAD_CORE})
        gc.freeze()
        return uvloop.run(measure(server, guild, forum, posts, scale))
