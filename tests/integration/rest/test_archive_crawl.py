"""An anonymous reader browses the public archive of a real server."""

import asyncio
from contextlib import AsyncExitStack, asynccontextmanager
from xml.etree.ElementTree import XML

import aiohttp
import pytest

from hearth.net.rest.archive import routes
from tests.support.cluster.nodes import cluster, wait_balanced, wait_connected
from tests.support.harness import Server
from tests.support.html_page import HtmlPage
from tests.support.integration.s3 import DIRECT, send
from tests.support.samples.images import decode_image, still
from tests.support.variants import variants

ORIGIN = "https://chat.test"
SETTINGS = {
    "HEARTH_ARCHIVE_ENABLED": "true",
    "HEARTH_HTTP_PUBLIC_URL": ORIGIN,
    "HEARTH_HTTP_TRUSTED_PROXIES": "127.0.0.1",
    "HEARTH_SERVER_PRIVACY_URL": "https://club.test/privacy",
}
IMAGE = still(width=2000, height=100)


class Forum:
    """A public forum with one post, and a reader who takes turns at the servers."""

    def __init__(self, servers, http):
        self.servers, self.http = servers, http
        self.ann = servers[0].create_user("ann")
        self.guild, _ = servers[0].guild("Club", "ann")

    async def call(self, method, path, **body):
        response = await self.ann.call(method, path, json=body or None)
        assert response.status < 300, response.body
        return response.body

    async def publish(self):
        forum = await self.call("POST", f"/guilds/{self.guild}/channels", name="help", type=15)
        self.id = forum["id"]
        await self.call("PUT", f"/channels/{self.id}/archive", published=True, invite=True)
        first = {"name": "Why?", "message": {"content": "It **fails**"}}
        self.post = (await self.call("POST", f"/channels/{self.id}/threads", **first))["id"]
        self.reply = (await send(self.ann, self.post, IMAGE, "a.png")).body["id"]
        self.path = f"/archive/{self.id}/{self.post}"

    async def get(self, path, **headers):
        self.servers.reverse()
        url = self.servers[0].url + path.removeprefix(ORIGIN)
        response = await self.http.get(url, headers=headers, allow_redirects=False)
        await response.read()
        return response

    async def read(self, path):
        response = await self.get(path)
        assert (response.status, response.headers["Cache-Control"]) == (200, "private, no-cache")
        assert "default-src 'none'" in response.headers["Content-Security-Policy"]
        return await response.read()

    async def page(self, path):
        return HtmlPage((await self.read(path)).decode())

    async def xml(self, path, name):
        return [each.text for each in XML(await self.read(path)).iterfind(f"*/{{*}}{name}")]

    async def statuses(self, *paths, **headers):
        return {(await self.get(path, **headers)).status for path in paths for _ in range(2)}


@asynccontextmanager
async def open_forum(*servers):
    async with AsyncExitStack() as stack:
        for server in servers:
            server.env |= SETTINGS
            stack.callback(server.start().stop)
        if servers[1:]:
            await asyncio.wait_for(wait_connected(servers), 60)
            await asyncio.wait_for(wait_balanced(servers), 60)
        http = aiohttp.ClientSession(connector=aiohttp.TCPConnector(force_close=True))
        forum = Forum([*servers], await stack.enter_async_context(http))
        stack.push_async_callback(forum.ann.close)
        await forum.publish()
        yield forum
        assert not any("Traceback" in server.log.read_text() for server in servers)


@pytest.fixture(params=variants("workers", "cluster"))
async def forum(request, tmp_path, s3):
    servers = [Server(tmp_path / "data", HEARTH_SERVER_WORKERS="2")]
    if request.param == "cluster":
        servers = await cluster(tmp_path, s3, count=2)
        for node in servers:
            node.env |= DIRECT
    async with open_forum(*servers) as forum:
        yield forum


