"""Measures the CPU time per forwarded packet, against Debian's Janus in the same rounds.

Each participant is a browser without codecs (tests/support/sfu/peer.py) that opens every packet.
"""

from __future__ import annotations

import asyncio
import json
import os
import shutil
import struct
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from typing import Any, Protocol

import aiohttp
import uvloop

from hearth.core.voice.ports import FramePolicy
from hearth.util.addresses import local_ipv4
from perf.support.harness import (
    BUILD,
    LOAD_CORE,
    BenchmarkError,
    Server,
    format_spread,
    free_port,
    median,
    module_command,
    progress,
    rotate_order,
)
from perf.support.registry import Result, Scale, scenario
from tests.support.sfu.peer import SEND_TIME, TestPeer

PARTICIPANTS, VIEWERS = 30, 50
SPEAKERS = 10
"""With all participants talking, Janus needs more than one core of a 2 GHz CPU."""
AUDIO_BYTES, VIDEO_BYTES = 120, 1100
FRAMES_PER_S, FRAME_PACKETS = 30, 10
SETTLE_S = 1.0
MAX_LAG_MS = 10.0
"""A longer delay means that the load generator had no core of its own."""
KEYFRAME = b"\x00\x00\x00\x9d\x01\x2a\x00\x05\xd0\x02"
"""The first bytes of a VP8 keyframe."""


class MediaServer(Protocol):
    """A media server, as a client sees it."""

    server: Server

    async def open(self) -> None: ...

    async def talk(self, people: int) -> tuple[list[TestPeer], list[TestPeer]]:
        """Connect users who all have a microphone, and return senders and receivers."""
        ...

    async def watch(self, viewers: int) -> tuple[TestPeer, list[TestPeer]]:
        """Connect one camera and its viewers."""
        ...

    async def close(self) -> None: ...


class HearthSfu:
    """Hearth's media server."""

    def __init__(self, stack: ExitStack) -> None:
        port = free_port()
        command = module_command("perf.support.sfu_server", port, 1000)
        self.server = stack.enter_context(Server("hearth", command, port))
        self.users = 0

    async def open(self) -> None:
        pass

    def ask(self, **request: object) -> dict[str, Any]:
        """Send one of the commands of perf/support/sfu_server.py, and return the reply."""
        assert self.server.child.stdin is not None
        self.server.child.stdin.write(json.dumps(request) + "\n")
        return json.loads(self.server.line(30))

    async def join(
        self,
        peer: TestPeer,
        room: int = 1,
        lead: Callable[[str], str] = str,
        frames: FramePolicy = "plain",
    ) -> TestPeer:
        """Connect one user. `lead` adds the address to the answer."""
        self.users += 1
        reply = self.ask(room=room, user=self.users, offer=peer.offer(), frames=frames)
        peer.answered(lead(reply["answer"]))
        await asyncio.wait_for(peer.connected.wait(), 30)
        return peer

    async def talk(self, people: int) -> tuple[list[TestPeer], list[TestPeer]]:
        peers = [
            await self.join(TestPeer(keep=False, audio_slots=people - 1)) for _ in range(people)
        ]
        return peers, peers

    async def watch(self, viewers: int) -> tuple[TestPeer, list[TestPeer]]:
        camera = await self.join(
            TestPeer(keep=False, microphone=False, audio_slots=0, camera=("",))
        )
        seen = [
            await self.join(TestPeer(keep=False, microphone=False, audio_slots=0, video_slots=1))
            for _ in range(viewers)
        ]
        return camera, seen

    async def close(self) -> None:
        pass


PLUGINS = (
    "audiobridge duktape echotest lua nosip recordplay sip streaming textroom videocall voicemail"
)
TRANSPORTS = "http mqtt nanomsg pfunix"


def disabled_plugins(names: str) -> str:
    """Janus plug-ins that are not loaded."""
    return ",".join(f"libjanus_{name}.so" for name in names.split())


