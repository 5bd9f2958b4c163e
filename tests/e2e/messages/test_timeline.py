"""The timeline loads messages in both directions without moving the visible ones."""

from collections.abc import Callable
from typing import Any

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.browser import WebUser
from tests.support.harness import Client, Server, poll_until

MANY = 400

REACHABLE_JS = """() => {
  const message = document.querySelector("article");
  message.focus({ preventScroll: true });
  const hasFocus = message === document.activeElement;
  return [hasFocus, message.checkVisibility(), window.find("and more", true, false, true)];
}"""
"""Returns whether messages can be focused, seen, and found by the browser's search."""


async def _talk(server: Server) -> tuple[Client, str, list[str]]:
    """Fill a channel with many messages of different heights. The last one replies to the first."""
    token = server.admin_call("create_token", {"user": "bob"})["token"]
    bob = Client(server, 0, token, name="bob")
    guild = (await bob.get("/users/@me/guilds")).body[0]["id"]
    channel = (await bob.get(f"/guilds/{guild}")).body["system_channel_id"]
    ids: list[str] = []
    for number in range(MANY):
        body: dict[str, Any] = {"content": f"message {number}" + "\nand more" * (number % 5)}
        if number == MANY - 1:
            body["message_reference"] = {"message_id": ids[0]}
        ids.append((await bob.post(f"/channels/{channel}/messages", body)).body["id"])
    return bob, f"/channels/{guild}/{channel}", ids


async def _read(server: Server, path: str, message: str) -> None:
    """Mark the channel as read up to a message, as Ann, who also creates another channel."""
    token = server.admin_call("create_token", {"user": "ann"})["token"]
    me = Client(server, 0, token, name="ann")
    guild, channel = path.split("/")[2:]
    response = await me.post(f"/channels/{channel}/messages/{message}/ack", {"manual": True})
    assert response.status == 200
    await me.post(f"/guilds/{guild}/channels", {"name": "other"})
    await me.close()


async def _top(page: Page, message: str) -> float:
    """Return the vertical position of a message on the screen."""
    row = page.locator(f'[data-key="{message}"]')
    return float(await row.evaluate("row => row.getBoundingClientRect().top"))


async def _seen(page: Page) -> list[str]:
    """Return the IDs of the messages whose top is visible."""
    return await page.locator("[data-timeline]").evaluate(
        """log => [...log.querySelectorAll("[data-key]")]
        .filter(row => row.offsetTop >= log.scrollTop
            && row.offsetTop < log.scrollTop + log.clientHeight)
        .map(row => row.dataset.key)"""
    )


async def test_loading_older_messages_does_not_move_the_visible_ones(
    server: Server, browser: Browser
) -> None:
    bob, path, ids = await _talk(server)
    await _read(server, path, ids[-1])
    ann = await WebUser.open(
        browser, server, "ann", path=path, viewport={"width": 1024, "height": 700}
    )
    page = ann.page
    rows = page.locator("[data-key]")
    await expect(rows.last).to_have_attribute("data-key", ids[-1])

    async def at_end() -> bool:
        return (await _seen(page))[-1:] == ids[-1:]

    await poll_until(at_end)
    # Scroll to the beginning. Each loaded page keeps the visible messages in place.
    timeline = page.locator("[data-timeline]")
    for _ in range(40):
        oldest = await rows.first.get_attribute("data-key")
        if oldest == ids[0]:
            break
        await timeline.evaluate("log => { log.scrollTop = 700 }")
        anchor = (await _seen(page))[0]
        before = await _top(page, anchor)
        await expect(rows.first).not_to_have_attribute("data-key", oldest or "")
        assert abs(await _top(page, anchor) - before) <= 1
        assert await rows.count() <= 260
    assert await rows.first.get_attribute("data-key") == ids[0]
    await timeline.evaluate("log => { log.scrollTop = 0 }")
    await expect(page.get_by_role("heading", name="Welcome to #general")).to_be_attached()
    await timeline.evaluate("log => { log.scrollTop = 900 }")
    # New messages and deletions above do not move the visible ones, either.
    anchor = (await _seen(page))[2]
    before = await _top(page, anchor)
    channel = path.rpartition("/")[2]
    latest = (await bob.post(f"/channels/{channel}/messages", {"content": "late"})).body["id"]
    await bob.delete(f"/channels/{channel}/messages/{ids[0]}")
    await expect(page.locator(f'[data-key="{ids[0]}"]')).to_have_count(0)
    assert abs(await _top(page, anchor) - before) <= 1
    # Return to the newest messages, page by page or at once.
    await timeline.evaluate("log => { log.scrollTop = log.scrollHeight }")
    await expect(page.locator(f'[data-key="{ids[240]}"]')).to_be_attached()
    await page.get_by_role("button", name="Jump to present").click()
    await expect(rows.last).to_have_attribute("data-key", latest)
    await expect(page.locator(f'[data-key="{latest}"]')).to_be_in_viewport()
    await bob.close()
    assert ann.faults == []


