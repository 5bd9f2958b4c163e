"""Link previews of a real server: nobody waits for them, and a crash loses nothing else."""

import asyncio
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web

from tests.support.harness import Server
from tests.support.samples.images import still


@pytest.fixture
async def site():
    """Yield the HOST:PORT of a web server with the page `/a`, and `/slow`, which never answers."""
    requested, stop = asyncio.Event(), asyncio.Event()

    async def answer(request: web.Request) -> web.Response:
        if request.path == "/cat.png":
            return web.Response(body=still(), content_type="image/png")
        if request.path == "/slow":
            requested.set()
            await stop.wait()
        tags = "<title>Cats</title><meta property=og:image content=cat.png>"
        return web.Response(text=tags, content_type="text/html")

    app = web.Application()
    app.router.add_get("/{path:.*}", answer)
    runner = web.AppRunner(app)
    await runner.setup()
    await web.TCPSite(runner, "127.0.0.1", 0).start()
    yield f"127.0.0.1:{runner.addresses[0][1]}", requested
    stop.set()
    await runner.cleanup()


async def test_previews_arrive_later_and_a_crash_loses_only_them(
    tmp_path: Path, site: tuple[str, asyncio.Event]
):
    host, requested = site
    server = Server(
        tmp_path / "data", HEARTH_PREVIEWS_ENABLED="true", HEARTH_OUTSIDE_ALLOWED_HOSTS=host
    ).start()
    ann = server.create_user("ann")
    _, channel = server.guild("Den", "ann")
    await ann.connect()
    path = f"/channels/{channel}/messages"

    sent = await ann.post(path, {"content": f"http://{host}/a"})
    assert sent.body["embeds"] == []
    update = await ann.event("MESSAGE_UPDATE")
    (embed,) = update["embeds"]
    assert (update["id"], update["edited_timestamp"]) == (sent.body["id"], None)
    assert (embed["type"], embed["title"]) == ("link", "Cats")
    async with aiohttp.request("GET", embed["thumbnail"]["proxy_url"]) as image:
        assert (image.status, image.content_type) == (200, "image/webp")

    slow = await ann.post(path, {"content": f"http://{host}/slow"})
    await requested.wait()
    assert (await ann.post(path, {"content": "Chat goes on."})).status == 200
    await ann.close()
    server.kill()
    server.start()
    found = (await ann.get(path)).body
    assert [item["id"] for item in found][1:] == [slow.body["id"], sent.body["id"]]
    assert [len(item["embeds"]) for item in found] == [0, 0, 1]
    assert server.admin_call("check_storage")["faults"] == []
    await ann.close()
    assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()
