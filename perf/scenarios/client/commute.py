"""Measures a phone whose link changes, falls silent and is cut, and whose screen is locked."""

from __future__ import annotations

import asyncio
import random
import tempfile
import time
from dataclasses import replace
from pathlib import Path

from playwright.async_api import FilePayload, async_playwright

from perf.support import phone_photos
from perf.support.harness import BUILD, BenchmarkError, format_spread, median, progress
from perf.support.registry import Result, Scale, scenario
from tests.support.commute.phone import TIMEOUT_S
from tests.support.commute.rig import Trip, run_rig
from tests.support.e2e.browser import CHROMIUM, CHROMIUM_ARGS
from tests.support.harness import Gateway, poll_until, wait_until
from tests.support.link.bad_link import CELLULAR, PERFECT

GOALS = {"network": 3, "locked": 5, "text": 2, "photo": 0.4, "resume": 1.25, "unsent": 3, "once": 1}
SETTLE_S = 2
DUPLICATE_WAIT_S = 6
FILE_BYTES = 12_000_000
CUTS = (0.45, 0.9)
LATER_S = 11 * 60

LATER_CLOCK = f"""import time
seconds = time.time
nanoseconds = time.time_ns
time.time = lambda: seconds() + {LATER_S}
time.time_ns = lambda: nanoseconds() + {LATER_S} * 10**9
"""
LATER_CLOCK_JS = f"{{ const now = Date.now; Date.now = () => now() + {LATER_S * 1000}; }}"

MARKED_JS = """async () => {
  const texts = () => [...document.querySelectorAll("[data-pending] p, [data-connection] p")];
  while (!texts().some((one) => /Sending|will be sent/.test(one.innerText))) {
    await new Promise(requestAnimationFrame);
  }
}"""
"""Waits until the message's label or the banner says that it isn't sent yet."""


@scenario(*(f"commute.{key}" for key in GOALS), rounds=3)
def commute(scale: Scale) -> list[Result]:
    """Take a phone through changes of network, a lock, slow uploads and a lost response."""
    BUILD.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=BUILD) as directory:
        return asyncio.run(_measure(Path(directory), scale.rounds))


async def _measure(directory: Path, rounds: int) -> list[Result]:
    results: list[Result] = []
    async with async_playwright() as playwright:
        browser = await playwright.chromium.launch(executable_path=CHROMIUM, args=CHROMIUM_ARGS)
        async with run_rig(directory, browser, CHROMIUM_ARGS) as rig, Trip(rig, 0) as trip:
            for case in (_network, _unsent, _photo, _resume, _text, _locked, _once):
                trip.link.shape(CELLULAR)
                await asyncio.sleep(SETTLE_S)
                try:
                    result = await asyncio.wait_for(case(trip, rounds), TIMEOUT_S + 10 * rounds)
                except TimeoutError:
                    raise BenchmarkError(f"the case {case.__name__[1:]} timed out") from None
                progress(f"  {result.key}: {result.result}")
                results.append(result)
    return results


def _result(key: str, values: list[float], digits: int) -> Result:
    text = format_spread(values, digits) if len(values) > 1 else f"{values[0]:.{digits}f}"
    return Result(f"commute.{key}", text, f"≤ {GOALS[key]}", median(values) <= GOALS[key])


def _photos(count: int) -> list[FilePayload]:
    data = phone_photos.load_or_create(12, "jpg").read_bytes()
    names = [f"IMG_{count}{number}.jpg" for number in range(count)]
    return [{"name": name, "mimeType": "image/jpeg", "buffer": data} for name in names]


async def _arrival(trip: Trip, text: str) -> None:
    await poll_until(lambda: trip.copies(text))


async def _network(trip: Trip, rounds: int) -> Result:
    times: list[float] = []
    for number in range(rounds):
        text = f"on network {number}"
        trip.link.change_address()
        began = time.monotonic()
        await trip.post(trip.friend, trip.channel, text)
        await trip.phone.report_new_network()
        await wait_until(lambda text=text: text in trip.phone.seen)
        times.append(time.monotonic() - began)
        await asyncio.sleep(SETTLE_S)
    return _result("network", times, 1)


async def _unsent(trip: Trip, rounds: int) -> Result:
    times: list[float] = []
    for number in range(rounds):
        await trip.phone.compose(f"in tunnel {number}")
        trip.link.silence()
        began = time.monotonic()
        await trip.phone.send()
        await trip.phone.page.evaluate(MARKED_JS)
        times.append(time.monotonic() - began)
        trip.link.shape(CELLULAR)
        await trip.phone.page.locator("[data-pending]").wait_for(state="detached")
    return _result("unsent", times, 1)


