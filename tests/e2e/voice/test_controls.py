"""A random walk over the call controls. After each step, both pages play exactly what is on."""
# ruff: noqa: T201

import asyncio
import json
import os
import random
import re
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from shutil import copytree

import pytest
import pytest_asyncio
from playwright.async_api import Browser

from tests.support.call_walk import short_timeouts, steps
from tests.support.call_walk.caller import TIMEOUT_S, TONES, Caller, page_script, start_call
from tests.support.call_walk.network import HOME, CallerNetwork
from tests.support.cli import hearth
from tests.support.dave.library_bots import LibraryBot, library_bot, opus_tone
from tests.support.e2e.calls import NEAR_HZ, NO_MEDIA_PORT, PRIVACY_CODE, pitch
from tests.support.e2e.firefox import FIREFOX, LOW_CPU_SETTINGS, Firefox, log_in
from tests.support.harness import Client, Server
from tests.support.link.bad_link import PERFECT
from tests.support.requirements import missing
from tests.support.sizes import SOAK, seeds, size
from tests.support.variants import variants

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
    "Audio source.*": "streamAudio.test.ts",
    "Soundboard": "plays files, outside the call's media",
    "Invite people": "test_guests.py",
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

REQUIRE_ENCRYPTION = """() => fetch('/api/v10/channels/%d', {
  method: 'PATCH',
  headers: { 'Content-Type': 'application/json', Authorization: '%s' },
  body: '{"voice_encryption": "required"}',
}).then(({ status }) => status)"""


@pytest_asyncio.fixture(loop_scope="session")
async def networks(server: Server) -> AsyncIterator[list[CallerNetwork]]:
    async with CallerNetwork(server) as first, CallerNetwork(server) as second:
        yield [first, second]


@pytest.fixture
def tls_server(tmp_path: Path, seeded_data: Path) -> Iterator[Server]:
    """A server with TLS, which voice libraries require. The test starts it."""
    data = Path(copytree(seeded_data, tmp_path / "data"))
    files = json.loads(hearth("admin", "--data", data, "cert", "--json").stdout)
    server = Server(data, HEARTH_TLS_CERTIFICATE=files["certificate"], HEARTH_TLS_KEY=files["key"])
    yield server
    if server.process is not None:
        assert server.stop() == 0
        assert "Traceback" not in server.log.read_text()


async def walk(
    seed: int, callers: list[Caller], controls: Sequence[Step], until: str = "", rounds: int = 1
) -> None:
    """Use each control for some rounds in a random order, and then toggles in quick pairs.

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
            # An even number of presses leaves nobody silenced. The steps below turn video on again.
            for _ in range(rounds * (2 if control in TOGGLES else 1)):
                await take(actors, control)
    await take(callers, *VIDEO)
    await take(callers, steps.flicker)
    toggles = [control for control in controls if control in TOGGLES]
    for _ in range(size(rounds * len(toggles) // 2, 40)):
        await take(rng.sample(callers, 1), rng.choice(toggles), rng.choice(controls))


async def time_changes_of_network(*cases: tuple[Caller, bool]) -> None:
    """Print the silence after a change of network, with or without the browser's events."""
    for caller, announced in cases:
        caller.network.shape(HOME)
        down_ms, up_ms = await steps.time_change_of_network(caller, announced=announced)
        route = await caller.run("() => probe.route()")
        print(f"Silence after a change of network: {route=} {announced=} {down_ms=} {up_ms=}")
        # The goal is three seconds. The rest is room for a slow machine.
        assert max(down_ms, up_ms) < 8_000
        caller.network.shape(PERFECT)
        await caller.check()


TRANSPORTS = variants(("mixed", 1), ("mixed", 2), ("direct", 1))
if SOAK:
    TRANSPORTS += [("webrtc", 1), ("websocket", 1)]
ON_WEBSOCKET = {"mixed": ["bob"], "webrtc": [], "websocket": ["ann", "bob"]}


@pytest.mark.parametrize(("transport", "rounds"), TRANSPORTS)
async def test_controls_on_each_transport(
    server: Server,
    browser: Browser,
    clients: Callable[[str], Client],
    networks: list[CallerNetwork],
    seed: int,
    transport: str,
    rounds: int,
):
    if transport == "direct":
        await walk_in_a_direct_call(server, browser, clients, seed)
    else:
        await walk_in_a_channel(server, browser, networks, seed, ON_WEBSOCKET[transport], rounds)


async def walk_in_a_channel(
    server: Server,
    browser: Browser,
    networks: list[CallerNetwork],
    seed: int,
    on_websocket: list[str],
    rounds: int,
):
    ann, bob = [
        await Caller.open(
            browser,
            server,
            name,
            *([NO_MEDIA_PORT] if name in on_websocket else []),
            network=network,
        )
        for name, network in zip(("ann", "bob"), networks, strict=True)
    ]
    ann.shares_game = True
    await start_call(ann, bob)
    await time_changes_of_network((ann, False), (bob, True))
    if rounds > 1:
        await time_changes_of_network((ann, True), (bob, False))
    await walk(seed, [ann, bob], MEDIA + INTERFACE, rounds=rounds)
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


