"""Publishing a channel, and the notice and choices that writers get."""

import re

from playwright.async_api import expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser


async def test_writers_see_that_a_channel_is_public(server, browser, clients):
    server.admin_call("change_server_settings", {"values": {"archive.enabled": True}})
    api = clients("ann")
    guild = (await api.get("/users/@me/guilds")).body[0]["id"]
    forum = (await api.post(f"/guilds/{guild}/channels", {"name": "help", "type": 15})).body["id"]
    ann = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{forum}")
    inspector = Inspector()
    page = ann.page
    notice = page.get_by_role("note").filter(has_text="is public")
    held_back = page.get_by_role("note").filter(has_text="Not on the web")
    await page.get_by_role("link", name="help").click(button="right")
    await page.get_by_role("menuitem", name="Edit channel").click()
    await page.get_by_role("radio", name="Public archive").check(force=True)
    await page.get_by_role("switch", name="Publish on the web").check()
    await page.get_by_role("button", name="Save").click()
    await expect(page.get_by_label("Public link")).to_have_value(f"{server.url}/archive/{forum}")
    await inspector.look(page, "settings")
    await page.keyboard.press("Escape")
    await page.get_by_role("button", name="New post").first.click()
    await expect(notice).to_contain_text("Anyone can read")
    await inspector.look(page, "post")

    body = {"name": "Why?", "message": {"content": "Tell me\n```py\nimport this\n```"}}
    post = (await api.post(f"/channels/{forum}/threads", body)).body["id"]
    await page.goto(f"{server.url}/channels/{guild}/{post}")
    await notice.get_by_role("button", name="Change").click()
    await expect(notice).to_contain_text("even from when a channel was private")
    await page.get_by_label("Show on the web").press("ArrowDown")  # Must not pass through "all".
    await expect(notice).to_contain_text("Your messages are hidden")
    await expect(held_back).to_be_visible()
    await inspector.look(page, "notice")
    await api.put(f"/users/@me/archive-consents/{guild}", {"choice": "all"})
    await expect(notice).to_contain_text("Anyone can read")
    await expect(held_back).to_have_count(0)
    await _join_from_post(server, browser, api, inspector, guild, forum, post)
    for enabled in (False, True):
        server.admin_call("change_server_settings", {"values": {"archive.enabled": enabled}})
        await expect(notice).to_have_count(int(enabled))
    await api.put(f"/channels/{forum}/archive", {"published": False})
    await expect(notice).to_have_count(0)
    await page.goto(f"{server.url}/settings/privacy")
    await expect(page.get_by_role("combobox", name="Den")).to_have_value("all")
    await inspector.look(page, "privacy")
    assert ann.faults == inspector.faults == []


async def _join_from_post(server, browser, api, inspector, guild, forum, post):
    """Read a post in the client's look, sign up, and arrive in it. So does a member."""
    page, url = await browser.new_page(), f"{server.url}/archive/{forum}/{post}"
    await page.goto(f"{server.url}/channels/{guild}/{post}")
    await expect(page).to_have_url(url)
    assert await page.evaluate("document.fonts.load('1em inter-bundled').then((all) => all.length)")
    await expect(page.locator("code .keyword")).to_have_text("import")
    await inspector.look(page, "archive")
    await page.get_by_role("link", name="Join").click()
    await page.get_by_role("textbox", name="Username").fill("reader")
    await page.locator("input[type=password]").fill("a long way to the kiln")
    await page.locator("button[type=submit]").click()
    await expect(page.locator("[data-timeline]").get_by_text("Tell me")).to_be_visible()
    await page.goto(url)
    await page.get_by_role("link", name="Join").click()
    await page.get_by_role("button", name="Open").click()
    await expect(page).to_have_url(re.compile(f"/channels/.*/{post}$"))
    (reader,) = (await api.get(f"/guilds/{guild}/members/search?query=reader")).body
    await api.delete(f"/guilds/{guild}/members/{reader['user']['id']}")
    await page.goto(f"{server.url}/channels/{guild}/{post}")
    await expect(page).to_have_url(url)  # An account alone doesn't open the post in the app.
    await page.close()
