"""Measures how much work a second node with the role `jobs` takes from the owner's machine."""

from __future__ import annotations

import asyncio
from itertools import count

from aiohttp import web

from perf.clusters import Deed, running
from perf.harness import cpu_ns, free_port, rounds, say, spread
from perf.rows import Figure, Scale, Values, ratios, row
from tests.doors.conftest import Den
from tests.harness import Client, until_yes
from tests.nodes import Node, linked, owner
from tests.outages import whole
from tests.pictures import noise
from tests.push_service import Browser, PushService, listening

JOBS = "search", "preview", "push"

MESSAGES = 10_000
"""Number of messages that each search finds."""

PEOPLE = 64
"""Number of people who cause jobs at the same time."""

TIMES = {"search": 4, "preview": 1, "push": 6}
"""Jobs of each person in a round. A person can get 60 notifications in a minute."""

PREVIEW_S = 30.0
"""Timeout for the next preview."""


class Jobs:
    """People at the third node. Of the other two, one is the owner, and one can help."""

    def __init__(self, nodes: list[Node], scale: Scale) -> None:
        self.nodes, self.scale = nodes, scale
        self.den = Den(nodes[2])
        self.people = [self.den.member("cat") for _ in range(scale.of(PEOPLE, 4))]
        self.away = {each: self.den.person("dan") for each in self.people}
        """The people with devices. They are no members, so messages cause no notifications."""
        self.service, self._pages = PushService(), count()
        self._previews: set[str] = set()
        """The messages whose preview bob has got."""
        self._listening = asyncio.Lock()
        self._picture = noise(600, 400)
        self.service.app.router.add_get("/pages/{name}", self._page)

    async def _page(self, request: web.Request) -> web.Response:
        if request.match_info["name"] == "cat.png":
            # Other bytes behind the end make it another file for each page.
            return web.Response(body=self._picture + b"%d" % next(self._pages))
        tags = "<title>Cats</title><meta property=og:image content=cat.png>"
        return web.Response(text=tags, content_type="text/html")

    async def fill(self, who: Client) -> None:
        keys, token = Browser().keys, self.service.subscribe()
        device = {"provider": "web_push", "keys": keys, "token": token}
        assert (await self.away[who].post("/users/@me/devices", device)).status == 204
        for number in range(self.scale.of(MESSAGES, 100) // len(self.people)):
            await self.den.say(who, f"Is the meeting on day {number} in the usual place?")

    async def search(self, who: Client) -> None:
        async def is_found() -> bool:
            got = await who.get(f"/guilds/{self.den.guild}/messages/search?content=usual+place")
            return got.status == 200 and len(got.body["messages"]) == 25

        await until_yes(is_found)

    async def preview(self, who: Client) -> None:
        sent = await self.den.say(who, f"{self.service.url}/pages/{next(self._pages)}")
        async with self._listening:
            while sent["id"] not in self._previews:
                update = await self.den.bob.event("MESSAGE_UPDATE", PREVIEW_S)
                assert "thumbnail" in update["embeds"][0]
                self._previews.add(update["id"])

    async def push(self, who: Client) -> None:
        [sent] = (await self.away[who].post("/users/@me/devices/test", {})).body
        assert sent["result"] == "sent", sent

    async def cpu_ms(self, job: str) -> float:
        """Return the CPU time of all processes on the owner's machine for one job."""
        deed: Deed = getattr(self, job)

        async def repeat(who: Client) -> None:
            for _ in range(TIMES[job]):
                await deed(who)

        assert self.nodes[0].process is not None
        await asyncio.gather(*map(deed, self.people[:4]))  # This starts the processes of the job.
        before = cpu_ns(pid := self.nodes[0].process.pid)
        await asyncio.gather(*map(repeat, self.people))
        return (cpu_ns(pid) - before) / 1e6 / len(self.people) / TIMES[job]

    async def measure(self, port: int) -> dict[tuple[str, str], Values]:
        found = {(job, way): Values() for job in JOBS for way in ("alone", "helped")}
        if await owner(self.nodes) is self.nodes[1]:
            self.nodes[:2] = self.nodes[1::-1]
        helper = self.nodes[1]
        async with listening(self.service.app, port) as self.service.url:
            await asyncio.gather(*map(self.fill, self.people))
            try:
                for order in rounds(self.scale.rounds, ["helped", "alone"]):
                    for way in order:
                        if way == "helped":
                            await self._start_helper()
                        elif helper.process is not None:
                            await asyncio.to_thread(helper.stop)
                        await self.den.bob.connect()
                        for job in JOBS:
                            found[job, way].append(await self.cpu_ms(job))
                        await self.den.bob.close()
                        say(f"  {way}: " + ", ".join(f"{found[j, way][-1]:.2f} ms" for j in JOBS))
            finally:
                for each in self.den.clients:
                    await each.close()
        return found

    async def _start_helper(self) -> None:
        await whole(self.nodes)
        await linked(self.nodes)

        async def helps() -> bool:
            await self.search(self.people[0])
            return bool(await self.nodes[1].metric('hearth_cluster_jobs_total{job="search"}'))

        await until_yes(helps)


@row(*(f"jobs.{job}{part}" for job in JOBS for part in ("", ".alone")))
def jobs(scale: Scale) -> list[Figure]:
    port = free_port()
    env = {"HEARTH_PREVIEWS_ENABLED": "true", "HEARTH_OUTSIDE_ALLOWED_HOSTS": f"127.0.0.1:{port}"}
    with running(roles=("jobs", "jobs", "gateway,rest"), **env) as nodes:
        found = asyncio.run(Jobs(nodes, scale).measure(port))
    figures: list[Figure] = []
    for job in JOBS:
        alone, helped = found[job, "alone"], found[job, "helped"]
        figures.append(Figure(f"jobs.{job}.alone", spread(alone, 1), "", None))
        figures.append(Figure(f"jobs.{job}", spread(ratios(helped, alone)), "", None))
    return figures
