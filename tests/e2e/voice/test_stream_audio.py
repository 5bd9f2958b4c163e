"""A streamer's note about an input device agrees with what a viewer hears of it."""

from collections.abc import Callable

from playwright.async_api import Browser, expect

from tests.support.e2e.calls import SCREEN_HZ, Speaker
from tests.support.e2e.calls import rooms as rooms
from tests.support.harness import Client, Server

INPUTS = """([cableHz, defaultHz]) => {
  const devices = navigator.mediaDevices;
  window.inputHz = { Cable: cableHz, default: defaultHz };
  devices.enumerateDevices = async () => ['Headset', 'Cable']
    .map((label) => ({ kind: 'audioinput', deviceId: label, label }));
  const microphone = devices.getUserMedia;
  devices.getUserMedia = async (wanted) => {
    const frequency = inputHz[wanted.audio?.deviceId?.exact];
    if (!frequency) return microphone(wanted);
    const tone = new OscillatorNode(ears, { frequency });
    const out = tone.connect(new GainNode(ears, { gain: 0.5 }))
      .connect(ears.createMediaStreamDestination());
    tone.start();
    return out.stream;
  };
}"""
"""Two inputs. The cable carries a tone, and so does the system's default."""


async def choose_source(streamer: Speaker, name: str) -> None:
    page = streamer.page
    await page.get_by_role("button", name="Stream quality").click()
    await page.get_by_role("menuitem", name="Audio source").click()
    await page.get_by_role("menuitemradio", name=name).click()
    while await page.get_by_role("menu").count():
        await page.keyboard.press("Escape")


async def test_the_note_says_whether_viewers_hear_the_device(
    server: Server, browser: Browser, clients: Callable[[str], Client], rooms: tuple[str, str]
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await bob.page.get_by_role("button", name="Mute", exact=True).first.click()
    await bob.page.evaluate(INPUTS, [SCREEN_HZ, 300])
    await bob.share_screen()
    await choose_source(bob, "Cable")
    await ann.page.get_by_role("button", name="Watch", exact=True).click()
    note = bob.page.locator("[data-note=stream]")
    await expect(note).to_contain_text("Viewers hear Cable")
    await ann.hears(SCREEN_HZ)

    moderator = clients("ann")
    guild_id = (await moderator.get(f"/channels/{rooms[0]}")).body["guild_id"]
    bob_id = (await clients("bob").get("/users/@me")).body["id"]
    await moderator.patch(f"/guilds/{guild_id}/members/{bob_id}", {"mute": True})
    await expect(note).to_contain_text("Viewers don't hear Cable")
    await ann.hears()
    await moderator.patch(f"/guilds/{guild_id}/members/{bob_id}", {"mute": False})
    await ann.hears(SCREEN_HZ)

    # On Linux, a device with the default input's sound may be the microphone, and is refused.
    await choose_source(bob, "Shared screen")
    await bob.page.evaluate("inputHz.default = inputHz.Cable")
    await choose_source(bob, "Cable")
    await expect(note).to_contain_text("Can't stream Cable")
    await expect(bob.page.get_by_text("Viewers hear")).to_have_count(0)
    await ann.hears()
    assert ann.faults == bob.faults == []
