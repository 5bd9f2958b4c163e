"""The connection and the first messages are requested before the client's scripts have arrived."""

import asyncio
import json
from collections.abc import Callable

from playwright.async_api import Browser, Page, Route, WebSocket, expect

from tests.support.e2e.browser import SENT_MESSAGES, WebUser, logged_in, store_token_js, visitor
from tests.support.gateway_frames import FrameDecoder
from tests.support.harness import Client, Server, poll_until


async def channel_of(ann: Client) -> tuple[str, str]:
    """Return the first community of a user, and its main channel."""
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    return guild, (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]


async def hold(page: Page, pattern: str) -> tuple[asyncio.Event, asyncio.Event]:
    """Keep the reply to the first request back. Return when it is there, and what lets it go on."""
    read, free = asyncio.Event(), asyncio.Event()

    async def late(route: Route) -> None:
        if read.is_set():
            return await route.continue_()
        reply = await route.fetch()
        read.set()
        await free.wait()
        await route.fulfill(response=reply)

    await page.route(pattern, late)
    return read, free


async def test_changes_during_the_load_are_shown(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """The first page of messages is older than the changes, and the connection has told of them."""
    ann = clients("ann")
    guild, channel = await channel_of(ann)
    path = f"/channels/{channel}/messages"
    written = [(await ann.post(path, {"content": text})).body["id"] for text in "abcd"]
    reader = await logged_in(browser, server, "ann")
    sockets: list[WebSocket] = []
    reader.page.on("websocket", lambda socket: sockets.append(socket))
    read, free = await hold(reader.page, f"**{path}?limit=50")
    await reader.page.goto(f"{server.url}/channels/{guild}/{channel}", wait_until="commit")
    await read.wait()
    await ann.delete(f"{path}/{written[1]}")
    await ann.patch(f"{path}/{written[2]}", {"content": "C"})
    await reader.connected()
    await ann.delete(f"{path}/{written[3]}")
    await ann.post(path, {"content": "e"})
    free.set()
    await expect(reader.page.locator(SENT_MESSAGES)).to_have_text(["a", "C", "e"])
    assert len(sockets) == 1
    assert reader.faults == []


async def test_changes_before_the_connection_are_shown(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """No event tells of them, and the scripts arrive after the page of messages."""
    ann = clients("ann")
    guild, channel = await channel_of(ann)
    path = f"/channels/{channel}/messages"
    written = [
        (await ann.post(path, {"content": text})).body["id"] for text in ("one", "two", "three")
    ]
    reader = await logged_in(browser, server, "ann")
    # The early connection fails. The client makes its own when its scripts are there.
    await reader.page.add_init_script("""
        let path = "/nothing";
        window.WebSocket = class extends WebSocket {
          constructor(url) {
            super(url.replace("/gateway", path));
            path = "/gateway";
          }
        }""")
    _, free = await hold(reader.page, "**/assets/base-*.js")
    async with reader.page.expect_response(lambda reply: path in reply.url) as early:
        await reader.page.goto(f"{server.url}/channels/{guild}/{channel}", wait_until="commit")
    assert "three" in await (await early.value).text()
    await ann.delete(f"{path}/{written[2]}")
    await ann.patch(f"{path}/{written[0]}", {"content": "ONE"})
    free.set()
    await expect(reader.page.locator(SENT_MESSAGES)).to_have_text(["ONE", "two"])


async def test_a_reload_gets_only_the_changed_parts_of_a_community(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    guild, channel = await channel_of(ann)
    reader = await WebUser.open(browser, server, "ann")
    page, sent = reader.page, list[list[bool]]()

    def record(socket: WebSocket) -> None:
        def on_frame(frame: str | bytes) -> None:
            if (payload := json.loads(decoder.decode(frame) or "{}")).get("t") == "READY":
                sent.append([*map(bool, payload["d"]["guild_parts"][0].values())])

        decoder = FrameDecoder()
        socket.on("framereceived", on_frame)

    page.on("websocket", record)
    damage = """const parts = JSON.parse(localStorage["hearth.guildParts"]);
        for (const hash in parts) parts[hash] = parts[hash].slice(0, -1);
        localStorage["hearth.guildParts"] = JSON.stringify(parts)"""
    for name, script in (("renamed", "0"), ("again", damage)):
        await poll_until(lambda: page.evaluate("'hearth.guildParts' in localStorage"))
        await page.evaluate(script)
        await page.goto("about:blank")
        await ann.patch(f"/channels/{channel}", {"name": name})
        await page.goto(f"{server.url}/channels/{guild}/{channel}")
        await expect(page.locator(f"a[href$='/{channel}']").last).to_contain_text(name)
    assert sent == [[False, True, False], [False, True, False], [True, True, True]]
    assert reader.faults == []


async def test_the_typeface_arrives_late_and_keeps_the_scroll_position(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = clients("ann")
    guild, channel = await channel_of(ann)
    for _ in range(4):
        # Inter's "1" is much narrower than the fallback's, so the lines break differently.
        await ann.post(f"/channels/{channel}/messages", {"content": "1111 " * 200 + "Лиса"})
    page = (await logged_in(browser, server, "ann")).page
    requested, release = await hold(page, "**/inter-latin-wght-normal-*")
    await page.goto(f"{server.url}/channels/{guild}/{channel}", wait_until="commit")
    last = page.locator(SENT_MESSAGES).last
    measure = "row => [row.offsetHeight, Math.round(row.getBoundingClientRect().bottom)]"
    await expect(last).to_be_in_viewport(ratio=0.99)
    await asyncio.wait_for(requested.wait(), 30)
    height, bottom = await last.evaluate(measure)
    release.set()
    await expect(last).not_to_have_js_property("offsetHeight", height)
    await page.evaluate("document.fonts.ready.then(() => new Promise(requestAnimationFrame))")
    assert abs((await last.evaluate(measure))[1] - bottom) <= 1
    urls = await page.evaluate("performance.getEntriesByType('resource').map(e => e.name).join()")
    assert urls.index("/messages?") < urls.index("inter-cyrillic-wght-normal")
    assert "inter-greek" not in urls


async def test_an_old_token_leads_to_the_log_in(server: Server, browser: Browser) -> None:
    """The server rejects the early connection and the early request."""
    reader = await visitor(browser)
    async with await reader.page.add_init_script(store_token_js("MQ.x.y")):
        await reader.page.goto(f"{server.url}/channels/1/2")
    await expect(reader.page.get_by_label("Username", exact=True)).to_be_focused()