class Janus:
    """Debian's Janus with its VideoRoom, controlled by WebSocket."""

    def __init__(
        self,
        stack: ExitStack,
        codec: str = "vp8",
        host: str = "127.0.0.1",
        prefix: Sequence[str] = (),
    ) -> None:
        """`prefix` can lead into a network namespace, in which it has the address `host`."""
        self.codec = codec
        port = free_port()
        config = BUILD / "janus"
        shutil.rmtree(config, ignore_errors=True)
        config.mkdir(parents=True)
        (config / "janus.jcfg").write_text(
            f"""general: {{
  configs_folder = "{config}"
  debug_level = 1
}}
media: {{
  no_media_timer = 60
}}
plugins: {{
  disable = "{disabled_plugins(PLUGINS)}"
}}
transports: {{
  disable = "{disabled_plugins(TRANSPORTS)}"
}}
"""
        )
        (config / "janus.transport.websockets.jcfg").write_text(
            f'general: {{ json = "compact" ws = true ws_port = {port} ws_ip = "{host}" }}\n'
        )
        command = ["janus", "-F", str(config), "-e", "1", "-N", "-L", str(BUILD / "janus.log")]
        with (BUILD / "janus.log").open("w") as log:
            self.server = stack.enter_context(
                Server("janus", [*prefix, *command], port, host=host, speaks=False, stderr=log)
            )
        self.session: aiohttp.ClientSession | None = None
        self.number = 0
        # Janus does not listen on 127.0.0.1.
        self.host = host if prefix else local_ipv4()
        self.id = 0
        self.pump: asyncio.Task[None] | None = None
        self.waiting: dict[str, asyncio.Future[dict[str, Any]]] = {}

    async def open(self) -> None:
        self.session = aiohttp.ClientSession()
        self.socket = await self.session.ws_connect(
            f"http://{self.server.host}:{self.server.port}/", protocols=["janus-protocol"]
        )
        self.pump = asyncio.create_task(self.read())
        self.id = (await self.ask("create"))["data"]["id"]
        handle = await self.attach()
        await self.plugin(
            handle,
            {
                "request": "create",
                "room": 1,
                "publishers": 100,
                "audiocodec": "opus",
                "videocodec": self.codec,
                "bitrate": 0,
                "notify_joining": False,
            },
        )

    async def read(self) -> None:
        async for message in self.socket:
            reported = json.loads(message.data)
            transaction = reported.get("transaction", "")
            if reported["janus"] == "ack" or transaction not in self.waiting:
                continue
            self.waiting.pop(transaction).set_result(reported)

    async def ask(self, what: str, **words: Any) -> dict[str, Any]:
        self.number += 1
        transaction = f"t{self.number}"
        self.waiting[transaction] = asyncio.get_running_loop().create_future()
        request = {"janus": what, "transaction": transaction, **words}
        if self.id:
            request["session_id"] = self.id
        waiting = self.waiting[transaction]
        await self.socket.send_json(request)
        reported = await asyncio.wait_for(waiting, 30)
        if reported["janus"] == "error" or "error" in reported.get("plugindata", {}).get(
            "data", {}
        ):
            raise BenchmarkError(f"janus: {json.dumps(reported)[:300]}")
        return reported

    async def attach(self) -> int:
        return (await self.ask("attach", plugin="janus.plugin.videoroom"))["data"]["id"]

    async def plugin(
        self, handle: int, body: dict[str, Any], jsep: dict[str, str] | None = None
    ) -> dict[str, Any]:
        extra = {"jsep": jsep} if jsep is not None else {}
        return await self.ask("message", handle_id=handle, body=body, **extra)

    async def publish(self, peer: TestPeer) -> int:
        handle = await self.attach()
        joined = await self.plugin(handle, {"request": "join", "ptype": "publisher", "room": 1})
        peer.setup = "active"
        reported = await self.plugin(
            handle, {"request": "configure"}, {"type": "offer", "sdp": peer.offer()}
        )
        peer.answered(reported["jsep"]["sdp"])
        await asyncio.wait_for(peer.connected.wait(), 30)
        return joined["plugindata"]["data"]["id"]

    async def subscribe(self, feeds: list[int], peer: TestPeer | None = None) -> TestPeer:
        peer = peer or TestPeer(keep=False, host=self.host, microphone=False, audio_slots=0)
        peer.setup = "active"
        handle = await self.attach()
        reported = await self.plugin(
            handle,
            {
                "request": "join",
                "ptype": "subscriber",
                "room": 1,
                "streams": [{"feed": feed} for feed in feeds],
            },
        )
        answer = peer.answer_to(reported["jsep"]["sdp"])
        await self.plugin(handle, {"request": "start"}, {"type": "answer", "sdp": answer})
        await asyncio.wait_for(peer.connected.wait(), 30)
        return peer

    async def talk(self, people: int) -> tuple[list[TestPeer], list[TestPeer]]:
        speakers = [TestPeer(keep=False, host=self.host, audio_slots=0) for _ in range(people)]
        feeds = [await self.publish(peer) for peer in speakers]
        listeners = [await self.subscribe([feed for feed in feeds if feed != own]) for own in feeds]
        return speakers, listeners

    async def watch(self, viewers: int) -> tuple[TestPeer, list[TestPeer]]:
        camera = TestPeer(keep=False, host=self.host, microphone=False, audio_slots=0, camera=("",))
        feed = await self.publish(camera)
        return camera, [await self.subscribe([feed]) for _ in range(viewers)]

    async def close(self) -> None:
        if self.pump is not None:
            self.pump.cancel()
        if self.session is not None:
            await self.session.close()


