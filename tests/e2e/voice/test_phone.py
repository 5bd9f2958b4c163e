"""A call on a phone: what is live shows everywhere, and a locked phone tells the truth."""

from collections.abc import Awaitable, Callable
from typing import Literal

from playwright.async_api import Browser, Locator, Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import navigate, wait_for_history
from tests.support.e2e.calls import Speaker
from tests.support.e2e.phone import PHONE, Finger, open_tab
from tests.support.harness import Client, Server, poll_until

CAMERAS = """() => {
  const devices = navigator.mediaDevices;
  const { getUserMedia } = devices;
  const sides = { front: 'user', wide: 'user', back: 'environment' };
  delete devices.getDisplayMedia;
  delete MediaDevices.prototype.getDisplayMedia;
  devices.enumerateDevices = async () =>
    Object.keys(sides).map((deviceId) => ({ kind: 'videoinput', deviceId, label: deviceId }));
  window.cameras = [];
  window.liveCameras = () => cameras.filter(({ readyState }) => readyState === 'live')
    .map((track) => Object.values(track.getSettings()).join()).join();
  devices.getUserMedia = async (wanted) => {
    if (!wanted.video) return getUserMedia(wanted);
    const side = wanted.video.facingMode?.exact ?? 'user';
    const deviceId = wanted.video.deviceId?.exact ?? (side === 'user' ? 'front' : 'back');
    if (liveCameras() || deviceId === window.broken) throw new DOMException('', 'NotReadableError');
    const media = await getUserMedia({ video: {} });
    const settings = { deviceId, facingMode: sides[deviceId], backgroundBlur: false };
    cameras.push(Object.assign(media.getTracks()[0], {
      getSettings: () => settings,
      getCapabilities: () => ({ backgroundBlur: deviceId === window.plain ? [] : [false, true] }),
      applyConstraints: async (change) => Object.assign(settings, change),
    }));
    return media;
  };
}"""
"""A phone's three cameras, of which only one can be open. All but `plain` offer blur."""

SET_SCREEN = """([hidden, gain]) => {
  Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
  document.dispatchEvent(new Event('visibilitychange'));
  loud.gain.value = gain;
}"""
"""Locks or unlocks the phone. Chrome on Android silences the microphone without an event."""


def button(scope: Page | Locator, name: str) -> Locator:
    return scope.get_by_role("button", name=name, exact=True)


async def choose_option(page: Page, name: str) -> None:
    await wait_for_history(page)
    await button(page, "Call options").tap()
    await page.get_by_role("menu").get_by_text(name).tap()


async def flip_and_blur(ann: Speaker, eye: Inspector) -> None:
    page = ann.page
    await button(page, "Turn on camera").tap()
    await ann.until("liveCameras() === 'front,user,false'")
    await choose_option(page, "Blur background")
    await ann.until("liveCameras() === 'front,user,true'")
    await eye.look(page, "call options")
    await page.keyboard.press("Escape")
    await button(page, "Flip camera").tap()
    await ann.until("liveCameras() === 'back,environment,true'")
    await expect(page.locator("video[data-mirrored]")).to_have_count(0)
    await eye.look(page, "call")
    await page.evaluate("window.broken = 'front'")
    await button(page, "Flip camera").tap()
    await ann.until("cameras.length === 3 && liveCameras() === 'back,environment,true'")
    await page.evaluate("window.broken = ''")
    await button(page, "Flip camera").tap()
    await ann.until("liveCameras() === 'front,user,true'")
    await page.evaluate("window.plain = 'back'")
    await button(page, "Flip camera").tap()
    await expect(button(page, "Turn on without blur")).to_be_visible()
    await ann.until("!liveCameras()")
    await eye.look(page, "camera without blur")
    await button(page, "Turn on without blur").tap()
    await ann.until("liveCameras() === 'back,environment,false'")
    await expect(page.get_by_role("dialog")).to_have_count(0)
    await wait_for_history(page)


async def find_the_camera_everywhere(ann: Speaker, eye: Inspector, text_path: str) -> None:
    page = ann.page
    strip = page.get_by_role("region", name="Voice connected")
    pill = page.get_by_role("region", name="In a call")

    async def shows_camera(controls: Locator, where: str) -> None:
        await button(controls, "Turn off camera").last.tap(trial=True)
        await expect(pill).to_have_count(int(controls is pill))
        await eye.check_layout(page, where)

    await navigate(page, "/settings/voice")
    await shows_camera(strip, "settings")
    await navigate(page, text_path)
    await shows_camera(strip, "chat")
    await button(page, "Channels and communities").tap()
    places: set[str] = set()
    for tab in ("Home", "Inbox", "You", "Communities"):
        await open_tab(page, tab)
        await shows_camera(strip, tab)
        places.add(str(await strip.last.bounding_box()))
    assert len(places) == 1, places
    await page.get_by_role("link", name="general", exact=True).tap()
    await page.keyboard.press("Control+u")
    await shows_camera(pill, "members")
    await page.go_back()
    await page.keyboard.press("Control+k")
    await shows_camera(pill, "search box")
    await page.keyboard.press("Escape")
    await wait_for_history(page)
    await page.keyboard.press("Control+/")
    await expect(page.locator("dialog:modal")).to_be_visible()
    await shows_camera(pill, "dialog")
    await eye.look(page, "dialog in a call")
    await button(pill, "Turn off camera").tap()
    await ann.until("!liveCameras()")
    await page.keyboard.press("Escape")
    await wait_for_history(page)
    await strip.get_by_role("link").tap()


