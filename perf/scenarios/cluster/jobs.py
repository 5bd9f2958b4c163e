"""Measures how much load a second node with the `jobs` role takes off the leader."""

from __future__ import annotations

import asyncio
from itertools import count

from aiohttp import web

from perf.scenarios.cluster.failover import Workload, run_cluster
from perf.support.harness import cpu_ns, format_spread, free_port, progress, rotate_order
from perf.support.registry import Result, Scale, Values, ratios, scenario
from tests.integration.conftest import GuildEnv
from tests.support.cluster.nodes import Node, wait_connected, wait_for_leader
from tests.support.cluster.outages import start_all
from tests.support.fakes.push_service import PushService, SubscriptionKeys, serve_app
from tests.support.harness import Client, poll_until
from tests.support.samples.images import noise

JOBS = "search", "preview", "push"

MESSAGES = 10_000
"""Number of messages that each search finds."""

USERS = 64
"""Number of users who cause jobs at the same time."""

JOBS_PER_USER = {"search": 4, "preview": 1, "push": 6}
"""Jobs of each user in a round. A user can get 60 notifications in a minute."""

PREVIEW_TIMEOUT_S = 30.0
"""Timeout for the next preview."""


class JobBenchmark:
    """Users at the third node. Of the other two, one is the leader, and one can help."""

    def __init__(self, nodes: list[Node], scale: Scale) -> None:
        self.nodes, self.scale = nodes, scale
        self.guild_env = GuildEnv(nodes[2])
        self.people = [self.guild_env.member("cat") for _ in range(scale.of(USERS, 4))]
        self.away = {user: self.guild_env.create_user("dan") for user in self.people}
        """The users with devices. They are not members, so messages cause no notifications."""
        self.service, self._pages = PushService(), count()
        self._previews: set[str] = set()
        """The messages whose preview bob has got."""
        self._listening = asyncio.Lock()
        self._image = noise(600, 400)
        self.service.app.router.add_get("/pages/{name}", self._page)

    async def _page(self, request: web.Request) -> web.Response:
        if request.match_info["name"] == "cat.png":
            # Trailing bytes give each page a distinct file.
            return web.Response(body=self._image + b"%d" % next(self._pages))
        tags = "<title>Cats</title><meta property=og:image content=cat.png>"
        return web.Response(text=tags, content_type="text/html")

    async def fill(self, who: Client) -> None:
        keys, token = SubscriptionKeys().keys, self.service.subscribe()
        device = {"provider": "web_push", "keys": keys, "token": token}
        assert (await self.away[who].post("/users/@me/devices", device)).status == 204
        for number in range(self.scale.of(MESSAGES, 100) // len(self.people)):
            await self.guild_env.say(who, f"Is the meeting on day {number} in the usual place?")

    async def search(self, who: Client) -> None:
        async def is_found() -> bool:
            got = await who.get(
                f"/guilds/{self.guild_env.guild}/messages/search?content=usual+place"
            )
            return got.status == 200 and len(got.body["messages"]) == 25

        await poll_until(is_found)

    async def preview(self, who: Client) -> None:
        sent = await self.guild_env.say(who, f"{self.service.url}/pages/{next(self._pages)}")
        async with self._listening:
            while sent["id"] not in self._previews:
                update = await self.guild_env.bob.event("MESSAGE_UPDATE", PREVIEW_TIMEOUT_S)
                assert "thumbnail" in update["embeds"][0]
                self._previews.add(update["id"])

    async def push(self, who: Client) -> None:
        [sent] = (await self.away[who].post("/users/@me/devices/test", {})).body
        assert sent["result"] == "sent", sent

    async def cpu_ms(self, job: str) -> float:
        """Return the CPU time of all processes on the leader's machine for one job."""
        action: Workload = getattr(self, job)

        async def repeat(who: Client) -> None:
            for _ in range(JOBS_PER_USER[job]):
                await action(who)

        assert self.nodes[0].process is not None
        await asyncio.gather(*map(action, self.people[:4]))  # This starts the processes of the job.
        before = cpu_ns(pid := self.nodes[0].process.pid)
        await asyncio.gather(*map(repeat, self.people))
        return (cpu_ns(pid) - before) / 1e6 / len(self.people) / JOBS_PER_USER[job]

    async def measure(self, port: int) -> dict[tuple[str, str], Values]:
        found = {(job, way): Values() for job in JOBS for way in ("alone", "helped")}
        if await wait_for_leader(self.nodes) is self.nodes[1]:
            self.nodes[:2] = self.nodes[1::-1]
        helper = self.nodes[1]
        async with serve_app(self.service.app, port) as self.service.url:
            await asyncio.gather(*map(self.fill, self.people))
            try:
                for order in rotate_order(self.scale.rounds, ["helped", "alone"]):
                    for way in order:
                        if way == "helped":
                            await self._start_helper()
                        elif helper.process is not None:
                            await asyncio.to_thread(helper.stop)
                        await self.guild_env.bob.connect()
                        for job in JOBS:
                            found[job, way].append(await self.cpu_ms(job))
                        await self.guild_env.bob.close()
                        progress(
                            f"  {way}: " + ", ".join(f"{found[j, way][-1]:.2f} ms" for j in JOBS)
                        )
            finally:
                for client in self.guild_env.clients:
                    await client.close()
        return found

    async def _start_helper(self) -> None:
        await start_all(self.nodes)
        await wait_connected(self.nodes)

        async def helps() -> bool:
            await self.search(self.people[0])
            return bool(await self.nodes[1].metric('hearth_cluster_jobs_total{job="search"}'))

        await poll_until(helps)


@scenario(*(f"jobs.{job}{part}" for job in JOBS for part in ("", ".alone")))
def jobs(scale: Scale) -> list[Result]:
    port = free_port()
    env = {"HEARTH_PREVIEWS_ENABLED": "true", "HEARTH_OUTSIDE_ALLOWED_HOSTS": f"127.0.0.1:{port}"}
    with run_cluster(roles=("jobs", "jobs", "gateway,rest"), **env) as nodes:
        found = asyncio.run(JobBenchmark(nodes, scale).measure(port))
    results: list[Result] = []
    for job in JOBS:
        alone, helped = found[job, "alone"], found[job, "helped"]
        results.append(Result(f"jobs.{job}.alone", format_spread(alone, 1), "", None))
        results.append(Result(f"jobs.{job}", format_spread(ratios(helped, alone)), "", None))
    return results
