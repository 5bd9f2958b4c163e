"""Measures calls with recorded speech, and prints the figures as JSON.

Run it in a new network namespace: call.py DIRECTORY [--quick]
"""

import asyncio
import sys
from collections.abc import AsyncGenerator
from contextlib import AsyncExitStack, asynccontextmanager
from pathlib import Path

import msgspec
from playwright.async_api import Browser, Page

from perf.scenarios.voice.echo import BLOCK_WEBRTC_JS
from perf.support.harness import progress
from perf.support.registry import Scale
from perf.support.speech import passages, peers, scores
from perf.support.speech.studio import DEVICES, Hearing, Listeners, Studio, Take
from perf.support.tunnel import tones
from perf.support.tunnel.call import start_server
from perf.support.tunnel.callers import Callers, launch_chromium, open_callers
from perf.support.tunnel.link import Link
from perf.support.tunnel.sound_card import record_devices

LOSS_PERCENT = 10
SETTLING_PASSAGES = 2
"""Jitter buffers adapt during these, before a measurement begins."""

MUTE_JS = "localStorage.setItem('hearth.voice.muted', 'true');"
"""All browsers share one microphone, so the listeners must be muted."""


class Figures(msgspec.Struct):
    hearings: dict[str, dict[str, Hearing]]
    """By condition, then by listener."""
    silences_s: dict[str, dict[str, float]]
    """After a change of network: by transport, then by listener."""


class Rig:
    """A talker and its listeners, on separate links. Two calls at a time fill two cores."""

    def __init__(
        self, link: Link, studio: Studio, callers: Callers, directory: Path, scale: Scale
    ) -> None:
        self.link = link
        self.studio = studio
        self.callers = callers
        self.directory = directory
        self.scale = scale
        self.takes: dict[str, dict[str, Take]] = {}
        self.silences_s: dict[str, dict[str, float]] = {}

    async def launch(self, stack: AsyncExitStack, speaker: str) -> Browser:
        prefix = self.link.remote.prefix if speaker == "talker" else ()
        browser = await launch_chromium(self.callers.playwright, self.directory, speaker, prefix)
        return await stack.enter_async_context(browser)

    @asynccontextmanager
    async def call_through_hearth(
        self, talker: Browser, listener: str, *, webrtc: bool = True
    ) -> AsyncGenerator[tuple[Page, Listeners]]:
        """Yield the talker's page and the listener."""
        callers = self.callers
        script = peers.PROBE_JS + ("delete window.AudioDecoder;" if webrtc else BLOCK_WEBRTC_JS)
        async with callers.join(talker, "talker", webrtc=webrtc, script=script) as page:
            if listener == "firefox":
                async with callers.join_firefox(webrtc=webrtc, script=script + MUTE_JS):
                    yield page, {listener: callers.tab.run}
            else:
                async with callers.join_chromium(webrtc=webrtc, script=script + MUTE_JS):
                    yield page, {listener: callers.page.evaluate}

    async def speak(
        self, condition: str, count: int, listeners: Listeners, *, has_video: bool = False
    ) -> None:
        progress(f"  {condition}: {', '.join(listeners)}")
        await self.studio.record(passages.load(self.scale.of(SETTLING_PASSAGES, 1)))
        takes = await self.studio.speak(self.scale.of(count, 1), listeners, has_video=has_video)
        self.takes.setdefault(condition, {}).update(takes)

    async def change_network(self, transport: str, listener: str) -> None:
        """Give the listener another address during a steady sound, and measure its silence."""
        recording = asyncio.create_task(self.studio.record(tones.synthesize() * 2))
        await asyncio.sleep(2)
        last_byte = self.link.client.address[-1]
        self.link.client.move(f"10.0.0.{last_byte + 10}")
        played = (await recording)[listener][tones.SAMPLE_RATE :]
        self.silences_s.setdefault(transport, {})[listener] = scores.longest_silence_s(played)

    async def measure_sync(self, talker: Page, listeners: Listeners, transport: str) -> None:
        await talker.get_by_role("button", name="Turn on camera").first.click()
        await self.speak(f"{transport} camera", 2, listeners, has_video=True)
        if transport == "webrtc":
            with self.link.client.lose_bursts(LOSS_PERCENT):
                await self.speak("webrtc camera with loss", 2, listeners, has_video=True)
        await talker.get_by_role("button", name="Turn off camera").first.click()

    async def measure_stream(self, talker: Page, listeners: Listeners) -> None:
        await talker.get_by_role("button", name="Mute", exact=True).first.click()
        await talker.get_by_role("button", name="Share your screen").first.click()
        await talker.get_by_role("menuitem", name="Game").click()
        await self.callers.page.locator('[aria-label^="Watch talker"]').first.click()
        await self.speak("webrtc stream", 2, listeners, has_video=True)


async def compare_speech(rig: Rig, talker: Browser) -> None:
    """Measure Chromium beside the bare call, and then Firefox beside Janus."""
    link = rig.link
    async with AsyncExitStack() as stack:
        _, hearth = await stack.enter_async_context(rig.call_through_hearth(talker, "chromium"))
        bare = await peers.call_directly(stack, talker, await rig.launch(stack, "bare"))
        listeners = {**hearth, "bare": bare.evaluate}
        await rig.speak("clean", 5, listeners)
        with link.client.lose_bursts(LOSS_PERCENT):
            await rig.speak("listener's loss", 20, listeners)
        with link.remote.lose_bursts(LOSS_PERCENT):
            await rig.speak("talker's loss", 10, listeners)
    async with AsyncExitStack() as stack:
        _, hearth = await stack.enter_async_context(rig.call_through_hearth(talker, "firefox"))
        janus = await peers.call_through_janus(
            stack, link, talker, await rig.launch(stack, "janus")
        )
        with link.client.lose_bursts(LOSS_PERCENT):
            await rig.speak("listener's loss", 20, {**hearth, "janus": janus.evaluate})


async def measure_video_and_recovery(rig: Rig, talker: Browser) -> None:
    for listener, transport in (
        ("chromium", "webrtc"),
        ("firefox", "webrtc"),
        ("chromium", "websocket"),
    ):
        call = rig.call_through_hearth(talker, listener, webrtc=transport == "webrtc")
        async with call as (page, listeners):
            await rig.measure_sync(page, listeners, transport)
            await rig.change_network(transport, listener)
    async with rig.call_through_hearth(talker, "chromium") as (page, listeners):
        await rig.measure_stream(page, listeners)


async def main(directory: Path, scale: Scale) -> Figures:
    link = Link()
    studio = Studio(directory)
    async with AsyncExitStack() as stack:
        server = await start_server(stack, link, directory)
        samples = await stack.enter_async_context(record_devices(directory, DEVICES))
        reader = asyncio.create_task(studio.read(samples))
        stack.push_async_callback(asyncio.wait, [reader])
        stack.callback(reader.cancel)
        callers = await stack.enter_async_context(open_callers(server, directory))
        server.create_user("talker")
        server.join(callers.guild, "talker")
        rig = Rig(link, studio, callers, directory, scale)
        talker = await rig.launch(stack, "talker")
        await compare_speech(rig, talker)
        await measure_video_and_recovery(rig, talker)
    hearings = {
        condition: {name: take.score() for name, take in takes.items()}
        for condition, takes in rig.takes.items()
    }
    return Figures(hearings, rig.silences_s)


if __name__ == "__main__":
    measured = asyncio.run(main(Path(sys.argv[1]), Scale("--quick" in sys.argv, rounds=1)))
    sys.stdout.buffer.write(msgspec.json.encode(measured))
