"""Voice in the web client: users in several browsers hear and see each other."""

import asyncio
import os
import re
import signal
from collections.abc import AsyncIterator, Callable
from typing import Any

import pytest
import pytest_asyncio
from playwright.async_api import Browser, Locator, expect

from hearth.core.permissions import P
from tests.e2e.accessibility.test_screens import Inspector
from tests.e2e.support.browser import TIMEOUT_MS, WebUser
from tests.support.harness import Client, Server

NEAR_HZ = 15.0
WAIT_S = 30.0

MEDIA = """hertz => {
  // On a busy CPU, a slow ICE check would start the WebSocket fallback, which needs this class.
  const decoder = window.AudioDecoder;
  delete window.AudioDecoder;
  window.allowFallback = () => { window.AudioDecoder = decoder; };
  const connections = window.connections = [];
  window.RTCPeerConnection = class extends RTCPeerConnection {
    constructor(...words) { super(...words); connections.push(this); }
  };
  const sockets = window.sockets = [];
  window.WebSocket = class extends WebSocket {
    constructor(...words) { super(...words); sockets.push(this); }
  };
  const players = window.players = [];
  window.Audio = class extends Audio {
    constructor(...words) { super(...words); players.push(this); }
  };
  // Chromium plays decoded and amplified audio from a mixer, which counts as a player too.
  const { connect, disconnect } = AudioNode.prototype;
  GainNode.prototype.connect = function (target) {
    const { context } = this;
    if (target === context.destination && this.gain.value && !this.isEffect) {
      const srcObject = connect.call(this, context.createMediaStreamDestination()).stream;
      players.push(this.player = { srcObject, volume: 1, get sinkId() { return context.sinkId; } });
    }
    return connect.call(this, target);
  };
  GainNode.prototype.disconnect = function () {
    if (this.player) this.player.srcObject = null;
    disconnect.call(this);
  };
  AudioScheduledSourceNode.prototype.connect = function (target) {
    target.isEffect = true;
    return connect.call(this, target);
  };
  // Pages without https have none.
  const devices = navigator.mediaDevices ?? {};
  // The CPU generates, encodes and draws every frame. A test of sizes sets a larger `videoSize`.
  window.videoSize = { width: 320, height: 180 };
  const cheap = (wanted, frameRate) =>
    ({ ...wanted, video: { ...wanted.video, ...videoSize, frameRate } });
  const real = devices.getUserMedia?.bind(devices);
  const screen = devices.getDisplayMedia?.bind(devices);
  devices.getDisplayMedia = (wanted) => screen(cheap(wanted, 3));
  devices.getUserMedia = async (wanted) => {
    if (!wanted.audio) return real(cheap(wanted, 8));
    if (!hertz) throw new DOMException('no', 'NotAllowedError');
    const context = new AudioContext();
    const tone = new OscillatorNode(context, { frequency: hertz });
    const out = context.createMediaStreamDestination();
    window.loud = new GainNode(context);
    tone.connect(loud).connect(out);
    tone.start();
    return out.stream;
  };
  window.audioTracks = () => connections.filter((one) => one.connectionState !== 'closed')
    .flatMap((one) => one.getReceivers().map(({ track }) => track))
    .filter(({ kind }) => kind === 'audio');
  const listening = new Map();
  window.tones = () => {
    window.ears ??= new AudioContext();
    const found = [];
    for (const track of audioTracks()) {
      if (!listening.has(track)) {
        const analyser = new AnalyserNode(ears, { fftSize: 16384, smoothingTimeConstant: 0 });
        ears.createMediaStreamSource(new MediaStream([track])).connect(analyser);
        listening.set(track, analyser);
      }
      const analyser = listening.get(track);
      const bins = new Float32Array(analyser.frequencyBinCount);
      analyser.getFloatFrequencyData(bins);
      let best = 0;
      for (let i = 1; i < bins.length; i += 1) if (bins[i] > bins[best]) best = i;
      const peak = best * ears.sampleRate / analyser.fftSize;
      // A track whose packets have stopped can keep an inaudible rumble.
      if (bins[best] > -60 && peak > 50) found.push(peak);
    }
    return found;
  };
}"""
"""Replaces the microphone with a tone (0 Hz: permission denied), and measures received
tones in Hz. Calls stay on WebRTC unless the test calls `allowFallback()`.
"""

