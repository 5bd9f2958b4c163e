"""Watching and hearing a call: full screen, chat, floating video, volume, devices and reloads."""

import re
from collections.abc import Callable

import pytest
from playwright.async_api import Browser, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import navigate, wait_for_history
from tests.support.e2e.calls import (
    IPHONE,
    PEAKS,
    PLAYERS,
    SCREEN_HZ,
    SOUNDING_SCREEN,
    Speaker,
    hears_level,
)
from tests.support.harness import Client, Server
from tests.support.variants import variants

BELOW_STRIPS = """() => document.querySelector('[data-corner]')?.getBoundingClientRect().top
  >= document.querySelector('main [data-connection]').getBoundingClientRect().bottom"""
UNPLUG = """label => {
  const devices = navigator.mediaDevices;
  devices.enumerateDevices = async () =>
    (await MediaDevices.prototype.enumerateDevices.call(devices))
      .filter((device) => device.label !== label);
  devices.dispatchEvent(new Event('devicechange'));
}"""
"""Unplugs the device with this label, and plugs all others in."""

SENDERS = "connections.at(-1).getSenders()"

SIDES = """async () => {
  const loud = [0, 0];
  for (const { track } of connections.at(-1).getReceivers()) {
    if (track.kind !== 'audio') continue;
    const source = ears.createMediaStreamSource(new MediaStream([track]));
    const sides = new ChannelSplitterNode(ears, { numberOfOutputs: 2 });
    source.connect(sides);
    const analysers = loud.map(() => new AnalyserNode(ears, { fftSize: 4096 }));
    analysers.forEach((one, side) => sides.connect(one, side));
    await new Promise((done) => setTimeout(done, 200));
    analysers.forEach((one, side) => {
      const samples = new Float32Array(4096);
      one.getFloatTimeDomainData(samples);
      loud[side] = Math.max(loud[side], ...samples);
    });
  }
  return loud[0] > 0.1 && loud[1] < 0.02;
}"""
"""Return whether there is sound only on the left channel."""


LAYERS_SENT = """connections.flatMap((one) => one.getSenders())
  .filter((one) => one.track?.kind === "video")
  .flatMap((one) => one.getParameters().encodings).filter((one) => one.active).length"""


@pytest.mark.parametrize(("width", "scheme"), variants((1440, "light"), (390, "dark")))
async def test_a_shared_screen_is_sent_only_to_users_who_watch(
    server: Server, browser: Browser, width: int, scheme: str
) -> None:
    """Check accessibility of the voice screens too."""
    ann = await Speaker.come(browser, server, "ann", 0)
    bob = await Speaker.come(
        browser,
        server,
        "bob",
        0,
        color_scheme=scheme,
        reduced_motion="reduce",
        bypass_csp=True,
    )
    await bob.page.set_viewport_size({"width": width, "height": 800})
    await ann.join("General")
    await ann.share_screen()
    if width < 768:
        await bob.page.get_by_role("button", name="Channels and communities").click()
    tree = bob.page.get_by_role("navigation", name="Channels")
    await tree.get_by_role("link", name="General, voice").click()
    room = bob.page.get_by_role("region", name="Call in General")
    watch = room.get_by_role("button", name="Watch")
    await expect(watch).to_be_visible()
    eye = Inspector()
    await eye.look(bob.page, "room")
    assert await room.locator("video").count() == 0
    # A few key presses reach the button, and the focus never gets lost.
    while not await watch.evaluate("element => element === document.activeElement"):
        await bob.page.keyboard.press("F6")
    await bob.page.keyboard.press("Enter")
    await bob.sees(room.locator("video"))
    await expect(room.get_by_role("button", name="ann's screen. Show grid")).to_be_focused()
    await eye.look(bob.page, "screen")
    await ann.until(f"{LAYERS_SENT} > 0")
    # The presenter sees who watches, and the statistics stay in their panel.
    shown = ann.page.get_by_role("region", name="Call in General")
    await expect(shown.get_by_role("button", name="viewer: bob")).to_be_visible()
    await room.get_by_role("button", name="Stream details").press("Enter")
    await expect(room.get_by_role("dialog", name="Stream details")).to_contain_text("Packet loss")
    await expect(room.get_by_text(re.compile(r"\d+ × \d+"))).to_have_count(1)
    await eye.look(bob.page, "stream details")
    await bob.page.keyboard.press("Escape")
    # A separate window shows the screen on every page.
    apart = room.get_by_role("button", name="Pop out")
    await room.locator("video").hover(force=True)
    await apart.click()
    back = room.get_by_role("button", name="Pop back in")
    await expect(back).to_be_visible()
    await bob.until("document.pictureInPictureElement?.videoWidth > 0")
    await back.click()
    await expect(apart).to_be_visible()
    await room.get_by_role("button", name="Stop watching").click()
    await expect(shown.get_by_role("button", name="viewer: bob")).to_have_count(0)
    await watch.click()
    if width < 768:
        await bob.page.get_by_role("button", name="Channels and communities").click()
    await bob.voice("General", "ann").click()
    await expect(bob.page.get_by_role("slider", name="User volume for ann")).to_be_visible()
    await eye.look(bob.page, "profile")
    await bob.page.keyboard.press("Escape")
    await wait_for_history(bob.page)
    await bob.page.set_viewport_size({"width": 1280, "height": 720})
    await bob.leave()
    await watch_with_one_click(bob, eye)
    await ann.page.get_by_role("button", name="Stop sharing").click()
    await expect(room.locator("video")).to_have_count(0)
    assert ann.faults == bob.faults == eye.faults == []