MEDIA_SERVERS: dict[str, type[HearthSfu] | type[Janus]] = {"hearth": HearthSfu, "janus": Janus}


class RoundResult:
    """The results of one round of one server."""

    def __init__(self) -> None:
        self.cpu_us = 0.0
        self.out = 0
        self.wanted = 0
        self.seconds = 0.0
        self.delays: list[float] = []

    @property
    def each_us(self) -> float:
        """Return the CPU time per sent packet."""
        return self.cpu_us / self.out

    def at(self, part: float) -> float:
        """Return a quantile of the delays in ms."""
        return sorted(self.delays)[int(len(self.delays) * part)] * 1000


async def run_at_rate(rate: float, seconds: float, step: Callable[[int], None]) -> int:
    """Call `step` with 0, 1, … at a steady rate, and return the number of calls."""
    loop = asyncio.get_running_loop()
    begun, count = loop.time(), 0
    while (passed := loop.time() - begun) < seconds:
        due = int(passed * rate)
        while count < due:
            step(count)
            count += 1
        await asyncio.sleep(0.001)
    return count


async def measure_forwarding(
    room: MediaServer, receivers: list[TestPeer], each: int, rate: float, seconds: float, step: Any
) -> RoundResult:
    """Warm up, then measure. Each packet of `step` goes to `each` receivers."""
    run = RoundResult()
    await run_at_rate(rate, 1.5, step)
    await asyncio.sleep(SETTLE_S)
    before = sum(peer.packets for peer in receivers)
    for peer in receivers:
        peer.delays = run.delays
    cpu, clock = room.server.cpu_ns(), time.monotonic()
    sent = await run_at_rate(rate, seconds, step)
    run.cpu_us = (room.server.cpu_ns() - cpu) / 1000
    run.seconds = time.monotonic() - clock
    await asyncio.sleep(SETTLE_S)
    run.out = sum(peer.packets for peer in receivers) - before
    run.wanted = sent * each
    return run


async def measure_audio(name: str, people: int, seconds: float) -> RoundResult:
    with ExitStack() as stack:
        room: MediaServer = MEDIA_SERVERS[name](stack)
        peers: list[TestPeer] = []
        try:
            await room.open()
            senders, listeners = await room.talk(people)
            peers = [*senders, *listeners]
            speakers = senders[:SPEAKERS]
            body = os.urandom(AUDIO_BYTES - SEND_TIME.size)

            def say_one(number: int) -> None:
                who = speakers[number % len(speakers)]
                who.say(body + SEND_TIME.pack(time.perf_counter()), level=20)

            return await measure_forwarding(
                room, listeners, people - 1, len(speakers) * 50.0, seconds, say_one
            )
        finally:
            for peer in peers:
                peer.close()
            await room.close()