async def test_a_crawler_finds_everything_until_it_is_withdrawn(forum):
    for number in range(50):
        await forum.call("POST", f"/channels/{forum.post}/messages", content=f"Reply {number}")
    robots = await (await forum.get("/robots.txt")).text()
    # Google Calendar obeys this file (TracksApp/tracks#1252).
    assert "Allow: /api/v10/calendars/\nDisallow: /api/" in robots
    (sitemap,) = await forum.xml(robots.split("Sitemap: ")[1].strip(), "loc")
    index, post = await forum.xml(sitemap, "loc")
    assert (await forum.page("/archive/")).values("main//a") == [index.removeprefix(ORIGIN)]
    assert (await forum.page(index)).values("h2/a") == [forum.path]

    page = await forum.page(f"{post}?utm_source=x")
    assert (page.texts("strong"), page.values("*[@rel='canonical']")) == (["fails"], [post])
    assert "https://club.test/privacy" in page.values("footer/a")
    (invite,), (feed,) = page.values("a[@class='join']"), page.values("*[@rel='alternate']")
    assert await forum.statuses("/api/v10/invites/" + invite.removeprefix("/invite/")) == {200}
    assert await forum.statuses(*page.values("*[@rel='stylesheet']")) == {200}
    assert await forum.xml(feed, "id") == [post]

    await forum.call("PATCH", f"/guilds/{forum.guild}", preferred_locale="de")
    (later,) = page.values("a[@rel='next']")
    second = await forum.page(later)
    assert second.values("*[@rel='canonical']") == [ORIGIN + later.removesuffix("#replies")]
    assert second.values("nav[@id]", "id") == [later.partition("#")[2]]
    assert second.root.get("lang") == "de"
    data = second.structured_data()
    assert (data["url"], data["text"], data["author"]["name"]) == (post, "It fails", "ann")
    assert [comment["text"] for comment in data["comment"]] == ["Reply 49"]

    (preview,), (file,) = page.values("img", "src"), page.values("a[img]")
    assert await forum.read(file) == IMAGE
    assert decode_image(await forum.read(preview)).width == 1024
    assert await forum.statuses(file, Range="bytes=1-2") == {206}
    invalid = f"{post}?after=-1", f"{index}?before={'9' * 19}", f"{index}/1", f"{index}/0"
    assert await forum.statuses(*invalid, "/archive/0", "/archive/٣", "/sitemap-1-0.xml") == {404}
    assert await forum.statuses(f"{post}?after={2**63 - 2}", f"{index}?before=1") == {200}

    cached = {"If-None-Match": "*"}
    for choice, status in ("none", 404), ("all", 304):
        await forum.call("PUT", f"/users/@me/archive-consents/{forum.guild}", choice=choice)
        assert await forum.statuses(post, file, preview, **cached) == {status}
    await forum.call("DELETE", f"/channels/{forum.post}/messages/{forum.reply}")
    assert await forum.statuses(file, preview, **cached) == {404}
    await forum.call("PUT", f"/channels/{forum.id}/permissions/{forum.guild}", type=0, deny="1024")
    assert await forum.statuses(index, post, feed, sitemap, "/sitemap.xml", "/archive") == {404}


async def test_a_flood_is_refused_while_others_read(tmp_path):
    async with open_forum(Server(tmp_path / "data", scale=1)) as forum:
        (file,) = (await forum.page(forum.path)).values("a[img]")
        count = 3 * routes.PAGES_PER_ADDRESS.limit
        flood = await asyncio.gather(*(forum.get(forum.path) for _ in range(count)))
        assert {response.status for response in flood} == {200, 429}
        assert all(int(each.headers["Retry-After"]) > 0 for each in flood if each.status == 429)
        assert await forum.statuses(forum.path, **{"X-Forwarded-For": "192.0.2.1"}) == {200}
        assert await forum.statuses("/robots.txt") == {200}
        for _ in range(51):  # Each message of a page has ten images.
            assert await asyncio.gather(*(forum.read(file) for _ in range(10))) == [IMAGE] * 10


async def test_the_archive_is_off_by_default(server):
    async with aiohttp.ClientSession(server.url) as http:
        for path in ("/archive", "/archive/style.css", "/robots.txt", "/sitemap.xml"):
            async with http.get(path) as response:
                assert response.status == 404
