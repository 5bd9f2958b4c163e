"""Callers in real browsers, and what they hear and see."""

import asyncio
import re
from collections.abc import AsyncIterator, Callable
from itertools import pairwise
from typing import Any

import av
import pytest_asyncio
from playwright.async_api import Browser, Locator, expect

from tests.support.e2e.browser import WebUser
from tests.support.harness import Client, Server

NEAR_HZ = 15.0
WAIT_S = 30.0

KEEP_TONES = """try { localStorage['hearth.voice.noise'] ??= '"browser"'; } catch {}"""
"""Avoids strong noise suppression, which removes tones. Blank pages have no storage."""

MEDIA = """hertz => {
  KEEP_TONES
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
  // Painting videos without a GPU costs more than the call itself.
  const unpainted = new CSSStyleSheet();
  unpainted.replaceSync('video { opacity: 0 }');
  document.adoptedStyleSheets = [unpainted];
  const real = devices.getUserMedia?.bind(devices);
  const screen = devices.getDisplayMedia?.bind(devices);
  devices.getDisplayMedia = (wanted) => screen(cheap(wanted, 3));
  // Each audio context wakes two threads every 10 ms, so the tone shares the analysers' context.
  devices.getUserMedia = async (wanted) => {
    if (!wanted.audio) return real(cheap(wanted, 8));
    if (!hertz) throw new DOMException('no', 'NotAllowedError');
    const context = window.ears ??= new AudioContext();
    const tone = new OscillatorNode(context, { frequency: hertz });
    const out = context.createMediaStreamDestination();
    window.loud = new GainNode(context);
    tone.connect(loud).connect(out);
    tone.start();
    return out.stream;
  };
  // Most slots stay empty, and each analyser costs CPU time.
  const used = new WeakSet();
  window.isUnused = (track) => {
    const receiver = connections.flatMap((one) => one.getReceivers())
      .find((one) => one.track === track);
    if (!receiver || receiver.getSynchronizationSources().length) used.add(track);
    return !used.has(track);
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
        if (isUnused(track)) continue;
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
}""".replace("KEEP_TONES", KEEP_TONES)
"""Replaces the microphone with a tone (0 Hz: permission denied), and measures received
tones in Hz. Calls stay on WebRTC unless the test calls `allowFallback()`.
"""

IPHONE = """() => {
  Object.defineProperty(document, 'fullscreenEnabled', { value: false });
  Object.defineProperties(navigator, {
    platform: { value: 'iPhone' }, maxTouchPoints: { value: 5 },
  });
  Object.defineProperty(HTMLMediaElement.prototype, 'volume', {
    get() { return this.requested ?? 1; },
    set(value) { this.requested = value; setTimeout(() => delete this.requested); },
  });
}"""
"""Removes full screen, and restores the volume of media elements a moment after each change."""

MOVING = """async () => {
  let many = 0;
  for (const one of (await connections.at(-1).getStats()).values())
    if (one.type === 'inbound-rtp' && one.kind === 'video' && one.framesDecoded > 5) many += 1;
  return many;
}"""
"""Number of videos that arrive over the newest connection."""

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
        """Open the guild, or `path`. `trouble` is a JavaScript function that changes the page."""
        script = f"({MEDIA})({hertz});" + (f"({trouble})();" if trouble else "")
        created = await cls.open(browser, server, name, script, **context)
        if "path" not in context:
            await created.go("Den")
        return created

    @classmethod
    async def give_tone(cls, user: WebUser, hertz: float) -> "Speaker":
        """Give a tone to a user whose page is already open."""
        # The client reads its settings once, as it loads.
        await user.page.evaluate(KEEP_TONES)
        await user.page.reload()
        await user.connected()
        await user.page.evaluate(MEDIA, hertz)
        return cls(user.page)

    async def join(self, channel: str) -> None:
        """Click a voice channel, and wait until the connection works."""
        tree = self.page.get_by_role("navigation", name="Channels")
        await tree.get_by_role("link", name=re.compile(f"^{channel}, (voice|live stage)")).click()
        if await self.page.evaluate("matchMedia('(pointer: coarse)').matches"):
            await self.page.get_by_role("button", name="Join voice").click()
        await self.is_in()

    async def leave(self) -> None:
        """Leave the voice channel."""
        await self.page.get_by_role("button", name="Disconnect").last.click()
        await expect(self.page.locator("[data-voice]")).to_have_count(0)

    async def share_screen(self) -> None:
        """Share the screen as text."""
        await self.page.get_by_role("button", name="Share your screen").click()
        await self.page.get_by_role("menuitem", name="Text").click()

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


