"""The web client in Firefox: text, and voice with users in Chromium."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest
import pytest_asyncio
from aiohttp import web
from playwright.async_api import Browser, expect

from hearth.sfu.room import Peer
from hearth.sfu.sfu import Sfu
from tests.support.e2e.browser import SENT_MESSAGES, WebUser
from tests.support.e2e.calls import (
    MEDIA,
    NEAR_HZ,
    PRIVACY_CODE,
    Speaker,
    choose,
    shared_code,
)
from tests.support.e2e.firefox import FIREFOX, POLL_INTERVAL_S, Firefox, Tab, log_in
from tests.support.harness import Client, Server
from tests.support.link.udp import LossyRelay
from tests.support.paths import ROOT
from tests.support.samples.images import animation
from tests.support.sfu.call import Call
from tests.support.sfu.listener import ALL_PERMISSIONS, RecordingListener
from tests.support.variants import variants

pytestmark = [
    pytest.mark.skipif(FIREFOX is None, reason="firefox-esr is not installed"),
]

OWN_MICROPHONE = f"""() => {{
  if (!navigator.mediaDevices) return;
  const own = navigator.mediaDevices.getUserMedia.bind(navigator.mediaDevices);
  ({MEDIA})(440);
  navigator.mediaDevices.getUserMedia = ({{ audio, video }}) =>
    own({{ audio, video: video && {{ ...video, frameRate: 8 }} }});
  const sockets = window.sockets = [];
  window.WebSocket = class extends WebSocket {{
    constructor(...words) {{ super(...words); sockets.push(this); }}
  }};
}}"""
"""The parts of `MEDIA` that Firefox needs. Its own fake microphone is a tone too."""


@pytest_asyncio.fixture(scope="module", loop_scope="session")
async def firefox(tmp_path_factory: pytest.TempPathFactory) -> AsyncIterator[Firefox]:
    """Start one Firefox for all tests of this file."""
    async with Firefox.start(tmp_path_factory.mktemp("firefox") / "profile") as running:
        yield running


async def reads(tab: Tab, texts: list[str]) -> None:
    """Wait until the page shows exactly these messages."""
    shown = f"() => [...document.querySelectorAll(`{SENT_MESSAGES}`)].map((one) => one.textContent)"
    await tab.until_so(lambda reported: reported == texts, shown)


async def test_users_chat_and_send_files(
    server: Server, browser: Browser, firefox: Firefox, tmp_path: Path
) -> None:
    """Log in, find a channel, chat, reply and send a file, mostly by keyboard."""
    ann = await log_in(firefox, server, "ann", OWN_MICROPHONE)
    bob = await WebUser.open(browser, server, "bob")
    await bob.go("Den")
    await ann.press("Control+k")
    await ann.until("() => document.activeElement.matches('[role=combobox]')")
    await ann.type("gen")
    await ann.until(
        "() => document.querySelector('[role=option]')?.textContent.includes('general')"
    )
    await ann.press("Enter")
    await ann.until("() => document.querySelector('[data-composer]') !== null")
    # Text typed without a focused element goes to the composer.
    await ann.type("hello from Firefox")
    await ann.press("Enter")
    await bob.expect_messages(["hello from Firefox"])
    await bob.say("hello from Chromium")
    await reads(ann, ["hello from Firefox", "hello from Chromium"])
    assert "compress=deflate-dictionary" in await ann.run("() => sockets.at(-1).url")
    for _ in range(8):
        await ann.press("F6")
        if await ann.run("() => document.activeElement.matches('article')"):
            break
    await ann.press("r")
    await ann.until("() => document.activeElement.matches('[data-composer]')")
    await ann.type("well met")
    await ann.press("Enter")
    reply = bob.page.locator("article").last
    await expect(reply).to_contain_text("well met")
    await expect(reply).to_contain_text("hello from Chromium")
    image = tmp_path / "flame.gif"
    image.write_bytes(animation())
    await ann.attach("input[type=file]", image)
    await ann.until("() => document.querySelector('[aria-label=Send]').disabled === false")
    await ann.click("button", "Send")
    await expect(bob.page.locator("article").last.locator("img[src*=flame]")).to_be_visible()
    await ann.until("() => document.querySelector('article img[src*=flame]')?.naturalWidth > 0")
    assert ann.faults == bob.faults == []
    await ann.close()


async def hears(tab: Tab, *wanted: float) -> None:
    """Wait until exactly these tones are heard."""

    def right(heard: list[float]) -> bool:
        pairs = zip(sorted(heard), sorted(wanted), strict=False)
        return len(heard) == len(wanted) and all(abs(a - b) < NEAR_HZ for a, b in pairs)

    await tab.until_so(right, "() => window.tones()", within=30)


IMAGE = """async () => {
  const room = document.querySelector('[aria-label="Call in General"]');
  const received = window.connections.flatMap((pc) => pc.getReceivers().map(({ track }) => track));
  const video = [...(room?.querySelectorAll('video') ?? [])]
    .find((element) => received.includes(element.srcObject?.getVideoTracks()[0]));
  const found = { decoded: 0, width: 0, shown: video?.videoWidth ?? 0 };
  for (const one of window.connections) {
    for (const each of (await one.getStats()).values()) {
      if (each.type !== 'inbound-rtp' || each.kind !== 'video' || !each.framesDecoded) continue;
      found.decoded = each.framesDecoded;
      found.width = each.frameWidth;
    }
  }
  return found;
}"""
"""Number of decoded video frames, and the width of the received and the displayed video."""


async def seen(look: Callable[[], Awaitable[dict[str, int]]], width: range) -> None:
    """Wait for a video of this width, and then for more frames of it."""
    last, decoded = {"width": 0, "shown": 0, "decoded": 0}, 0
    try:
        # A sender enables its larger layers only after its bandwidth estimate has ramped up.
        async with asyncio.timeout(60):
            while not (last["width"] in width and last["shown"] == last["width"]):
                await asyncio.sleep(POLL_INTERVAL_S)
                last = await look()
            decoded = last["decoded"]
            while last["decoded"] < decoded + 10:
                await asyncio.sleep(POLL_INTERVAL_S)
                last = await look()
    except TimeoutError:
        raise AssertionError(f"{last} is not {width}, after {decoded} frames") from None


@pytest.mark.parametrize("route", variants("server", "direct"))
async def test_users_in_firefox_and_chromium_hear_and_see_each_other(
    server: Server, browser: Browser, firefox: Firefox, clients: Callable[[str], Client], route: str
) -> None:
    if route == "direct":
        await call_directly(server, browser, firefox, clients)
    else:
        await call_through_the_server(server, browser, firefox)


async def check_voice(server: Server, firefox: Firefox) -> None:
    """Check that a guest reaches the media server over UDP and TCP."""
    guest = await firefox.tab()
    await guest.go(f"{server.url}/voice-check")
    results = "() => document.querySelector('main')?.innerText.match(/Responded in|No response/g)"
    udp, tcp = await guest.until(results)
    if tcp == "No response":
        # Firefox binds its TCP socket to a random port, and gives up if another socket has that.
        guest.faults[:] = [fault for fault in guest.faults if "ICE failed" not in fault]
        await guest.click("button", "Test again")
        _, tcp = await guest.until(results)
    assert udp == tcp == "Responded in"
    assert guest.faults == []
    await guest.close()


async def call_through_the_server(server: Server, browser: Browser, firefox: Firefox) -> None:
    """Each video has the size that it is shown in."""
    await check_voice(server, firefox)
    ann = await log_in(firefox, server, "ann", OWN_MICROPHONE)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.click("link", "Den")
    await ann.click("link", "General, voice")
    await bob.join("General")
    await ann.until("() => document.querySelector('[data-voice=connected]') !== null")
    await hears(ann, 880)
    await bob.hears(440)
    assert await ann.run(PRIVACY_CODE) == await shared_code(bob)
    # Cameras work both ways. Each viewer gets the layer that fits.
    await bob.page.evaluate("videoSize = { width: 1280, height: 720 }")
    await ann.click("button", "Turn on camera", inside="[data-controls]")
    await bob.page.get_by_role("button", name="Turn on camera").click()

    async def of_ann() -> dict[str, int]:
        return await bob.page.evaluate(f"({IMAGE})()")

    async def of_bob() -> dict[str, int]:
        return await ann.run(IMAGE)

    await seen(of_ann, range(600, 1300))
    await seen(of_bob, range(600, 1300))
    await bob.page.set_viewport_size({"width": 640, "height": 300})
    await seen(of_ann, range(100, 400))
    await ann.resize(640, 300)
    await seen(of_bob, range(100, 400))
    await ann.resize(1200, 800)
    await seen(of_bob, range(600, 1300))
    # A user who leaves is not seen or heard any more.
    await ann.click("button", "Disconnect")
    await bob.hears()
    await expect(bob.voice("General", "ann")).to_have_count(0)
    assert ann.faults == bob.faults == []
    await ann.close()


async def call_directly(
    server: Server, browser: Browser, firefox: Firefox, clients: Callable[[str], Client]
) -> None:
    """Media goes directly both ways, and through the server after one user forbids it."""
    assert await asyncio.to_thread(server.stop) == 0
    server.env["HEARTH_VOICE_P2P"] = "true"
    await asyncio.to_thread(server.start)
    ann_id = (await clients("ann").get("/users/@me")).body["id"]
    call = (await clients("bob").post("/users/@me/channels", {"recipient_id": ann_id})).body["id"]
    ann = await log_in(firefox, server, "ann", OWN_MICROPHONE)
    bob = await Speaker.come(browser, server, "bob", 880, permissions=["microphone", "camera"])
    let = "localStorage.setItem('hearth.voice.direct', 'true')"
    await ann.run(f"() => {let}")
    await bob.page.evaluate(let)
    await ann.go(server.url)
    await ann.until("() => document.querySelector('[data-connection=ready]') !== null")
    await bob.page.goto(f"{server.url}/channels/@me/{call}")
    await bob.connected()
    await bob.page.get_by_role("button", name="Call", exact=True).click()
    await ann.click("button", "Answer", inside="[role=alertdialog]")
    heard = """players.filter((one) => !one.muted && one.srcObject).map((one) =>
      connections.findIndex((each) => each.getReceivers().some((receiver) =>
        receiver.track === one.srcObject.getAudioTracks()[0])))"""
    direct = f"{heard}.some((one) => one > 0)"
    await ann.until(f"() => {direct}")
    await bob.until(direct)
    await hears(ann, 880)
    await bob.hears(440)
    await ann.click("button", "Turn on camera", inside="[data-controls]")
    await bob.until("document.querySelector('section[aria-label^=\"Call in\"] video')?.videoWidth")
    assert await ann.run(PRIVACY_CODE) == await shared_code(bob)
    await choose(bob, on=False)
    await ann.until("() => connections.slice(1).every((one) => one.connectionState === 'closed')")
    await hears(ann, 880)
    await bob.hears(440)
    assert ann.faults == bob.faults == []
    await ann.close()


SCRIPT = (ROOT / "tests/sfu/page.html").read_text()
SCRIPT = SCRIPT.partition("<script>")[2].partition("</script>")[0]


@pytest_asyncio.fixture(loop_scope="session")
async def blank() -> AsyncIterator[str]:
    """Serve an empty page. Browsers allow its address to use a camera."""

    async def nothing(_: web.BaseRequest) -> web.Response:
        return web.Response(text="<!doctype html><title>x</title>", content_type="text/html")

    runner = web.ServerRunner(web.Server(nothing))
    await runner.setup()
    site = web.TCPSite(runner, "127.0.0.1", 0)
    await site.start()
    yield f"http://127.0.0.1:{runner.addresses[0][1]}/"
    await runner.cleanup()


class Person:
    """A participant on a media server without the rest of Hearth. Several fit into one page, each
    with its own network.
    """

    def __init__(self, tab: Tab, name: str, peer: Peer, relay: LossyRelay) -> None:
        self._tab, self._name = tab, name
        self.peer = peer
        self.up, self.down = relay.up, relay.down

    @classmethod
    async def come(cls, tab: Tab, call: Call, user_id: int, **asked: Any) -> "Person":
        """Join the room."""
        name = f"user{user_id}"
        await tab.run(f"() => {{ {SCRIPT}; window.{name} = {{ begin, answer, stats }}; }}")
        relay = LossyRelay(("127.0.0.1", call.sfu.port), user_id)
        call.closing.append(relay)
        instance = cls(tab, name, call.sfu.join(1, user_id, ALL_PERMISSIONS), relay)
        wanted = {"tone": 0, "simulcast": True, "audioSlots": 0, "videoSlots": 0, **asked}
        answer = await instance.peer.offer(await tab.run(f"(all) => {name}.begin(all)", wanted))
        await tab.run(f"(sdp) => {name}.answer(sdp)", relay.lead(answer))
        return instance

    async def counts(self, kind: str) -> Counter[str]:
        """Return the sums of the WebRTC statistics of one kind."""
        found: Counter[str] = Counter()
        for item in await self._tab.run(f"() => {self._name}.stats()"):
            if item["type"] == kind:
                found.update({key: n for key, n in item.items() if isinstance(n, int)})
        return found


async def test_lost_video_packets_are_sent_again(firefox: Firefox, blank: str) -> None:
    """Send video both ways over networks that lose one packet in ten."""
    listener = RecordingListener()
    sfu = Sfu(listener)
    call = Call(sfu, listener)
    tab = await firefox.tab()
    try:
        await sfu.open("127.0.0.1", 0)
        await sfu.load_webrtc()
        await tab.go(blank)
        one = await Person.come(tab, call, 11, camera=[640, 480])
        two = await Person.come(tab, call, 12, videoSlots=1)

        async def until(check: Callable[[Counter[str], int], object]) -> tuple[Counter[str], int]:
            """Wait until the received statistics and the number of sent packets pass a check."""
            while True:
                seen = await two.counts("inbound-rtp")
                assert two.peer.webrtc is not None
                (slot,) = two.peer.webrtc.slots.values()
                sent, _ = slot.sent()
                if check(seen, sent):
                    return seen, sent
                assert call.sfu.now() < end, f"{dict(seen)} of {sent}; {tab.faults}"
                await asyncio.sleep(POLL_INTERVAL_S)

        end = call.sfu.now() + 90
        await until(lambda seen, _: seen["framesDecoded"] > 10)
        # Use the lowest layer, because nearly every frame is one packet.
        (stream,) = (stream for stream in one.peer.streams if stream.kind == "video")
        two.peer.set_subscriptions(0, {stream.ssrc: 100}, {stream.ssrc: 160 * 120})
        before, at = await until(lambda seen, _: seen["frameWidth"] == 160)
        one.up.loss = two.down.loss = 0.1

        def whole(seen: Counter[str], sent: int) -> bool:
            """Return whether most frames arrived although packets were lost, because these were
            sent again.
            """
            frames = seen["framesReceived"] - before["framesReceived"]
            return min(one.up.lost, two.down.lost) > 12 and frames > 0.8 * (sent - at)

        seen, _ = await until(whole)
        assert seen["nackCount"] > before["nackCount"]
        assert one.peer.webrtc is not None
        media = [source for source in one.peer.webrtc.sources.values() if not source.is_rtx]
        one.up.loss = two.down.loss = 0.0
        now = call.sfu.now()
        assert sum(item.reception.report(now).lost for item in media) < one.up.lost / 3
    finally:
        call.close()
    await tab.close()
