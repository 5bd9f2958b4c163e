"""Managing characters, and posting as one."""

import json
from typing import Any

from playwright.async_api import Browser, Locator, Page, expect

from hearth.core.permissions import P
from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import button, choose, guild_and_channel
from tests.support.e2e.phone import PHONE
from tests.support.harness import Client, Server

CHARACTERS = "/users/@me/characters"


async def allow_characters(owner: Client, *, allowed: bool = True) -> None:
    guild, channel = await guild_and_channel(owner)
    overwrite = {"type": 0, "allow": str(int(P.USE_CHARACTERS) if allowed else 0), "deny": "0"}
    assert (await owner.put(f"/channels/{channel}/permissions/{guild}", overwrite)).status == 204


async def create_character(owner: Client, name: str, prefix: str) -> str:
    return (await owner.post(CHARACTERS, {"name": name, "tags": [{"prefix": prefix}]})).body["id"]


async def pick_character(page: Page, query: str) -> None:
    await button(page, "Choose a character").click()
    await page.get_by_role("searchbox", name="Search characters").fill(query)
    await page.keyboard.press("Enter")


def message(page: Page, text: str) -> Locator:
    return page.locator("[data-timeline] article").filter(has_text=text).last


async def list_posted(client: Client, channel: str) -> list[tuple[str | None, str]]:
    """Return the character and text of each message, the oldest first."""
    messages = reversed((await client.get(f"/channels/{channel}/messages")).body)
    return [(m.get("character", {}).get("name"), m["content"]) for m in messages if m["content"]]


async def test_characters_are_created_imported_edited_and_deleted(
    server: Server, browser: Browser, clients: Any
) -> None:
    user = await WebUser.open(browser, server, "bob", path="/settings/characters")
    page, dialog = user.page, user.page.get_by_role("dialog")
    await button(page, "Create character").click()
    await dialog.get_by_label("Name").fill("Kira")
    await dialog.get_by_label("Prefix").fill("k:")
    await button(dialog, "Save").click()
    await expect(page.get_by_text("k:text")).to_have_count(1)

    tuppers = [{"name": f"Extra {number}", "brackets": [f"{number}>", ""]} for number in range(300)]
    tuppers += [{"name": "Kai", "brackets": ["k:", ""]}, {"name": "System", "brackets": []}]
    export = json.dumps({"tuppers": tuppers}).encode()
    await page.get_by_label("Export file").set_input_files(
        {"name": "tuppers.json", "mimeType": "application/json", "buffer": export}
    )
    await expect(page.get_by_text("Imported 301 characters.")).to_be_visible()
    await expect(page.locator("p", has_text="another character has it")).to_contain_text("Kai")
    await expect(page.locator("p", has_text="name isn't allowed")).to_contain_text("System")

    await page.get_by_role("searchbox", name="Search characters").fill("kai")
    await button(page, "Edit Kai").click()
    await dialog.get_by_label("Suffix").fill(" -k")
    await button(dialog, "Save").click()
    await expect(page.get_by_role("listitem").filter(has_text="text -k")).to_be_visible()
    await button(page, "Delete Kai").click()
    await button(dialog, "Delete").click()
    await expect(page.get_by_text("No characters match.")).to_be_visible()
    assert len((await clients("bob").get(CHARACTERS)).body) == 301
    assert user.faults == []