LAYERS_SENT = """connections.flatMap((one) => one.getSenders())
  .filter((one) => one.track?.kind === "video")
  .flatMap((one) => one.getParameters().encodings).filter((one) => one.active).length"""

MOVING = """async () => {
  let many = 0;
  for (const one of (await connections.at(-1).getStats()).values())
    if (one.type === 'inbound-rtp' && one.kind === 'video' && one.framesDecoded > 5) many += 1;
  return many;
}"""
"""Number of videos that arrive over the newest connection."""

APART = """() => {
  const video = document.pictureInPictureElement;
  const came = (track) => connections.at(-1).getReceivers().some((one) => one.track === track);
  return video?.srcObject?.getTracks().some(came)
    && video.getVideoPlaybackQuality().totalVideoFrames > 5;
}"""
"""Whether the separate video window shows a moving video of the newest connection."""

NOTE_WORDS = """() => {
  const told = document.querySelector('[data-voice]');
  window.words = new Set();
  new MutationObserver(() => words.add(told.textContent))
    .observe(told, { subtree: true, childList: true, characterData: true });
}"""
"""Records all texts of the voice panel from now on."""

AUDIO_STATE = """async () => ({
  panel: document.querySelector('[data-voice]')?.textContent,
  analyzer: [ears.state, ears.currentTime],
  streams: [...(await connections.at(-1)?.getStats())?.values() ?? []]
    .filter(({ type, kind }) => type === 'inbound-rtp' && kind === 'audio')
    .filter(({ packetsReceived }) => packetsReceived)
    .map((stream) => ({
      packets: stream.packetsReceived,
      bytes: stream.bytesReceived,
      decodedSamples: stream.jitterBufferEmittedCount,
      idleMs: stream.timestamp - stream.lastPacketReceivedTimestamp,
    })),
})"""
"""Tells whether missing audio stopped before the network, the decoder or the analyzer."""

PRIVACY_CODE = """() =>
  document.querySelector('[data-encryption=encrypted] code')?.textContent.replaceAll(' ', '')"""


class Speaker(WebUser):
    """A user with a tone as their voice."""

    @classmethod
    async def come(
        cls,
        browser: Browser,
        server: Server,
        name: str,
        hertz: float,
        trouble: str = "",
        **context: Any,
    ) -> "Speaker":
        """Open the guild as a user. `trouble` is a JavaScript function that changes
        the browser.
        """
        script = f"({MEDIA})({hertz});" + (f"({trouble})();" if trouble else "")
        created = await cls.open(browser, server, name, script, **context)
        await created.go("Den")
        return created

    async def join(self, channel: str) -> None:
        """Click a voice channel, and wait until the connection works."""
        tree = self.page.get_by_role("navigation", name="Channels")
        await tree.get_by_role("link", name=re.compile(f"^{channel}, (voice|live stage)")).click()
        await self.is_in()

    async def leave(self) -> None:
        """Leave the voice channel."""
        await self.page.get_by_role("button", name="Disconnect").click()
        await expect(self.page.locator("[data-voice]")).to_have_count(0)

    async def is_in(self) -> None:
        """Wait until media is connected. The first call also starts the media server."""
        state = self.page.locator("[data-voice]")
        await expect(state).to_have_attribute("data-voice", "connected", timeout=1000 * WAIT_S)

    async def hears(self, *wanted: float) -> None:
        """Wait until exactly these tones are heard."""
        last: list[float] = await self.page.evaluate("tones()")
        try:
            async with asyncio.timeout(WAIT_S):
                while len(last) != len(wanted) or not all(
                    abs(a - b) < NEAR_HZ for a, b in zip(sorted(last), sorted(wanted), strict=True)
                ):
                    await asyncio.sleep(0.1)
                    last = await self.page.evaluate("tones()")
        except TimeoutError:
            state = await self.page.evaluate(AUDIO_STATE)
            raise AssertionError(f"hears {last}, not {wanted}; {self.faults}; {state}") from None

    async def plays(self, volume: float) -> None:
        """Wait until a user is played at this volume, from 0 to 1."""
        played: list[float] = []
        try:
            async with asyncio.timeout(WAIT_S):
                while volume not in played:
                    await asyncio.sleep(0.1)
                    played = await self.page.evaluate("players.map((one) => one.volume)")
        except TimeoutError:
            raise AssertionError(f"plays at {played}, not {volume}") from None

    async def sees(self, picture: Locator) -> None:
        """Wait until a user's video has arrived."""
        width = 0
        async with asyncio.timeout(WAIT_S):
            while not width:
                await asyncio.sleep(0.1)
                width = await picture.evaluate("video => video.videoWidth")

    async def until(self, script: str) -> None:
        """Wait until a script returns a true value."""
        given: Any = None
        try:
            async with asyncio.timeout(WAIT_S):
                while not given:
                    await asyncio.sleep(0.1)
                    given = await self.page.evaluate(script)
        except TimeoutError:
            raise AssertionError(f"never {script}; {self.faults}") from None

    async def connections(self) -> int:
        """Return how many WebRTC connections the page has opened."""
        return await self.page.evaluate("connections.length")

    async def sees_again(self, connections: int) -> None:
        """Wait for a video over a connection that is newer than the first ones."""
        await self.until(f"connections.length > {connections} && ({MOVING})()")

    def voice(self, channel: str, name: str) -> Locator:
        """Return a user's entry below a channel."""
        line = self.page.locator("li[data-place]").filter(
            has=self.page.get_by_role("link", name=re.compile(f"^{channel}, (voice|live stage)"))
        )
        return line.get_by_role("list", name="In voice").get_by_role("button").filter(has_text=name)