async def watch_with_one_click(bob: Speaker, inspector: Inspector) -> None:
    """Join a stream, which then follows the viewer into full screen and to other channels."""
    page = bob.page
    await page.get_by_role("link", name="general", exact=True).click()
    await page.get_by_role("button", name="Watch ann's live stream").click()
    large = page.locator("li[data-large]")
    await bob.sees(large.locator("video"))

    await page.get_by_role("button", name="Show chat").click()
    await bob.say("nice shot")
    await bob.expect_messages(["nice shot"])
    await expect(large).to_be_in_viewport(ratio=0.99)

    await large.dblclick()
    await bob.until("document.fullscreenElement !== null")
    await bob.until("document.querySelector('li[data-large]').clientWidth === innerWidth")
    await page.get_by_role("button", name="Input device").press("Enter")
    await expect(page.get_by_role("menuitemradio", name="Default")).to_be_checked()
    await inspector.look(page, "full screen")
    await page.get_by_role("menuitemradio", name="Default").click()
    await page.get_by_role("button", name="Exit full screen").press("Enter")
    await bob.until("document.fullscreenElement === null")

    await page.get_by_role("link", name="general", exact=True).click()
    floating = page.get_by_role("region", name="Floating video")
    await bob.sees(floating.locator("video"))
    await floating.hover()
    await page.mouse.down()
    await page.mouse.move(400, 600, steps=2)
    await page.mouse.up()
    await expect(floating).to_have_attribute("data-corner", "bottom-left")
    await inspector.look(page, "floating video")
    await floating.click()
    await expect(large.locator("video")).to_be_visible()
    await expect(floating).to_have_count(0)


