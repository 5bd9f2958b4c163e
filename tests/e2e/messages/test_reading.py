"""Reading messages: the users behind reactions, code, and images that still load."""

import asyncio
from collections.abc import Callable

import aiohttp
from playwright.async_api import Browser, Route, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, wait_for_paint
from tests.support.harness import PASSWORD, Client, Server, poll_until
from tests.support.samples.images import still

Clients = Callable[[str], Client]


async def test_reactions_name_users(server: Server, browser: Browser, clients: Clients) -> None:
    """Pointer and focus show the first names, a click lists all; nothing is requested before."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    path = f"/channels/{channel}/messages"
    reported = (await ann.post(path, {"content": "who comes?"})).body["id"]
    for name in ("cleo", "dan", "eve"):
        server.admin_call("create_user", {"username": name, "password": PASSWORD})
        server.join(int(guild), name)
    for name in ("ann", "bob", "cleo", "dan", "eve"):
        await clients(name).put(f"{path}/{reported}/reactions/👍/@me")
    reader, eye = await WebUser.open(browser, server, "ann", bypass_csp=True), Inspector()
    page, keys = reader.page, reader.page.keyboard
    requested: list[str] = []
    page.on("request", lambda one: "/reactions/" in one.url and requested.append(one.url))
    await reader.go("Den")
    reaction = page.get_by_role("button", name="👍, 5 reactions")
    await expect(reaction).to_be_visible()
    assert requested == []
    await reaction.hover()
    tip = page.get_by_role("button", name="You, bob, cleo, and 2 others reacted with 👍")
    await expect(tip).to_be_visible()
    assert len(requested) == 1
    await eye.look(page, "names of a reaction")
    await tip.click()
    users = page.get_by_role("dialog", name="Reactions").get_by_role("listitem")
    await expect(users).to_have_count(5)
    await expect(users.locator("bdi")).to_have_text(["ann", "bob", "cleo", "dan", "eve"])
    await eye.look(page, "list of reactions")
    await keys.press("Escape")
    # Tab stops once per message; the arrows lead to the reaction.
    await page.mouse.move(0, 0)
    await page.locator("article", has_text="who comes?").focus()
    await expect(reaction).to_have_attribute("tabindex", "-1")
    await keys.press("ArrowRight")
    for _ in range(8):
        if await reaction.evaluate("one => one === document.activeElement"):
            break
        await keys.press("ArrowRight")
    await expect(tip).to_be_visible()
    assert reader.faults + eye.faults == []


async def test_a_stuck_highlighter_is_replaced(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    languages = "ts", "rust", "java", "py", "bash", "sql"  # One from each chunk.
    code = 'if "<img src=x>"'
    content = "".join(f"```{name}\n{code}\n```\n" for name in ("js", *languages))
    await ann.post(f"/channels/{channel}/messages", {"content": content})
    reader = await WebUser.open(browser, server, "bob")
    # Losing the JavaScript block's request looks like a pattern that never finishes.
    await reader.page.evaluate("""() => {
      const post = Worker.prototype.postMessage;
      Worker.prototype.postMessage = function ([text, language]) {
        if (!text || language.grammar !== "javascript") post.call(this, [text, language]);
      };
    }""")
    await reader.go("Den")
    for name in languages:
        block = reader.page.locator(f"pre[data-language={name}] code")
        await expect(block.locator("[data-kind=keyword]")).to_have_text("if", timeout=30_000)
        await expect(block).to_have_text(code)
    stuck = reader.page.locator("pre[data-language=js] code")
    await expect(stuck).to_have_text(code)
    await expect(stuck.locator("span")).to_have_count(0)


async def test_code_and_images(server: Server, browser: Browser, clients: Clients) -> None:
    """Code gets colors and a copy button; an image is blurred first and moves nothing."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    channel = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    await ann.post(
        f"/channels/{channel}/messages",
        {"content": "```py\ndef fire(): # hot\n```\n```\nno language\n```"},
    )
    form = aiohttp.FormData()
    form.add_field("files[0]", still(width=400, height=300), filename="kiln.png")
    await ann.call("POST", f"/channels/{channel}/messages", data=form)
    reader = await WebUser.open(browser, server, "bob", permissions=["clipboard-read"])
    page = reader.page
    loads = asyncio.Event()

    async def late(route: Route) -> None:
        await loads.wait()
        await route.continue_()

    await page.route("**/kiln.png*", late)
    await reader.go("Den")
    await expect(page.locator("pre", has_text="no language")).to_have_count(1)
    code = page.locator("pre").first
    await expect(code.locator("[data-kind=keyword]")).to_have_text("def")
    await expect(code.locator("[data-kind=comment]")).to_have_text("# hot")
    await code.hover()
    await code.get_by_role("button", name="Copy code").click()
    await expect(page.get_by_text("Copied.")).to_be_visible()
    assert await page.evaluate("navigator.clipboard.readText()") == "def fire(): # hot"
    image = page.get_by_role("img", name="kiln.png")
    blurred = "one => getComputedStyle(one).backgroundImage.startsWith('url(\"data:image/png')"
    assert await image.evaluate(blurred)
    await wait_for_paint(page)
    before = await image.bounding_box()
    loads.set()
    await expect(image).to_have_js_property("naturalWidth", 400)
    await expect(image).to_have_css("background-image", "none")
    await wait_for_paint(page)
    assert await image.bounding_box() == before
    assert reader.faults == []


SLOW_UNDO = """
  const later = setTimeout;
  window.setTimeout = (work, ms, ...more) => later(work, ms === 5000 ? 60_000 : ms, ...more);
"""
"""Makes the time to undo a deletion last on slow machines too."""


async def test_a_deletion_can_be_undone(server: Server, browser: Browser, clients: Clients) -> None:
    """Shift and Delete ask nothing. Closing the page does not keep the message."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    path = f"/channels/{(await ann.get(f'/guilds/{guild}')).body['system_channel_id']}/messages"
    for text in ("one", "two", "three"):
        await ann.post(path, {"content": text})
    reader = await WebUser.open(browser, server, "ann", SLOW_UNDO)
    page, keys = reader.page, reader.page.keyboard
    await reader.go("Den")
    await reader.expect_messages(["one", "two", "three"])
    rows = page.locator("[data-timeline] article")
    await keys.press("F6")
    await rows.nth(2).focus()
    await keys.press("ArrowUp")
    await keys.press("Shift+Delete")
    await reader.expect_messages(["one", "three"])
    await rows.nth(1).get_by_role("button", name="Undo").click()
    await reader.expect_messages(["one", "two", "three"])
    await rows.nth(0).click(button="right")
    await page.get_by_role("menuitem", name="Delete").click(modifiers=["Shift"])
    await expect(rows.nth(0).get_by_role("button", name="Undo")).to_be_visible()
    await page.reload()
    await reader.connected()
    await reader.expect_messages(["two", "three"])
    # The new page repeats the deletion, because it can't know that the first request arrived.
    settled = "!Object.keys(localStorage).some((key) => key.startsWith('hearth.unfinished.'))"
    await poll_until(lambda: page.evaluate(settled))
    assert [fault for fault in reader.faults if "404" not in fault] == []
    assert [message["content"] for message in (await ann.get(path)).body] == ["three", "two"]
