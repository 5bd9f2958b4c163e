"""Measures how fast a community with many threads opens, against one without."""

from __future__ import annotations

import asyncio
import time
from contextlib import ExitStack

import aiohttp
from msgspec import Struct
from playwright.async_api import async_playwright

from hearth.core.guilds.channels import Channel
from hearth.core.ids import first_id
from hearth.core.threads.models import ThreadCount, ThreadMember
from hearth.core.users.models import ReadState
from hearth.store.metadata.store import SqlMetadataStore
from perf.scenarios.client import cold_load
from perf.scenarios.client.scrolling import write_messages
from perf.support import harness, seed
from perf.support import servers as support_servers
from perf.support.harness import BenchmarkError, Server, format_spread, median, progress
from perf.support.registry import Result, Scale, Values, ratios, scenario
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS

MAX_RATIO = 1.1
MEMBERS, CHANNELS, JOINED = 1000, 20, 3
"""The size of both communities, and the members of each thread."""


async def _add_threads(made: seed.SeededGuild, active: int, archived: int) -> None:
    """Store threads, one in five private. Their members have read them."""
    now_ms = int(time.time() * 1000)
    entities: list[Struct] = []
    for i in range(active + archived):
        at_ms = now_ms - 1000 * i
        id, users = (
            first_id(at_ms) + 1,
            [made.users[(i + 331 * n) % MEMBERS] for n in range(JOINED)],
        )
        thread = Channel(
            id=id,
            guild_id=made.guild,
            type=11 if i % 5 else 12,
            name=f"thread {i}",
            name_words=f"thread {i}",
            parent_id=made.channels[i % CHANNELS],
            owner_id=users[0],
            archived=i >= active,
            auto_archive_duration=10080,
            archive_changed_ms=at_ms,
            created_at_ms=at_ms,
        )
        entities += [thread, ThreadCount(thread_id=id)]
        for user_id in users:
            entities += [
                ThreadMember(
                    thread_id=id, user_id=user_id, guild_id=made.guild, joined_at_ms=at_ms
                ),
                ReadState(user_id=user_id, channel_id=id, last_message_id=id),
            ]
    store = await SqlMetadataStore.open(made.data / seed.DATABASE)
    await store.commit(entities, [])
    await store.close()


async def _read_channels(made: seed.SeededGuild) -> None:
    """Give each member a read state in each channel, as active users have."""
    states = [
        ReadState(user_id=user_id, channel_id=channel_id, last_message_id=channel_id)
        for user_id in made.users
        for channel_id in made.channels
    ]
    store = await SqlMetadataStore.open(made.data / seed.DATABASE)
    await store.commit(states, [])
    await store.close()


async def _measure_open(server: Server, made: seed.SeededGuild, token: str) -> float:
    """Return the milliseconds until a client has the guild, and a user also its messages."""
    base, is_bot = f"http://127.0.0.1:{server.port}", token == made.bot_token
    async with aiohttp.ClientSession(base) as http:
        begun = time.perf_counter()
        async with http.ws_connect("/gateway?v=10&encoding=json") as socket:
            await socket.receive()
            extra = {"intents": 1} if is_bot else {}
            await socket.send_json({"op": 2, "d": {"token": token, "properties": {}, **extra}})
            while (await socket.receive_json())["t"] != ("GUILD_CREATE" if is_bot else "READY"):
                pass
            if not is_bot:
                path = f"{seed.API}/channels/{made.channels[0]}/messages"
                async with http.get(path, headers={"Authorization": token}) as reply:
                    if await reply.json() != []:
                        raise BenchmarkError("the first messages were refused")
            return (time.perf_counter() - begun) * 1000


def _seed(scale: Scale) -> dict[str, seed.SeededGuild]:
    """Return the community without threads and the one with them."""
    guilds: dict[str, seed.SeededGuild] = {}
    for name in ("without", "with"):
        progress(f"  seeding the community {name} threads")
        guilds[name] = seed.create_guild(
            harness.BUILD / f"threads-{name}" / "data", MEMBERS, CHANNELS
        )
        asyncio.run(_read_channels(guilds[name]))
    asyncio.run(_add_threads(guilds["with"], scale.of(1000, 50), scale.of(50_000, 500)))
    return guilds


@scenario("threads", "threads.first", "threads.bot")
def threads(scale: Scale) -> list[Result]:
    guilds = _seed(scale)
    times: dict[str, dict[str, Values]] = {
        key: {name: [] for name in guilds} for key in ("threads", "threads.first", "threads.bot")
    }
    for order in harness.rotate_order(scale.rounds, list(guilds)):
        with ExitStack() as stack:
            servers = {
                name: stack.enter_context(support_servers.hearth(guilds[name].data))
                for name in order
            }
            taken: dict[str, Values] = {name: [] for name in guilds}
            for i in range(scale.of(200, 5)):
                for name in order:
                    token = guilds[name].tokens.read_text().split()[i]
                    taken[name].append(
                        asyncio.run(_measure_open(servers[name], guilds[name], token))
                    )
            for name, created in guilds.items():
                bot = [
                    asyncio.run(_measure_open(servers[name], created, created.bot_token))
                    for _ in range(5)
                ]
                times["threads.first"][name].append(taken[name][0])
                times["threads"][name].append(median(taken[name][1:]))
                times["threads.bot"][name].append(median(bot))
    results: list[Result] = []
    for key, both in times.items():
        against = ratios(both["with"], both["without"])
        result = f"{format_spread(against)}; {median(both['with']):.1f} ms"
        goal, met = (
            (f"≤ {MAX_RATIO}", median(against) <= MAX_RATIO) if key == "threads" else ("", None)
        )
        results.append(Result(key, result, goal, met, both))
    return results


@scenario("load.threads")
def load_threads(scale: Scale) -> list[Result]:
    """Open a channel of both communities in a new browser with a slow CPU."""
    guilds = _seed(scale)
    for created in guilds.values():
        asyncio.run(write_messages(created.data, created.channels[0], created.users[0], 200))
    with ExitStack() as stack:
        servers = {
            name: stack.enter_context(support_servers.hearth(guilds[name].data)) for name in guilds
        }
        times = asyncio.run(_measure_browser(scale.rounds, servers, guilds))
    against = ratios(times["with"], times["without"])
    result = f"{format_spread(against)}; {median(times['with']):.0f} ms"
    return [Result("load.threads", result, f"≤ {MAX_RATIO}", median(against) <= MAX_RATIO, times)]


async def _measure_browser(
    rounds: int, servers: dict[str, Server], guilds: dict[str, seed.SeededGuild]
) -> dict[str, Values]:
    """Return the milliseconds until the messages show. The first round only warms up."""
    times: dict[str, Values] = {name: [] for name in guilds}
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        for order in harness.rotate_order(rounds + 1, list(guilds)):
            for name in order:
                created, address = guilds[name], f"http://127.0.0.1:{servers[name].port}"
                path = f"/channels/{created.guild}/{created.channels[0]}"
                took, _ = await cold_load.open_channel(browser, address, path, created.owner_token)
                times[name].append(took)
        await browser.close()
    return {name: item[1:] for name, item in times.items()}
