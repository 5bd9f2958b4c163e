"""A playback continues wherever its listener goes, in the mini player."""

import json
from collections.abc import Callable
from io import BytesIO

import aiohttp
import av
from playwright.async_api import Browser, Route, expect

from tests.demo.media import landscape
from tests.support.e2e.accessibility import AXE, violations
from tests.support.e2e.browser import WebUser, navigate
from tests.support.e2e.messages import button, guild_and_channel, post_files
from tests.support.e2e.phone import PHONE, open_tab
from tests.support.harness import Client, Server
from tests.support.samples.audio_video import wav

Clients = Callable[[str], Client]
VOICE_MESSAGE = 1 << 13
COUNT_PAUSES = """window.pauses = 0;
addEventListener("play", ({ target }) => {
  window.played = target;
  target.onpause = () => target === played && pauses++;
}, true);"""
STATE = "[played.paused, pauses]"


def long_video() -> bytes:
    output = BytesIO()
    frame = av.VideoFrame.from_image(landscape(320, 180))
    with av.open(output, "w", "mp4") as container:
        stream = container.add_stream("libx264", 1, width=320, height=180)
        for second in range(300):
            frame.pts = second
            container.mux(stream.encode(frame))
        container.mux(stream.encode())
    return output.getvalue()


async def post_voice_message(client: Client, channel: str) -> str:
    file = {"id": 0, "duration_secs": 300, "waveform": "AECA/4BAIA=="}
    form = aiohttp.FormData()
    form.add_field("payload_json", json.dumps({"flags": VOICE_MESSAGE, "attachments": [file]}))
    form.add_field(
        "files[0]", BytesIO(wav(300)), filename="voice-message.wav", content_type="audio/wav"
    )
    return (await client.call("POST", f"/channels/{channel}/messages", data=form)).body["id"]


async def test_sound_and_video_follow_a_phone(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob = clients("bob")
    guild, channel = await guild_and_channel(bob)
    messages = f"/channels/{channel}/messages"
    path = f"/channels/{guild}/{channel}"
    voice = await post_voice_message(bob, channel)
    clip = await post_files(bob, channel, {"clip.mp4": (long_video(), "video/mp4")})
    ann = await WebUser.open(browser, server, "ann", COUNT_PAUSES, path=path, **PHONE)
    page = ann.page
    player = page.get_by_role("region", name="Now playing")
    recording = page.get_by_role("group", name="Voice message")

    await button(recording, "Play").tap()
    await expect(button(recording, "Pause")).to_be_visible()
    await page.locator("[data-back]").tap()
    await expect(player).to_contain_text("Voice message")
    await navigate(page, "/settings")
    await player.get_by_role("slider").fill("100")
    await player.get_by_role("button", name="Jump to message").tap()
    await expect(page).to_have_url(f"{server.url}{path}/{voice}")
    await expect(recording).to_contain_text("1:4")
    await expect(player).to_be_hidden()
    assert await page.evaluate(STATE) == [False, 0]

    # One thing plays at a time, and the earlier one keeps its position.
    video = page.get_by_role("article").locator("video")
    await video.evaluate("video => video.play()")
    await expect(button(recording, "Play")).to_be_visible()
    await expect(recording).to_contain_text("1:4")
    await bob.call("PATCH", f"{messages}/{clip['id']}", json={"content": "The valley"})
    await expect(page.get_by_text("The valley")).to_be_visible()
    await bob.call("POST", messages, json={"content": "line\n" * 60})
    await expect(player).to_contain_text("clip.mp4")
    assert await violations(page, AXE.read_text()) == []
    await page.set_viewport_size({"width": 844, "height": 390})
    await navigate(page, "/channels/@me")
    await expect(player.locator("video")).to_be_visible()
    assert await page.evaluate(STATE) == [False, 0]
    await button(player, "Pause").tap()
    await button(player, "Play").tap()
    await player.get_by_role("button", name="Jump to message").tap()
    await expect(video).to_have_js_property("paused", False)
    await expect(video).to_have_js_property("controls", True)
    await navigate(page, "/channels/@me")
    await expect(player).to_be_visible()
    await bob.delete(f"{messages}/{clip['id']}")
    await expect(player).to_be_hidden()
    # Only a reset forgets the played ranges, and with them the browser's media session.
    assert await page.evaluate("[played.paused, played.played.length]") == [True, 0]
    assert ann.faults == []


async def test_catch_up_shows_the_mini_player(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob = clients("bob")
    _, channel = await guild_and_channel(bob)
    await post_voice_message(bob, channel)
    ann = await WebUser.open(browser, server, "ann", COUNT_PAUSES, **PHONE)
    page = ann.page
    player = page.get_by_role("region", name="Now playing")
    catch_up = page.get_by_role("dialog", name="Catch up")

    await open_tab(page, "Inbox")
    await button(page, "Catch up").tap()
    await button(catch_up, "Play").tap()
    await button(catch_up, "Keep unread").tap()
    await button(player, "Pause").tap(trial=True)
    await button(catch_up, "Close").first.tap()
    await expect(catch_up).to_have_count(0)
    await button(player, "Pause").tap(trial=True)
    await button(page, "Catch up").tap()
    await button(catch_up, "Keep unread").tap()
    assert await page.evaluate(STATE) == [False, 0]
    await button(player, "Pause").tap()
    assert await page.evaluate("played.paused")
    assert ann.faults == []


async def test_another_sites_player_lasts_until_the_logout(
    server: Server, browser: Browser, clients: Clients
) -> None:
    bob = clients("bob")
    guild, channel = await guild_and_channel(bob)
    await post_files(bob, channel, {"clip.mp4": (long_video(), "video/mp4")})
    window = {"width": 1280, "height": 1000}
    ann = await WebUser.open(browser, server, "ann", COUNT_PAUSES, viewport=window)
    page = ann.page
    player = page.get_by_role("region", name="Now playing")
    loads: list[str] = []

    async def add_embed(route: Route) -> None:
        found = await (await route.fetch()).json()
        for message in found:
            message["embeds"] = [{"type": "video", "title": "Talk", "url": "https://vimeo.com/1"}]
        await route.fulfill(json=found)

    async def serve_player(route: Route) -> None:
        loads.append(route.request.url)
        await route.fulfill(content_type="text/html", body="<body style='background: teal'>")

    await page.route("**/messages?*", add_embed)
    await page.route("https://player.vimeo.com/**", serve_player)
    await navigate(page, f"/channels/{guild}/{channel}")
    await page.get_by_role("button", name="Vimeo").click()
    await expect(page.get_by_role("article").locator("iframe")).to_be_visible()
    for away in ("/channels/@me", "/settings"):
        await navigate(page, away)
        await expect(player.locator("iframe")).to_be_visible()
        await button(player, "Floating video").click()
        await player.get_by_role("button", name="Jump to message").click()
        await expect(page.get_by_role("article").locator("iframe")).to_be_visible()
    assert len(loads) == 1

    await page.get_by_role("article").locator("video").evaluate("video => video.play()")
    await expect(page.locator("iframe")).to_have_count(0)
    await navigate(page, "/settings")
    await expect(player.locator("video")).to_have_js_property("paused", False)
    await ann.log_out()
    assert await page.evaluate("[played.paused, played.isConnected]") == [True, False]
    assert ann.faults == []
