"""The age gate, privacy settings, reports about direct messages, and invites to other servers."""

from playwright.async_api import expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import WebUser, navigate


async def test_age_restricted_messages_wait_for_a_confirmation(server, browser, clients):
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    general = (await ann.get(f"/guilds/{guild}")).body["system_channel_id"]
    form = {"name": "horror", "nsfw": True}
    horror = (await ann.post(f"/guilds/{guild}/channels", form)).body["id"]
    secret = (await ann.post(f"/channels/{horror}/messages", {"content": "gore"})).body["id"]
    thread = (await ann.post(f"/channels/{horror}/threads", {"name": "t", "type": 11})).body["id"]
    await ann.post(f"/channels/{thread}/messages", {"content": "more gore"})
    link = f"{server.url}/channels/{guild}/{horror}/{secret}"
    await ann.post(f"/channels/{general}/messages", {"content": link})

    bob = await WebUser.open(
        browser, server, "bob", path=f"/channels/{guild}/{thread}", bypass_csp=True
    )
    page, inspector = bob.page, Inspector()
    await expect(page.get_by_role("heading", name="Age-restricted channel")).to_be_visible()
    await inspector.look(page, "age gate")
    await expect(page.get_by_text("gore")).to_have_count(0)
    await page.get_by_role("button", name="Go back").click()
    await expect(page.get_by_text("Message in an age-restricted channel")).to_be_visible()
    await page.locator(f"nav a[href$='{horror}']").click()
    await page.get_by_role("button", name="Continue").click()
    await page.reload()
    await bob.expect_messages(["gore"])
    assert (bob.faults, inspector.faults) == ([], [])


async def test_a_member_reports_a_stranger_and_turns_off_dms(server, browser, clients):
    server.admin_call("add_operator", {"user": "ann"})
    server.admin_call("create_user", {"username": "cat", "password": None})
    server.join(int((await clients("ann").get("/users/@me/guilds")).body[0]["id"]), "cat")
    cat, bob_id = clients("cat"), (await clients("bob").get("/users/@me")).body["id"]
    dm = (await cat.post("/users/@me/channels", {"recipient_id": bob_id})).body["id"]
    await cat.post(f"/channels/{dm}/messages", {"content": "buy now"})

    bob = await WebUser.open(browser, server, "bob", path=f"/channels/@me/{dm}", bypass_csp=True)
    page, inspector = bob.page, Inspector()
    await page.locator("[data-text]").click(button="right")
    await page.get_by_role("menuitem", name="Report").click()
    await page.get_by_role("radio", name="Spam").check()
    await page.get_by_role("dialog").locator("[type=submit]").click()
    await expect(page.get_by_role("dialog")).to_have_count(0)

    await navigate(page, "/settings/privacy")
    for label in ("Den", "Community members"):
        async with page.expect_response(
            lambda response: response.request.method == "PATCH" and "/settings" in response.url
        ):
            await page.get_by_role("switch", name=label, exact=True).uncheck()
    await expect(page.get_by_role("switch", name="Everyone")).not_to_be_checked()
    await inspector.look(page, "privacy")
    assert (await cat.post(f"/channels/{dm}/messages", {"content": "again"})).code == 50007
    assert (await cat.put(f"/users/@me/relationships/{bob_id}", {})).code == 80000

    ann = await WebUser.open(browser, server, "ann")
    await expect(ann.page.get_by_text("Reports about direct messages")).to_be_visible()
    await navigate(ann.page, "/console/reports")
    await expect(ann.page.get_by_text("Direct message from cat")).to_be_visible()
    await expect(ann.page.get_by_text("buy now")).to_be_visible()
    assert (ann.faults, bob.faults, inspector.faults) == ([], [], [])
