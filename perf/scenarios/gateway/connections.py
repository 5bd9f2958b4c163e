"""Measures how many connected users one machine supports with several workers."""

from __future__ import annotations

import http.client
import json
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

from perf.support import harness, seed, servers
from perf.support.harness import CORES, BenchmarkError, LoadGenerator, Server, progress
from perf.support.registry import Result, Scale, scenario

USERS = 100_000
WORKERS = 6
"""Workers and load generators. Each process may open 20,000 files on many machines."""

CONCURRENT_LOGINS = 512
"""Logins that each load generator has in progress."""

KEYS = ("crowd", "crowd.memory", "crowd.message")


class _ServerAlias(Server):
    """The same server at another address, because an address has only 28,000 client ports."""

    def __init__(self, server: Server, host: str) -> None:
        self.name, self.pid, self.port, self.host = server.name, server.pid, server.port, host


def pss_bytes(pid: int) -> int:
    """Return the memory of a process and its children. Shared pages count once."""
    total = 0
    for item in harness.descendants(pid):
        for line in Path(f"/proc/{item}/smaps_rollup").read_text().splitlines():
            if line.startswith("Pss:"):
                total += int(line.split()[1]) * 1024
    return total


@scenario(*KEYS, rounds=1)
def connections_100k(scale: Scale) -> list[Result]:
    users = scale.of(USERS, 600)
    created = seed.create_guild(harness.BUILD / "guild" / "crowd", users)
    rounds = [_round(created, users) for _ in range(scale.rounds)]
    took_s, login_ms, memory_mb, message_s = map(list, zip(*rounds, strict=True))
    median, spread = harness.median, harness.format_spread
    return [
        Result("crowd", spread(took_s, 0), "≤ 60", median(took_s) <= 60, {"login_ms": login_ms}),
        Result("crowd.memory", spread(memory_mb, 0), "< 1000", median(memory_mb) < 1000),
        Result("crowd.message", spread(message_s, 1), "≤ 2", median(message_s) <= 2),
    ]


def _round(made: seed.SeededGuild, people: int) -> tuple[float, float, float, float]:
    """Let everyone log in at a new server, then send messages to all of them.

    Return the seconds until all are in, the CPU milliseconds of a login, the megabytes of memory,
    and the seconds of a message.
    """
    hosts = [f"127.0.0.{number}" for number in range(1, WORKERS + 1)]
    share = people // WORKERS
    with ExitStack() as stack:
        server = stack.enter_context(servers.hearth_with_workers(made.data, hosts, WORKERS))
        idle = pss_bytes(server.pid)
        loads = [
            stack.enter_context(LoadGenerator(_ServerAlias(server, host), *CORES)) for host in hosts
        ]
        with ThreadPoolExecutor(WORKERS) as threads:

            def arrive(number: int) -> None:
                loads[number].open(
                    share, made.tokens, 600, offset=number * share, window=CONCURRENT_LOGINS, calm=1
                )

            began, cpu = time.monotonic(), server.cpu_ns()
            list(threads.map(arrive, range(WORKERS)))
            took_s = time.monotonic() - began
            login_ms = (server.cpu_ns() - cpu) / 1e6 / (share * WORKERS)
            progress(
                f"  {share * WORKERS} sessions in {took_s:.1f} s, {login_ms:.2f} ms of CPU each"
            )
            memory = pss_bytes(server.pid)
            progress(f"  memory {memory / 1e6:.0f} MB, without sessions {idle / 1e6:.0f} MB")
            times = [_measure_broadcast(loads, made, share) for _ in range(3)]
    return took_s, login_ms, memory / 1e6, harness.median(times)


def _measure_broadcast(loads: list[LoadGenerator], made: seed.SeededGuild, share: int) -> float:
    """Send one message, and return the seconds until everyone has it."""
    server = loads[0].server
    chat = http.client.HTTPConnection(server.host, server.port)
    headers = {"Authorization": made.owner_token, "Content-Type": "application/json"}
    path = f"{seed.API}/channels/{made.channels[0]}/messages"
    with ThreadPoolExecutor(len(loads)) as threads:
        heard = [threads.submit(load.ask, "hear", count=share) for load in loads]
        time.sleep(0.2)  # Every load generator listens.
        began = time.monotonic_ns()
        chat.request("POST", path, json.dumps({"content": "~0000000000~ to all"}), headers)
        response = chat.getresponse()
        response.read()
        if response.status != 200:
            raise BenchmarkError(f"message refused with {response.status}")
        return (max(event.result()["at"] for event in heard) - began) / 1e9
