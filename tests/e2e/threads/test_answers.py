"""Marking the answer of a post in the web client, and following it on an open page."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.browser import WebUser
from tests.support.harness import Client, Server


async def test_an_answer_shows_under_its_question_while_it_exists(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann, bob = clients("ann"), clients("bob")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    settings = {"name": "help", "type": 15, "questions": True}
    forum = (await ann.post(f"/guilds/{guild}/channels", settings)).body["id"]

    async def ask(title: str) -> str:
        body = {"name": title, "message": {"content": "They crack in the second firing. Why?"}}
        return (await bob.post(f"/channels/{forum}/threads", body)).body["id"]

    earlier, post = await ask("Cracks in plates"), await ask("Cracks in bowls")
    replies = f"/channels/{post}/messages"
    reply = (await ann.post(replies, {"content": "Dry them longer."})).body["id"]
    asker = await WebUser.open(browser, server, "bob", path=f"/channels/{guild}/{post}")
    page, card = asker.page, asker.page.get_by_role("region", name="Answer")
    question, marked = (page.locator(f"[data-message-id='{id}']") for id in (post, reply))
    await marked.click(button="right")
    await page.get_by_role("menuitem", name="Mark as answer").click()
    await expect(marked.get_by_text("Answer", exact=True)).to_be_visible()
    await ann.patch(f"{replies}/{reply}", {"content": "Dry them for a week."})
    await expect(card).to_contain_text("Dry them for a week.")
    await card.get_by_role("button", name="Go to answer").click()
    await ann.call("DELETE", f"{replies}/{reply}")
    await expect(card).to_have_count(0)

    await question.click(button="right")
    await page.get_by_role("menuitem", name="Mark another post as answer").click()
    await page.get_by_role("dialog").get_by_role("button", name="Cracks in plates").click()
    await expect(card.get_by_role("link")).to_have_text("Cracks in plates")
    await ann.call("DELETE", f"/channels/{earlier}")
    await expect(card).to_have_count(0)
    assert asker.faults == []
