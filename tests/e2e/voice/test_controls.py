"""A random walk over the call controls. After each step, both pages play exactly what is on."""
# ruff: noqa: T201

import asyncio
import os
import random
import re
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path

import pytest
from playwright.async_api import Browser

from tests.support.call_walk import steps
from tests.support.call_walk.caller import Caller, page_script, start_call
from tests.support.e2e.calls import NO_MEDIA_PORT
from tests.support.e2e.firefox import FIREFOX, LOW_CPU_SETTINGS, Firefox, log_in
from tests.support.harness import Client, Server
from tests.support.requirements import missing
from tests.support.sizes import SOAK, seeds, size

Step = Callable[[Caller], Awaitable[None]]

pytestmark = [pytest.mark.timeout(600), pytest.mark.parametrize("seed", seeds(1, 5))]

VIDEO: list[Step] = [steps.camera, steps.watched_screen]
TOGGLES: list[Step] = [*VIDEO, steps.mute, steps.deafen, steps.watch, steps.mute_stream]
MEDIA: list[Step] = [
    *TOGGLES,
    steps.rejoin,
    steps.switch_microphone,
    steps.switch_speaker,
    steps.switch_camera,
    steps.switch_window,
    steps.switch_codec,
]
INTERFACE: list[Step] = [
    steps.side_panel,
    steps.focus,
    steps.full_screen,
    steps.pop_out,
    steps.end_captures,
]
"""Steps that one transport is enough for."""

NOT_PRESSED = {
    "Retry microphone|No microphone: try again": "test_failures.py",
    r"\d+ viewers?: .*": "only lists people",
    ".*: show details|Stream details": "only shows statistics",
    "Copy privacy code": "only copies text",
    "Voice settings": "only opens the settings",
    "Stream volume|Resolution.*|Frame rate.*": "test_call_view.py",
    "Soundboard": "plays files, outside the call's media",
    "Enable audio": "appears only under an autoplay policy",
    r".*\. (Focus|Show grid)|Fake Audio .*": "one tile or device stands for all",
}
"""Controls that the walk leaves alone, with the reason or the test that presses them."""

ALLOW_DIRECT = "() => localStorage.setItem('hearth.voice.direct', 'true')"
LAYERS = """() => connections.findLast((pc) => pc.connectionState === 'connected')
  ?.getSenders()[1].getParameters().encodings.length ?? 0"""
PLAYS_DIRECTLY = """() => connections.length > 1
  && [...document.querySelectorAll('li[data-ssrc] video')].every(({ srcObject }) =>
    connections.at(-1).getReceivers().some(({ track }) => srcObject.getTracks().includes(track)))
  && document.querySelector('[data-direct]') !== null"""


async def walk(seed: int, callers: list[Caller], controls: Sequence[Step], until: str = "") -> None:
    """Use each control repeatedly in a random order, and then toggles in quick pairs.

    After each step, the JavaScript function `until` must become true in both pages.
    """
    rng = random.Random(seed)
    test = os.environ["PYTEST_CURRENT_TEST"].rpartition(" ")[0]
    print(f"Reproduce with: HEARTH_SEEDS={seed} HEARTH_SOAK={size(0, 1)} .venv/bin/pytest '{test}'")

    async def take(actors: list[Caller], *sequence: Step) -> None:
        print([actor.name for actor in actors], *(step.__name__ for step in sequence))
        for actor in actors:
            for step in sequence:
                await step(actor)
        await actors[0].check()
        for page in (actors[0], actors[0].other):
            assert await page.run("() => probe.sessions") == page.sessions, "The call reconnected."
            if until:
                await page.until(until)

    for control in rng.sample(controls, len(controls)):
        # Acting together saves time, but two deafened callers would have nothing to hear anyway.
        groups = [[caller] for caller in callers] if control is steps.deafen else [callers]
        for actors in [rng.sample(callers, 1)] if control in INTERFACE else groups:
            # Four presses include on, off and on from either state, and leave nobody silenced.
            for _ in range(4 if control in TOGGLES else 2):
                await take(actors, control)
    await take(callers, *VIDEO)
    await take(callers, steps.flicker)
    toggles = [control for control in controls if control in TOGGLES]
    for _ in range(size(len(toggles), 40)):
        await take(rng.sample(callers, 1), rng.choice(toggles), rng.choice(controls))


@pytest.mark.parametrize("on_websocket", ["bob", *(["nobody", "ann and bob"] if SOAK else [])])
async def test_controls_on_both_transports(
    server: Server, browser: Browser, seed: int, on_websocket: str
):
    ann, bob = [
        await Caller.open(browser, server, name, *([NO_MEDIA_PORT] if name in on_websocket else []))
        for name in ("ann", "bob")
    ]
    ann.shares_game = True
    await start_call(ann, bob)
    await walk(seed, [ann, bob], MEDIA + INTERFACE)
    known = "|".join({*NOT_PRESSED, *ann.pressed, *bob.pressed})
    for caller in (ann, bob):
        assert await caller.run(LAYERS) == (0 if caller.name in on_websocket else 3)
        shown = await caller.run("() => probe.controls()")
        unknown = [label for label in shown if not re.fullmatch(known, label)]
        assert not unknown, "Add a step for each new control, or list it in NOT_PRESSED."
    if "ann" not in on_websocket:
        for step, caller in (
            (steps.hide_video, bob),
            (steps.reject_offer, ann),
            (steps.fill_slots, ann),
        ):
            await step(caller)
            await caller.check()


async def test_video_controls_in_a_direct_call(
    server: Server, browser: Browser, clients: Callable[[str], Client], seed: int
):
    assert await asyncio.to_thread(server.stop) == 0
    server.env["HEARTH_VOICE_P2P"] = "true"
    await asyncio.to_thread(server.start)
    bob_id = (await clients("bob").get("/users/@me")).body["id"]
    client = clients("ann")
    dm = (await client.post("/users/@me/channels", {"recipients": [bob_id]})).body["id"]
    await client.post(f"/channels/{dm}/messages", {"content": "Got a minute?"})
    show_dm = f"() => history.replaceState(null, '', '/channels/@me/{dm}')"
    ann = await Caller.open(browser, server, "ann", ALLOW_DIRECT, show_dm)
    bob = await Caller.open(browser, server, "bob", ALLOW_DIRECT, show_dm)
    await start_call(ann, bob, private=True)
    await walk(seed, [ann, bob], [*VIDEO, steps.mute, steps.switch_codec], until=PLAYS_DIRECTLY)


async def test_video_controls_in_firefox(
    server: Server, browser: Browser, tmp_path: Path, seed: int
):
    if FIREFOX is None:
        missing("Firefox")
    async with Firefox.start(tmp_path / "profile", **LOW_CPU_SETTINGS) as firefox:
        tab = await log_in(firefox, server, "ann", page_script())
        await tab.resize(900, 560)
        ann = Caller("ann", tab.run, tab.faults)
        await start_call(ann, await Caller.open(browser, server, "bob"))
        await walk(seed, [ann], VIDEO)
        assert await ann.run(LAYERS) == 3
