"""Calls between two browsers that send media directly to each other, and switch to the server."""

import asyncio
import logging
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from playwright.async_api import Browser, expect

from hearth.net.rest.static import DIST
from tests.support.e2e.calls import SCREEN_HZ, SOUNDING_SCREEN, WAIT_S, Speaker, choose, shared_code
from tests.support.harness import PASSWORD, Client, Server

logger = logging.getLogger(__name__)

EVERY_MS = 50


LISTEN = """([hertz, everyMs]) => {
  const ears = new AudioContext();
  const listening = new Map();
  const sounds = (track, wanted) => {
    if (!listening.has(track)) {
      if (isUnused(track)) return false;
      const analyser = new AnalyserNode(ears, { fftSize: 4096, smoothingTimeConstant: 0 });
      ears.createMediaStreamSource(new MediaStream([track])).connect(analyser);
      listening.set(track, analyser);
    }
    const analyser = listening.get(track);
    const bins = new Float32Array(analyser.frequencyBinCount);
    analyser.getFloatFrequencyData(bins);
    const at = Math.round(wanted * analyser.fftSize / ears.sampleRate);
    return Math.max(bins[at - 1], bins[at], bins[at + 1]) > -60;
  };
  const played = (wanted = hertz) => players.flatMap((one) => {
    const sounding = (one.srcObject?.getAudioTracks() ?? []).filter((each) => sounds(each, wanted));
    return one.muted || one.volume === 0 ? [] : sounding;
  });
  const of = (track) => connections.findIndex((one) =>
    one.getReceivers().some((each) => each.track === track));
  window.silence = { longest: 0, now: 0, stall: 0 };
  window.by = (wanted) => played(wanted).map(of).sort().join();
  let before = ears.currentTime;
  let ran = performance.now();
  setInterval(() => {
    silence.stall = Math.max(silence.stall, performance.now() - ran - everyMs);
    ran = performance.now();
    const passed = Math.min(1000 * (ears.currentTime - before), everyMs);
    before = ears.currentTime;
    silence.now = played().length ? 0 : silence.now + passed;
    silence.longest = Math.max(silence.longest, silence.now);
  }, everyMs);
}"""
"""Measures the time without a tone, and reports which connections carry it.

If the machine is too busy to play audio at all, the clock of the audio stands still. `stall` is
the longest time in which the page itself stood still.
"""


SENT = """() => Promise.all(connections.map(async (connection) => {
  const found = { audio: 0, video: 0 };
  (await connection.getStats()).forEach((one) => {
    if (one.type === "outbound-rtp") found[one.kind] += one.packetsSent;
  });
  return found;
}))"""
"""Number of packets that each connection has sent."""

SEEN = """async () => {
  const found = [];
  for (const video of document.querySelectorAll('section[aria-label^="Call in"] video')) {
    const track = video.srcObject?.getVideoTracks()[0];
    const by = connections.findIndex((one) =>
      one.connectionState !== "closed" && one.getReceivers().some((each) => each.track === track));
    if (by < 0 || !video.videoWidth) return [];
    let whole = 0;
    (await connections[by].getStats(track)).forEach((one) => {
      if (one.type === "inbound-rtp") whole += one.framesDecoded ?? 0;
    });
    found.push([by, whole]);
  }
  return found;
}"""
"""For each video of the other user: its connection, and the number of complete frames."""

VIDEO = """async () => {
  const found = [];
  for (const [index, one] of connections.entries())
    (await one.getStats()).forEach((each) => {
      if (each.kind !== "video" || !each.type.endsWith("bound-rtp")) return;
      const told = { index, state: one.connectionState, type: each.type };
      for (const name of ["packetsReceived", "packetsLost", "framesReceived", "framesDecoded",
        "keyFramesDecoded", "pliCount", "packetsSent", "framesEncoded", "framesPerSecond"])
        if (each[name] !== undefined) told[name] = each[name];
      found.push(told);
    });
  return found;
}"""
"""Tells why a video stands still."""