async def _upload(trip: Trip, file: FilePayload, cuts: tuple[float, ...] = ()) -> float:
    """Return the bytes that a file takes on the link, relative to its size."""
    before = trip.link.up.stream_bytes
    text = f"cut {len(cuts)} times"

    def share() -> float:
        return (trip.link.up.stream_bytes - before) / len(file["buffer"])

    await trip.phone.compose(text, [file])
    await trip.phone.send()
    for cut in cuts:
        await wait_until(lambda cut=cut: share() >= cut)
        trip.link.reset()
    await _arrival(trip, text)
    if not (await trip.copies(text))[0]["attachments"]:
        raise BenchmarkError("a message arrived without its file")
    return share()


async def _photo(trip: Trip, _rounds: int) -> Result:
    return _result("photo", [await _upload(trip, _photos(1)[0])], 2)


async def _resume(trip: Trip, _rounds: int) -> Result:
    trip.link.shape(replace(CELLULAR, up_kbps=8000))
    data = random.Random(0).randbytes(FILE_BYTES)
    file: FilePayload = {"name": "map.bin", "mimeType": "application/octet-stream", "buffer": data}
    return _result("resume", [await _upload(trip, file, CUTS)], 2)


async def _text(trip: Trip, rounds: int) -> Result:
    times: list[float] = []
    await trip.phone.compose("the lake", _photos(8))
    await trip.phone.send()
    for number in range(rounds):
        text = f"running late {number}"
        await trip.phone.compose(text)
        await asyncio.sleep(SETTLE_S)
        # The text must meet a full queue.
        await wait_until(lambda: trip.link.up.overflow_s(time.monotonic()))
        began = time.monotonic()
        await trip.phone.send()
        await _arrival(trip, text)
        times.append(time.monotonic() - began)
    trip.link.shape(PERFECT)
    await _arrival(trip, "the lake")
    return _result("text", times, 1)


async def _locked(trip: Trip, _rounds: int) -> Result:
    caller = trip.friend
    dm = await trip.open_dm(caller)
    assert caller.session is not None
    socket = await caller.session.ws_connect(f"{trip.rig.server.url}/gateway?v=10&encoding=json")
    caller.gateway = Gateway(caller.session, socket)
    await caller.gateway.send(2, {"token": caller.token, "properties": {}})
    await caller.event("READY")

    # In the worst case, the page can't even tell the server that it is hidden.
    trip.link.silence()
    await trip.phone.freeze()
    began = time.monotonic()
    await trip.post(caller, dm, "calling you now")
    join = {"guild_id": None, "channel_id": str(dm), "self_mute": False, "self_deaf": False}
    await caller.gateway.send(4, join)
    await caller.event("CALL_CREATE")
    await caller.post(f"/channels/{dm}/call/ring", {})

    def count(is_call: bool) -> int:
        return sum((push["data"]["kind"] == "call") == is_call for push in trip.pushes())

    async def time_push(is_call: bool) -> float:
        await wait_until(lambda: count(is_call))
        return time.monotonic() - began

    times = await asyncio.gather(time_push(False), time_push(True))
    await asyncio.sleep(DUPLICATE_WAIT_S)
    is_met = max(times) <= GOALS["locked"] and count(False) == count(True) == 1
    progress(f"  pushes: {count(False)} for the DM, {count(True)} for the call")
    await caller.gateway.send(4, {**join, "channel_id": None})
    trip.link.shape(CELLULAR)
    await trip.phone.wake()
    text = " / ".join(f"{seconds:.1f}" for seconds in times)
    return Result("commute.locked", text, f"≤ {GOALS['locked']}, once", is_met)


async def _once(trip: Trip, _rounds: int) -> Result:
    await trip.phone.compose("on my way")
    # A new connection couldn't finish its handshake, so the message needs an idle one.
    await asyncio.sleep(SETTLE_S)
    trip.link.down.is_silent = True
    await trip.phone.send()
    await _arrival(trip, "on my way")
    await trip.phone.close()
    trip.link.reset()

    server = trip.rig.server
    await asyncio.to_thread(server.stop)
    (server.data.parent / "sitecustomize.py").write_text(LATER_CLOCK)
    server.env["PYTHONPATH"] = str(server.data.parent)
    await asyncio.to_thread(server.start)
    await trip.phone.context.add_init_script(LATER_CLOCK_JS)

    trip.link.shape(CELLULAR)
    await trip.phone.wake()
    await trip.phone.user.connected()
    # Messages leave in order, so a repeat comes before this one.
    await trip.phone.compose("arrived")
    await trip.phone.send()
    await _arrival(trip, "arrived")
    return _result("once", [len(await trip.copies("on my way"))], 0)
