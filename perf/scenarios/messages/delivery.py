"""Measures message delivery and memory."""

from __future__ import annotations

import json
import time
from pathlib import Path
from typing import Any

from perf.support import harness
from perf.support import servers as support_servers
from perf.support.harness import (
    BenchmarkError,
    LoadGenerator,
    format_spread,
    median,
    progress,
)
from perf.support.registry import (
    Result,
    Scale,
    Values,
    ratios,
    scenario,
    seed_guild,
    server_with_load,
)

FRAME_BYTES = 954
"""A MESSAGE_CREATE of 950 bytes and its frame header of 4."""


def calibrate_frame(load: LoadGenerator, posts: Path, expect: int, capture: Path) -> int:
    """Return the content size that yields a FRAME_BYTES frame, and save one to `capture`."""
    load.run(requests=posts, count=1, expect=expect, size=400, capture=capture)
    size = 400 + FRAME_BYTES - capture.stat().st_size
    load.run(requests=posts, count=1, expect=expect, size=size, capture=capture)
    if capture.stat().st_size != FRAME_BYTES:
        raise BenchmarkError(f"a frame has {capture.stat().st_size} bytes, not {FRAME_BYTES}")
    return size


def check_no_gaps(name: str, answer: dict[str, Any]) -> None:
    if name == "hearth" and (answer["gaps"] or answer["gone"] or answer["told_off"]):
        raise BenchmarkError(f"sessions were lost or have gaps: {json.dumps(answer)}")


# ---- fan-out ----


def measure_fan_out(scale: Scale, loads: dict[str, LoadGenerator], **run: Any) -> dict[str, Values]:
    """Return the CPU time per delivery in µs by server and round, with one message at a time."""
    out: dict[str, Values] = {name: [] for name in loads}
    for i, order in enumerate(harness.rotate_order(scale.rounds, list(loads))):
        for name in order:
            loads[name].run(count=5, **run)
            answer = loads[name].run(count=scale.of(400, 50), **run)
            check_no_gaps(loads[name].server.name, answer)
            out[name].append(answer["cpu_us"] / answer["deliveries"])
        progress(f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.2f} µs" for k, v in out.items()))
    return out


@scenario("fanout1000", rounds=3)
def fanout1000(scale: Scale) -> list[Result]:
    n, frame = scale.of(1000, 200), harness.BUILD / "frame"
    seeded = seed_guild(n)
    with server_with_load(support_servers.hearth, seeded.data) as (_, hearth):
        hearth.open(n, seeded.tokens)
        size = calibrate_frame(hearth, seeded.posts, n, frame)
        with server_with_load(support_servers.c_baseline, frame) as (_, c):
            c.open(n, seeded.tokens)
            loads = {"hearth": hearth, "c": c}
            out = measure_fan_out(scale, loads, requests=seeded.posts, expect=n, size=size)
    against = ratios(out["hearth"], out["c"])
    return [
        Result("fanout1000", format_spread(against), "≤ 1.75 (1.5)", median(against) <= 1.75, out)
    ]


@scenario("wss")
def wss(scale: Scale) -> list[Result]:
    """Let four connections post 400 bytes each, after their last message reached everyone."""
    n, count = scale.of(1000, 200), scale.of(1200, 100)
    seeded = seed_guild(n)
    with (
        server_with_load(support_servers.hearth_with_tls, seeded.data) as (_, hearth),
        server_with_load(support_servers.inspircd) as (_, irc),
    ):
        hearth.open(n, seeded.tokens)
        irc.ask("irc", 120, n=n, posters=4)
        rate: dict[str, Values] = {"hearth": [], "inspircd": []}
        cpu: dict[str, Values] = {"hearth": [], "inspircd": []}
        for i, order in enumerate(harness.rotate_order(scale.rounds, ["hearth", "inspircd"])):
            for name in order:
                run: dict[str, Any] = {"expect": n, "size": 400}
                if name == "hearth":
                    run |= {"requests": seeded.posts, "conns": 4}
                load = hearth if name == "hearth" else irc
                load.run(count=20, **run)
                answer = load.run(count=count, **run)
                check_no_gaps(name, answer)
                rate[name].append(answer["deliveries"] / answer["seconds"])
                cpu[name].append(answer["cpu_us"] / answer["deliveries"])
            progress(
                f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.0f}/s" for k, v in rate.items())
            )
    faster = ratios(rate["hearth"], rate["inspircd"])
    dearer = ratios(cpu["hearth"], cpu["inspircd"])
    result = f"{format_spread(faster)}; {median(rate['hearth']):.0f} a second"
    return [
        Result("wss", result, "≥ 2.5", median(faster) >= 2.5, rate),
        Result("wss.cpu", format_spread(dearer), "", None, cpu),
    ]


