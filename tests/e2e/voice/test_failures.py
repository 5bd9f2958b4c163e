"""Problems with voice: noise, unavailable microphones, blocked networks, and pages
without https.
"""

import asyncio
import re
from array import array
from collections.abc import Callable
from math import sqrt
from pathlib import Path

import av
from playwright.async_api import Browser, Route, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.browser import TIMEOUT_MS
from tests.support.e2e.calls import IPHONE, WAIT_S, Speaker, shared_code
from tests.support.e2e.calls import rooms as rooms
from tests.support.harness import POLL_INTERVAL_S, Server
from tests.support.requirements import missing

LOUD = """() => {
  try {
    localStorage.setItem('hearth.voice.threshold', '-80');
    const key = 'hearth.voice.noise';
    if (localStorage[key] === '"browser"') localStorage[key] = '"none"';
  } catch {}
  window.asked = [];
  window.noise = 0.06;
  const devices = navigator.mediaDevices;
  if (!devices) return;
  devices.getUserMedia = async ({ audio }) => {
    asked.push(audio.noiseSuppression);
    const context = new AudioContext();
    const out = context.createMediaStreamDestination();
    const { sampleRate } = context;
    const buffer = new AudioBuffer({ length: 2 * sampleRate, sampleRate });
    const samples = buffer.getChannelData(0);
    const play = () => {
      for (let i = 0; i < samples.length; i += 1) {
        const at = i / sampleRate;
        const syllable = Math.sin(4 * Math.PI * at);
        const phase = 2 * Math.PI * 130 * at + 10 * syllable;
        let voice = 0;
        for (let n = 1; n <= 20; n += 1) voice += Math.sin(n * phase) / n;
        samples[i] = window.says
          ? 0.21 * voice * Math.max(0, syllable)
          : window.noise * (Math.random() - 0.5);
      }
      const source = new AudioBufferSourceNode(context, { buffer, loop: true });
      source.connect(out);
      source.start();
      return source;
    };
    let now = play();
    window.say = (on, noise = 0.06) => {
      Object.assign(window, { says: on, noise });
      now.disconnect();
      now = play();
    };
    out.stream.getTracks()[0].getSettings = () => ({ noiseSuppression: audio.noiseSuppression });
    return out.stream;
  };
}"""
"""A microphone with white noise or, on request, a voice. It records its settings, and audio is
always sent.
"""

LEVEL = """() => {
  tones();
  window.meter ??= new AnalyserNode(ears, { fftSize: 32768 });
  window.metered ??= new Set();
  for (const { track } of connections.at(-1).getReceivers()) {
    if (track.kind !== 'audio' || metered.has(track) || isUnused(track)) continue;
    metered.add(track);
    ears.createMediaStreamSource(new MediaStream([track])).connect(meter);
  }
  const samples = new Float32Array(meter.fftSize);
  meter.getFloatTimeDomainData(samples);
  return 10 * Math.log10(samples.reduce((sum, one) => sum + one * one, 0) / samples.length + 1e-9);
}"""
"""Volume of the received audio in the last two thirds of a second, in dBFS."""


MODEL = "**/deepfilternet*.bin"
FRAME_TAKES = "ms => { let now = 0; Date.now = () => (now += ms); }"
"""Sets the speed that noise suppression measures, whatever the machine's load."""


async def level(person: Speaker, wanted: Callable[[float], bool]) -> float:
    """Wait until a user hears this volume."""
    last = 0.0
    try:
        async with asyncio.timeout(WAIT_S):
            while not wanted(last := await person.page.evaluate(LEVEL)):  # noqa: ASYNC110
                await asyncio.sleep(POLL_INTERVAL_S * 10)
    except TimeoutError:
        raise AssertionError(f"hears {last:.0f} dB; {person.faults}") from None
    return last


async def pause_until(person: Speaker, condition: str) -> None:
    await person.page.evaluate("say(false, 0.001)")
    await person.until(condition)


