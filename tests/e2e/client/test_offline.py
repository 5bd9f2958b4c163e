"""The web client during a server outage, and after a server update."""

import asyncio
import hashlib
import re
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from playwright.async_api import Browser, BrowserContext, Error, Page, expect

from hearth.actions.users.auth.tokens import session_id_hash
from tests.support.e2e.browser import (
    CHROMIUM,
    HEADLESS_SHELL,
    LOW_CPU_ARGS,
    WebUser,
    logged_in,
    navigate,
    store_token_js,
)
from tests.support.e2e.offline import KEPT, KNOWN, READY
from tests.support.harness import PASSWORD, Client, Server, poll_until
from tests.support.samples.images import data_uri, still

Clients = Callable[[str], Client]


async def _open(browser: Browser, server: Server, name: str, path: str = "") -> WebUser:
    """Return a user whose service worker is ready."""
    reader = await WebUser.open(browser, server, name, path=path, service_workers="allow")
    await reader.page.evaluate(READY)
    return reader


async def _status(page: Page, path: str) -> int:
    """Open a path and return the status of its answer."""
    answer = await page.goto(path)
    assert answer is not None
    return answer.status


CACHED_LANGUAGES = """async () => {
  const name = (await caches.keys()).find((name) => name.startsWith("hearth.shell."));
  const requests = await (await caches.open(name)).keys();
  return requests.flatMap(({url}) => /assets.(de|ja|ru)-/.exec(url)?.[1] ?? []).sort();
}"""

RUSSIAN_WORKER = """async () => {
  const pause = (done) => setTimeout(done, 100);
  while (!navigator.serviceWorker.controller?.scriptURL.endsWith("?ru")) {
    await new Promise(pause);
  }
}"""


async def test_the_client_opens_without_a_server(server: Server, browser: Browser) -> None:
    """Pages of the client come from the worker, and all others from the server alone."""
    reader = await _open(browser, server, "ann")
    page = reader.page
    for path in ("/unsubscribe/none", "/media/none", "/cdn/none", "/api/none"):
        assert await _status(page, server.url + path) == 404
    await page.goto(server.url)
    assert await page.evaluate(CACHED_LANGUAGES) == []
    await page.evaluate("localStorage.setItem('hearth.language', '\"ru\"')")
    await page.reload()
    async with asyncio.timeout(30):
        await page.evaluate(RUSSIAN_WORKER)
    assert await page.evaluate(CACHED_LANGUAGES) == ["ru"] * 3  # Two parts of texts, and emoji
    await asyncio.to_thread(server.stop)
    for path in ("/", "/channels/@me", "/settings/appearance", "/voice-check"):
        assert await _status(page, server.url + path) == 200
        await expect(page.locator("#root > *").first).to_be_attached()
        await expect(page.locator("html")).to_have_attribute("lang", "ru")
    await page.evaluate("localStorage.removeItem('hearth.language')")
    for path in ("/unsubscribe/none", "/media/none", "/api/docs"):
        other = await page.context.new_page()
        with pytest.raises(Error, match="ERR_CONNECTION_REFUSED"):
            await other.goto(server.url + path)
        await other.close()
    await page.goto(server.url)
    await asyncio.to_thread(server.start)
    await reader.connected()