@scenario("latency", rounds=2)
def latency(scale: Scale) -> list[Result]:
    n, seconds = scale.of(1000, 200), scale.of(15, 2)
    seeded = seed_guild(n)
    frame = harness.BUILD / "frame"
    with server_with_load(support_servers.hearth, seeded.data) as (_, hearth):
        hearth.open(n, seeded.tokens)
        size = calibrate_frame(hearth, seeded.posts, n, frame)
        with server_with_load(support_servers.c_baseline, frame) as (_, c):
            c.open(n, seeded.tokens)
            servers = {"hearth": hearth, "c": c}
            out: dict[str, Values] = {"hearth": [], "c": []}
            for i, order in enumerate(harness.rotate_order(scale.rounds, ["hearth", "c"])):
                for name in order:
                    answer = servers[name].run(
                        requests=seeded.posts,
                        rate=10,
                        seconds=seconds,
                        conns=4,
                        expect=n,
                        size=size,
                    )
                    check_no_gaps(name, answer)
                    out[name].append(answer["delivery"]["p99"])
                progress(
                    f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.2f} ms" for k, v in out.items())
                )
    against = ratios(out["hearth"], out["c"])
    result = f"{format_spread(against)}; {median(out['hearth']):.1f} ms"
    return [Result("latency", result, "", None, out)]


# ---- memory ----


@scenario("idle.plain", rounds=1)
def idle(scale: Scale) -> list[Result]:
    n, seconds = scale.of(10_000, 500), scale.of(120, 5)
    seeded = seed_guild(n)
    support_servers.hearth(seeded.data).stop()  # Compile the modules first.
    with server_with_load(support_servers.hearth, seeded.data) as (server, load):
        before = server.rss_bytes()
        load.open(n, seeded.tokens, wait=300)
        response = load.ask("idle", seconds + 30, seconds=seconds)
        if response["live"] != n:
            raise BenchmarkError(f"only {response['live']} of {n} sessions are left")
        kib = (server.rss_bytes() - before) / n / 1024
    return [Result("idle.plain", f"{kib:.2f}", "≤ 4 (3)", kib <= 4)]


@scenario("rss", rounds=1)
def rss(scale: Scale) -> list[Result]:
    # A server that has to compile its modules uses more memory.
    support_servers.hearth(seed_guild(1).data).stop()
    seeded = seed_guild(1)
    with support_servers.hearth(seeded.data) as server:
        time.sleep(scale.of(20, 2))
        mb = server.rss_bytes() / 1e6
    return [Result("rss", f"{mb:.1f}", "", None)]


# ---- many channels ----


@scenario("acks")
def acks(scale: Scale) -> list[Result]:
    channels, listeners, seconds = 100, 10, 3
    seeded = seed_guild(channels * listeners, channels, private=True)
    run: dict[str, Any] = {"requests": seeded.posts, "conns": 64, "expect": listeners, "size": 400}
    out: dict[str, Values] = {"acks": [], "pages": []}
    pages_read: Values = []
    with server_with_load(support_servers.hearth, seeded.data) as (_, hearth):
        hearth.open(channels * listeners, seeded.tokens)
        hearth.run(count=channels * 50, **run)
        for i, order in enumerate(harness.rotate_order(scale.rounds, list(out))):
            for kind in order:
                extra: dict[str, Any] = (
                    {"side": seeded.gets, "side_conns": 4} if kind == "pages" else {}
                )
                answer = hearth.run(rate=1000, seconds=seconds, **run, **extra)
                check_no_gaps("hearth", answer)
                out[kind].append(answer["ack"]["p99"])
                if extra:
                    pages_read.append(answer["side"]["count"] / seconds)
            progress(
                f"  round {i + 1}: " + ", ".join(f"{k} {v[-1]:.1f} ms" for k, v in out.items())
            )
    pages = f"{format_spread(out['pages'], 1)}; {median(pages_read):.0f} pages a second beside it"
    detail = out | {"pages_read": pages_read}
    slowdown = ratios(out["pages"], out["acks"])
    return [
        Result("acks", format_spread(out["acks"], 1), "< 10", median(out["acks"]) < 10, detail),
        Result("acks.pages", pages, "< 25", median(out["pages"]) < 25),
        Result("acks.readers", format_spread(slowdown, 1), "≤ 2", median(slowdown) <= 2),
    ]
