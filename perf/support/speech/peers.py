"""The calls that Hearth's is compared with. Their connections use the browser's defaults."""

import asyncio
from contextlib import AsyncExitStack, ExitStack
from pathlib import Path

from playwright.async_api import Browser, Page

from perf.scenarios.voice.forwarding import Janus
from perf.support.tunnel.callers import URL
from perf.support.tunnel.link import SERVER_IP, Link

PROBE_JS = Path(__file__).with_name("probe.js").read_text()
KEEPALIVE_S = 20

PAGE_JS = """
const peer = new RTCPeerConnection();
window.connections = [peer];
peer.ontrack = ({ streams }) => Object.assign(new Audio(), { srcObject: streams[0] }).play();
async function describe() {
  await peer.setLocalDescription();
  while (peer.iceGatheringState !== 'complete') await new Promise((done) => setTimeout(done, 20));
  return peer.localDescription.toJSON();
}
window.offer = async () => {
  const microphone = await openMicrophone();
  peer.addTransceiver(microphone.getTracks()[0], { direction: 'sendonly', streams: [microphone] });
  return describe();
};
window.answer = async (offer) => {
  await peer.setRemoteDescription(offer);
  return describe();
};
window.accept = (answer) => peer.setRemoteDescription(answer);
"""


async def _open_page(stack: AsyncExitStack, browser: Browser) -> Page:
    # Without the permission, Chromium would hide its address behind mDNS.
    context = await browser.new_context(permissions=["microphone"])
    stack.push_async_callback(context.close)
    page = await context.new_page()
    await page.route(URL, lambda route: route.fulfill(body="", content_type="text/html"))
    await page.goto(URL)
    await page.evaluate(f"() => {{ {PROBE_JS} {PAGE_JS} }}")
    return page


async def call_directly(stack: AsyncExitStack, talker: Browser, listener: Browser) -> Page:
    """Connect two pages without a server, and return the listener's."""
    sender = await _open_page(stack, talker)
    receiver = await _open_page(stack, listener)
    answer = await receiver.evaluate("answer", await sender.evaluate("offer()"))
    await sender.evaluate("accept", answer)
    return receiver


async def _keep_alive(janus: Janus) -> None:
    while True:
        await asyncio.sleep(KEEPALIVE_S)
        await janus.socket.send_json(
            {"janus": "keepalive", "session_id": janus.id, "transaction": "keepalive"}
        )


async def call_through_janus(
    stack: AsyncExitStack, link: Link, talker: Browser, listener: Browser
) -> Page:
    """Connect two pages through a Janus in Hearth's place, and return the listener's."""
    janus = Janus(stack.enter_context(ExitStack()), host=SERVER_IP, prefix=link.server_prefix)
    stack.push_async_callback(janus.close)
    await janus.open()
    stack.callback(asyncio.create_task(_keep_alive(janus)).cancel)

    sender = await _open_page(stack, talker)
    handle = await janus.attach()
    joined = await janus.plugin(handle, {"request": "join", "ptype": "publisher", "room": 1})
    offer = await sender.evaluate("offer()")
    published = await janus.plugin(handle, {"request": "configure"}, offer)
    await sender.evaluate("accept", published["jsep"])
    await sender.wait_for_function("connections[0].connectionState === 'connected'")

    receiver = await _open_page(stack, listener)
    handle = await janus.attach()
    streams = [{"feed": joined["plugindata"]["data"]["id"]}]
    request = {"request": "join", "ptype": "subscriber", "room": 1, "streams": streams}
    subscribed = await janus.plugin(handle, request)
    answer = await receiver.evaluate("answer", subscribed["jsep"])
    await janus.plugin(handle, {"request": "start"}, answer)
    return receiver