async def test_the_box_shows_who_speaks_and_messages_show_the_account(
    server: Server, browser: Browser, clients: Any
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild, channel = await guild_and_channel(ann)
    await allow_characters(ann)
    await create_character(bob, "Kira", "k:")
    await create_character(bob, "Moss", "m:")
    path = f"/channels/{guild}/{channel}"
    user = await WebUser.open(browser, server, "bob", path=path)
    page, box = user.page, user.page.locator("[data-composer]")

    await box.fill("k: by prefix")
    await expect(page.get_by_text("Posting as Kira")).to_be_visible()
    await box.press("Enter")
    await box.fill("k: literally")
    await button(page, "Send the prefix as text").click()
    await box.press("Enter")
    await pick_character(page, "mo")
    await page.reload()
    await expect(page.get_by_text("Posting as Moss")).to_be_visible()
    await user.say("by picker")
    await box.fill("k: tomorrow")
    await button(page, "Send later").click()
    await page.get_by_role("button", name="Tomorrow morning").click()
    await expect(box).to_have_value("")
    (later,) = (await bob.get("/users/@me/scheduled-messages")).body
    assert (later["character"]["name"], later["content"]) == ("Kira", "tomorrow")
    posted = [("Kira", "by prefix"), (None, "k: literally"), ("Moss", "by picker")]
    assert (await list_posted(bob, channel))[-3:] == posted

    reader = await WebUser.open(browser, server, "ann", path=path)
    spoken = message(reader.page, "by picker")
    await expect(spoken.get_by_text("bob", exact=True)).to_be_visible()
    await choose(spoken, "Reply")
    await expect(reader.page.get_by_text("Replying to bob (Moss)")).to_be_visible()
    await reader.say("Well met")
    await expect(message(reader.page, "Well met")).to_contain_text("Mossbob")
    await expect(button(reader.page, "Choose a character")).to_have_count(0)
    await button(reader.page, "Kira").click()
    await expect(reader.page.get_by_role("dialog")).to_contain_text("bob")
    bob_id = (await bob.get("/users/@me")).body["id"]
    await ann.put(f"/users/@me/relationships/{bob_id}", {"type": 2})
    await expect(reader.page.locator("[data-timeline]").get_by_text("Moss")).to_have_count(0)
    assert user.faults == reader.faults == []


async def test_nothing_is_posted_under_another_name(
    server: Server, browser: Browser, clients: Any
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild, channel = await guild_and_channel(ann)
    await allow_characters(ann)
    await create_character(bob, "Kira", "k:")
    moss = await create_character(bob, "Moss", "m:")
    user = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{channel}")
    page, failed = user.page, user.page.locator("[data-pending=failed]")

    # A queued message keeps the speaker of its writing.
    await pick_character(page, "Kira")
    await page.route("**/messages", lambda route: route.abort())
    await user.say("queued")
    await pick_character(page, "Moss")
    await page.unroute("**/messages")
    await expect(page.locator("[data-pending]")).to_have_count(0)

    await bob.delete(f"{CHARACTERS}/{moss}")
    await expect(page.get_by_text("because you deleted this character")).to_be_visible()
    await user.say("a secret")
    await expect(failed).to_have_count(1)
    await button(page, "Post as yourself").click()
    await failed.get_by_role("button").nth(1).click()  # Returns it to the box.
    await expect(page.get_by_text("You can't post as Moss")).to_be_visible()
    await button(page, "Post as yourself").click()

    await allow_characters(ann, allowed=False)
    await expect(button(page, "Choose a character")).to_have_count(0)
    await page.locator("[data-composer]").fill("k: another secret")
    await expect(page.get_by_text("characters aren't allowed here")).to_be_visible()
    await page.locator("[data-composer]").press("Enter")
    await expect(failed).to_have_count(1)
    assert (await list_posted(bob, channel))[-1] == ("Kira", "queued")


async def test_a_prefix_waits_for_the_list_on_a_new_device(
    server: Server, browser: Browser, clients: Any
) -> None:
    ann = clients("ann")
    guild, channel = await guild_and_channel(ann)
    user = await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{channel}")
    page = user.page
    await user.say("no characters yet")
    await expect(page.locator("[data-pending]")).to_have_count(0)
    requests = "performance.getEntriesByType('resource').map(({ name }) => name)"
    assert not [url for url in await page.evaluate(requests) if url.endswith(CHARACTERS)]

    await page.route(f"**{CHARACTERS}", lambda route: route.abort())
    await page.goto("about:blank")
    await create_character(ann, "Kira", "k:")
    await page.goto(f"{server.url}/channels/{guild}/{channel}")
    await user.connected()
    await page.locator("[data-composer]").fill("k: a secret")
    await page.locator("[data-composer]").press("Enter")
    await expect(page.locator("[data-pending]")).to_have_count(1)
    async with page.expect_request(f"**{CHARACTERS}"):
        await page.reload()
    await page.unroute(f"**{CHARACTERS}")
    await expect(message(page, "a secret")).to_contain_text("Kira")
    await expect(page.locator("[data-pending]")).to_have_count(0)
    assert (await list_posted(ann, channel))[-1] == ("Kira", "a secret")


async def test_a_prefix_is_not_text_where_characters_were_never_allowed(
    server: Server, browser: Browser, clients: Any
) -> None:
    bob = clients("bob")
    guild, channel = await guild_and_channel(bob)
    await create_character(bob, "Kira", "k:")
    page = (await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{channel}")).page
    await page.locator("[data-composer]").fill("k: on purpose")
    await expect(page.get_by_text("characters aren't allowed here")).to_be_visible()
    await button(page, "Send the prefix as text").click()
    await page.locator("[data-composer]").press("Enter")
    await expect(message(page, "k: on purpose")).to_be_visible()
    await expect(page.locator("[data-pending]")).to_have_count(0)
    assert (await list_posted(bob, channel))[-1] == (None, "k: on purpose")


async def test_the_account_fits_beside_a_long_name_on_a_phone(
    server: Server, browser: Browser, clients: Any
) -> None:
    ann = clients("ann")
    guild, channel = await guild_and_channel(ann)
    await ann.patch(f"/guilds/{guild}/members/@me", {"nick": "W" * 32})
    body = {"content": "Halt", "character_id": await create_character(ann, "M" * 80, "m:")}
    await ann.post(f"/channels/{channel}/messages", body)
    screen = PHONE | {"viewport": {"width": 360, "height": 700}}
    user = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{channel}", **screen)
    account = message(user.page, "Halt").get_by_text("W" * 32)
    for density in ("cozy", "compact"):
        await user.page.locator("html").evaluate("(root, to) => root.dataset.density = to", density)
        await expect(account).to_be_in_viewport(ratio=0.99)
        assert await account.evaluate("tag => tag.offsetWidth") > 80


async def test_a_forum_post_starts_as_a_character(
    server: Server, browser: Browser, clients: Any
) -> None:
    ann = clients("ann")
    guild, _ = await guild_and_channel(ann)
    await create_character(ann, "Kira", "k:")
    forum = (await ann.post(f"/guilds/{guild}/channels", {"name": "tales", "type": 15})).body["id"]
    page = (await WebUser.open(browser, server, "ann", path=f"/channels/{guild}/{forum}")).page
    await button(page, "New post").first.click()
    form = page.get_by_role("form", name="New post")
    await form.get_by_label("Title").fill("The crossing")
    await form.locator("textarea").fill("k: We left at dawn")
    await expect(form.get_by_text("Posting as Kira")).to_be_visible()
    await button(form, "Post").click()
    card = page.get_by_role("main").get_by_role("listitem").filter(has_text="The crossing")
    await expect(card).to_contain_text("Kira ann We left at dawn")
