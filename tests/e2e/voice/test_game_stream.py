"""A game stream keeps moving through every change of choice, codec and viewer.

The call is encrypted, and Chromium's software H.264 stands in for a hardware encoder.
"""

import asyncio
from collections.abc import Callable
from pathlib import Path

import pytest
from playwright.async_api import Browser

from tests.support.call_walk.caller import Caller, page_script
from tests.support.call_walk.steps import GAME, TEXT
from tests.support.e2e.calls import NO_MEDIA_PORT, PRIVACY_CODE
from tests.support.e2e.firefox import FIREFOX, LOW_CPU_SETTINGS, Firefox, log_in
from tests.support.harness import PASSWORD, Client, Server
from tests.support.requirements import missing
from tests.support.variants import variants

FIREFOX_CODEC = """() =>
  /H264/.test(connections.at(-1).remoteDescription.sdp) ? 'H264' : 'VP8'"""
"""Firefox has H.264 only if the system provides it."""

BREAK_ENCODER = """() => {
  const pc = connections.at(-1);
  pc.getStats = async () => new Map([...await RTCPeerConnection.prototype.getStats.call(pc)]
    .map(([id, entry]) => [id, { ...entry, framesEncoded: 0, qualityLimitationReason: 'cpu' }]));
}"""
REPAIR_ENCODER = "() => delete connections.at(-1).getStats"

BREAK_DECODER = """() => {
  const { decode } = VideoDecoder.prototype;
  VideoDecoder.prototype.decode = function (chunk) {
    if (this.codec === 'VP8') decode.call(this, chunk);
  };
}"""

IGNORE_CODEC_PARAMETER = """() => {
  const { setParameters } = RTCRtpSender.prototype;
  RTCRtpSender.prototype.setParameters = function (parameters) {
    for (const layer of parameters.encodings) delete layer.codec;
    return setParameters.call(this, parameters);
  };
}"""

SPY = """() => {
  const { getDisplayMedia } = navigator.mediaDevices;
  navigator.mediaDevices.getDisplayMedia = (options) => getDisplayMedia(window.capture = options);
  window.RTCRtpScriptTransform = class extends RTCRtpScriptTransform {
    constructor(worker, options) { super(window.keyWorker = worker, options); }
  };
}"""
ENCODING = """() => {
  const { degradationPreference, encodings } = connections[0].getSenders().at(-1).getParameters();
  const layers = encodings.map(({ active }) => active);
  return [capture.video.frameRate.max, degradationPreference, layers];
}"""
WITHHOLD_KEYS = """async () => {
  const sent = async () => [...(await connections[0].getStats()).values()]
    .find(({ rid }) => rid === 'l');
  keyWorker.postMessage({ type: 'signal', signal: { exposed: true } });
  const { framesEncoded, keyFramesEncoded } = await sent();
  while ((await sent()).framesEncoded < framesEncoded + 4)
    await new Promise((resolve) => setTimeout(resolve, 200));
  keyWorker.postMessage({ type: 'signal', signal: { exposed: false } });
  window.hasNewKeyframe = async () => (await sent()).keyFramesEncoded > keyFramesEncoded;
}"""


def tile_says(text: str) -> str:
    return f'() => document.querySelector("li[data-kind=screen]").textContent.includes("{text}")'


@pytest.mark.timeout(600)
@pytest.mark.parametrize(
    ("server", "with_firefox"),
    variants(("single", False), ("single", True), ("cluster", True)),
    indirect=["server"],
)
async def test_chromium_streams_to_chromium_and_firefox(
    server: Server,
    browser: Browser,
    clients: Callable[[str], Client],
    tmp_path: Path,
    with_firefox: bool,
):
    if with_firefox and FIREFOX is None:
        missing("Firefox")
    server.admin_call("create_user", {"username": "cat", "password": PASSWORD})
    server.join((await clients("ann").get("/users/@me/guilds")).body[0]["id"], "cat")
    ann, bob = [await Caller.open(browser, server, name, SPY) for name in ("ann", "bob")]

    async def join(caller: Caller) -> None:
        await caller.press("Den.*", "General, voice.*", "Mute")

    async def moves(codec: str, *viewers: Caller) -> None:
        await asyncio.gather(*(viewer.sees_screen(ann, codec) for viewer in viewers))

    async def choose_text_then_game(game_codec: str, *viewers: Caller) -> None:
        for choice, codec in ((TEXT, "VP8"), (GAME, game_codec)):
            await ann.press("Stream quality", choice)
            await moves(codec, *viewers)

    async def let_firefox_watch(firefox: Firefox) -> None:
        tab = await log_in(firefox, server, "cat", page_script())
        await tab.resize(900, 560)
        cat = Caller("cat", tab.run, tab.faults)
        await join(cat)
        await cat.press("Watch")
        await cat.until(PRIVACY_CODE)
        await cat.until("() => probe.watched(1)")
        common_codec = await cat.run(FIREFOX_CODEC)
        print("Firefox decodes", common_codec)  # noqa: T201
        await moves(common_codec, bob, cat)
        await choose_text_then_game(common_codec, bob, cat)
        assert cat.faults == []
        await cat.press("Disconnect")
        await moves("H264", bob)

    # The stream starts before the call has keys.
    await join(ann)
    ann.screen, ann.shares_audio = 1, False
    await ann.press("Share your screen", GAME)
    await join(bob)
    await bob.press("Watch")
    await moves("H264", bob)
    assert await ann.run(ENCODING) == [60, "maintain-framerate", [False, True]]
    await ann.run(WITHHOLD_KEYS)
    await ann.until("() => hasNewKeyframe()")
    await moves("H264", bob)

    if with_firefox:
        async with Firefox.start(tmp_path / "profile", **LOW_CPU_SETTINGS) as firefox:
            await let_firefox_watch(firefox)

    await ann.run(BREAK_ENCODER)
    await moves("VP8", bob)
    await ann.until(tile_says("The hardware encoder failed"))
    await bob.until(tile_says("Limited by the streamer's CPU"))
    await ann.run(REPAIR_ENCODER)

    # A browser without `encodings.codec` renegotiates instead.
    await ann.run(IGNORE_CODEC_PARAMETER)
    await choose_text_then_game("H264", bob)

    await bob.press("Disconnect")
    await bob.run(NO_MEDIA_PORT)
    await bob.press("Join voice", "Watch")
    await moves("H264", bob)
    await bob.run(BREAK_DECODER)
    await moves("VP8", bob)
    await ann.until(tile_says("a viewer can't play H.264"))
    assert await ann.run("() => [probe.sessions, probe.errors]") == [1, []]
    assert ann.faults == bob.faults == []