async def measure_video(name: str, viewers: int, seconds: float) -> RoundResult:
    with ExitStack() as stack:
        room: MediaServer = MEDIA_SERVERS[name](stack)
        peers: list[TestPeer] = []
        try:
            await room.open()
            camera, seen = await room.watch(viewers)
            peers = [camera, *seen]
            body = os.urandom(VIDEO_BYTES - 15 - SEND_TIME.size)

            def show(number: int) -> None:
                frame, part = divmod(number, FRAME_PACKETS)
                image = struct.pack(">HB", 0x8000 | frame & 0x7FFF, frame & 0xFF)
                start = (b"\x90\xc0" if part == 0 else b"\x80\xc0") + image
                # Send a keyframe every second.
                key = (
                    b"\x00\x00\x00\x9d\x01\x2a\x00\x05\xd0\x02" if frame % 30 == 0 else b"\x01" * 10
                )
                payload = start + key + body + SEND_TIME.pack(time.perf_counter())
                camera.show("", payload, frame * 3000, marker=part == FRAME_PACKETS - 1)

            rate = float(FRAMES_PER_S * FRAME_PACKETS)
            return await measure_forwarding(room, seen, viewers, rate, seconds, show)
        finally:
            for peer in peers:
                peer.close()
            await room.close()


def compare_servers(scale: Scale, what: Any, count: int) -> dict[str, list[RoundResult]]:
    names = ["hearth", "janus"] if shutil.which("janus") else ["hearth"]
    runs: dict[str, list[RoundResult]] = {name: [] for name in names}
    os.sched_setaffinity(0, {LOAD_CORE})
    seconds = scale.of(6, 2)
    for order in rotate_order(scale.rounds, names):
        for name in order:
            run = uvloop.run(what(name, count, float(seconds)))
            if run.out < run.wanted * 0.5:
                raise BenchmarkError(f"{name}: {run.out} packets of {run.wanted}")
            if run.at(0.5) > MAX_LAG_MS:
                raise BenchmarkError(
                    f"the load fell behind: half took {run.at(0.5):.0f} ms with {name}"
                )
            runs[name].append(run)
            lost = run.wanted - run.out
            progress(
                f"  {name}: {run.each_us:.2f} us a packet, {run.out / run.seconds:.0f}/s, "
                f"lost {lost}, delay {run.at(0.5):.2f} / {run.at(0.99):.2f} ms, "
                f"core {run.cpu_us / run.seconds / 10_000:.0f} %"
            )
    return runs


def summarize(
    key: str, runs: dict[str, list[RoundResult]], goal: float | None = None
) -> list[Result]:
    ours = runs["hearth"]
    detail = {
        name: {
            "us": [run.each_us for run in item],
            "lost": [run.wanted - run.out for run in item],
            "p50_ms": [run.at(0.5) for run in item],
            "p99_ms": [run.at(0.99) for run in item],
        }
        for name, item in runs.items()
    }
    reported = [
        Result(
            f"{key}.us",
            format_spread([run.each_us for run in ours]),
            "",
            None,
            detail,
        ),
        Result(
            f"{key}.lost",
            str(sum(run.wanted - run.out for run in ours)),
            "0",
            all(run.wanted == run.out for run in ours),
            {},
        ),
    ]
    if "janus" in runs:
        theirs = runs["janus"]
        ratios = [a.each_us / b.each_us for a, b in zip(ours, theirs, strict=True)]
        reported.insert(
            0,
            Result(
                f"{key}.janus",
                format_spread(ratios),
                f"≤ {goal}" if goal else "",
                median(ratios) <= goal if goal else None,
                {},
            ),
        )
        delays = [a.at(0.99) / b.at(0.99) for a, b in zip(ours, theirs, strict=True)]
        middle = [a.at(0.5) / b.at(0.5) for a, b in zip(ours, theirs, strict=True)]
        reported.append(
            Result(
                f"{key}.delay",
                f"{format_spread(middle)}, {format_spread(delays)}",
                "≤ 1",
                median(delays) <= 1 and median(middle) <= 1,
                {},
            )
        )
    return reported


@scenario("room30.janus", "room30.us", rounds=3)
def room30(scale: Scale) -> list[Result]:
    users = scale.of(PARTICIPANTS, SPEAKERS + 1)
    runs = compare_servers(scale, measure_audio, users)
    return summarize("room30", runs, 0.4)


@scenario("viewers50.janus", rounds=3)
def viewers50(scale: Scale) -> list[Result]:
    viewers = scale.of(VIEWERS, 6)
    runs = compare_servers(scale, measure_video, viewers)
    return summarize("viewers50", runs, 0.85)
