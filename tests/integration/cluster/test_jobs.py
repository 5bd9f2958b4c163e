"""Another node with the role `jobs` searches, reads pages and sends notifications for the
leader.
"""

import asyncio
import os
import signal
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import asynccontextmanager
from functools import partial
from itertools import count

import aiohttp
import pytest
from aiohttp import web

from hearth.server.cluster.jobs import FRESH_S
from tests.integration.conftest import GuildEnv
from tests.integration.support.personal_data import has_indexed
from tests.support.cli import hearth
from tests.support.cluster.nodes import Node, wait_connected, wait_for_leader
from tests.support.cluster.outages import retry_on_lease_loss, start_all, take_down, three_nodes
from tests.support.fakes.push_service import PushService, SubscriptionKeys, serve_app
from tests.support.harness import poll_until, reserve_port, wait_until
from tests.support.samples.images import still
from tests.support.services.s3 import S3Server

pytestmark = [pytest.mark.slow, pytest.mark.timeout(300)]

_numbers = count()


@pytest.fixture(scope="module")
def port() -> int:
    """Return the port of the pages and of the push service."""
    return reserve_port()


@pytest.fixture(scope="module")
def nodes(
    tmp_path_factory: pytest.TempPathFactory, s3: S3Server, port: int
) -> Iterator[list[Node]]:
    with three_nodes(
        tmp_path_factory.mktemp("jobs"),
        s3,
        roles=("jobs", "jobs", "gateway,rest"),
        HEARTH_PREVIEWS_ENABLED="true",
        HEARTH_OUTSIDE_ALLOWED_HOSTS=f"127.0.0.1:{port}",
    ) as created:
        yield created


async def _page(request: web.Request) -> web.Response:
    if request.match_info["name"] == "cat.png":
        return web.Response(body=still(), content_type="image/png")
    tags = "<title>Cats</title><meta property=og:image content=cat.png>"
    return web.Response(text=tags, content_type="text/html")


class Jobs:
    """Two users at the node without `jobs`, who cause one job at a time."""

    def __init__(self, nodes: list[Node], service: PushService) -> None:
        self.nodes, self.service = nodes, service
        self.guild_env = GuildEnv(nodes[2])

    async def helper(self) -> Node:
        await wait_connected(self.nodes)
        return self.nodes[self.nodes[0] is await wait_for_leader(self.nodes)]

    async def done(self, job: str) -> float:
        """Return how many jobs of a kind the helper has done."""
        done = await (await self.helper()).metric(f'hearth_cluster_jobs_total{{job="{job}"}}')
        assert done is not None
        return done

    async def found(self, word: str) -> list[str] | None:
        """Return the texts that bob finds, or None if the index is not ready."""
        got = await self.guild_env.bob.get(
            f"/guilds/{self.guild_env.guild}/messages/search?content={word}"
        )
        if got.status == 202:
            return None
        assert got.body["total_results"] >= len(got.body["messages"])
        return [each["content"] for [each] in got.body["messages"]]

    async def finds(self, word: str, *texts: str) -> None:
        async def is_so() -> bool:
            return await self.found(word) == [*texts]

        await poll_until(is_so)

    async def helper_finds(self, word: str, *texts: str) -> None:
        """Wait until the helper has answered a search with these texts."""

        async def is_so() -> bool:
            before = await self.done("search")
            return await self.found(word) == [*texts] and await self.done("search") > before

        await poll_until(is_so)

    async def preview(self) -> None:
        """Post a new link, and check its preview."""
        link = f"{self.service.url}/pages/{next(_numbers)}"
        sent = await self.guild_env.say(self.guild_env.ann, link)
        place = f"/channels/{self.guild_env.channel}/messages/{sent['id']}"

        async def embeds() -> list[dict]:
            return (await self.guild_env.ann.get(place)).body["embeds"]

        await poll_until(embeds)
        [embed] = await embeds()
        assert (embed["title"], embed["url"]) == ("Cats", link)
        path = embed["thumbnail"]["proxy_url"].split("/", 3)[3]
        async with aiohttp.request("GET", f"{self.nodes[2].url}/{path}") as image:
            assert (image.status, image.content_type) == (200, "image/webp")

    async def push(self, path: str = "push") -> None:
        """Check the test notification of a new device, whose address has this path."""
        cat, browser = await asyncio.to_thread(self.guild_env.member, "cat"), SubscriptionKeys()
        address = self.service.subscribe().replace("/push/", f"/{path}/")
        device = {"provider": "web_push", "keys": browser.keys, "token": address}
        assert (await cat.post("/users/@me/devices", device)).status == 204
        [sent] = (await cat.post("/users/@me/devices/test", {})).body
        assert sent["result"] == "sent"
        channel, _, body = self.service.posted.get_nowait()
        assert address.endswith(channel)
        assert browser.read(body)["notification"]["tag"] == "test"


