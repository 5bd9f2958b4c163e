"""Measures voice in a separate process, against a single process."""

from __future__ import annotations

import asyncio
import os
from contextlib import AsyncExitStack
from pathlib import Path
from typing import NamedTuple

from perf.scenarios.voice.capacity import AUDIO_SLOTS, VIDEO_SLOTS, VoiceGuild
from perf.scenarios.voice.forwarding import AUDIO_BYTES, SETTLE_S, run_at_rate
from perf.support import servers
from perf.support.harness import (
    LOAD_CORE,
    BenchmarkError,
    Server,
    descendants,
    format_spread,
    median,
    progress,
    rotate_order,
)
from perf.support.registry import Result, Scale, scenario, seed_guild

CONFIGURATIONS = {"apart": {"HEARTH_VOICE_PROCESSES": "1"}, "together": dict[str, str]()}


class Memory(NamedTuple):
    """A process's memory in MB: resident, and with its share of common pages."""

    rss: float
    pss: float


def read_memory(pid: int) -> Memory:
    found: dict[str, float] = {}
    for line in Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines():
        name, _, rest = line.partition(":")
        if name in ("Rss", "Pss"):
            found[name] = int(rest.split()[0]) * 1024 / 1e6
    return Memory(found["Rss"], found["Pss"])


def voice_pids(server: Server) -> list[int]:
    """Return the IDs of the voice processes."""
    return [
        pid
        for pid in descendants(server.pid)
        if b"hearth.sfu.worker" in Path(f"/proc/{pid}/cmdline").read_bytes()
    ]


class RoundResult(NamedTuple):
    """The results of one round."""

    us: float
    lost: int
    idle: float
    """Resident memory before the first call."""
    server: Memory
    voice: Memory


async def measure_call(
    server: Server, guild: VoiceGuild, people: int, seconds: float, apart: bool
) -> RoundResult:
    await asyncio.sleep(3)
    idle = sum(read_memory(pid).rss for pid in descendants(server.pid))
    await guild.open()
    async with AsyncExitStack() as stack:
        slots = {"audio_slots": AUDIO_SLOTS, "video_slots": VIDEO_SLOTS}
        everybody = [await guild.join(stack, number, **slots) for number in range(people)]
        body = os.urandom(AUDIO_BYTES)
        talking = min(AUDIO_SLOTS, people)

        def speak(number: int) -> None:
            everybody[number % talking].say(body, level=20)

        rate = talking * 50.0
        await run_at_rate(rate, 2, speak)
        await asyncio.sleep(SETTLE_S)
        before = sum(user.packets for user in everybody)
        cpu = server.cpu_ns()
        sent = await run_at_rate(rate, seconds, speak)
        took_us = (server.cpu_ns() - cpu) / 1000
        await asyncio.sleep(SETTLE_S)
        out = sum(user.packets for user in everybody) - before
        # There are enough audio slots, so everyone receives all speakers.
        wanted = sent * (people - 1)
        if out < wanted / 2:
            raise BenchmarkError(f"{out} packets of {wanted}")
        workers = voice_pids(server)
        if len(workers) != apart:
            raise BenchmarkError(f"{len(workers)} processes of voice's own")
        voice = read_memory(workers[0]) if workers else Memory(0.0, 0.0)
        return RoundResult(took_us / out, wanted - out, idle, read_memory(server.pid), voice)


@scenario("voiceprocess.us", "voiceprocess.lost", "voiceprocess.memory", "voiceprocess.idle")
def voiceprocess(scale: Scale) -> list[Result]:
    """Measure a call of thirty with eight speakers, in both arrangements."""
    users, seconds = scale.of(30, 5), float(scale.of(6, 2))
    seeded = seed_guild(users)
    os.sched_setaffinity(0, {LOAD_CORE})
    runs: dict[str, list[RoundResult]] = {name: [] for name in CONFIGURATIONS}
    for order in rotate_order(scale.rounds, list(CONFIGURATIONS)):
        for name in order:
            with servers.hearth(seeded.data, **CONFIGURATIONS[name]) as server:
                guild = VoiceGuild(server, seeded)
                run = asyncio.run(measure_call(server, guild, users, seconds, name == "apart"))
            runs[name].append(run)
            progress(
                f"  {name}: {run.us:.2f} us a packet, lost {run.lost}, RSS {run.server.rss:.0f}"
                f" + {run.voice.rss:.0f} MB, idle {run.idle:.0f} MB"
            )
    apart, together = runs["apart"], runs["together"]
    ratios = [a.us / b.us for a, b in zip(apart, together, strict=True)]
    at = apart[-1]
    idle = [run.idle for run in apart]
    detail = {name: [list(map(list, (run[3:]))) for run in item] for name, item in runs.items()}
    return [
        Result(
            "voiceprocess.us",
            f"{format_spread(ratios)}; {format_spread([run.us for run in apart])} us",
            "",
            None,
            {name: [run.us for run in item] for name, item in runs.items()},
        ),
        Result(
            "voiceprocess.lost",
            str(sum(run.lost for run in apart)),
            "0",
            not any(run.lost for run in apart),
        ),
        Result(
            "voiceprocess.memory",
            f"RSS {at.server.rss:.0f} and {at.voice.rss:.0f}, PSS {at.server.pss:.0f} and"
            f" {at.voice.pss:.0f}; one process for all RSS {together[-1].server.rss:.0f}",
            "",
            None,
            detail,
        ),
        Result(
            "voiceprocess.idle",
            format_spread(idle, 1),
            "< 90",
            median(idle) < 90,
        ),
    ]