async def walk_in_a_direct_call(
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
    async with CallerNetwork(server) as network:
        ann = await Caller.open(browser, server, "ann", ALLOW_DIRECT, show_dm)
        bob = await Caller.open(browser, server, "bob", ALLOW_DIRECT, show_dm, network=network)
        await start_call(ann, bob, private=True)
        await walk(seed, [ann, bob], [*VIDEO, steps.mute, steps.switch_codec], until=PLAYS_DIRECTLY)
        # The direct path bypasses the link, but ends with the socket that has set it up.
        count = await bob.run("() => connections.length")
        await steps.change_network(bob)
        await bob.until(f"() => connections.length > {count}")
        await bob.until(PLAYS_DIRECTLY)
        await bob.check()


@pytest.mark.parametrize("outage_s", variants(4, 60))
async def test_firefox_chromium_and_a_bot_share_a_call_through_network_faults(
    tls_server: Server, browser: Browser, tmp_path: Path, seed: int, outage_s: int
):
    """The short outage has a server that gives up sooner, on the same paths."""
    if FIREFOX is None:
        missing("Firefox")
    server = tls_server
    if outage_s < 60:
        server.prefix = (sys.executable, "-P", short_timeouts.__file__)
    await asyncio.to_thread(server.start)
    async with AsyncExitStack() as stack:
        networks = [await stack.enter_async_context(CallerNetwork(server)) for _ in range(2)]
        firefox = await stack.enter_async_context(
            Firefox.start(tmp_path / "profile", accept_insecure_certs=True, **LOW_CPU_SETTINGS)
        )
        tab = await log_in(firefox, server, "ann", page_script(networks[0].script), networks[0].url)
        await tab.resize(900, 560)
        ann = Caller("ann", tab.run, tab.faults)
        ann.network = networks[0]
        bob = await Caller.open(browser, server, "bob", network=networks[1])
        await start_call(ann, bob)
        await walk(seed, [ann], VIDEO)
        assert await ann.run(LAYERS) == 3

        guild, channel = map(int, (await bob.run("() => location.pathname")).split("/")[-2:])
        token = server.admin_call("create_token", {"user": "ann"})["token"]
        assert await bob.run(REQUIRE_ENCRYPTION % (channel, token)) == 200
        account, ca = server.bot("jukebox", "ann", guild), server.data / "tls/ca.pem"
        bot_tone = TONES["cat"][0]
        bot = await stack.enter_async_context(
            library_bot("discord.js", account, channel, ca, opus_tone(bot_tone))
        )
        await bot.report()
        for caller in (ann, bob):
            caller.bystanders.append(bot_tone)
            caller.network.shape(HOME)
            caller.network.outage_s = outage_s
            if not caller.camera:
                await steps.camera(caller)
        if not ann.screen:
            await steps.watched_screen(ann)
        await ann.check()
        for caller in (ann, bob):
            caller.sessions = await caller.run("() => probe.sessions")

        async def take(step: Step, *actors: Caller) -> None:
            print([actor.name for actor in actors], step.__name__)
            await asyncio.gather(*map(step, actors))
            await ann.check()

        await take(steps.change_network, ann, bob)
        await take(steps.lose_packets, ann, bob)
        await asyncio.gather(steps.block_udp(ann), steps.block_udp(bob, "tcp"))
        await take(steps.change_network, ann, bob)
        # A hidden tab keeps sending.
        cover = await firefox.tab(beside=tab)
        await ann.until("() => document.hidden")
        await bob.sees_screen(ann, "VP8")
        await cover.leave()
        await take(steps.unblock_udp, ann, bob)
        for caller in (ann, bob):
            assert await caller.run("() => probe.sessions") == caller.sessions, "It reconnected."

        await take(steps.mute, bob)
        await asyncio.gather(steps.tunnel(ann), steps.sleep(bob))
        await ann.check()
        await take(steps.mute, bob)
        await hears_everyone(bot, ann, bob)


async def hears_everyone(bot: LibraryBot, *callers: Caller) -> None:
    """Wait until a bot has the callers' privacy code, and decrypts their tones."""
    unheard = {caller.microphone for caller in callers}
    async with asyncio.timeout(TIMEOUT_S):
        for caller in callers:
            while (await bot.report()).privacy_code != await caller.until(PRIVACY_CODE):
                await caller.check()
        while unheard:
            await asyncio.sleep(0.3)
            for heard in map(pitch, (await bot.report()).heard.values()):
                unheard = {hertz for hertz in unheard if abs(hertz - heard) > NEAR_HZ}