async def lock_the_phone(ann: Speaker, is_muted: Callable[[bool], Awaitable[None]]) -> None:
    page = ann.page
    await page.evaluate(SET_SCREEN, [True, 0])
    await is_muted(True)
    await page.evaluate(SET_SCREEN, [False, 1])
    await is_muted(False)
    await expect(page.get_by_text("turned off the microphone in the background")).to_be_visible()
    # The user's own mute outlasts the lock, even if the microphone has to be opened again.
    await button(page, "Mute").tap()
    await page.evaluate(SET_SCREEN, [True, 0])
    await expect(page.locator("[data-note=microphone]")).to_be_visible()
    await page.evaluate(SET_SCREEN, [False, 0])
    await expect(page.locator("[data-note=microphone]")).to_have_count(0)
    await button(page, "Unmute").tap()
    await is_muted(False)


async def hold_to_talk(ann: Speaker, eye: Inspector) -> None:
    page = ann.page
    speaking = page.locator("[data-speaking]")

    async def choose(role: Literal["radio", "switch"], name: str) -> None:
        await navigate(page, "/settings/voice")
        await page.get_by_role(role, name=name).dispatch_event("click")
        await page.get_by_role("region", name="Voice connected").get_by_role("link").last.tap()

    await choose("switch", "Music mode")
    await expect(page.locator("[data-note=music]")).to_be_visible()
    await choose("radio", "Push to talk")
    await expect(page.locator("[data-note=music]")).to_have_count(0)
    await expect(speaking).to_have_count(0)
    await eye.look(page, "push to talk")
    finger = Finger(await page.context.new_cdp_session(page))
    await finger.drag(button(page, "Hold to talk"), right=30)
    await expect(speaking.last).to_be_attached()
    await finger.up()
    await expect(speaking).to_have_count(0)
    await choose("radio", "Voice activity")


async def use_pocket_mode(ann: Speaker, eye: Inspector, hang_up: Callable[[], Awaitable[object]]):
    page = ann.page
    await button(page, "Turn on camera").tap()
    await ann.until("liveCameras()")
    await choose_option(page, "Pocket mode")
    pocket = page.get_by_role("dialog", name="Pocket mode")
    await expect(pocket).to_contain_text("Microphone on")
    await ann.until("!liveCameras() && document.fullscreenElement !== null")
    await eye.look(page, "pocket mode")
    finger = Finger(await page.context.new_cdp_session(page))
    handle = pocket.locator("[aria-hidden] > span").first
    await finger.tap(handle)
    await finger.drag(handle, right=120)
    await finger.up()
    await hang_up()
    await expect(pocket).to_contain_text("Voice disconnected")
    await finger.drag(handle, right=270)
    await finger.up()
    await expect(pocket).to_have_count(0)
    await ann.until("!document.fullscreenElement")


async def test_a_call_on_a_phone(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    owner, eye = clients("ann"), Inspector()
    guild = (await owner.get("/users/@me/guilds")).body[0]["id"]
    channels = (await owner.get(f"/guilds/{guild}/channels")).body
    paths = {channel["type"]: f"/channels/{guild}/{channel['id']}" for channel in channels}
    state_url = f"/guilds/{guild}/voice-states/@me"

    async def is_muted(expected: bool) -> None:
        async def matches() -> bool:
            return (await owner.get(state_url)).body["self_mute"] == expected

        await poll_until(matches)

    options = PHONE | {"viewport": {"width": 360, "height": 740}}
    ann = await Speaker.come(browser, server, "ann", 440, CAMERAS, path=paths[2], **options)
    await button(ann.page, "Join voice").tap()
    await ann.is_in()
    await choose_option(ann.page, "Soundboard")
    await expect(button(ann.page, "Play ding")).to_be_visible()
    await eye.look(ann.page, "soundboard")
    await button(ann.page, "Mute").tap(trial=True)
    await button(ann.page.get_by_role("dialog", name="Soundboard"), "Close").tap()
    await flip_and_blur(ann, eye)
    await find_the_camera_everywhere(ann, eye, paths[0])
    await lock_the_phone(ann, is_muted)
    await hold_to_talk(ann, eye)
    member_url = f"/guilds/{guild}/members/{(await owner.get(state_url)).body['user_id']}"
    await use_pocket_mode(ann, eye, lambda: owner.patch(member_url, {"channel_id": None}))
    assert eye.faults == ann.faults == []