async def shared_code(*users: Speaker) -> str:
    """Wait until all users show the same privacy code, and return it."""
    async with asyncio.timeout(WAIT_S):
        while True:
            first, *others = [await user.page.evaluate(PRIVACY_CODE) for user in users]
            if first and all(code == first for code in others):
                return first
            await asyncio.sleep(0.1)


@pytest_asyncio.fixture(loop_scope="session")
async def rooms(server: Server, clients: Callable[[str], Client]) -> AsyncIterator[tuple[str, str]]:
    """Return the IDs of the guild's two voice channels."""
    ann = clients("ann")
    guild = (await ann.get("/users/@me/guilds")).body[0]["id"]
    created = [
        (await ann.post(f"/guilds/{guild}/channels", {"name": name, "type": 2})).body["id"]
        for name in ("Kitchen", "Attic")
    ]
    yield created[0], created[1]


async def test_two_users_talk_and_a_moderator_mutes_and_moves_them(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await ann.hears(880)
    await bob.hears(440)
    code = await shared_code(ann, bob)
    # Each user sees the other one and who is speaking.
    await expect(ann.voice("Kitchen", "bob")).to_have_attribute("data-speaking", "true")
    await expect(bob.voice("Kitchen", "ann")).to_have_attribute("data-speaking", "true")
    # A muted user is not heard, and everyone sees the mute.
    await ann.page.keyboard.press("Control+Shift+M")
    await bob.hears()
    await expect(bob.voice("Kitchen", "ann")).to_have_accessible_name(re.compile("^ann ?, muted$"))
    await expect(bob.voice("Kitchen", "ann")).not_to_have_attribute("data-speaking", "true")
    await ann.page.keyboard.press("Control+Shift+M")
    await bob.hears(440)
    # A user muted by a moderator is not heard, either.
    await ann.voice("Kitchen", "bob").click()
    profile = ann.page.get_by_role("dialog", name="bob's profile")
    await profile.get_by_role("button", name="More").click()
    await ann.page.get_by_role("menuitemcheckbox", name="Mute for everyone").click()
    await ann.hears()
    await ann.page.get_by_role("menuitemcheckbox", name="Mute for everyone", checked=True).click()
    await ann.hears(880)
    # A moved user continues in the other, empty channel, without loading encryption again.
    await bob.page.route("**/assets/dave*", lambda route: route.abort())
    await ann.page.get_by_role("menuitem", name="Move to").click()
    await ann.page.get_by_role("menuitem", name="Attic").click()
    await expect(ann.voice("Attic", "bob")).to_be_visible()
    await bob.is_in()
    await ann.hears()
    await ann.page.keyboard.press("Escape")
    await ann.join("Attic")
    await ann.hears(880)
    await bob.hears(440)
    assert await shared_code(ann, bob) != code
    # A user who leaves disappears for everyone.
    await bob.page.get_by_role("button", name="Disconnect").click()
    await expect(ann.voice("Attic", "bob")).to_have_count(0)
    await ann.hears()
    await expect(bob.page.locator("[data-voice]")).to_have_count(0)
    assert ann.faults == bob.faults == []


@pytest.mark.slow
async def test_users_without_a_microphone_can_listen(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 0)
    await bob.join("Kitchen")
    await expect(bob.page.get_by_text("Microphone access is blocked.")).to_be_visible()
    await ann.join("Kitchen")
    await bob.hears(440)
    await ann.hears()
    assert ann.faults == bob.faults == []


@pytest.mark.slow
async def test_push_to_talk_and_volume_per_user(
    clients: Callable[[str], Client], server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    """A chosen key transmits while it is held. Each listener sets the volume of others."""
    owner = clients("ann")
    guild = (await owner.get(f"/channels/{rooms[1]}")).body["guild_id"]
    deny = [{"id": guild, "type": 0, "deny": str(P.USE_VAD)}]
    await owner.patch(f"/channels/{rooms[1]}", {"permission_overwrites": deny})
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.page.get_by_role("button", name="Settings", exact=True).click()
    await ann.page.get_by_role("link", name="Voice").click()
    await ann.page.get_by_role("radio", name="Push to talk").check()
    await ann.page.get_by_role("button", name="Change").click()
    await ann.page.keyboard.press("F8")
    await expect(ann.page.locator("kbd")).to_have_text("F8")
    await ann.page.get_by_role("button", name="Close settings").click()
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await ann.hears(880)
    await bob.hears()
    for let_go in ("keyboard", "window"):
        await ann.page.keyboard.down("F8")
        await bob.hears(440)
        if let_go == "keyboard":
            await ann.page.keyboard.up("F8")
        else:
            # A window without the focus does not notice the key.
            await ann.page.evaluate("dispatchEvent(new Event('blur'))")
        await bob.hears()
    await ann.page.keyboard.up("F8")
    await bob.voice("Kitchen", "ann").click()
    profile = bob.page.get_by_role("dialog", name="ann's profile")
    await profile.get_by_role("slider", name="User volume for ann").fill("40")
    await bob.plays(0.4)
    await profile.get_by_role("button", name="More").click()
    mute = bob.page.get_by_role("menuitemcheckbox", name="Mute", exact=True)
    for volume in (0, 0.4, 0):
        await mute.click()
        await bob.plays(volume)
    await bob.page.keyboard.press("Escape")
    # In this channel, everyone but the owner must use push-to-talk.
    await bob.page.keyboard.press("Escape")
    await bob.page.get_by_role("button", name="Settings", exact=True).click()
    await bob.page.get_by_role("link", name="Voice").click()
    await bob.page.get_by_role("radio", name="Push to talk").check()
    await bob.page.get_by_role("button", name="Change").click()
    await bob.page.keyboard.press("F8")
    await bob.page.get_by_role("button", name="Close settings").click()
    await ann.join("Attic")
    await bob.join("Attic")
    await ann.hears()
    await bob.page.keyboard.down("F8")
    await ann.hears(880)
    assert ann.faults == bob.faults == []


@pytest.mark.slow
async def test_a_camera_is_sent_only_to_viewers(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await ann.hears(880)
    await ann.page.get_by_role("button", name="Turn on camera").click()
    picture = bob.page.get_by_role("region", name="Call in Kitchen").locator("video")
    await expect(picture).to_have_count(1, timeout=TIMEOUT_MS)
    await bob.sees(picture)
    await expect(bob.voice("Kitchen", "ann")).to_have_accessible_name(
        re.compile("^ann ?, camera on$")
    )
    # Without viewers, no video is sent. A new viewer sees moving video.
    tree = bob.page.get_by_role("navigation", name="Channels")
    await tree.get_by_role("link", name="general", exact=True).click()
    await bob.page.get_by_role("button", name="Hide video").click()
    await ann.until(f"{LAYERS_SENT} === 0")
    await bob.join("Kitchen")
    await ann.until(f"{LAYERS_SENT} > 0")
    await bob.until(
        "document.querySelector('section[aria-label=\"Call in Kitchen\"] video')"
        "?.getVideoPlaybackQuality().totalVideoFrames > 0"
    )
    await ann.page.get_by_role("button", name="Turn off camera").click()
    await expect(picture).to_have_count(0, timeout=TIMEOUT_MS)
    await bob.hears(440)
    assert ann.faults == bob.faults == []


@pytest.mark.parametrize(
    ("width", "scheme"), [(1440, "light"), pytest.param(390, "dark", marks=pytest.mark.slow)]
)
@pytest.mark.slow
async def test_a_shared_screen_is_sent_only_to_users_who_watch(
    server: Server, browser: Browser, rooms: tuple[str, str], width: int, scheme: str
) -> None:
    """Check accessibility of the voice screens too."""
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(
        browser,
        server,
        "bob",
        880,
        color_scheme=scheme,
        reduced_motion="reduce",
        bypass_csp=True,
    )
    await bob.page.set_viewport_size({"width": width, "height": 800})
    await ann.join("Kitchen")
    await ann.page.get_by_role("button", name="Share your screen").click()
    if width < 768:
        await bob.page.get_by_role("button", name="Channels and communities").click()
    tree = bob.page.get_by_role("navigation", name="Channels")
    await tree.get_by_role("link", name="Kitchen, voice").click()
    room = bob.page.get_by_role("region", name="Call in Kitchen")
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
    # The presenter sees who watches, and everyone sees what is shared.
    shown = ann.page.get_by_role("region", name="Call in Kitchen")
    await expect(shown.get_by_role("button", name="viewer: bob")).to_be_visible()
    for place in (room, shown):
        await expect(place.get_by_text(re.compile(r"\d+ × \d+, \d+ fps, \w+ "))).to_have_count(1)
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
    await bob.voice("Kitchen", "ann").click()
    await expect(bob.page.get_by_role("slider", name="User volume for ann")).to_be_visible()
    await eye.look(bob.page, "profile")
    await ann.page.get_by_role("button", name="Stop sharing").click()
    await expect(room.locator("video")).to_have_count(0, timeout=TIMEOUT_MS)
    assert eye.faults == []


@pytest.mark.slow
async def test_listeners_ask_to_speak_on_a_stage(
    server: Server, browser: Browser, clients: Callable[[str], Client], rooms: tuple[str, str]
) -> None:
    """A listener asks to speak, accepts the invitation, and is moved back to the audience."""
    client = clients("ann")
    guild = (await client.get("/users/@me/guilds")).body[0]["id"]
    await client.post(f"/guilds/{guild}/channels", {"name": "Hall", "type": 13})
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(
        browser, server, "bob", 880, color_scheme="dark", reduced_motion="reduce", bypass_csp=True
    )
    await ann.join("Hall")
    await ann.page.get_by_role("button", name="Start the stage").click()
    form = ann.page.get_by_role("dialog", name="Start the stage")
    await form.get_by_label("Topic").fill("How bread rises")
    await form.get_by_role("button", name="Start stage").click()
    hall = ann.page.get_by_role("region", name="Call in Hall")
    await expect(hall.get_by_role("heading", name="How bread rises")).to_be_visible()
    await hall.get_by_role("button", name="Become a speaker").click()
    await bob.page.get_by_role("link", name="Hall, live stage").click()
    await bob.is_in()
    await bob.hears(440)
    await ann.hears()
    await bob.page.set_viewport_size({"width": 390, "height": 800})
    stage = bob.page.get_by_role("region", name="Call in Hall")
    await stage.get_by_role("button", name="Request to speak").click()
    eye = Inspector()
    await eye.look(bob.page, "stage")
    await hall.get_by_role("button", name="Allow bob to speak").click()
    await expect(stage.get_by_text("You're invited to speak.")).to_be_visible()
    await stage.get_by_role("button", name="Speak", exact=True).click()
    await ann.hears(880)
    await eye.look(bob.page, "speaking")
    await ann.voice("Hall", "bob").click()
    profile = ann.page.get_by_role("dialog", name="bob's profile")
    await profile.get_by_role("button", name="More").click()
    await ann.page.get_by_role("menuitem", name="Move to audience").click()
    await ann.hears()
    await ann.page.keyboard.press("Escape")
    await expect(hall.get_by_role("region", name="Audience").get_by_text("bob")).to_be_visible()
    await hall.get_by_role("button", name="End stage").click()
    await expect(stage.get_by_role("heading", name="How bread rises")).to_have_count(0)
    # The stage's chat reports these events.
    await ann.page.get_by_role("button", name="Show chat").click()
    await expect(ann.page.locator("[data-timeline] article")).to_contain_text(
        [
            "ann started the stage “How bread rises”.",
            "ann is now a speaker.",
            "bob is now a speaker.",
            "The stage “How bread rises” ended.",
        ]
    )
    assert ann.faults == bob.faults == eye.faults == []


@pytest.mark.slow
async def test_a_voice_message_is_recorded_and_played(server: Server, browser: Browser) -> None:
    """The sender can listen to the recording before sending it."""
    ann = await Speaker.come(
        browser, server, "ann", 440, color_scheme="dark", reduced_motion="reduce", bypass_csp=True
    )
    bob = await Speaker.come(browser, server, "bob", 880)
    eye = Inspector()
    await ann.page.get_by_role("button", name="Record a voice message").click()
    recorder = ann.page.get_by_role("group", name="Voice message", exact=True)
    await expect(recorder.get_by_role("timer")).to_have_text(re.compile("0:0[1-9]"))
    await eye.look(ann.page, "recording")
    await recorder.get_by_role("button", name="Stop and listen").click()
    await expect(recorder.get_by_role("button", name="Play")).to_be_visible()
    await recorder.get_by_role("button", name="Send voice message").click()
    await expect(ann.page.locator("[data-composer]")).to_be_focused()
    sound = bob.page.get_by_role("article").get_by_role("group", name="Voice message")
    await expect(sound).to_have_accessible_name(re.compile(r"^Voice message, 0:\d\d$"))
    # A tone has the same volume everywhere except at its start.
    high = "bars => bars.filter((bar) => bar.height.baseVal.value > 20).length"
    assert await sound.locator("rect").evaluate_all(high) > 24
    await sound.get_by_role("button", name="Play").click()
    await bob.until("document.querySelector('article input[type=range]').valueAsNumber > 0")
    # The message can be played again after its end.
    await expect(sound.get_by_role("button", name="Play")).to_be_visible()
    await bob.page.get_by_role("article").last.hover()
    await expect(bob.page.get_by_role("button", name="Reply", exact=True)).to_be_visible()
    await eye.look(ann.page, "sent")
    # Typing text hides the recorder, and a discarded recording is not sent.
    await ann.page.locator("[data-composer]").fill("Hello")
    await expect(ann.page.get_by_role("button", name="Record a voice message")).to_have_count(0)
    await ann.page.locator("[data-composer]").fill("")
    await ann.page.get_by_role("button", name="Record a voice message").click()
    await expect(recorder.get_by_role("timer")).to_be_visible()
    await ann.page.keyboard.press("Escape")
    await expect(recorder).to_have_count(0)
    assert ann.faults == bob.faults == eye.faults == []


@pytest.mark.slow
async def test_voice_reconnects_after_disconnects_and_restarts(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    """Lose the voice gateway, restart the server normally, and crash it. Audio, videos and watched
    screens return each time, also in a separate window.
    """
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await ann.hears(880)
    code = await shared_code(ann, bob)
    # Without the voice gateway, media continues, and the connection is resumed.
    of_voice = "sockets.filter(({ url, readyState }) => url.includes('/voice') && readyState === 1)"
    old = await ann.page.evaluate_handle(f"{of_voice}[0]")
    await old.evaluate("socket => socket.close(4000)")
    async with asyncio.timeout(WAIT_S):
        while not await ann.page.evaluate(f"{of_voice}.length"):  # noqa: ASYNC110
            await asyncio.sleep(0.1)
    await ann.is_in()
    await ann.hears(880)
    await bob.hears(440)
    assert await ann.connections() == 1
    assert await shared_code(ann, bob) == code
    await ann.page.get_by_role("button", name="Turn on camera").click()
    await bob.page.get_by_role("button", name="Share your screen").click()
    seen = ann.page.get_by_role("region", name="Call in Kitchen")
    await seen.get_by_role("button", name="Watch").click()
    for item in (ann, bob):
        await item.sees_again(0)
    await seen.locator("video").first.hover(force=True)
    await seen.get_by_role("button", name="Pop out").click()
    await ann.until(f"({APART})()")
    for item in (ann, bob):
        await item.page.evaluate(NOTE_WORDS)
    for end in (server.stop, server.kill):
        before = [await item.connections() for item in (ann, bob)]
        await asyncio.to_thread(end)
        await asyncio.to_thread(server.start)
        await ann.hears(880)
        await bob.hears(440)
        # Nobody had to click, including users who watch a screen.
        for item, connections in zip((ann, bob), before, strict=True):
            await item.sees_again(connections)
        await ann.until(f"({APART})()")
        await expect(bob.voice("Kitchen", "ann")).to_have_accessible_name(re.compile("camera on$"))
        if end == server.stop:
            await expect(seen.get_by_role("button", name="Stop watching")).to_have_count(1)
            # The screen stays watched on other pages, during all reconnects.
            tree = ann.page.get_by_role("navigation", name="Channels")
            await tree.get_by_role("link", name="general", exact=True).click()
    for item in (ann, bob):
        words: list[str] = await item.page.evaluate("[...words]")
        assert "Reconnecting…" in words
        assert not {"Joining…", "Connecting…"} & set(words), words
    await ann.join("Kitchen")
    await expect(seen.get_by_role("button", name="Stop watching")).to_have_count(1)
    # A screen share that has ended does not return, and its presenter is notified.
    await ann.page.evaluate("""connections.at(-1).getSenders()
        .find(({ track }) => track?.kind === 'video').track.dispatchEvent(new Event('ended'))""")
    await expect(ann.page.get_by_text("Your camera was disconnected")).to_be_visible()
    await expect(bob.voice("Kitchen", "ann")).not_to_have_accessible_name(re.compile("camera on$"))
    # In another voice channel, nothing from this one is shared.
    await bob.join("Attic")
    await bob.hears()
    await expect(bob.page.get_by_role("button", name="Share your screen")).to_be_visible()
    await ann.until("!document.pictureInPictureElement")
    assert ann.faults == bob.faults == []


@pytest.mark.slow
async def test_calls_continue_after_a_crash_of_the_voice_process(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    """Text chat continues, and nobody has to click."""
    assert await asyncio.to_thread(server.stop) == 0
    server.env["HEARTH_VOICE_PROCESSES"] = "1"
    await asyncio.to_thread(server.start)
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await ann.hears(880)
    await ann.page.get_by_role("button", name="Turn on camera").click()
    room = bob.page.get_by_role("region", name="Call in Kitchen")
    await expect(room.locator("video")).to_have_count(1, timeout=TIMEOUT_MS)
    await expect(bob.voice("Kitchen", "ann")).to_have_accessible_name(
        re.compile("camera on$"), timeout=TIMEOUT_MS
    )
    (voice,) = server.admin_call("show_stats")["voice"]
    before = await bob.connections()
    os.kill(voice["pid"], signal.SIGKILL)
    await bob.hears(440)
    await ann.hears(880)
    await bob.sees_again(before)
    (now,) = server.admin_call("show_stats")["voice"]
    assert (now["pid"] != voice["pid"], now["restarts"]) == (True, 1)
    for item in (ann, bob):
        await expect(item.page.locator("[data-connection]")).to_have_attribute(
            "data-connection", "ready"
        )
        await item.is_in()
    assert ann.faults == bob.faults == []


async def test_a_call_rings_until_it_is_answered(
    server: Server, browser: Browser, clients: Callable[[str], Client], rooms: tuple[str, str]
) -> None:
    bob_id = (await clients("bob").get("/users/@me")).body["id"]
    direct = (await clients("ann").post("/users/@me/channels", {"recipients": [bob_id]})).body["id"]
    ann = await Speaker.come(browser, server, "ann", 440)
    bob = await Speaker.come(browser, server, "bob", 880)
    await ann.page.goto(f"{server.url}/channels/@me/{direct}")
    await ann.connected()
    await ann.page.get_by_role("button", name="Call", exact=True).click()
    ring = bob.page.get_by_role("alertdialog", name="ann is calling you")
    answer = ring.get_by_role("button", name="Answer")
    await expect(answer).to_be_visible()
    while not await answer.evaluate("element => element === document.activeElement"):
        await bob.page.keyboard.press("F6")
    await bob.page.keyboard.press("Enter")
    await expect(ring).to_have_count(0)
    await bob.is_in()
    await ann.hears(880)
    await bob.hears(440)
    await ann.page.get_by_role("button", name="Disconnect").click()
    await bob.hears()
    assert ann.faults == bob.faults == []