async def test_the_copy_follows_retention_rules(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    general = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    for text in ("fleeting", "lasting"):
        sent = await ann.post(f"/channels/{general}/messages", {"content": text})
    await ann.put(f"/channels/{general}/pins/{sent.body['id']}", {})
    await ann.put(f"/guilds/{guild}/retention", {"message_days": 2, "file_days": None})
    reader = await _open(browser, server, "ann", f"/channels/{guild}/{general}")
    page = reader.page
    for text in ("fleeting", "message_days"):
        await page.evaluate(KNOWN, [text, True])
    await asyncio.to_thread(server.stop)
    await page.goto("about:blank")
    await page.clock.set_system_time(time.time() + 3 * 86_400)
    await page.goto(f"{server.url}/channels/{guild}/{general}")
    await reader.expect_messages(["lasting"])
    await page.evaluate(KNOWN, ["fleeting", False])
    await asyncio.to_thread(server.start)


GONE = """async () => {
  const pause = (done) => setTimeout(done, 100);
  while (await caches.has("hearth.pictures")) await new Promise(pause);
}"""
"""Wait until the browser has deleted the kept images."""


async def _add_images(ann: Client, bob: Client, guild: str, channel: str) -> None:
    assert (await bob.patch("/users/@me", {"avatar": data_uri(still())})).status == 200
    assert (await ann.patch(f"/guilds/{guild}", {"icon": data_uri(still())})).status == 200
    form = aiohttp.FormData()
    form.add_field("files[0]", still(width=400, height=300), filename="kiln.png")
    await bob.call("POST", f"/channels/{channel}/messages", data=form)


async def _shows_images(page: Page) -> None:
    """Check an avatar, an icon, and the image of a message in both sizes."""
    row = page.get_by_role("article").filter(has=page.get_by_role("img", name="kiln.png"))
    rail = page.get_by_role("navigation", name="Communities")
    for image in (
        row.get_by_role("img", name="kiln.png"),
        page.get_by_role("article").locator("img[src^='/cdn/avatars/']").first,
        rail.locator("img[src^='/cdn/icons/']"),
    ):
        await expect(image).not_to_have_js_property("naturalWidth", 0)
    await row.get_by_role("link", name="Open kiln.png").click()
    large = page.get_by_role("dialog").get_by_role("img", name="kiln.png")
    await expect(large).not_to_have_js_property("naturalWidth", 0)
    await page.keyboard.press("Escape")


async def test_the_last_channels_and_their_images_are_readable_without_a_server(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Messages that were deleted meanwhile disappear with the first answer of the server."""
    bob = clients("bob")
    guild = (await bob.get("/users/@me/guilds")).body[0]["id"]
    general = (await bob.get(f"/guilds/{guild}")).body["system_channel_id"]
    created = await clients("ann").post(f"/guilds/{guild}/channels", {"name": "kiln"})
    kiln = created.body["id"]
    sent = [
        (await bob.post(f"/channels/{channel}/messages", {"content": text})).body["id"]
        for channel, text in ((general, "welcome"), (general, "a secret"), (kiln, "cone 6"))
    ]
    reactors = f"/channels/{kiln}/messages/{sent[2]}/reactions/🔥"
    await bob.put(f"{reactors}/@me", {})
    await _add_images(clients("ann"), bob, guild, kiln)
    reader = await _open(browser, server, "ann")
    page = reader.page
    for channel, text in ((kiln, "cone 6"), (general, "a secret")):
        await navigate(page, f"/channels/{guild}/{channel}")
        await expect(page.get_by_text(text, exact=True)).to_be_visible()
        await page.evaluate(KNOWN, [text, True])
        await page.evaluate(KEPT, 3)
    devtools = await page.context.new_cdp_session(page)
    await page.goto("about:blank")
    await devtools.send("Network.clearBrowserCache")
    assert (await bob.delete(f"/channels/{general}/messages/{sent[1]}")).status == 204
    await asyncio.to_thread(server.stop)
    await page.goto(f"{server.url}/channels/{guild}/{general}")
    await reader.expect_messages(["welcome", "a secret"])
    await expect(page.get_by_text("You've been offline since")).to_be_visible()
    await page.get_by_role("link", name="kiln").click()
    await reader.expect_messages(["cone 6"])
    await _shows_images(page)
    # A reaction waits for the server, across a reload.
    reaction = page.get_by_role("article").locator("[aria-pressed]")
    await reaction.click()
    await page.reload()
    await expect(reaction).to_have_attribute("aria-pressed", "true")
    await expect(page.get_by_text("You've been offline since")).to_be_visible()
    await page.get_by_role("link", name=re.compile("^general")).click()
    # The line stays while the channel changes.
    assert await page.get_by_text("You've been offline since").count() == 1
    # A list that needs the server is loaded once the server is back.
    await page.get_by_role("button", name="Inbox").click()
    inbox = page.get_by_role("complementary", name="Inbox")
    await expect(inbox).to_contain_text("This will load when you reconnect.")
    await expect(page.get_by_text("Can't reach the server")).to_have_count(1)  # In the banner.
    await reader.expect_messages(["welcome", "a secret"])
    await asyncio.to_thread(server.start)
    await reader.connected()
    await reader.expect_messages(["welcome"])
    await expect(page.get_by_text("You've been offline since")).to_have_count(0)
    await expect(inbox).to_contain_text("No recent mentions")

    async def has_both_reactions() -> bool:
        return len((await bob.get(reactors)).body) == 2

    await poll_until(has_both_reactions)
    # The copy follows, and goes with the session.
    await page.evaluate(KNOWN, ["a secret", False])
    await page.get_by_role("button", name="Settings").click()
    await reader.log_out()
    await page.evaluate("""async () => {
      const names = async () => (await indexedDB.databases()).map((one) => one.name);
      while ((await names()).includes("hearth-known")) await new Promise(requestAnimationFrame);
    }""")
    await page.evaluate(GONE)
    assert reader.faults == []


ATTACH = """(input, names) => {
  const chosen = new DataTransfer();
  for (const name of names) chosen.items.add(new File([new Uint8Array(90 * 2 ** 20)], name));
  input.files = chosen.files;
  input.dispatchEvent(new Event("change"));
}"""
"""Attach files of 90 MB."""

FILES = """async (names) => {
  const pause = (done) => setTimeout(done, 100);
  const opened = await new Promise((done) => {
    const asked = indexedDB.open("hearth-files");
    asked.onsuccess = () => done(asked.result);
  });
  const kept = () => new Promise((done) => {
    const found = opened.transaction("files").objectStore("files").getAll();
    found.onsuccess = () => done(found.result.map((one) => one.name).sort().join());
  });
  while (await kept() !== names) await new Promise(pause);
}"""
"""Wait until the browser keeps exactly these files."""


async def test_the_oldest_file_leaves_the_browser_if_there_is_no_more_room(
    server: Server, browser: Browser
) -> None:
    """The page still has all of them, so only a reload needs the copies."""
    reader = await _open(browser, server, "ann")
    page = reader.page
    await reader.go("Den")
    await asyncio.to_thread(server.stop)
    field = page.get_by_label("Files to attach")
    await field.evaluate(ATTACH, ["a"])
    await page.evaluate(FILES, "a")
    await field.evaluate(ATTACH, ["b", "c"])
    await page.evaluate(FILES, "b,c")
    await expect(page.get_by_role("list", name="Attached files").locator("li")).to_have_count(3)
    assert reader.faults == []


async def test_an_answer_ends_the_pause_between_two_attempts_to_connect(
    server: Server, browser: Browser
) -> None:
    """The page connects as soon as it learns that the server is back, not up to 15 s later."""
    reader = await logged_in(browser, server, "ann")
    page = reader.page
    await page.clock.install()
    await page.goto(server.url)
    await reader.go("Den")
    await reader.connected()
    await asyncio.to_thread(server.stop)
    line = page.locator("[data-connection]")
    await expect(line).to_have_attribute("data-connection", "waiting")
    # Time stands still, so the next attempt never comes by itself.
    await page.clock.pause_at(await page.evaluate("Date.now() + 1000"))
    await expect(line).to_have_attribute("data-connection", "waiting")
    await asyncio.to_thread(server.start)
    async with page.expect_websocket():
        await reader.say("back again")
    await page.clock.resume()
    await reader.connected()
    await reader.expect_messages(["back again"])


async def test_one_notice_at_a_time_says_that_messages_are_missing(
    server: Server, browser: Browser
) -> None:
    """The banner replaces the timeline's own notice. Later, the messages load without a click."""
    reader = await WebUser.open(browser, server, "ann")
    page = reader.page
    await reader.go("Den")
    await reader.say("one")
    await reader.expect_messages(["one"])
    await page.route("**/messages?*", lambda route: route.abort())
    await page.reload()
    again = page.get_by_role("alert").get_by_role("button", name="Try again")
    await expect(again).to_be_visible()
    await asyncio.to_thread(server.stop)
    await expect(page.get_by_text("You've been offline since")).to_be_visible()
    await expect(again).to_have_count(0)
    await page.unroute("**/messages?*")
    await asyncio.to_thread(server.start)
    await reader.connected()
    await reader.expect_messages(["one"])


async def test_users_learn_what_they_lost_while_away(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """Ann is removed from a community and a group while no page is open."""
    ann, bob = clients("ann"), clients("bob")
    me = (await ann.get("/users/@me")).body["id"]
    server.admin_call("create_user", {"username": "cat", "password": PASSWORD})
    guild, channel = server.guild("Kiln", "bob")
    for name in ("ann", "cat"):
        server.join(guild, name)
    users = {"recipients": [me, (await clients("cat").get("/users/@me")).body["id"]]}
    group = (await bob.post("/users/@me/channels", users)).body["id"]
    assert (await bob.patch(f"/channels/{group}", {"name": "Glaze"})).status == 200
    reader = await _open(browser, server, "ann", f"/channels/{guild}/{channel}")
    page = reader.page
    await page.evaluate(KNOWN, ["Glaze", True])
    await page.goto("about:blank")
    assert (await bob.delete(f"/guilds/{guild}/members/{me}")).status == 204
    assert (await bob.delete(f"/channels/{group}/recipients/{me}")).status == 204
    await page.goto(server.url)
    await expect(page.get_by_text("you lost access to: Kiln, Glaze")).to_be_visible()
    # The copy follows, so the next start is silent.
    await page.evaluate(KNOWN, ["Glaze", False])
    assert reader.faults == []


async def test_texts_leave_a_browser_whose_session_somebody_ended(
    server: Server, browser: Browser, clients: Clients
) -> None:
    """They stay if the server has merely lost the session, until the user logs in again."""
    reader, ann = await WebUser.open(browser, server, "ann"), clients("ann")
    page = reader.page
    await reader.go("Den")
    place = page.url
    box = page.locator("[data-composer]")

    async def log_in_after(path: str, **more: Any) -> None:
        async with page.expect_response("**/auth/sessions/ended"):
            assert (await ann.call("POST", path, **more)).status == 204
        await reader.log_in("ann")
        await reader.connected()
        await page.goto(place)

    await box.fill("half a thought")
    # The server remembers nothing of a session that ends itself.
    token = await page.evaluate("JSON.parse(localStorage['hearth.token'])")
    await log_in_after("/auth/logout", headers={"Authorization": token}, json={})
    await expect(box).to_have_value("half a thought")

    own = session_id_hash(hashlib.sha256(ann.token.encode()).digest())
    sessions = (await ann.get("/auth/sessions")).body["user_sessions"]
    others = [session["id_hash"] for session in sessions if session["id_hash"] != own]
    end = {"session_id_hashes": others, "password": PASSWORD}
    await log_in_after("/auth/sessions/logout", json=end)
    await expect(box).to_be_visible()
    await expect(box).to_have_value("")


async def test_unsent_messages_survive_a_restart_of_the_browser(
    server: Server, browser: Browser, clients: Clients, tmp_path: Path
) -> None:
    """A message with a file and a later one arrive once and in order. The draft returns too."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    general = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    place = f"{server.url}/channels/{guild}/{general}"

    async def launch() -> BrowserContext:
        return await browser.browser_type.launch_persistent_context(
            tmp_path / "profile",
            executable_path=HEADLESS_SHELL if HEADLESS_SHELL.exists() else CHROMIUM,
            args=LOW_CPU_ARGS,
            reduced_motion="reduce",
        )

    first = await launch()
    reader = WebUser(await first.new_page())
    await reader.page.add_init_script(store_token_js(ann.token))
    await reader.page.goto(place)
    await reader.connected()
    await asyncio.to_thread(server.stop)
    await expect(reader.page.get_by_text("You've been offline since")).to_be_visible()
    notes: Any = {"name": "notes.txt", "mimeType": "text/plain", "buffer": b"cone 6"}
    await reader.page.get_by_label("Files to attach").set_input_files(files=[notes])
    await reader.say("with a file")
    await reader.say("after it")
    await expect(reader.page.locator("[data-pending]")).to_have_count(2)
    await reader.page.locator("[data-composer]").fill("half a thou")
    await reader.page.close()
    await first.close()
    await asyncio.to_thread(server.start)
    second = await launch()
    reader = WebUser(await second.new_page())
    await reader.page.goto(server.url)
    await reader.expect_messages(["with a file", "after it"])
    await expect(reader.page.locator("[data-composer]")).to_have_value("half a thou")
    await expect(reader.page.get_by_role("link", name="Download notes.txt")).to_be_visible()
    posted = (await ann.get(f"/channels/{general}/messages")).body
    assert [message["content"] for message in posted] == ["after it", "with a file"]
    await second.close()
