"""Markup outside messages, masked links, compact mode, and pages that stay open for days."""

import re
import time
from collections.abc import Callable
from datetime import UTC, datetime, timedelta

from playwright.async_api import Browser, expect

from tests.demo.content import TECHNICAL
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import SENT_MESSAGES, WebUser
from tests.support.harness import Client, Server

Clients = Callable[[str], Client]


async def find_general(client: Client) -> tuple[str, str]:
    """Return the IDs of the guild and its first channel."""
    guild = (await client.get("/users/@me/guilds")).body[0]["id"]
    return guild, (await client.get(f"/guilds/{guild}")).body["system_channel_id"]


async def post(client: Client, channel: str, content: str, **fields: object) -> str:
    reply = await client.post(f"/channels/{channel}/messages", {"content": content, **fields})
    return reply.body["id"]


async def test_a_topic_is_rendered_and_its_masked_link_asks_first(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann, inspector = clients("ann"), Inspector()
    _, channel = await find_general(ann)
    target = f"http://hearth.test:{server.port}/healthz"
    await ann.patch(f"/channels/{channel}", {"topic": f"**Read** [this]({target}) in <#{channel}>"})
    await post(ann, channel, f"[{server.url}/login]({target})")
    bob = await WebUser.open(browser, server, "bob")
    page = bob.page
    await bob.go("Den")
    await expect(page.locator(SENT_MESSAGES).get_by_role("link")).to_have_text(target)
    await expect(page.locator("[data-topic]")).to_have_text("Read this in #general")

    await page.locator("[data-topic] strong").click()
    topic = page.get_by_role("dialog", name="general")
    link = topic.get_by_role("link", name="this")
    await link.click(button="middle")
    question = page.get_by_role("dialog", name="Leaving Hearth")
    await expect(question).to_contain_text(target)
    await inspector.look(page, "link confirmation")
    assert page.context.pages == [page]
    await question.get_by_role("switch").check()
    for control in (question.get_by_role("button", name="Visit site"), link):
        async with page.context.expect_page() as opened:
            await control.click()
        await expect(await opened.value).to_have_url(target)
        await (await opened.value).close()
    await topic.get_by_role("link", name="#general").click()
    await expect(page.get_by_role("dialog")).to_have_count(0)
    assert inspector.faults + bob.faults == []


async def test_every_form_renders_every_kind_of_markup(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann, inspector = clients("ann"), Inspector()
    guild, channel = await find_general(ann)
    user = (await ann.get("/users/@me")).body["id"]
    role = (await ann.post(f"/guilds/{guild}/roles", {"name": "Potters", "color": 0x00FF00})).body
    markup = (
        f"**b** __u__ ~~s~~ `c` ||secret|| <@{user}> <@&{role['id']}> <#{channel}> :tada: "
        f"<t:1:R> <t:9999999999999> </roll:1> <id:guide> [label]({server.url})"
    )
    await ann.patch(f"/channels/{channel}", {"topic": markup})
    hook = (await ann.post(f"/channels/{channel}/webhooks", {"name": "Monitor"})).body
    embed = {"title": markup, "description": markup, "fields": [{"name": markup, "value": markup}]}
    await ann.post(f"/webhooks/{hook['id']}/{hook['token']}", {"embeds": [embed]})
    original = await post(ann, channel, f"{markup}\n3. yes\n7. no")
    await post(ann, channel, "@here مرحبا", message_reference={"message_id": original})
    await post(ann, channel, "short")
    compact = """localStorage.setItem("hearth.density", '"compact"')"""
    bob = await WebUser.open(browser, server, "bob", compact)
    page = bob.page
    await bob.go("Den")

    # The topic twice, four texts of the embed, the message, and its preview above the reply.
    main = page.locator("main")
    await expect(main.locator("[data-colour='#00ff00']")).to_have_text(["@Potters"] * 8)
    raw = re.compile(r"\*\*|__|~~|`|\|\||<|\]\(|:tada:|\d{13}|secret")
    await expect(main).not_to_contain_text(raw, use_inner_text=True)
    await expect(page.locator(f"{SENT_MESSAGES} li[value='7']")).to_have_text("no")
    await expect(page.locator(SENT_MESSAGES, has_text="@here")).to_have_css("direction", "rtl")
    row = page.locator("[data-timeline] article").last
    await expect(row.get_by_role("button", name="ann")).to_be_visible()
    assert await row.evaluate("row => row.offsetHeight") < 26
    await inspector.look(page, "compact mode")

    await page.set_viewport_size({"width": 390, "height": 800})
    await main.get_by_role("heading", level=1).get_by_role("button").click()
    await expect(page.get_by_role("dialog")).to_contain_text("@ann @Potters #general 🎉")
    await inspector.look(page, "topic")
    assert inspector.faults + bob.faults == []


async def test_badges_and_times_stay_right_on_an_open_page(
    server: Server, browser: Browser, clients: Clients
) -> None:
    ann = clients("ann")
    guild, other = await find_general(ann)
    user = (await clients("bob").get("/users/@me")).body["id"]
    # A channel without a category comes first, so the page opens it.
    channel = (await ann.post(f"/guilds/{guild}/channels", {"name": "first"})).body["id"]
    before_connecting = await post(ann, other, f"<@{user}>")
    await post(ann, channel, f"<t:{int(time.time()) + 7500}:R>")
    # It is about noon in this time zone, so the test never runs over midnight.
    zone = f"Etc/GMT{datetime.now(UTC).hour - 12:+}"
    bob = await WebUser.open(browser, server, "bob", timezone_id=zone)
    page = bob.page
    await bob.go("Den")
    live = await post(ann, other, f"<@{user}>")
    await expect(page).to_have_title(re.compile(r"^\(2\)"))
    await ann.delete(f"/channels/{other}/messages/{live}")
    await expect(page).to_have_title(re.compile(r"^\(1\)"))
    await ann.delete(f"/channels/{other}/messages/{before_connecting}")
    await expect(page).to_have_title(re.compile(r"^[^(]"))

    until = (datetime.now(UTC) + timedelta(hours=1)).isoformat()
    await ann.patch(f"/guilds/{guild}/members/{user}", {"communication_disabled_until": until})
    await expect(page.locator("[data-composer]")).to_be_hidden()
    row = page.locator("[data-timeline] article").last
    await expect(row).to_contain_text(re.compile("Today.*in 2 hours"))
    # As after sleep, the time jumps and no timer fires early. A response would correct it.
    await page.route("**/api/**", lambda route: route.abort())
    await page.clock.set_system_time(datetime.now(UTC) + timedelta(days=1))
    await expect(row).to_contain_text(re.compile("Yesterday.*22 hours ago"))
    await expect(page.locator("[data-composer]")).to_be_visible()
    assert bob.faults == []


async def test_technical_markup_is_typeset_ticked_and_quoted(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob, inspector = clients("bob"), Inspector()
    _, channel = await find_general(bob)
    for text in (*TECHNICAL, "$`{}^a_b\\sideset{_1^2}{}\\sum \\pmb{x}`$", "Ask @everyone"):
        await post(bob, channel, text)
    reader = await WebUser.open(browser, server, "bob")
    page = reader.page
    await reader.go("Den")
    await expect(page.locator("math")).to_have_count(3)
    await page.get_by_role("button", name="Show all 24 lines").click()
    await page.get_by_role("button", name="Show less").click()
    for name in ("Fire it", "Watch the cones"):
        await page.get_by_role("checkbox", name=name).click()
    await inspector.look(page, "technical markup")

    await page.get_by_text("Ask").click(click_count=3, position={"x": 8, "y": 8})
    await page.get_by_role("button", name="Quote").click()
    await expect(page.locator("[data-composer]")).to_have_value("> Ask \\@everyone\n")
    await page.reload()
    await expect(page.get_by_role("checkbox", checked=True)).to_have_count(3)

    await post(bob, channel, f"```\n{'wide ' * 100}\n```")
    row = page.get_by_role("article").filter(has_text="wide wide")
    await row.focus()
    for _ in range(8):  # The arrows pass the author and the time first.
        await page.keyboard.press("ArrowRight")
    await expect(row.locator("code")).not_to_have_js_property("scrollLeft", 0)
    assert inspector.faults + reader.faults == []
