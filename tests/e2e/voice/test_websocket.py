"""Calls without a reachable media port, which fall back to a WebSocket."""

import signal

from playwright.async_api import Browser, expect

from tests.support.e2e.calls import (
    FORGET_MOTION,
    NO_MEDIA_PORT,
    PEAKS,
    PLAYERS,
    SCREEN_HZ,
    SHOWS_MOTION,
    SOUNDING_SCREEN,
    Speaker,
    hears_level,
    shared_code,
)
from tests.support.harness import Server, wait_until

SWALLOW_MEDIA = """sockets.forEach((socket) => {
  const send = socket.send.bind(socket);
  socket.send = (data) => typeof data === 'string' && send(data);
})"""

ANDROID = """() => {
  Object.defineProperty(navigator, 'userAgent', { value: `${navigator.userAgent} Android` });
  InputDeviceInfo.prototype.getCapabilities = () => ({ echoCancellation: [true, false] });
}"""
"""A phone without an echo canceller of its own."""

PLAYS_ONLY_WEBRTC = """audioTracks().length && audioTracks().every((track) =>
  connections.some((peer) => peer.getReceivers().some((one) => one.track === track)))"""

PUSH_TO_TALK_AND_H264 = """() => {
  localStorage.setItem('hearth.voice.mode', '"push"');
  const { addTransceiver } = RTCPeerConnection.prototype;
  RTCPeerConnection.prototype.addTransceiver = function (...args) {
    const added = addTransceiver.apply(this, args);
    const { codecs } = RTCRtpReceiver.getCapabilities(added.receiver.track.kind);
    added.setCodecPreferences(codecs.filter(({ mimeType }) => /audio|H264|rtx/.test(mimeType)));
    return added;
  };
}"""

RECORD_CODEC = """() => {
  const { configure } = VideoDecoder.prototype;
  VideoDecoder.prototype.configure = function (config) {
    window.codec = config.codec;
    configure.call(this, config);
  };
}"""

HOLD_PROBES = """() => {
  const gate = new Promise((open) => { window.unblock = () => open(blocked = false); });
  const { fetch } = window;
  window.fetch = async (url, options) => {
    if (/voice.*check/.test(url)) await gate;
    return fetch(url, options);
  };
}"""
"""Delays the first probe until `unblock()`, so that the test needn't wait out a backoff."""

RECORD_PROTOCOLS = """() => {
  const { send } = WebSocket.prototype;
  window.protocols = [];
  WebSocket.prototype.send = function (data) {
    const protocol = typeof data === 'string' && JSON.parse(data).d?.protocol;
    if (protocol) protocols.push(protocol);
    send.call(this, data);
  };
}"""
"""Records the transports that the page asks for from now on."""


async def test_a_call_falls_back_returns_to_webrtc_and_outlasts_a_restart(
    server: Server, browser: Browser
) -> None:
    ann = await Speaker.come(browser, server, "ann", 440, NO_MEDIA_PORT)
    bob = await Speaker.come(browser, server, "bob", 880, NO_MEDIA_PORT)
    await ann.join("General")
    await bob.join("General")
    await ann.hears(880)
    await bob.hears(440)
    await expect(bob.voice("General", "ann")).to_have_attribute("data-speaking", "true")
    await ann.page.keyboard.press("Control+Shift+M")
    await bob.until("tones().length === 0")
    await expect(bob.voice("General", "ann")).not_to_have_attribute("data-speaking", "true")

    await ann.share_screen()
    await bob.page.get_by_role("button", name="Watch ann's live stream").click()
    await bob.until(SHOWS_MOTION)

    # Audio and video resume after a proxy drops both sockets.
    for user in (ann, bob):
        await user.page.evaluate(
            "sockets.filter(({ url }) => url.includes('voice')).forEach((one) => one.close(4000))"
        )
    await bob.page.evaluate(FORGET_MOTION)
    await bob.until(SHOWS_MOTION)
    await ann.page.get_by_role("button", name="Stop sharing").first.click()

    # A socket that silently swallows audio is replaced, even though its heartbeats get through.
    await ann.page.evaluate(SWALLOW_MEDIA)
    await ann.page.keyboard.press("Control+Shift+M")
    await bob.hears(440)

    # A new network resets the backoff between probes, so bob soon finds the port open.
    code = await shared_code(ann, bob)
    await bob.page.evaluate("blocked = false; dispatchEvent(new Event('online'))")
    await bob.until("connections.at(-1).connectionState === 'connected'")
    for user, route in ((ann, "couldn't reach the server's media port"), (bob, "UDP (fastest)")):
        await user.page.get_by_role("button", name="show details").first.click()
        await expect(user.page.get_by_role("dialog", name="Voice connection")).to_contain_text(
            route
        )
        await user.page.keyboard.press("Escape")
        await user.page.evaluate(RECORD_PROTOCOLS)
    await ann.hears(880)
    await bob.hears(440)
    assert await shared_code(ann, bob) == code

    # After a restart, each returns directly to its transport.
    assert server.process is not None
    server.process.send_signal(signal.SIGUSR2)
    await wait_until(lambda: server.log.read_text().count("ready listeners=") == 2)
    for speaker, protocol, tone in ((ann, "websocket", 880), (bob, "webrtc", 440)):
        await speaker.until("protocols.length")
        await speaker.is_in()
        await speaker.hears(tone)
        assert await speaker.page.evaluate("protocols[0]") == protocol
    assert await shared_code(ann, bob) != code
    assert ann.faults == bob.faults == []


async def test_call_controls_work_on_a_websocket(server: Server, browser: Browser) -> None:
    def script(*parts: str) -> str:
        return f"() => [{NO_MEDIA_PORT}, {', '.join(parts)}].forEach((run) => run())"

    ann = await Speaker.come(
        browser, server, "ann", 440, script(PUSH_TO_TALK_AND_H264, HOLD_PROBES)
    )
    bob = await Speaker.come(browser, server, "bob", 0, script(ANDROID, RECORD_CODEC, PEAKS))
    await ann.join("General")
    await bob.join("General")
    await ann.until("window.loud && (loud.gain.value = 0.2)")
    await ann.page.keyboard.down("Backquote")
    # The phone's echo canceller wouldn't hear anything else.
    await bob.until(PLAYS_ONLY_WEBRTC)
    await hears_level(bob, 0.18, 0.22)
    await bob.voice("General", "ann").click()
    for percent, level in (("200", 0.4), ("50", 0.1)):
        await bob.page.get_by_role("slider").fill(percent)
        await hears_level(bob, 0.9 * level, 1.1 * level)
    await bob.page.keyboard.press("Escape")
    await bob.page.get_by_role("button", name="Output device").click()
    await bob.page.get_by_role("menuitemradio", name="Fake Audio Output 2").click()
    await bob.until(f"{PLAYERS}.every((player) => player.sinkId)")
    await ann.page.keyboard.up("Backquote")
    await expect(bob.voice("General", "ann")).not_to_have_attribute("data-speaking", "true")

    await ann.page.evaluate(SOUNDING_SCREEN, SCREEN_HZ)
    await ann.share_screen()
    await bob.page.get_by_role("button", name="Watch ann's live stream").click()
    await bob.hears(SCREEN_HZ)
    await bob.until("window.codec === 'vp8'")

    # The viewer keeps watching when the sharer returns to WebRTC.
    await ann.page.evaluate("unblock()")
    await bob.until("codec.startsWith('avc1')")
    await bob.until(SHOWS_MOTION)
    await bob.hears(SCREEN_HZ)
    assert ann.faults == bob.faults == []
