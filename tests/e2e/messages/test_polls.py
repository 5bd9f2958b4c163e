"""Polls, forwards, announcements and the soundboard in the web client."""

import re
from collections.abc import Callable

from playwright.async_api import Browser, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import wait_for_history
from tests.support.e2e.calls import Speaker
from tests.support.e2e.messages import button
from tests.support.e2e.scenarios import scenario
from tests.support.harness import Client, Server, poll_until
from tests.support.samples.audio_video import wav

NOTE_SOUNDS = """() => {
  const play = HTMLMediaElement.prototype.play;
  window.played = [];
  HTMLMediaElement.prototype.play = function () {
    const playing = play.call(this);
    if (this.src) playing.then(() => played.push(this.volume), () => {});
    return playing;
  };
}"""
"""Records the volume of each file that the page has begun to play."""


async def choose(page: Page, text: str, item: str) -> None:
    """Choose an item in the menu of the newest message with a text."""
    message = page.get_by_role("article").filter(has_text=text).last
    await message.click(button="right", position={"x": 4, "y": 8})
    await page.get_by_role("menuitem", name=item).click()


async def open_channel(page: Page, name: str) -> None:
    await (
        page.get_by_role("navigation", name="Channels").get_by_role("link", name=name).first.click()
    )
    await expect(page.get_by_role("heading", name=name, exact=True)).to_be_visible()


async def hold_a_poll(page: Page, bob: Client, channel: str, eye: Inspector) -> None:
    await button(page, "Upload or create").click()
    await page.get_by_role("menuitem", name="Create poll").click()
    form = page.get_by_role("dialog", name="Create poll")
    await expect(form.get_by_label("Question")).to_be_focused()
    await page.keyboard.type("What shall we drink?\nTea\nCoffee\nWater")
    await button(form, "Choose an emoji for Answer 1").click()
    await page.get_by_role("searchbox").fill("teacup")
    await page.locator("[data-tile]").filter(has_text="🍵").click()
    await eye.look(page, "new poll")
    await button(form, "Post poll").click()
    poll = page.get_by_role("group", name="What shall we drink?")
    tea, water = (poll.get_by_role("button", name=name) for name in ("Tea", "Water"))
    await expect(tea).to_have_text("🍵Tea")
    message = (await bob.get(f"/channels/{channel}/messages")).body[0]["id"]
    await bob.put(f"/channels/{channel}/polls/{message}/answers/@me", {"answer_ids": [1]})
    await water.click()
    await expect(water).to_contain_text("1 vote50%")
    await eye.look(page, "poll")
    async with page.expect_response(lambda r: "[1]" in (r.request.post_data or "")):
        await tea.press("Enter")
    await expect(tea).to_contain_text("2 votes100%")
    await button(poll, "2 votes").click()
    voters = page.get_by_role("dialog", name="Voters")
    await expect(voters.get_by_role("listitem")).to_contain_text(["ann", "bob"])
    await eye.look(page, "voters")
    await page.keyboard.press("Escape")
    await choose(page, "What shall we drink?", "End poll")
    await button(page.get_by_role("dialog"), "End poll").click()
    await expect(page.get_by_text("Won with 2 of 2 votes")).to_be_visible()
    await expect(poll).to_contain_text("Poll ended")
    await expect(tea).to_have_attribute("aria-pressed", "true")
    await eye.look(page, "result")


async def spread_news(ann: Speaker, eye: Inspector) -> None:
    page = ann.page
    await open_channel(page, "news")
    await button(page, "Follow").click()
    form = page.get_by_role("dialog", name="Follow #news")
    await expect(form.get_by_label("Channel")).to_contain_text("#general")
    await eye.look(page, "follow")
    await button(form, "Follow").click()
    await expect(form).to_have_count(0)
    await ann.say("The fair opens on Friday")
    await ann.expect_messages(["The fair opens on Friday"])
    await choose(page, "The fair", "Publish")
    await button(page.get_by_role("dialog"), "Publish").click()
    await expect(page.get_by_role("article").last).to_contain_text("published")
    await choose(page, "The fair", "Forward")
    form = page.get_by_role("dialog", name="Forward message")
    await form.get_by_role("button", name="general Den · Text Channels").click()
    await form.get_by_label("Comment").fill("Shall we go?")
    await eye.look(page, "forward")
    await button(form, "Forward").click()
    await expect(form).to_have_count(0)
    await open_channel(page, "general")
    await expect(page.get_by_role("blockquote")).to_contain_text(re.compile("Friday.*#news"))
    await expect(page.get_by_text("Shall we go?").first).to_be_visible()
    name = button(page, "Den #news")
    await expect(name).to_be_visible()
    await eye.look(page, "copies")
    await name.click()
    await expect(page.get_by_text("Follows #news in Den")).to_be_visible()
    await eye.look(page, "following")
    await button(page, "Unfollow").click()
    await button(page.get_by_role("dialog", name="Unfollow"), "Unfollow").click()
    await expect(page.get_by_role("dialog")).to_have_count(0)


async def play_a_sound(ann: Speaker, eye: Inspector) -> None:
    page = ann.page
    await ann.join("Kitchen")
    await button(page, "Soundboard").click()
    await button(page, "Preview ding").click()
    await poll_until(lambda: page.evaluate("played.length === 1"))
    await button(page, "Add sounds").click()
    form = page.get_by_role("dialog", name="Add sound")
    for seconds in (6, 1):
        await page.get_by_label("Sound file").set_input_files(
            {"name": "big_horn.wav", "mimeType": "audio/wav", "buffer": wav(seconds)}
        )
        await form.get_by_role("slider").fill("50")
        await button(form, "Add sound").click()
        if seconds == 6:
            await expect(form.get_by_role("alert")).to_contain_text("longer than 5.2 seconds")
            ann.faults[:] = [fault for fault in ann.faults if "status of 400" not in fault]
            await eye.look(page, "new sound")
            await button(form, "Close").click()
    await expect(button(page, "Edit big horn")).to_be_visible()
    await eye.look(page, "sounds")
    await page.keyboard.press("Escape")
    await wait_for_history(page)
    await button(page, "Soundboard").click()
    await page.get_by_role("slider", name="Soundboard volume").fill("50")
    await button(page, "Play big horn").click()
    await poll_until(lambda: page.evaluate("played.length === 2"))
    assert await page.evaluate("played") == [0.7, 0.25]
    await eye.look(page, "soundboard")


@scenario
async def test_polls_copies_and_sounds(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, eye = clients("ann"), Inspector()
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    general = (await owner.get(f"/guilds/{guild}")).body["system_channel_id"]
    for name, channel_type in (("news", 5), ("Kitchen", 2)):
        await owner.post(f"/guilds/{guild}/channels", {"name": name, "type": channel_type})
    ann = await Speaker.come(browser, server, "ann", 440, NOTE_SOUNDS)
    await open_channel(ann.page, "general")
    await hold_a_poll(ann.page, clients("bob"), general, eye)
    await spread_news(ann, eye)
    assert (await owner.get(f"/channels/{general}/webhooks")).body == []
    await play_a_sound(ann, eye)
    assert ann.faults == eye.faults == []