async def test_noise_suppression_keeps_the_voice_for_a_listener_without_https(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    """The setting changes during a call. The browser's own filter stands in while ours downloads,
    and if ours is too slow or missing.
    """
    bob = await Speaker.come(browser, server, "bob", 880, IPHONE, host="hearth.test")
    ann = await Speaker.come(browser, server, "ann", 440, LOUD)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await shared_code(ann, bob)
    # White noise between ±0.03 has -35 dBFS.
    noise = await level(bob, lambda db: -38 < db < -32)
    await ann.page.evaluate("say(true)")
    # The voice has -20.5 dBFS. Its level rises for as long as the measured time holds noise.
    voice = await level(bob, lambda db: db > -22.5)
    before = await ann.page.evaluate("connections[0].getSenders()[0].track.id")
    await ann.page.get_by_role("button", name="Settings", exact=True).click()
    await ann.page.get_by_role("link", name="Voice and video").click()
    way = ann.page.get_by_role("group", name="Noise suppression")
    (gate,) = (worker for worker in ann.page.workers if "gate" in worker.url)
    await gate.evaluate(FRAME_TAKES, 0)
    downloads: asyncio.Queue[Route] = asyncio.Queue()
    await ann.page.route(MODEL, lambda route: downloads.put_nowait(route), times=1)
    await way.get_by_role("radio", name="Strong").check()
    await ann.until("asked.length === 2")
    await (await downloads.get()).continue_()
    await pause_until(ann, "asked.length === 3")
    await ann.page.evaluate("say(false)")
    await level(bob, lambda db: db < noise - 10)
    await ann.page.evaluate("say(true)")
    await level(bob, lambda db: abs(db - voice) < 4)
    await ann.page.evaluate("say(false)")
    await gate.evaluate(FRAME_TAKES, 20)
    await expect(ann.page.get_by_role("status").filter(has_text="too slow")).to_be_visible()
    await pause_until(ann, "asked.length === 4")
    await ann.page.evaluate("say(false)")
    # This microphone ignores the browser's suppression.
    await level(bob, lambda db: abs(db - noise) < 3)
    track = "(({ id, readyState }) => [id, readyState])(connections[0].getSenders()[0].track)"
    assert await ann.page.evaluate(track) == [before, "live"]
    assert await ann.page.evaluate("[connections.length, asked]") == [1, [False, True, False, True]]
    await listen_without_https(bob, server)
    await ann.page.route(MODEL, lambda route: route.abort())
    await ann.page.goto(server.url)
    await ann.connected()
    await ann.join("Kitchen")
    await expect(ann.page.get_by_text("Using standard instead")).to_be_visible()
    assert await ann.page.evaluate("asked") == [True]
    # The browser itself reports that the page is not secure.
    assert ann.faults == [fault for fault in bob.faults if "Opener-Policy" not in fault] == []


RECORDING = Path("/usr/share/asterisk/sounds/en_US_f_Allison/demo-congrats.g722")
"""A telephone prompt from Debian, spoken by Allison Smith (CC BY-SA 3.0)."""
RECORDING_RATE = 16_000

NOISY_RECORDING = """speech => {
  navigator.mediaDevices.getUserMedia = async ({ audio }) => {
    asked.push(audio.noiseSuppression);
    const context = new AudioContext();
    const buffer = new AudioBuffer({ length: speech.length, sampleRate: 16000 });
    buffer.getChannelData(0).set(speech.map((sample) => sample + 0.06 * (Math.random() - 0.5)));
    const source = new AudioBufferSourceNode(context, { buffer, loop: true });
    const out = source.connect(context.createMediaStreamDestination());
    source.start();
    out.stream.getTracks()[0].getSettings = () => ({ noiseSuppression: audio.noiseSuppression });
    return out.stream;
  };
}"""
"""A microphone that repeats a passage, under constant noise at -35 dBFS."""


def load_passage() -> list[float]:
    """Return three seconds of recorded speech at -20 dBFS, and a pause of two."""
    if not RECORDING.exists():
        missing("asterisk-core-sounds-en-g722")
    samples = array("h")
    with av.open(str(RECORDING), format="g722") as container:
        for frame in container.decode(audio=0):
            samples.frombytes(bytes(frame.planes[0])[: 2 * frame.samples])
    speech = samples[: 3 * RECORDING_RATE]
    gain = 0.1 / sqrt(sum(sample**2 for sample in speech) / len(speech))
    return [round(sample * gain, 4) for sample in speech] + [0.0] * (2 * RECORDING_RATE)


async def test_strong_suppression_keeps_recorded_speech_and_clears_its_pauses(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    passage = load_passage()
    bob = await Speaker.come(browser, server, "bob", 880)
    ann = await Speaker.come(browser, server, "ann", 440, LOUD)
    await ann.page.evaluate(NOISY_RECORDING, passage)
    await ann.join("Kitchen")
    await bob.join("Kitchen")
    await level(bob, lambda db: db > -22)
    noise = await level(bob, lambda db: -38 < db < -33)
    await ann.page.get_by_role("button", name="Settings", exact=True).click()
    await ann.page.get_by_role("link", name="Voice and video").click()
    (gate,) = (worker for worker in ann.page.workers if "gate" in worker.url)
    await gate.evaluate(FRAME_TAKES, 0)
    await ann.page.get_by_role("radio", name="Strong").check()
    # The microphone is opened again for the change, and its gap would pass for a clear pause.
    await ann.until("asked.length > 1 && !asked.at(-1)")
    for _ in range(2):
        await level(bob, lambda db: db > -22)
        await level(bob, lambda db: db < noise - 10)
    assert ann.faults == bob.faults == []


async def listen_without_https(bob: Speaker, server: Server) -> None:
    assert not await bob.page.evaluate("isSecureContext")
    room = bob.page.get_by_role("region", name="Call in Kitchen")
    await expect(room.get_by_text("Speaking requires HTTPS.")).to_be_visible()
    # Muting works although this device ignores the volume of a player.
    await bob.voice("Kitchen", "ann").click()
    profile = bob.page.get_by_role("dialog", name="ann's profile")
    await profile.get_by_role("slider").fill("0")
    await bob.until("players.some((one) => one.muted)")
    await bob.page.goto(f"http://hearth.test:{server.port}/voice-check")
    verdict = bob.page.locator("[data-verdict]")
    await expect(verdict).to_contain_text("You can listen here, but not speak.")


REFUSES = """() => {
  window.refusal = 'NotAllowedError';
  const devices = navigator.mediaDevices;
  const real = devices?.getUserMedia.bind(devices);
  if (devices) devices.getUserMedia = async (wanted) => {
    if (refusal) throw new DOMException('no', refusal);
    return real(wanted);
  };
}"""
"""A microphone that cannot be opened, for the reason in `refusal`."""


async def recover_the_microphone(ann: Speaker, bob: Speaker, eye: Inspector) -> None:
    """It can be rejected, in use or missing. One that is plugged in later is used at once."""
    await bob.join("Kitchen")
    await bob.page.set_viewport_size({"width": 390, "height": 800})
    room = bob.page.get_by_role("region", name="Call in Kitchen")
    await expect(room.get_by_text("Microphone access is blocked.")).to_be_visible()
    received = bob.page.get_by_role("status").filter(
        has_text=re.compile("^(Voice connected|Unstable|Some|High|Moderate)")
    )
    await expect(received).to_have_count(1)
    await eye.look(bob.page, "refused")
    await bob.hears(440)
    await ann.hears()
    again = room.get_by_role("button", name="Retry microphone")
    for rejection, words in (
        ("NotReadableError", "Another app is using your microphone."),
        ("NotFoundError", "No microphone found."),
    ):
        await bob.page.evaluate("name => { refusal = name }", rejection)
        await again.click()
        await expect(room.get_by_text(words)).to_be_visible()
    await bob.page.evaluate("refusal = ''")
    await bob.page.evaluate("navigator.mediaDevices.dispatchEvent(new Event('devicechange'))")
    await ann.hears(880)
    await expect(room.get_by_text("No microphone found.")).to_have_count(0)
    # On other pages, the voice panel is still visible.
    await room.get_by_role("button", name="show details").click()
    figures = bob.page.get_by_role("dialog", name="Voice connection")
    await expect(figures).to_contain_text("UDP (fastest)")
    await eye.look(bob.page, "figures")
    await bob.page.keyboard.press("Escape")
    await expect(figures).to_be_hidden()
    await bob.page.get_by_role("button", name="Channels and communities").click()
    await bob.page.get_by_role("link", name="general", exact=True).click()
    strip = bob.page.get_by_role("region", name="Voice connected")
    await eye.look(bob.page, "in voice elsewhere")
    await strip.get_by_role("button", name="Mute").click()
    await ann.hears()
    await strip.get_by_role("button", name="Unmute").click()
    await strip.get_by_role("link").click()
    await room.get_by_role("button", name="Disconnect").click()
    await expect(ann.voice("Kitchen", "bob")).to_have_count(0)


SHUT = """() => {
  window.shut = '';
  const later = setTimeout;
  window.setTimeout = (work, ms, ...more) =>
    later(work, shut === 'udp|tcp' && ms === 12000 ? 1000 : ms, ...more);
  const repeat = setInterval;
  window.setInterval = (work, ms, ...more) => {
    if (ms === 500 && String(work).includes('checkAudio')) window.checkAudio = work;
    return repeat(work, ms, ...more);
  };
  const before = RTCPeerConnection;
  window.RTCPeerConnection = class extends before {
    setRemoteDescription({ type, sdp }) {
      const ways = new RegExp(`^(a=candidate:\\\\S+ 1 (?:${shut}) \\\\S+ \\\\S+) \\\\d+`, 'gim');
      return super.setRemoteDescription({ type, sdp: shut ? sdp.replace(ways, '$1 9') : sdp });
    }
  };
}"""
"""Simulates a network that blocks the server's ports for the protocols in `shut`.

If all are blocked, long timeouts last a second. `checkAudio()` runs the call's watchdog early.
"""


async def test_an_unavailable_microphone_and_blocked_routes_are_explained(
    server: Server, browser: Browser, rooms: tuple[str, str]
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440)
    trouble = f"() => [{REFUSES}, {SHUT}].forEach((run) => run())"
    bob = await Speaker.come(browser, server, "bob", 880, trouble, color_scheme="dark")
    eye = Inspector()
    await ann.join("Kitchen")
    await recover_the_microphone(ann, bob, eye)

    await bob.page.set_viewport_size({"width": 1280, "height": 720})
    await bob.page.emulate_media(color_scheme="light")
    await bob.page.evaluate("shut = 'udp'")
    await bob.join("Kitchen")
    await bob.hears(440)
    await ann.hears(880)
    panel = bob.page.get_by_role("region", name="Voice", exact=True)
    await panel.get_by_role("button", name="show details").press("Enter")
    figures = bob.page.get_by_role("dialog", name="Voice connection")
    await expect(figures).to_contain_text("your network blocks UDP", timeout=TIMEOUT_MS)
    await expect(figures).to_contain_text("Ping")
    await eye.look(bob.page, "around")
    await bob.page.keyboard.press("Escape")
    await bob.leave()
    await bob.page.evaluate("shut = 'udp|tcp'")
    tree = bob.page.get_by_role("navigation", name="Channels")
    await tree.get_by_role("link", name="Kitchen, voice").click()
    room = bob.page.get_by_role("region", name="Call in Kitchen")
    await expect(room.get_by_text("needs Safari or iOS 26")).to_be_visible()
    await expect(room.get_by_role("link", name="Test connection")).to_be_visible()
    await expect(bob.page.locator("[data-voice]")).to_have_text("Voice disconnected")
    await eye.look(bob.page, "no way")
    # The message also appears on other pages.
    await tree.get_by_role("link", name="general", exact=True).click()
    await expect(panel.get_by_text("needs Safari or iOS 26")).to_be_visible()
    await bob.page.evaluate("shut = ''")
    await panel.get_by_role("button", name="Try again").click()
    await bob.is_in()
    await bob.hears(440)
    before = await bob.connections()
    # A connection that looks healthy but decrypts nothing is reported and replaced.
    await bob.page.evaluate("""sockets.findLast(({ url }) => url.includes('/voice')).onmessage(
      { data: JSON.stringify({ op: 5, d: { user_id: '1', mid: '2' } }) })""")
    await expect(bob.page.locator("[data-voice]")).to_have_text("Reconnecting…")
    await bob.until(f"connections.length > {before} || checkAudio()")
    await bob.is_in()
    await bob.hears(440)
    assert ann.faults == bob.faults == eye.faults == []
