"""A user logs in to a dashboard, adds its bot, limits and removes the bot, and revokes access."""

import os
import re
from collections.abc import Callable
from urllib.parse import parse_qs, urlencode, urlsplit

from playwright.async_api import Browser, expect

from hearth.core.permissions import P
from tests.support.actions.oauth import PKCE, VERIFIER
from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import TIMEOUT_MS, WebUser
from tests.support.harness import Client, Server

IMAGES = os.environ.get("HEARTH_PICTURES")
"""A directory for images of the screens, to judge their look."""


async def test_a_user_authorizes_limits_and_removes_a_bot(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, back = clients("ann"), f"{server.url}/healthz"
    id = server.admin_call("create_bot", {"username": "Warden", "owner": "ann"})["application_id"]
    settings = {"redirect_uris": [back], "description": "Keeps <b>order</b> and greets newcomers."}
    assert (await owner.patch(f"/applications/{id}", settings)).status == 200
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    channel = (await owner.get(f"/guilds/{guild}")).body["system_channel_id"]
    link = f"https://discord.com/oauth2/authorize?client_id={id}&scope=bot"
    await owner.post(f"/channels/{channel}/messages", {"content": f"[Add me]({link})"})

    context = await browser.new_context(service_workers="block")
    ann, inspector = WebUser(await context.new_page()), Inspector()
    page = ann.page

    async def look(name: str) -> None:
        for width in (1440, 1024, 390) if IMAGES else ():
            for scheme in ("dark", "light"):
                await page.set_viewport_size({"width": width, "height": 1000})
                await page.emulate_media(color_scheme=scheme)
                await inspector.look(page, f"{name} {width} {scheme}")
                await page.screenshot(path=f"{IMAGES}/{name}-{width}-{scheme}.png")
        await page.set_viewport_size({"width": 1280, "height": 720})
        await inspector.look(page, name)

    query = {
        "client_id": id,
        "scope": "bot identify",
        "permissions": P.KICK_MEMBERS | P.BAN_MEMBERS | P.MANAGE_MESSAGES | P.ATTACH_FILES,
        "response_type": "code",
        "state": "a&b",
        "code_challenge": "c" * 43,
        "code_challenge_method": "S256",
    }
    await page.goto(f"{server.url}/api/oauth2/authorize?{urlencode(query)}")
    await expect(page.get_by_text("An application is requesting access")).to_be_visible(
        timeout=TIMEOUT_MS
    )
    await page.reload()  # As after single sign-on, the request must outlast the page.
    await page.get_by_label("Username", exact=True).wait_for()
    await ann.log_in("ann")
    await page.get_by_role("button", name="Add bot").wait_for()
    await expect(page.get_by_role("button", name="Add bot")).to_be_in_viewport(ratio=1)
    await page.get_by_role("switch", name="Ban members").uncheck()
    files = page.get_by_role("switch", name="Attach files")
    await expect(files).to_have_accessible_description(re.compile("^All members can"))
    await files.uncheck()
    await expect(files).to_have_accessible_description(re.compile("can still.*@everyone"))
    await expect(page.get_by_text("Keeps <b>order</b>")).to_be_visible()
    await look("authorize")
    await page.get_by_role("button", name="Add bot").click()
    await page.wait_for_url(re.compile("/healthz"))
    answer = parse_qs(urlsplit(page.url).query)
    assert (answer["state"], answer["guild_id"]) == (["a&b"], [guild])
    assert answer["permissions"] == [str(P.KICK_MEMBERS | P.MANAGE_MESSAGES)]

    await page.goto(f"{server.url}/channels/{guild}/{channel}")
    local_path = link.removeprefix("https://discord.com")
    await expect(page.get_by_role("link", name="Add me")).to_have_attribute(
        "href", local_path, timeout=TIMEOUT_MS
    )
    await page.get_by_role("complementary").get_by_text("Warden", exact=True).click()
    profile = page.get_by_role("dialog")
    await profile.get_by_text("Kick members").wait_for()
    await expect(profile).not_to_contain_text("Ban members")
    await inspector.look(page, "profile")
    if IMAGES:
        await page.screenshot(path=f"{IMAGES}/profile.png")
    await profile.get_by_role("button", name="Limit").click()

    await page.get_by_text("A bot never has more permissions").wait_for()
    await page.get_by_role("button", name="Command permissions").click()
    await page.get_by_text("This bot has no commands").wait_for()
    await look("bots")
    await page.get_by_role("button", name="Command permissions").click()
    await page.get_by_role("button", name="Remove", exact=True).click()
    await page.get_by_role("dialog").get_by_role("button", name="Remove").click()
    await page.get_by_text("No bots yet").wait_for()

    await page.goto(f"{server.url}/settings/authorized")
    await page.get_by_text("See your name, avatar").wait_for()
    await look("authorized")
    await page.get_by_role("button", name="Revoke").click()
    await page.get_by_role("dialog").get_by_role("button", name="Revoke").click()
    await page.get_by_text("You haven't authorized any application").wait_for()
    assert inspector.faults == []
    assert ann.faults == []


async def test_a_page_of_another_site_logs_a_user_in_by_a_popup(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    # Another name of this machine makes another site.
    site = f"{server.url.replace('127.0.0.1', 'localhost')}/healthz"
    id = server.admin_call("create_bot", {"username": "Panel", "owner": "ann"})["application_id"]
    await clients("ann").patch(f"/applications/{id}", {"redirect_uris": [site]})
    query = {"client_id": id, "scope": "identify", "response_type": "code"}
    async with await browser.new_context(service_workers="block") as context:
        dashboard = await context.new_page()
        await dashboard.goto(site)
        link = f"{server.url}/oauth2/authorize?{urlencode(query | PKCE)}"
        async with dashboard.expect_popup() as opened:
            await dashboard.evaluate("link => { window.popup = open(link) }", link)
        popup = await opened.value
        await popup.get_by_label("Username", exact=True).wait_for()
        await WebUser(popup).log_in("ann")
        await popup.get_by_role("button", name="Authorize").click()
        await popup.wait_for_url(re.compile("/healthz"))
        form = {"client_id": id, "grant_type": "authorization_code", "code_verifier": VERIFIER}
        name = await dashboard.evaluate(
            """async ([api, form]) => {
              const code = new URLSearchParams(popup.location.search).get("code");
              const post = { method: "POST", body: new URLSearchParams({ ...form, code }) };
              const made = await (await fetch(`${api}/oauth2/token`, post)).json();
              const headers = { Authorization: `Bearer ${made.access_token}` };
              return (await (await fetch(`${api}/users/@me`, { headers })).json()).username;
            }""",
            [f"{server.url}/api", form],
        )
    assert name == "ann"