MUTE_DIRECT = """async () => {
  const [sender] = connections.at(-1).getSenders();
  const now = sender.getParameters();
  now.encodings.forEach((each) => each.active = false);
  await sender.setParameters(now);
}"""
"""Simulates a broken network between the two browsers: no audio arrives, and nobody is notified."""


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Server]:
    """Start a server that allows direct calls, with three users in a guild."""
    if not (DIST / "index.html").exists():
        pytest.skip("the web client is not built: make setup")
    running = Server(tmp_path / "data", HEARTH_VOICE_P2P="true").start()
    try:
        for name in ("ann", "bob", "cat"):
            running.admin_call("create_user", {"username": name, "password": PASSWORD})
        guild, _ = running.guild("Den", "ann")
        for name in ("bob", "cat"):
            running.join(guild, name)
        yield running
    finally:
        assert running.stop() == 0
    log = running.log.read_text()
    assert "Traceback" not in log, log
    assert "typ host" not in log


async def is_direct(*people: Speaker) -> None:
    """Wait until both hear each other only over a direct connection, and the server
    gets nothing.

    On a busy machine a direct connection can break. Then the next one counts.
    """
    for one in people:
        await one.until("by() > 0")
    for one in people:
        then: list[dict[str, int]] = []
        async with asyncio.timeout(2 * WAIT_S):
            while True:
                now = await one.page.evaluate(SENT)
                if not then or len(now) != len(then) or now[0] != then[0]:
                    then = now
                elif now[-1]["audio"] >= then[-1]["audio"] + 25:
                    break
                await asyncio.sleep(0.1)


def direct(connection: int) -> bool:
    """Return whether a connection leads to the other user."""
    return connection > 0


def by_server(connection: int) -> bool:
    """Return whether a connection leads to the server."""
    return connection == 0


async def is_seen(who: Speaker, by: Callable[[int], bool], *, many: int) -> None:
    """Wait until this number of videos arrives over such connections and moves."""
    seen: list[list[int]] = []
    before: list[list[int]] = []
    try:
        # A busy machine decodes few pictures a second.
        async with asyncio.timeout(2 * WAIT_S):
            while True:
                seen = await who.page.evaluate(SEEN)
                if len(seen) != many or not all(by(index) for index, _ in seen):
                    before = []
                elif [index for index, _ in seen] != [index for index, _ in before]:
                    before = seen
                elif all(now[1] > then[1] for now, then in zip(seen, before, strict=True)):
                    return
                await asyncio.sleep(0.1)
    except TimeoutError:
        video = await who.page.evaluate(VIDEO)
        raise AssertionError(
            f"sees {seen} after {before}, not {by.__name__}; {video}; {who.faults}"
        ) from None


async def silence(who: Speaker, other: Speaker) -> int:
    """Return the longest time in milliseconds without audio since the last call.

    Times in which one of the two pages stood still do not count.
    """
    longest: float = await who.page.evaluate("silence.longest")
    for one in (who, other):
        longest -= await one.page.evaluate("silence.stall")
        await one.page.evaluate("silence.longest = silence.stall = 0")
    return max(0, round(longest))


ONLY_SERVER = """connections.slice(1).every((one) => one.connectionState === 'closed')
  && by() === '0'"""
"""Whether the call has returned to the server's connection."""


