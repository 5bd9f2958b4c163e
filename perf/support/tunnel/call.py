"""Measures a call behind a reverse proxy on each transport, and prints the figures as JSON.

Run it in a new network namespace: call.py DIRECTORY [--quick]
"""

import asyncio
import statistics
import sys
from contextlib import AsyncExitStack
from pathlib import Path

import msgspec

from perf.support.harness import CORES, BenchmarkError, PinnedProcess, progress
from perf.support.registry import Scale
from perf.support.tunnel import tones
from perf.support.tunnel.callers import URL, Callers, open_callers
from perf.support.tunnel.link import MEDIA_PORT, SERVER_IP, Link
from perf.support.tunnel.sound_card import Recording, open_sound_card
from tests.support.harness import START_TIMEOUT_S, Server, wait_until
from tests.support.paths import ROOT

STALL_S = 2
RECOVERY_WINDOW_S = 7
LOSS_PERCENT = 2
NARROW_KBITS = 500


class Quality(msgspec.Struct):
    delay_ms: float
    delay_p95_ms: float
    intact_percent: float


class Reception(msgspec.Struct):
    """One browser's figures. A recovery is None if it took longer than the window."""

    first_sound_s: float
    clean: Quality
    lossy: Quality
    narrow: Quality
    recoveries_s: list[float | None]


Figures = dict[str, dict[str, Reception]]
"""By transport, then by listening browser."""


def rate_quality(deliveries: list[tones.Delivery]) -> Quality:
    delays = [tone.delay_ms for tone in deliveries if tone.delay_ms is not None]
    if len(delays) < max(2, len(deliveries) / 4):
        raise BenchmarkError(
            f"only {len(delays)} of {len(deliveries)} tones played: is the CPU busy?"
        )
    return Quality(
        statistics.median(delays),
        statistics.quantiles(delays, n=20, method="inclusive")[-1],
        100 * sum(tone.intact for tone in deliveries) / len(deliveries),
    )


async def wait_for_sound(recording: Recording, browser: str, clicked: float) -> float:
    """Return the seconds from a click to the browser's first tone."""
    for _ in range(round(START_TIMEOUT_S * 10)):
        if (seconds := recording.seconds_to_sound(browser, clicked)) is not None:
            return seconds
        await asyncio.sleep(0.1)
    raise BenchmarkError(f"{browser} played no sound in {START_TIMEOUT_S:.0f} s")


async def measure_call(
    callers: Callers, link: Link, recording: Recording, scale: Scale, *, webrtc: bool
) -> dict[str, Reception]:
    async def listen(seconds: float) -> range:
        start_ms = recording.position_ms
        await asyncio.sleep(seconds)
        return range(start_ms, recording.position_ms)

    link.set_firewall(allow_media=webrtc)
    first_sound: dict[str, float] = {}
    stalls: list[range] = []
    async with AsyncExitStack() as stack:
        # Chromium joins twice, so that each browser is timed while the other is already talking.
        async with callers.join_chromium(webrtc=webrtc):
            clicked = await stack.enter_async_context(callers.join_firefox(webrtc=webrtc))
            first_sound["firefox"] = await wait_for_sound(recording, "firefox", clicked)
        clicked = await stack.enter_async_context(callers.join_chromium(webrtc=webrtc))
        first_sound["chromium"] = await wait_for_sound(recording, "chromium", clicked)
        await listen(scale.of(10, 2))  # The page and the jitter buffers settle.
        clean = await listen(scale.of(6, 3))
        await listen(1)  # The last tones are still in flight.
        for _ in range(scale.of(2, 1)):
            with link.drop_packets(100):
                await listen(STALL_S)
            stalls.append(await listen(RECOVERY_WINDOW_S))
        with link.drop_packets(LOSS_PERCENT):
            lossy = await listen(scale.of(15, 4))
            await listen(1)
        await listen(scale.of(4, 1))
        with link.limit_rate(NARROW_KBITS):
            shared_ms = recording.position_ms
            await callers.share_screen()
            narrow = range(shared_ms, (await listen(scale.of(15, 4))).stop)
            await listen(2)

    def analyze(browser: str) -> Reception:
        def match(period_ms: range) -> list[tones.Delivery]:
            frames = recording.frames
            return tones.match_tones(frames["microphone"], frames[browser], period_ms)

        normal = rate_quality(match(clean))
        recoveries: list[float | None] = []
        for window in stalls:
            at_ms = tones.find_recovery(match(window), normal.delay_ms)
            recoveries.append(None if at_ms is None else (at_ms - window.start) / 1000)
        return Reception(
            first_sound[browser],
            normal,
            rate_quality(match(lossy)),
            rate_quality(match(narrow)),
            recoveries,
        )

    return {browser: analyze(browser) for browser in first_sound}


def start_proxy(link: Link, directory: Path) -> PinnedProcess:
    """Start Caddy with Hearth's own Caddyfile, and a certificate from Caddy's local CA."""
    options = "{\n\tadmin off\n\tskip_install_trust\n\tlog {\n\t\tlevel error\n\t}\n}\n"
    site = (ROOT / "packaging/Caddyfile").read_text().replace("chat.example.org", SERVER_IP)
    config = directory / "Caddyfile"
    config.write_text(options + site)
    return PinnedProcess([*link.server_prefix, "caddy", "run", "--config", str(config)], *CORES)


async def start_server(stack: AsyncExitStack, link: Link, directory: Path) -> Server:
    """Start Hearth and its proxy behind the link."""
    server = Server(
        directory / "data",
        port=8080,
        scale=1,
        HEARTH_HTTP_PUBLIC_URL=URL,
        HEARTH_HTTP_TRUSTED_PROXIES="127.0.0.1",
        HEARTH_VOICE_UDP=f"{SERVER_IP}:{MEDIA_PORT}",
    )
    server.prefix = link.server_prefix
    stack.enter_context(start_proxy(link, directory))
    stack.callback(server.start().stop)
    await asyncio.wait_for(wait_until(link.is_proxy_listening), START_TIMEOUT_S)
    return server


async def main(directory: Path, scale: Scale) -> Figures:
    link = Link()
    async with AsyncExitStack() as stack:
        server = await start_server(stack, link, directory)
        recording = await stack.enter_async_context(open_sound_card(directory))
        callers = await stack.enter_async_context(open_callers(server, directory))
        figures: Figures = {}
        for transport in ("webrtc", "websocket"):
            webrtc = transport == "webrtc"
            figures[transport] = await measure_call(callers, link, recording, scale, webrtc=webrtc)
            for browser, reception in figures[transport].items():
                progress(f"  {transport} to {browser}: {reception}")
        return figures


if __name__ == "__main__":
    measured = asyncio.run(main(Path(sys.argv[1]), Scale("--quick" in sys.argv, rounds=1)))
    sys.stdout.buffer.write(msgspec.json.encode(measured))
