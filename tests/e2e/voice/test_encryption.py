"""End-to-end encrypted calls: bots, downgrades, failures and packet loss."""

import asyncio
import json
import re
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from pathlib import Path
from shutil import copytree

import pytest
from playwright.async_api import Browser, Locator, Route, expect

from tests.support.cli import hearth
from tests.support.dave.library_bots import library_bot, opus_tone
from tests.support.e2e.calls import (
    FORGET_MOTION,
    NEAR_HZ,
    SHOWS_MOTION,
    WAIT_S,
    Speaker,
    pitch,
    set_mode,
    shared_code,
)
from tests.support.harness import Client, Server
from tests.support.link.udp import LossyRelay

RECORD_ALERTS = """() => {
  window.notes = [];
  window.OscillatorNode = class extends OscillatorNode {
    constructor(context, options) { super(context, options); notes.push(options.frequency); }
  };
  window.announced = window.toasted = '';
  const toasts = document.querySelector('[popover][aria-live]');
  new MutationObserver(() => {
    announced += toasts.textContent;
    for (const toast of toasts.children) if (toast.offsetWidth > 1) toasted += toast.textContent;
  }).observe(toasts, { childList: true });
}"""

BAD_NETWORK = """() => {
  window.RTCPeerConnection = class extends RTCPeerConnection {
    async setRemoteDescription({ type, sdp }) {
      return super.setRemoteDescription({ type, sdp: await reroute(sdp) });
    }
  };
  window.WebSocket = class extends WebSocket {
    set onmessage(handler) {
      super.onmessage = ({ data }) => {
        if (typeof data !== 'string') return handler({ data });
        const message = JSON.parse(data);
        if ([29, 30].includes(message.op) && !window.corrupted) {
          window.corrupted = true;
          message.d.data = message.d.data.slice(0, 40);
        }
        handler({ data: JSON.stringify(message) });
      };
    }
  };
}"""
"""Sends media through `reroute`, and truncates the first commit or welcome."""

HIDE_USER = """(user_id) => {
  const d = { user_id, guild_id: location.pathname.split('/')[2], channel_id: null };
  const data = JSON.stringify({ op: 0, t: 'VOICE_STATE_UPDATE', s: null, d });
  sockets.findLast(({ url }) => url.includes('/gateway')).onmessage({ data });
}"""


@pytest.fixture
def tls_server(tmp_path: Path, seeded_data: Path) -> Iterator[Server]:
    """Start a server with TLS, which voice libraries require."""
    data = Path(copytree(seeded_data, tmp_path / "data"))
    files = json.loads(hearth("admin", "--data", data, "cert", "--json").stdout)
    server = Server(data, HEARTH_TLS_CERTIFICATE=files["certificate"], HEARTH_TLS_KEY=files["key"])
    yield server.start()
    assert server.stop() == 0
    assert "Traceback" not in server.log.read_text()


def lock(user: Speaker) -> Locator:
    panel = user.page.get_by_role("region", name="Voice", exact=True)
    return panel.get_by_role("img", name="End-to-end encrypted")


def note(user: Speaker, kind: str = "encryption") -> Locator:
    return user.page.locator(f"[data-note={kind}]")


@pytest.mark.timeout(300)
async def test_browsers_and_bots_share_a_code_and_hear_each_other(
    tls_server: Server, browser: Browser
) -> None:
    ann = await Speaker.come(browser, tls_server, "ann", 440, ignore_https_errors=True)
    bob = await Speaker.come(browser, tls_server, "bob", 880, ignore_https_errors=True)
    # These browsers load their MLS library only once the channel needs it.
    await set_mode(ann, "Off")
    await ann.join("General")
    await bob.join("General")
    assert not any("dave" in worker.url for worker in bob.page.workers)
    downloads = asyncio.Queue[Route]()
    await bob.page.route("**/davey*.wasm", lambda route: downloads.put_nowait(route), times=1)
    await set_mode(ann, "When possible")
    # Signaling doesn't wait for the download, which is retried if it fails.
    await bob.until("connections.length > 1")
    await (await downloads.get()).fulfill(content_type="text/html", body="Try again later.")
    await shared_code(ann, bob)
    await bob.page.evaluate(RECORD_ALERTS)
    guild, channel = map(int, ann.page.url.split("/")[-2:])
    ca = tls_server.data / "tls/ca.pem"
    jukebox, radio = (tls_server.bot(name, "ann", guild) for name in ("jukebox", "radio"))

    async with library_bot("discord.js", jukebox, channel, ca, opus_tone(600)) as listener:
        # By default, a bot pauses encryption, which everyone sees and hears.
        await listener.report()
        await bob.until("announced.includes('no longer end-to-end encrypted. The bot jukebox')")
        await bob.until("notes.includes(311)")
        assert "no longer" not in await bob.page.evaluate("toasted"), "a toast covers the note"
        await expect(note(ann)).to_contain_text("The bot jukebox is in the call.")
        await expect(lock(ann)).to_have_count(0)
        await bob.hears(440, 600)

        await set_mode(ann, "Required")
        await bob.until("announced.includes('now end-to-end encrypted') && notes.includes(1047)")
        await expect(lock(ann)).to_be_visible()
        async with library_bot("disnake", radio, channel, ca, opus_tone(1200)) as player:
            await player.report()
            await ann.hears(600, 880, 1200)
            await bob.hears(440, 600, 1200)
            async with asyncio.timeout(WAIT_S):
                while True:
                    codes = {(await bot.report()).privacy_code for bot in (listener, player)}
                    if codes == {await shared_code(ann, bob)}:
                        break
                    await asyncio.sleep(0.1)
            unheard = {440, 880, 1200}
            async with asyncio.timeout(WAIT_S):
                while unheard:
                    await asyncio.sleep(0.3)
                    for heard in map(pitch, (await listener.report()).heard.values()):
                        unheard = {hertz for hertz in unheard if abs(hertz - heard) > NEAR_HZ}

        await set_mode(ann, "When possible")
        await expect(note(bob)).to_contain_text("jukebox")
    assert ann.faults == bob.faults == []


