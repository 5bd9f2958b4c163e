"""Measures the silence that a clean restart leaves in a call between two Chromium pages.

For another crowd, run `python -m perf.scenarios.voice.restart ONLINE`. 0 leaves it out.
"""

import asyncio
import os
import signal
import ssl
import sys
import tempfile
import time
from collections.abc import Sequence
from contextlib import AsyncExitStack
from pathlib import Path

from playwright.async_api import Browser, async_playwright

from perf.support.evening import dataset
from perf.support.evening.crowd import assemble
from perf.support.evening.page import Page, wait_for
from perf.support.harness import BUILD, BenchmarkError, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.calls import NO_MEDIA_PORT, Speaker, shared_code
from tests.support.harness import Server
from tests.support.local_tls import issue_certificate

GOAL_S = 3
SETTLE_S = 4
CONCURRENT_PAGES = 64

TRANSPORTS = {"WebRTC": "allowFallback", "WebSocket": NO_MEDIA_PORT}
"""The script that prepares a page for each transport."""

LISTEN_JS = """async () => {
  const processor = `registerProcessor("listener", class extends AudioWorkletProcessor {
    process([[samples]]) {
      if (!samples?.some((sample) => sample > 0.05)) return true;
      const now = Date.now() / 1000;
      if (now - this.heardAt > 0.2) this.port.postMessage([this.heardAt, now]);
      this.heardAt = now;
      return true;
    }
  })`;
  const context = new AudioContext();
  await context.audioWorklet.addModule(`data:text/javascript,${encodeURIComponent(processor)}`);
  const listener = new AudioWorkletNode(context, "listener", { numberOfOutputs: 0 });
  const sources = new Map();
  window.silences = [];
  listener.port.onmessage = ({ data }) => silences.push(data);
  setInterval(() => {
    const audible = players.filter((one) => !one.muted && one.volume).map((one) => one.srcObject);
    for (const stream of audible) {
      if (!stream || sources.has(stream)) continue;
      sources.set(stream, context.createMediaStreamSource(stream));
      sources.get(stream).connect(listener);
    }
    for (const [stream, source] of sources) {
      if (!audible.includes(stream) && sources.delete(stream)) source.disconnect();
    }
  }, 50);
}"""
"""Records the start and end of each silence at the page's players, as Unix times.

It listens on the audio thread, which plays on while a busy page runs no timers.
"""

USES_WEBRTC_JS = "connections.some((peer) => peer.connectionState === 'connected')"


async def _measure_call(
    browser: Browser, server: Server, transport: str, crowd: Sequence[Page]
) -> float:
    """Return the seconds of silence for the listener who has most. The call is encrypted."""
    script, tones = TRANSPORTS[transport], {"ann": 440, "bob": 880}
    options = {"ignore_https_errors": True, "bypass_csp": True}
    speakers = [
        await Speaker.come(browser, server, name, hertz, script, **options)
        for name, hertz in tones.items()
    ]

    async def hear_each_other() -> None:
        for speaker, hertz in zip(speakers, reversed(tones.values()), strict=True):
            await speaker.hears(hertz)
            if await speaker.page.evaluate(USES_WEBRTC_JS) != (transport == "WebRTC"):
                raise BenchmarkError(f"the call doesn't use {transport}: is the CPU busy?")
        await shared_code(*speakers)

    for speaker in speakers:
        await speaker.join("General")
    await hear_each_other()
    await asyncio.sleep(SETTLE_S)
    for speaker in speakers:
        await speaker.page.evaluate(LISTEN_JS)
    assert server.process is not None
    starts, signaled_at = server.log.read_text().count("ready listeners="), time.monotonic()
    os.kill(server.process.pid, signal.SIGUSR2)
    await wait_for(lambda: server.log.read_text().count("ready listeners=") > starts, "a restart")
    for page in crowd:
        await wait_for(lambda page=page: page.ready_at > signaled_at, "the crowd")
    await asyncio.sleep(SETTLE_S)
    await hear_each_other()
    totals: list[float] = []
    for speaker in speakers:
        silences: list[list[float]] = await speaker.page.evaluate("silences")
        progress(f"  {transport}: silences of {[round(b - a, 2) for a, b in silences]} s")
        totals.append(sum(end - start for start, end in silences))
        await speaker.leave()
        await speaker.page.context.close()
    for load, timers in crowd[0].recorder.planned_loads.items() if crowd else ():
        timers.cancel(load)  # It would fall into the next restart.
    return max(totals)


async def _join_crowd(
    stack: AsyncExitStack, population: dataset.Population, port: int, context: ssl.SSLContext
) -> list[Page]:
    crowd = await stack.enter_async_context(assemble(population, [port], context))
    crowd.recorder.expects_outage = True
    await crowd.open_hidden_pages(CONCURRENT_PAGES)
    await crowd.open_visible_pages(CONCURRENT_PAGES)
    return [person.page for person in crowd.people]


async def _measure_calls(
    directory: Path, population: dataset.Population | None
) -> dict[str, float]:
    settings, context = issue_certificate(directory)
    server = Server(directory / "data")
    server.env |= settings
    server.prefix = ("env", "-u", "PYTHONDONTWRITEBYTECODE")
    async with AsyncExitStack() as stack:
        stack.callback(server.start().kill)
        for name in ("ann", "bob"):
            server.create_user(name)
        server.join(server.guild("Den", "ann")[0], "bob")
        crowd = await _join_crowd(stack, population, server.port, context) if population else []
        playwright = await stack.enter_async_context(async_playwright())
        launch = playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        browser = await stack.enter_async_context(await launch)
        return {name: await _measure_call(browser, server, name, crowd) for name in TRANSPORTS}


def measure(online: int) -> dict[str, float]:
    """Return the seconds of silence by transport, while so many other people reconnect."""
    BUILD.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=BUILD) as folder:
        population = dataset.copy_cached(Path(folder, "data"), online) if online else None
        return asyncio.run(_measure_calls(Path(folder), population))


@scenario("restart.browser", rounds=1)
def call_restart(scale: Scale) -> list[Result]:
    silences = measure(scale.of(10_000, 100))
    text = " / ".join(f"{seconds:.1f}" for seconds in silences.values())
    return [Result("restart.browser", text, f"≤ {GOAL_S}", max(silences.values()) <= GOAL_S)]


if __name__ == "__main__":
    progress(f"  {measure(int(sys.argv[1]))}")
