"""Measures how fast a call reacts to muting, a restart, packet loss and a new speaker."""

from __future__ import annotations

import asyncio
import os
import signal
import tempfile
import time
from collections.abc import AsyncGenerator, Awaitable, Callable, Coroutine
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager
from pathlib import Path
from typing import Any

import uvloop
from playwright.async_api import async_playwright

from hearth.core.permissions import P
from perf.scenarios.voice.capacity import join_voice
from perf.scenarios.voice.forwarding import HearthSfu
from perf.support.harness import LOAD_CORE, BenchmarkError, format_spread, median, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.e2e.calls import Speaker
from tests.support.harness import PASSWORD, Client, Server
from tests.support.sfu.network import LossyRelay
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.video import RATES, VideoReceiver, VideoSender

PACKET_INTERVAL_S = 0.0125
"""The shortest interval that the media server accepts."""

SILENCE_S = 0.5
"""After this time without a packet, a speaker counts as silent."""

WARMUP_S = 11
"""A voice process that crashes within ten seconds of starting restarts with a backoff."""

TIMEOUT_S = 30.0
BURST_S = 3.0
BURST_LOSS = 0.1
SETTLED_S = 2.0


def run_with_server(work: Callable[[Server], Coroutine[Any, Any, Any]], **env: str) -> Any:
    """Run `work` with a server of its own and return its result."""
    with tempfile.TemporaryDirectory() as place:
        server = Server(Path(place) / "data", **env).start()
        try:
            return asyncio.run(work(server))
        finally:
            if server.process is not None:
                server.stop()


async def create_voice_guild(server: Server, *names: str) -> tuple[int, int, dict[str, Client]]:
    """Create a guild with a voice channel. The first user owns it."""
    users = {name: server.create_user(name, PASSWORD) for name in names}
    guild, _ = server.guild("Den", names[0])
    for name in names[1:]:
        server.join(guild, name)
    body = {"name": "Kitchen", "type": 2}
    created = await users[names[0]].post(f"/guilds/{guild}/channels", body)
    return guild, int(created.body["id"]), users


# ---- permissions ----

ApiRequest = tuple[str, str, Any]


async def measure_mute_delay(server: Server, count: int) -> dict[str, list[float]]:
    """Return the ms from request to first dropped packet, for each method of muting."""
    guild, channel, users = await create_voice_guild(server, "ann", "bob", "cat")
    ann, bob = users["ann"], users["bob"]
    basic = P.VIEW_CHANNEL | P.CONNECT | P.USE_VAD
    await ann.patch(f"/guilds/{guild}/roles/{guild}", {"permissions": str(basic)})
    speaks = {"permissions": str(P.SPEAK)}
    role = (await ann.post(f"/guilds/{guild}/roles", {"name": "speaks", **speaks})).body["id"]
    member, of_role = f"/guilds/{guild}/members/{bob.id}", f"/guilds/{guild}/roles/{role}"
    overwrite = f"/channels/{channel}/permissions/{bob.id}"
    deny = {"type": 1, "allow": "0", "deny": str(P.SPEAK)}
    ways: dict[str, tuple[ApiRequest, ApiRequest]] = {
        "muted": (("PATCH", member, {"mute": True}), ("PATCH", member, {"mute": False})),
        "a role taken": (
            ("DELETE", f"{member}/roles/{role}", None),
            ("PUT", f"{member}/roles/{role}", None),
        ),
        "a role changed": (("PATCH", of_role, {"permissions": "0"}), ("PATCH", of_role, speaks)),
        "an overwrite": (("PUT", overwrite, deny), ("DELETE", overwrite, None)),
    }
    found: dict[str, list[float]] = {way: [] for way in ways}
    last = 0.0

    def heard(*_: object) -> None:
        nonlocal last
        last = time.monotonic()

    async def talk(peer: TestPeer) -> None:
        while True:
            peer.say(bytes(60), level=20)
            await asyncio.sleep(PACKET_INTERVAL_S)

    async def ask(method: str, path: str, body: Any) -> None:
        response = await ann.call(method, path, json=body)
        if response.status >= 300:
            raise BenchmarkError(f"{method} {path}: {response.body}")

    async with AsyncExitStack() as stack:
        for item in users.values():
            stack.push_async_callback(item.close)
        await ask("PUT", f"{member}/roles/{role}", None)
        talker = await join_voice(stack, bob, guild, channel)
        listener = await join_voice(stack, users["cat"], guild, channel)
        listener.keep, listener.on_packet = True, heard
        talking = asyncio.create_task(talk(talker))
        stack.callback(talking.cancel)
        for _ in range(count):
            for way, (take, give) in ways.items():
                asked = time.monotonic()
                await until(lambda asked=asked: last > asked, "heard")
                asked = time.monotonic()
                await ask(*take)
                await until(lambda: time.monotonic() - last > SILENCE_S, "silent")
                found[way].append(max(0.0, last + PACKET_INTERVAL_S - asked) * 1000)
                await ask(*give)
    return found