@pytest.fixture
async def jobs(nodes: list[Node], port: int) -> AsyncIterator[Jobs]:
    await start_all(nodes)
    service = PushService()
    failures = [web.Response(status=503)]

    async def fail_once(request: web.Request) -> web.StreamResponse:
        return failures.pop() if failures else await service.push(request)

    service.app.add_routes(
        [web.get("/pages/{name}", _page), web.post("/fails-once/{channel}", fail_once)]
    )
    async with serve_app(service.app, port) as service.url:
        created = await asyncio.to_thread(Jobs, nodes, service)
        await created.guild_env.say(
            created.guild_env.ann, "Hello"
        )  # A node opens its index with the second row.
        yield created
        for client in created.guild_env.clients:
            await client.close()


@asynccontextmanager
async def helper_with(jobs: Jobs, **env: str) -> AsyncGenerator[None]:
    """Run the helper with other settings during the block."""
    helper = await jobs.helper()
    usual = dict(helper.env)
    async with take_down(helper, "stop"):
        helper.env |= env
    try:
        yield
    finally:
        async with take_down(helper, "stop"):
            helper.env = usual


async def test_another_node_searches_only_what_the_user_may_read(jobs: Jobs) -> None:
    guild_env = jobs.guild_env
    hidden = {"id": str(guild_env.guild), "type": 0, "deny": "1024"}
    body = {"name": "staff", "permission_overwrites": [hidden]}
    staff = (await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", body)).body["id"]
    assert (
        await guild_env.ann.post(f"/channels/{staff}/messages", {"content": "plum"})
    ).status == 200
    # No row of the journal follows this message, so only the leader knows that it stays.
    sent = await guild_env.say(guild_env.ann, "plum cake")
    await jobs.helper_finds("plum", "plum cake")
    await guild_env.ann.call(
        "PATCH",
        f"/channels/{guild_env.channel}/messages/{sent['id']}",
        json={"content": "pear cake"},
    )
    await jobs.helper_finds("pear", "pear cake")
    assert await jobs.found("plum") == []


async def test_another_node_finds_all_that_the_leader_has_indexed(jobs: Jobs) -> None:
    await jobs.guild_env.say(jobs.guild_env.ann, "sloe")
    await jobs.helper_finds("sloe", "sloe")
    for word in ("damson", "medlar", "rowan"):
        await jobs.guild_env.say(jobs.guild_env.ann, word)
        serving = await wait_for_leader(jobs.nodes)
        await wait_until(partial(has_indexed, serving, word))
        await serving.shows("hearth_search_lag", 0)
        assert await jobs.found(word) == [word]


async def test_the_index_of_every_node_is_rebuilt(jobs: Jobs) -> None:
    await jobs.guild_env.say(jobs.guild_env.ann, "quince")
    await jobs.helper_finds("quince", "quince")
    builds = [item.log.read_text().count("search index built") for item in jobs.nodes[:2]]
    await asyncio.to_thread(jobs.nodes[2].admin_call, "rebuild_search")
    for node, before in zip(jobs.nodes, builds, strict=False):
        await wait_until(lambda: node.log.read_text().count("search index built") > before)  # noqa: B023
    await jobs.helper_finds("quince", "quince")


@pytest.mark.parametrize("job", ["preview", "push"])
async def test_another_node_sends_the_request(jobs: Jobs, job: str) -> None:
    async def attempt() -> None:
        before = await jobs.done(job)
        await getattr(jobs, job)()
        await (await jobs.helper()).shows(f'hearth_cluster_jobs_total{{job="{job}"}}', before + 1)

    await retry_on_lease_loss(jobs.nodes, attempt)


async def test_the_leader_does_the_jobs_of_a_node_that_hangs(jobs: Jobs) -> None:
    await jobs.guild_env.say(jobs.guild_env.ann, "cherry")
    await jobs.helper_finds("cherry", "cherry")
    pushed = await jobs.done("push")
    async with take_down(await jobs.helper(), "freeze"):
        stale = asyncio.sleep(FRESH_S + 1)
        await asyncio.gather(jobs.finds("cherry", "cherry"), jobs.preview(), jobs.push(), stale)
    await jobs.helper_finds("cherry", "cherry")
    await jobs.push()  # The old job would have run before this one.
    await (await jobs.helper()).shows('hearth_cluster_jobs_total{job="push"}', pushed + 1)
    assert jobs.service.posted.empty()


async def test_the_leader_tries_again_if_another_node_gets_no_answer(jobs: Jobs) -> None:
    await jobs.push("fails-once")


async def test_the_leader_reads_the_page_if_the_disk_of_another_node_is_full(jobs: Jobs) -> None:
    async with helper_with(jobs, HEARTH_STORAGE_RESERVE_BYTES=str(1 << 45)):
        await jobs.preview()
        assert await jobs.done("preview") == 0


async def test_only_one_search_waits_for_an_index_that_hangs(jobs: Jobs) -> None:
    await jobs.guild_env.say(jobs.guild_env.ann, "lime")
    await jobs.helper_finds("lime", "lime")
    serving, helper = await wait_for_leader(jobs.nodes), await jobs.helper()
    await serving.shows("hearth_search_lag", 0)  # The helper's index can be ahead.
    log = serving.log
    before, member = log.read_text().count("job not done in time"), helper.member()
    helper.hang()  # Its gossip goes on.
    try:
        assert [await jobs.found("lime") for _ in range(5)] == [["lime"]] * 5
        assert log.read_text().count("job not done in time") == before + 1
    finally:
        os.kill(member, signal.SIGKILL)
    await jobs.helper_finds("lime", "lime")


async def test_a_node_with_other_settings_declines(jobs: Jobs) -> None:
    async with helper_with(jobs, HEARTH_PREVIEWS_ENABLED="false", HEARTH_PUSH_CONTENT="never"):
        await jobs.preview()
        await jobs.push()
        assert (await jobs.done("preview"), await jobs.done("push")) == (0, 0)
        name, requested = (await jobs.helper()).data.name, jobs.nodes[2]
        doctor = partial(hearth, "doctor", "cluster", "--data", requested.data, **requested.env)

        async def is_named() -> bool:
            reported = (await asyncio.to_thread(doctor)).stdout
            return (
                f"{name} makes no link previews" in reported
                and f"{name} sends no notif" in reported
            )

        await poll_until(is_named)


async def test_a_former_leader_helps(jobs: Jobs) -> None:
    """Its index has the last row of the journal already."""
    await jobs.guild_env.say(jobs.guild_env.ann, "fig")
    await jobs.helper_finds("fig", "fig")
    first = await wait_for_leader(jobs.nodes)
    async with take_down(first, "stop"):
        await jobs.finds("fig", "fig")
    assert await jobs.helper() is first
    await jobs.helper_finds("fig", "fig")
    await jobs.preview()
    assert await jobs.done("preview") == 1