async def test_volume_quality_and_reloads_on_a_phone(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440)
    phone = {"width": 390, "height": 800}
    bob = await Speaker.come(browser, server, "bob", 880, IPHONE, has_touch=True, screen=phone)
    page, owner = bob.page, clients("ann")
    text_id = page.url.split("/")[-1]
    await ann.join("General")
    await bob.join("General")
    guild_id, channel_id = page.url.split("/")[-2:]
    for name in ("Turn on camera", "Share your screen"):
        await expect(ann.page.get_by_role("button", name=name)).to_have_css("width", "44px")

    # Voices get louder without clipping.
    await page.evaluate(PEAKS)
    await bob.hears(440)
    await ann.page.evaluate("loud.gain.value = 0.2")
    await hears_level(bob, 0.18, 0.22)
    await bob.voice("General", "ann").click()
    await page.get_by_role("slider").fill("200")
    await hears_level(bob, 0.36, 0.44)
    await ann.page.evaluate("loud.gain.value = 0.9")
    await hears_level(bob, 0.8, 1)
    await page.keyboard.press("Escape")

    # The input and output volume apply to a running call.
    for percent, low, high in (("25", 0.09, 0.13), ("100", 0.8, 1)):
        for user, label in ((ann, "Input volume"), (bob, "Output volume")):
            await user.page.get_by_role("button", name="Settings", exact=True).click()
            await user.page.get_by_role("link", name="Voice and video").click()
            await user.page.get_by_role("slider", name=label).fill(percent)
            await user.page.get_by_role("button", name="Close settings").click()
        await hears_level(bob, low, high)

    # Amplified audio follows the output device too.
    await page.get_by_role("button", name="Output device").click()
    await page.get_by_role("menuitemradio", name="Fake Audio Output 2").click()
    await bob.until(f"{PLAYERS}.every((player) => player.sinkId)")
    await page.evaluate(UNPLUG, "Fake Audio Output 2")
    await bob.until(f"{PLAYERS}.every((player) => !player.sinkId)")
    await page.evaluate(UNPLUG, "")
    await bob.until(f"{PLAYERS}.every((player) => player.sinkId)")

    # A stream is silent until it is watched, and has its own volume.
    await ann.page.keyboard.press("Control+Shift+M")
    await ann.page.evaluate(SOUNDING_SCREEN, SCREEN_HZ)
    await ann.share_screen()
    await bob.hears(SCREEN_HZ)
    await bob.until("peaks().length === 0")
    await page.get_by_role("button", name="Watch ann's live stream").click()
    await page.get_by_role("slider", name="Stream volume").fill("50")
    # Its audio is stereo, so the level is the mean of a loud and a silent channel.
    await hears_level(bob, 0.22, 0.28)
    await bob.until(SIDES)
    await ann.until(f"{SENDERS}.at(-1).getParameters().encodings[0].maxBitrate === 128000")
    # Recorded system audio must not contain the voices of the call.
    for options in ("screenOptions.audio", "navigator.mediaDevices.getSupportedConstraints()"):
        assert await ann.page.evaluate(f"{options}.restrictOwnAudio")

    await page.get_by_role("button", name="Full screen").click()
    await expect(page.locator("li[data-large]")).to_have_css("width", "1280px")
    await page.keyboard.press("Escape")
    await expect(page.locator("[data-immersive]")).to_have_count(0)

    await page.keyboard.press("Control+Shift+M")
    await page.reload()
    await bob.sees(page.locator("li[data-large] video"))
    state = (await clients("bob").get(f"/guilds/{guild_id}/voice-states/@me")).body
    assert state["self_mute"]

    await page.set_viewport_size({"width": 800, "height": 390})
    await expect(page.locator("li[data-large]")).to_have_css("height", "390px")

    # In landscape, the lists get a one-line call bar, and the floating video stays below banners.
    await page.get_by_role("button", name="Call options").click()
    await page.get_by_role("menuitem", name="Soundboard").click()
    await page.get_by_role("dialog", name="Soundboard").get_by_role("button", name="Close").click()
    await wait_for_history(page)
    await navigate(page, f"/channels/{guild_id}/{text_id}")
    await page.evaluate("document.querySelector('main [data-connection]').style.height = '60px'")
    await bob.until(BELOW_STRIPS)
    await page.get_by_role("button", name="Channels and communities").click()
    await expect(page.get_by_role("navigation", name="Channels")).to_be_visible()
    bar = page.get_by_role("region", name="Voice connected")
    assert await bar.evaluate("bar => bar.offsetHeight") < 50
    await bar.get_by_role("link").click()

    # A moderator's disconnect outlasts a reload.
    await owner.patch(f"/guilds/{guild_id}/members/{state['user_id']}", {"channel_id": None})
    await expect(page.locator("[data-voice]")).to_have_attribute("data-voice", "failed")
    await expect(page.locator("[data-note=failure]")).to_contain_text("A moderator removed you.")
    await page.reload()
    await bob.connected()

    # Settings reach the encoders during the call.
    await owner.patch(f"/channels/{channel_id}", {"bitrate": 96_000, "video_quality_mode": 2})
    await ann.until(f"{SENDERS}[0].getParameters().encodings[0].maxBitrate === 96000")
    await ann.until(f"{SENDERS}[1].getParameters().degradationPreference === 'maintain-resolution'")
    for path in (["Game"], ["Resolution", "480p"], ["Frame rate", "15 FPS"]):
        await ann.page.get_by_role("button", name="Stream quality").click()
        for label in path:
            await ann.page.get_by_role("menu").get_by_text(label, exact=True).click()
    await ann.until(f"""{SENDERS}.some(({{ track }}) => track?.contentHint === 'motion'
        && track.getConstraints().height.max === 480
        && track.getConstraints().frameRate.max === 15)""")

    await expect(page.get_by_role("button", name="Join muted")).to_be_visible()
    assert await bob.connections() == 0
    assert ann.faults == bob.faults == []