async def until(check: Callable[[], object], what: str) -> None:
    try:
        async with asyncio.timeout(TIMEOUT_S):
            while not check():  # noqa: ASYNC110
                await asyncio.sleep(0.005)
    except TimeoutError:
        raise BenchmarkError(f"never {what}") from None


@scenario("taken", "taken.apart")
def mute_delay(scale: Scale) -> list[Result]:
    results: list[Result] = []
    for key, processes in (("taken", "0"), ("taken.apart", "1")):
        found = run_with_server(
            lambda server: measure_mute_delay(server, scale.of(10, 1)),
            HEARTH_VOICE_PROCESSES=processes,
        )
        worst = max(max(item) for item in found.values())
        item = ", ".join(f"{way} {median(times):.0f}" for way, times in found.items())
        results.append(
            Result(
                key,
                f"{worst:.0f}; {item}",
                "≤ 200",
                worst <= 200,
                found,
            )
        )
    return results


# ---- browsers ----


@asynccontextmanager
async def open_speakers(server: Server, **hertz: float) -> AsyncGenerator[list[Speaker]]:
    """Open a browser for each user, all in one voice channel. 0 Hz means no microphone."""
    _, _, users = await create_voice_guild(server, *hertz)
    for item in users.values():
        await item.close()
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        try:
            came = [await Speaker.come(browser, server, name, tone) for name, tone in hertz.items()]
            for item in came:
                await item.join("Kitchen")
            yield came
        finally:
            await browser.close()


async def measure_recovery(people: list[Speaker], end: Callable[[], Awaitable[object]]) -> float:
    """Return the seconds from a failure until everyone hears everyone through new connections."""
    before = [await user.connections() for user in people]
    began = time.monotonic()

    async def hears(person: Speaker, connections: int) -> None:
        others = f"connections.length > {connections} && tones().length === {len(people) - 1}"
        async with asyncio.timeout(TIMEOUT_S):
            while not await person.page.evaluate(others):  # noqa: ASYNC110
                await asyncio.sleep(0.02)

    await end()
    try:
        await asyncio.gather(*map(hears, people, before))
    except TimeoutError:
        raise BenchmarkError(f"not back in {TIMEOUT_S:.0f} s") from None
    return time.monotonic() - began


def kill_voice(server: Server) -> None:
    for voice in server.admin_call("show_stats")["voice"]:
        os.kill(voice["pid"], signal.SIGKILL)


FAILURES: dict[str, tuple[str, Callable[[Server], object]]] = {
    "back.stop": ("0", Server.stop),
    "back.kill": ("0", Server.kill),
    "back.process": ("1", kill_voice),
}