async def test_a_direct_call_switches_to_the_server_without_gaps(
    server: Server,
    browser: Browser,
    clients: Callable[[str], Client],
) -> None:
    ids = [(await clients(name).get("/users/@me")).body["id"] for name in ("bob", "cat")]
    group = (await clients("ann").post("/users/@me/channels", {"recipients": ids})).body["id"]
    allowed: dict[str, Any] = {"permissions": ["microphone", "camera"]}
    ann = await Speaker.come(browser, server, "ann", 440, path=f"/channels/@me/{group}", **allowed)
    bob = await Speaker.come(browser, server, "bob", 880, **allowed)
    await choose(bob, on=True)
    await ann.page.get_by_role("button", name="Call", exact=True).click()
    await bob.page.get_by_role("alertdialog").get_by_role("button", name="Answer").click()
    await bob.is_in()
    await ann.hears(880)
    await bob.hears(440)
    # Until both allow direct calls, no addresses are collected.
    for who in (ann, bob):
        assert await who.page.evaluate("connections.length") == 1
    await ann.page.evaluate(LISTEN, [880, EVERY_MS])
    await bob.page.evaluate(LISTEN, [440, EVERY_MS])
    await ann.until("by() === '0'")
    await silence(ann, bob)
    found: dict[str, int] = {}

    await choose(ann, on=True)
    await is_direct(ann, bob)
    found["begun"] = await silence(ann, bob)
    state = ann.page.locator("[data-voice]")
    await expect(state).to_have_text("Voice connected (peer-to-peer)")
    panel = ann.page.get_by_role("region", name="Voice", exact=True)
    await panel.get_by_role("button", name="show details").click()
    figures = ann.page.get_by_role("dialog", name="Voice connection")
    await expect(figures).to_contain_text("Peer-to-peer")
    await shared_code(ann, bob)
    await ann.page.keyboard.press("Escape")

    # Share a camera and a screen with audio. The server gets them until the direct connection
    # works.
    await bob.page.get_by_role("button", name="Turn on camera").click()
    await is_seen(ann, direct, many=1)
    await bob.page.evaluate(SOUNDING_SCREEN, SCREEN_HZ)
    await bob.share_screen()
    await expect(bob.page.get_by_role("button", name="Stop sharing")).to_be_visible()
    # A busy machine renegotiates slowly, because both connections share WebRTC's threads.
    await ann.page.get_by_role("button", name="Watch").click(timeout=2000 * WAIT_S)
    await is_seen(ann, direct, many=2)
    await ann.until(f"by({SCREEN_HZ}) > 0")
    await is_direct(ann, bob)

    # When a third user joins, all media goes through the server first.
    cat = await clients("cat").connect()
    await cat.send(4, {"guild_id": None, "channel_id": group})
    for who in (ann, bob):
        await who.until(ONLY_SERVER)
    await is_seen(ann, by_server, many=2)
    await ann.until(f"by({SCREEN_HZ}) === '0'")
    found["a third came"] = await silence(ann, bob)
    await cat.send(4, {"guild_id": None, "channel_id": None})
    await is_direct(ann, bob)
    await is_seen(ann, direct, many=2)
    await ann.until(f"by({SCREEN_HZ}) > 0")
    found["the third left"] = await silence(ann, bob)

    # One user forbids direct calls, and allows them again.
    await bob.page.get_by_role("button", name="Stop sharing").click()
    await choose(bob, on=False)
    for who in (ann, bob):
        await who.until(ONLY_SERVER)
    await is_seen(ann, by_server, many=1)
    found["taken back"] = await silence(ann, bob)
    await choose(bob, on=True)
    await is_direct(ann, bob)
    await is_seen(ann, direct, many=1)
    found["let again"] = await silence(ann, bob)

    # The direct connection breaks.
    last = await ann.page.evaluate("connections.length") - 1
    await bob.page.evaluate(MUTE_DIRECT)
    await ann.until(f"connections[{last}].connectionState === 'closed' && by()")
    # Seconds later, the two pages try again. On a busy machine, that can come first.
    await is_seen(ann, lambda connection: connection != last, many=1)
    broke = await silence(ann, bob)
    logger.info("silent ms: %s, broke: %d", found, broke)
    # Each connection beyond these four broke by itself, because the machine was too busy.
    assert max(found.values()) < (1_000 if last == 3 else 3_000), found
    assert broke < 3_000
    assert "direct connection started" in server.log.read_text()
    assert ann.faults == bob.faults == []