async def test_replies_and_links_jump_to_their_message(server: Server, browser: Browser) -> None:
    """The target can be anywhere in the channel."""
    bob, path, ids = await _talk(server)
    await _read(server, path, ids[-1])
    ann = await WebUser.open(
        browser, server, "ann", path=path, viewport={"width": 1024, "height": 700}
    )
    page = ann.page
    await page.get_by_role("button", name="message 0", exact=False).click()
    first = page.locator(f'[data-key="{ids[0]}"]')
    await expect(first).to_be_in_viewport()
    await expect(first.locator("article")).to_be_focused()
    await page.goto(f"{server.url}{path}/{ids[200]}")
    await expect(page.locator(f'[data-key="{ids[200]}"]')).to_be_in_viewport()
    await page.get_by_role("button", name="Jump to present").click()
    await expect(page.locator(f'[data-key="{ids[-1]}"]')).to_be_in_viewport()
    # At the end of the channel, the timeline follows new messages.
    channel = path.rpartition("/")[2]
    for number in range(5):
        last = await bob.post(f"/channels/{channel}/messages", {"content": f"late {number}"})
        await expect(page.locator(f'[data-key="{last.body["id"]}"]')).to_be_in_viewport()
    await bob.close()
    assert ann.faults == []


async def test_a_channel_opens_at_the_first_unread_message(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    """The bar shows the true number of unread messages, and leads to both ends."""
    bob, path, ids = await _talk(server)
    channel = path.rpartition("/")[2]
    await _read(server, path, ids[99])
    ann = await WebUser.open(
        browser, server, "ann", path=path, viewport={"width": 1024, "height": 700}
    )
    page = ann.page
    first = page.locator(f'[data-key="{ids[100]}"]')
    await expect(first).to_be_in_viewport()
    await expect(first.get_by_text("New", exact=True)).to_be_visible()
    bar = page.locator("[data-news]")
    await expect(bar).to_have_attribute("data-news", str(MANY - 100))
    await expect(bar).to_contain_text(f"{MANY - 100} new messages since")
    # Deleted messages do not count, also those that are not loaded. New ones do.
    await bob.delete(f"/channels/{channel}/messages/{ids[-2]}")
    await bob.delete(f"/channels/{channel}/messages/{ids[-3]}")
    await expect(bar).to_have_attribute("data-news", str(MANY - 102))
    latest = (await bob.post(f"/channels/{channel}/messages", {"content": "late"})).body["id"]
    await expect(bar).to_have_attribute("data-news", str(MANY - 101))
    # After visiting another channel, the same message is at the same position.
    await page.locator("[data-timeline]").hover()
    await page.mouse.wheel(0, 300)
    await expect(page.locator(f'[data-key="{ids[101]}"]')).not_to_be_in_viewport()
    seen = (await _seen(page))[1]
    before = await _top(page, seen)
    await page.get_by_role("link", name="other", exact=True).click()
    await expect(page.get_by_role("heading", name="Welcome to #other")).to_be_visible()
    assert await page.evaluate(REACHABLE_JS) == [False] * 3
    await expect(page.get_by_role("article")).to_have_count(0)
    await page.get_by_role("link", name="general").first.click()
    await expect(page.locator(f'[data-key="{seen}"]')).to_be_in_viewport()

    async def is_back() -> bool:
        return abs(await _top(page, seen) - before) <= 2

    await poll_until(is_back)
    # The server knows how far the reader came, and a new tab continues there.
    reader = clients("ann")

    async def read_to() -> int:
        return ids.index(
            (await reader.get(f"/channels/{channel}/unread-state")).body["last_read_id"]
        )

    async def is_saved() -> bool:
        return 0 <= ids.index((await _seen(page))[-1]) - await read_to() <= 1

    await poll_until(is_saved)
    stopped_at = await read_to()
    # A link to the end marks nothing in between, and leaves the way back.
    await page.goto(f"{server.url}{path}/{latest}")
    await expect(page.locator(f'[data-key="{latest}"]')).to_be_in_viewport()
    await page.wait_for_timeout(1500)
    assert await read_to() == stopped_at
    await page.goto(f"{server.url}{path}")
    first = page.locator(f'[data-key="{ids[stopped_at + 1]}"]')
    await expect(first.get_by_text("New", exact=True)).to_be_in_viewport()
    # Both ends of the unread messages. At the last one, the channel is read.
    await page.locator("[data-timeline]").hover()
    await page.mouse.wheel(0, 300)
    await expect(first).not_to_be_in_viewport()
    await bar.get_by_role("button", name="new messages since").click()
    await expect(first).to_be_in_viewport()
    await expect(bar).to_be_visible()
    await bar.get_by_role("button", name="Go to the latest message").click()
    await expect(page.locator(f'[data-key="{latest}"]')).to_be_in_viewport()
    await expect(bar).to_have_count(0)
    await expect(page.get_by_role("link", name="general, unread")).to_have_count(0)
    # The reader was at the end, so the channel opens there again.
    await page.get_by_role("link", name="other", exact=True).click()
    await expect(page.get_by_role("heading", name="Welcome to #other")).to_be_visible()
    await page.get_by_role("link", name="general").first.click()
    await expect(page.locator(f'[data-key="{latest}"]')).to_be_in_viewport()
    assert await page.evaluate(REACHABLE_JS) == [True] * 3
    await bob.close()
    assert ann.faults == []