@scenario(*FAILURES)
def call_recovery(scale: Scale) -> list[Result]:
    """Let three browsers talk, then stop or kill their server or voice process."""
    results: list[Result] = []
    for key, (processes, end) in FAILURES.items():

        async def measured(server: Server, end: Callable[[Server], object] = end) -> list[float]:
            async def again() -> None:
                await asyncio.to_thread(end, server)
                if server.process is None:
                    await asyncio.to_thread(server.start)

            found: list[float] = []
            async with open_speakers(server, ann=440, bob=880, cat=1320) as users:
                for _ in range(scale.of(5, 1)):
                    await asyncio.sleep(scale.of(WARMUP_S, 0))
                    found.append(await measure_recovery(users, again))
            return found

        found = run_with_server(measured, HEARTH_VOICE_PROCESSES=processes)
        progress(f"  {key} {format_spread(found)} s")
        results.append(
            Result(
                key,
                f"{max(found):.1f}; {format_spread(found, 1)}",
                "≤ 5",
                max(found) <= 5,
                {"s": found},
            )
        )
    return results


SPEAKING_RING_JS = """() => new Promise((done) => {
  const list = document.querySelector('ul[aria-label="In voice"]');
  new MutationObserver((_, watcher) => {
    if (!list.querySelector('[data-speaking]')) return;
    watcher.disconnect();
    done(performance.timeOrigin + performance.now());
  }).observe(list, { subtree: true, attributes: true, attributeFilter: ['data-speaking'] });
})"""
"""Returns when the next speaking ring appears, in ms on a clock that all pages share."""

UNMUTE_JS = "() => { loud.gain.value = 1; return performance.timeOrigin + performance.now(); }"


@scenario("ring")
def speaking_indicator(scale: Scale) -> list[Result]:
    """Measure the time from a user's first sound to the speaking ring on another screen."""

    async def measured(server: Server) -> list[float]:
        found: list[float] = []
        async with open_speakers(server, ann=440, bob=0) as (ann, bob):
            for _ in range(scale.of(20, 2)):
                await ann.page.evaluate("() => { loud.gain.value = 0; }")
                await bob.until("!document.querySelector('[data-speaking]')")
                seen = asyncio.create_task(bob.page.evaluate(SPEAKING_RING_JS))
                # The page waits for the ring once it has answered a later request.
                await bob.page.evaluate("0")
                began = await ann.page.evaluate(UNMUTE_JS)
                found.append(await asyncio.wait_for(seen, TIMEOUT_S) - began)
        return found

    found = run_with_server(measured)
    return [
        Result(
            "ring",
            format_spread(found, 0),
            "< 100",
            median(found) < 100,
            {"ms": found},
        )
    ]


# ---- packet loss ----


@scenario("burst")
def burst(scale: Scale) -> list[Result]:
    """Lose a tenth of all packets between a camera with three layers and its viewer."""
    os.sched_setaffinity(0, {LOAD_CORE})

    async def measured() -> list[float]:
        found: list[float] = []
        with ExitStack() as stack:
            room = HearthSfu(stack)
            camera = TestPeer(microphone=False, audio_slots=0, camera=tuple(RATES), keep=False)
            stack.callback(camera.close)
            await room.join(camera)
            stack.callback(VideoSender(camera).close)
            relay = LossyRelay(("127.0.0.1", room.server.port), 1)
            stack.callback(relay.close)
            viewer = TestPeer(microphone=False, audio_slots=0, video_slots=1)
            stack.callback(viewer.close)
            await room.join(viewer, lead=relay.lead)
            watch = VideoReceiver(viewer)
            stack.callback(watch.close)
            await until(lambda: watch.layer == "f", "the best layer")
            for _ in range(scale.of(10, 1)):
                began = asyncio.get_running_loop().time()
                relay.up.loss = relay.down.loss = BURST_LOSS
                await asyncio.sleep(BURST_S)
                relay.up.loss = relay.down.loss = 0.0
                await asyncio.sleep(SETTLED_S)
                found.append(watch.longest_gap(began))
                await until(lambda: watch.layer == "f", "the best layer again")
        return found

    found = uvloop.run(measured())
    return [
        Result(
            "burst",
            f"{max(found):.2f}; {format_spread(found)}",
            "< 2",
            max(found) < 2,
            {"s": found},
        )
    ]
