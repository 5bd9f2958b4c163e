"""A forum's list and its posts: where they are on the screen, and where a post opens."""

from collections.abc import Callable

from playwright.async_api import Browser, Locator, expect

from tests.support.e2e.browser import WebUser
from tests.support.e2e.messages import guild_and_channel
from tests.support.e2e.phone import PHONE, SMALL
from tests.support.harness import Client, Server, poll_until


async def measure(element: Locator, what: str) -> float:
    return await element.evaluate("(one, what) => one.getBoundingClientRect()[what]", what)


async def test_an_unfollowed_post_opens_at_its_question_and_then_at_its_first_unread_reply(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild, _ = await guild_and_channel(ann)
    tags = [{"name": f"Component {number}"} for number in range(8)]
    settings = {"name": "help", "type": 15, "topic": "Search first.", "available_tags": tags}
    forum = (await ann.post(f"/guilds/{guild}/channels", {**settings, "questions": True})).body[
        "id"
    ]
    question = {"name": "The build fails", "message": {"content": "The question"}}
    post = (await ann.post(f"/channels/{forum}/threads", question)).body["id"]

    async def reply(text: str) -> str:
        body = {"content": text + "\nand more" * 30}
        return (await ann.post(f"/channels/{post}/messages", body)).body["id"]

    last_id = await reply("Old reply")
    reader = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{forum}")
    page, articles = reader.page, reader.page.get_by_role("article")
    await page.set_viewport_size({"width": 1440, "height": 600})
    await page.get_by_role("link", name="The build fails").click()
    await expect(articles.filter(has_text="The question")).to_be_in_viewport()
    list_width = await measure(page.get_by_role("main"), "width")
    assert await measure(page.locator("aside[data-thread]"), "width") > 1.5 * list_width
    await page.get_by_role("button", name="Jump to present").click()

    async def has_read_all() -> bool:
        return (await bob.get(f"/channels/{post}/unread-state")).body["last_read_id"] == last_id

    await poll_until(has_read_all)
    assert reader.faults == []
    await page.close()

    for text in ("First unread", "Second unread", "Third unread"):
        await reply(text)
    phone = {**PHONE, "viewport": {"width": 360, "height": 640}}
    reader = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{forum}", **phone)
    page, articles = reader.page, reader.page.get_by_role("article")
    assert await measure(page.get_by_role("main").get_by_role("listitem"), "top") < 640 / 3
    assert await page.evaluate(SMALL) == []
    await page.get_by_role("link", name="The build fails").tap()
    await expect(articles.filter(has_text="First unread")).to_be_in_viewport()
    await expect(articles.filter(has_text="The question")).not_to_be_in_viewport()
    assert reader.faults == []