@pytest.mark.timeout(300)
async def test_encryption_fails_closed_and_recovers(
    server: Server, browser: Browser, clients: Callable[[str], Client]
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(
        browser, server, "bob", 880, permissions=["clipboard-read", "clipboard-write"]
    )
    await set_mode(ann, "Off")
    await ann.join("General")
    await ann.page.get_by_role("button", name="Turn on camera").click()
    await set_mode(ann, "Required")
    await expect(lock(ann)).to_be_visible(timeout=WAIT_S * 1000)
    await set_mode(ann, "When possible")

    # A browser that can't load the library pauses encryption, unless the channel requires it.
    await bob.page.route("**/davey*.wasm", lambda route: route.abort())
    await bob.join("General")
    await expect(note(ann)).to_contain_text("bob uses a browser or app that can't encrypt")
    await expect(note(bob)).to_contain_text("Your browser couldn't start encryption")
    await bob.hears(440)
    await set_mode(ann, "Required")
    await expect(note(bob, "failure")).to_contain_text("requires end-to-end encryption")
    await expect(lock(ann)).to_be_visible()

    await bob.page.unroute_all()
    await bob.page.route("**/dave.worker*", lambda route: route.abort())
    async with bob.page.expect_request("**/dave.worker*"):
        await bob.page.get_by_role("button", name="Try again").click()
    await expect(note(bob, "failure")).to_contain_text("requires end-to-end encryption")
    await bob.page.unroute_all()

    with ExitStack() as stack:
        relays: list[LossyRelay] = []

        def reroute(sdp: str) -> str:
            pattern = r"(?im)^(a=candidate:\S+ 1 udp \S+) \S+ (\d+)"
            if not relays:
                port = int(re.findall(pattern, sdp)[0][1])
                relays.append(stack.enter_context(closing(LossyRelay(("127.0.0.1", port), 1))))
            sdp = re.sub(r"(?im)^a=candidate:\S+ 1 tcp .*\n", "", sdp)
            return re.sub(pattern, rf"\1 127.0.0.1 {relays[0].address[1]}", sdp)

        await bob.page.expose_function("reroute", reroute)
        await bob.page.evaluate(BAD_NETWORK)
        await bob.page.get_by_role("button", name="Try again").click()
        await bob.is_in()
        (relay,) = relays
        relay.up.loss = relay.down.loss = 0.1
        await bob.until(SHOWS_MOTION)
        async with asyncio.timeout(WAIT_S):
            while relay.down.lost < 20:  # noqa: ASYNC110
                await asyncio.sleep(0.1)
        await bob.page.evaluate(FORGET_MOTION)
        await bob.until(SHOWS_MOTION)
        await ann.hears(880)
        await bob.hears(440)
        code = await shared_code(ann, bob)
        assert await bob.page.evaluate("corrupted")

        room = bob.page.get_by_role("region", name="Call in General")
        details = bob.page.get_by_role("dialog", name="Voice connection")
        for width in (1440, 390):
            await bob.page.set_viewport_size({"width": width, "height": 800})
            await room.get_by_role("button", name="show details").press("Enter")
            await expect(details).to_be_in_viewport(ratio=1)
            await details.get_by_role("button", name="Copy privacy code").click()
            await details.evaluate("panel => panel.hidePopover()")
        assert (await bob.page.evaluate("navigator.clipboard.readText()")).replace(" ", "") == code

        # A key holder whom the server hides from the participant list gets no media.
        await ann.page.evaluate(HIDE_USER, (await clients("bob").get("/users/@me")).body["id"])
        await expect(note(ann)).to_contain_text("isn't listed in this call can decrypt it")
        await expect(lock(ann)).to_have_count(0)
        await bob.hears()
        await ann.hears(880)
        # Any update lists him again.
        await bob.page.keyboard.press("Control+Shift+M")
        await bob.hears(440)
        await bob.page.evaluate(FORGET_MOTION)
        await bob.until(SHOWS_MOTION)

        # The client ignores a downgrade of this channel, even from its own server.
        await ann.page.evaluate("""sockets.findLast(({ url }) => url.includes('/voice')).onmessage(
          { data: JSON.stringify({ op: 102, d: { mode: 'off', encrypted: false } }) })""")
        await expect(note(ann)).to_contain_text("Audio and video are paused")
        await bob.hears()
    assert ann.faults == []