PEAKS = """() => {
  const context = new AudioContext();
  const analysers = new Map();
  const peak = ({ srcObject, volume }) => {
    if (!analysers.has(srcObject)) {
      const source = context.createMediaStreamSource(srcObject);
      analysers.set(srcObject, source.connect(new AnalyserNode(context)));
    }
    const samples = new Float32Array(2048);
    analysers.get(srcObject).getFloatTimeDomainData(samples);
    return Math.max(...samples) * volume;
  };
  window.peaks = () => players.filter((player) => player.srcObject && !player.muted)
    .map(peak).filter((level) => level > 0.01);
}"""
"""Defines `peaks()`: the amplitude of each audible player."""
PLAYERS = "players.filter((player) => player.srcObject)"


async def hears_level(listener: Speaker, low: float, high: float) -> None:
    """Wait until exactly one player is audible, with an amplitude in this range."""
    await listener.until(f"peaks().map((peak) => peak > {low} && peak < {high}).join() === 'true'")


async def set_mode(user: Speaker, label: str) -> None:
    await user.page.get_by_role("link", name="General, voice").click(button="right")
    await user.page.get_by_role("menuitem", name="Edit channel").click()
    select = user.page.get_by_role("combobox", name="End-to-end encryption")
    await select.select_option(label=label)
    await user.page.get_by_role("button", name="Save").click()
    await expect(select).to_have_count(0)


def pitch(packets: list[bytes]) -> float:
    """Return the frequency of a tone in Opus packets, by counting zero crossings."""
    decoder = av.AudioCodecContext.create("opus", "r")
    samples = [
        sample
        for packet in packets
        for frame in decoder.decode(av.Packet(packet))
        for sample in memoryview(bytes(frame.planes[0])).cast("f")[: frame.samples]
    ]
    return sum(a < 0 <= b for a, b in pairwise(samples)) * 48_000 / max(1, len(samples))


SCREEN_HZ = 1320

SOUNDING_SCREEN = """hertz => {
  const devices = navigator.mediaDevices;
  const silent = devices.getDisplayMedia;
  devices.getDisplayMedia = async (wanted) => {
    const screen = await silent(window.screenOptions = wanted);
    const context = new AudioContext();
    const tone = new OscillatorNode(context, { frequency: hertz });
    const out = context.createMediaStreamDestination();
    tone.connect(new ChannelMergerNode(context, { numberOfInputs: 2 })).connect(out);
    tone.start();
    screen.getAudioTracks().forEach((one) => screen.removeTrack(one));
    screen.addTrack(out.stream.getAudioTracks()[0]);
    return screen;
  };
}"""
"""A shared screen whose audio is a tone on the left channel."""


async def choose(who: Speaker, on: bool) -> None:
    """Turn the setting for direct calls on or off."""
    await who.page.get_by_role("button", name="Settings", exact=True).click()
    await who.page.get_by_role("link", name="Voice and video").click()
    await who.page.get_by_role("switch", name="Peer-to-peer calls").set_checked(on)
    await who.page.get_by_role("button", name="Close settings").click()


NO_MEDIA_PORT = """() => {
  allowFallback();
  window.blocked = true;
  window.RTCPeerConnection = class extends RTCPeerConnection {
    setRemoteDescription({ type, sdp }) {
      if (blocked && sdp.includes('a=ice-lite'))
        sdp = sdp.replace(/^a=(candidate:.*|end-of-candidates)\\r\\n/gm, '');
      return super.setRemoteDescription({ type, sdp });
    }
  };
  window.audioTracks = () => players.filter((player) => player.srcObject && !player.muted)
    .flatMap((player) => player.srcObject.getAudioTracks());
}"""
"""Hides the server's ICE candidates while `blocked` is set, and measures tones at the players."""

SHOWS_MOTION = """() => [...document.querySelectorAll('video')].some((video) => {
  const label = video.srcObject?.getVideoTracks()[0].label ?? '';
  if (!video.videoWidth || /fake|screen|default/i.test(label)) return false;
  const context = new OffscreenCanvas(32, 18).getContext('2d');
  context.drawImage(video, 0, 0, 32, 18);
  const pictures = video.srcObject.pictures ??= new Set();
  return pictures.add(context.getImageData(0, 0, 32, 18).data.join()).size > 4;
})"""
"""Whether another user's video has shown several different pictures. Call it repeatedly."""

FORGET_MOTION = "document.querySelectorAll('video').forEach((v) => v.srcObject?.pictures?.clear())"
