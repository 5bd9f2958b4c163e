"""Measures 100,000 people on one server with several workers, and a change of its leader.

For another size: `python -m perf.scenarios.gateway.connections PEOPLE`.
"""

import asyncio
import math
import os
import random
import re
import signal
import ssl
import sys
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Generator
from contextlib import contextmanager
from pathlib import Path

import aiohttp

from perf.support import harness, seed, servers
from perf.support.evening.crowd import PHONE_SHARE, RATES, WATCHING_SHARE
from perf.support.evening.dataset import (
    MIN_MENTIONS_ONLY_MEMBERS,
    TIERS,
    Community,
    Population,
    random_text,
)
from perf.support.evening.page import p99_ms
from perf.support.full_server import dataset
from perf.support.full_server.pages import Tally, Visitor, open_pages
from perf.support.harness import BenchmarkError, Server, progress
from perf.support.memory_sampler import pss_by_process
from perf.support.registry import Result, Scale, scenario
from tests.support.local_tls import issue_certificate

PEOPLE, PEOPLE_PER_WATCHER = 100_000, 100
WORKERS = 6
"""Workers, and processes for hidden pages. Each may open 20,000 files on many machines."""

STALL_PEOPLE, STALL_PEOPLE_PER_WATCHER = 20_000, 20
"""In `reload_stall`, only the watchers are connected, and they post for everybody."""

TIMEOUT_S = 7200
"""For the logins, and for the reload."""

KEYS = (
    *("crowd.login", "crowd.login.cpu", "crowd.rest", "crowd.delivery", "crowd.memory"),
    *("crowd.reload", "crowd.reload.cpu", "crowd.reload.lost"),
)

_DATA = harness.BUILD / "full-server" / "data"
_MEMBERS = {tier.online: tier.members for tier in TIERS}


def _visitor(token: str, communities: list[Community], rng: random.Random | None) -> Visitor:
    """Return a hidden page, or with `rng` one that watches a channel as in `evening`."""
    large = [each for each in communities if _MEMBERS[len(each.online)] > 250]
    home, channel = None, 0
    if rng:
        (home,) = rng.choices(communities, [math.sqrt(len(each.online)) for each in communities])
        (channel,) = rng.choices(home.channels, [1 / (1 + i) for i in range(len(home.channels))])
    guilds: dict[str, object] = {
        str(each.id): {
            "channels": [str(channel)] if each is home else [],
            "notify": _MEMBERS[len(each.online)] < MIN_MENTIONS_ONLY_MEMBERS,
            "exceptions": (),
        }
        for each in large
    }
    options = {"keywords": (), "notify_interval_s": 30, "hidden": not rng}
    focus = {"nonce": 1, "guilds": guilds, **options}
    commands: list[tuple[int, object]] = [(37, {"subscriptions": {}, "focus": focus})]
    if not rng:
        commands.append((3, {"status": "online", "since": 0, "activities": (), "afk": True}))
    elif home and home in large and rng.random() > PHONE_SHARE:
        wanted = {"typing": True, "activities": True, "channels": {str(channel): [[0, 99]]}}
        commands.append((14, {"guild_id": str(home.id), **wanted}))
    return Visitor(token, commands, channel)


def _groups(population: Population, people_per_watcher: int) -> list[list[Visitor]]:
    """Return the watchers, and then groups of hidden pages. All arrive in random order."""
    communities, rng = defaultdict[int, list[Community]](list), random.Random(1)
    for community in population.communities:
        for user_id in community.online:
            communities[user_id].append(community)
    people = rng.sample([*population.tokens.items()], len(population.tokens))
    count = len(people) // people_per_watcher
    pages = [
        _visitor(token, communities[user_id], rng if number < count else None)
        for number, (user_id, token) in enumerate(people)
    ]
    return [pages[:count], *(pages[count + start :: WORKERS] for start in range(WORKERS))]


class _Run:
    """The phases of one run. Each prints its figures at once, because a later one may fail."""

    def __init__(
        self, server: Server, tallies: list[Tally], watchers: list[Visitor], people: int
    ) -> None:
        self.results: list[Result] = []
        self._server, self._tallies, self._people = server, tallies, people
        self._watchers, self._audiences = watchers, Counter(each.channel for each in watchers)
        self._expected = 0
        self._post_rate = RATES["post"] / WATCHING_SHARE * len(watchers)
        self._slowest_post_s = 0.0

    async def measure(self, context: ssl.SSLContext, seconds: float) -> None:
        started_at, cpu_ns = time.monotonic(), self._server.cpu_ns()
        await self._wait(lambda: self._total("connected") == self._people, "the logins")
        self._report("crowd.login", time.monotonic() - started_at)
        self._report("crowd.login.cpu", (self._server.cpu_ns() - cpu_ns) / 1e6 / self._people, 1)
        await asyncio.sleep(seconds / 4)
        cpu_ns = self._server.cpu_ns()
        await asyncio.sleep(seconds / 2)
        self._report("crowd.rest", (self._server.cpu_ns() - cpu_ns) / 1e7 / (seconds / 2))

        async with self._open_client(context) as client:
            ends_at = time.monotonic() + seconds
            await self._chat(client, lambda: time.monotonic() > ends_at)
            self._report("crowd.delivery", p99_ms(self._delays_s()), goal=250)
            self._report("crowd.memory", pss_by_process(self._server.pid).total() / 1e9, 1, goal=8)
            reloading = asyncio.create_task(self._reload())
            await self._chat(client, reloading.done)
            await reloading
            progress(f"    slowest post: {self._slowest_post_s:.1f} s")
        lost = self._total("lost_sessions"), self._total("gaps")
        self.results.append(
            Result("crowd.reload.lost", " / ".join(map(str, lost)), "0 / 0", not any(lost))
        )

    async def measure_stalls(
        self, context: ssl.SSLContext, seconds: float, post_rate: float
    ) -> list[float]:
        """Return the slowest post of a reload, and of a crash of the leader."""
        await self._wait(lambda: self._total("connected") == self._people, "the logins")
        self._post_rate, stalls = post_rate, list[float]()
        async with self._open_client(context) as client:
            for outage in None, self._replace_workers, self._kill_leader:
                self._slowest_post_s = 0.0
                running = asyncio.gather(asyncio.sleep(seconds), *([outage()] if outage else []))
                await self._chat(client, running.done)
                await running
                progress(f"    slowest post: {self._slowest_post_s:.2f} s")
                stalls.append(self._slowest_post_s)
        if self._total("lost_sessions") or self._total("gaps"):
            raise BenchmarkError("a session was lost, or has missed an event")
        return stalls[1:]

    def _open_client(self, context: ssl.SSLContext) -> aiohttp.ClientSession:
        # With a limit, posts would wait for each other's connections.
        connector = aiohttp.TCPConnector(ssl=context, limit=0)
        return aiohttp.ClientSession(f"https://127.0.0.1:{self._server.port}", connector=connector)

    async def _kill_leader(self) -> None:
        log = (harness.BUILD / "hearth.log").read_text()
        leader_pid = int(re.findall(r"owner starts pid=(\d+)", log)[-1])
        if leader_pid not in harness.descendants(self._server.pid):
            raise BenchmarkError("the log names another server's leader")
        os.kill(leader_pid, signal.SIGKILL)

    async def _replace_workers(self) -> None:
        server = self._server
        old = {*harness.descendants(server.pid)} - {server.pid}
        server.child.send_signal(signal.SIGHUP)
        await self._wait(lambda: old.isdisjoint(harness.descendants(server.pid)), "the reload")
        await self._wait(lambda: self._total("connected") == self._people, "the resumes")

    async def _reload(self) -> None:
        started_at, cpu_s = time.monotonic(), self._server_cpu_s()
        await self._replace_workers()
        self._report("crowd.reload", time.monotonic() - started_at)
        self._report("crowd.reload.cpu", (self._server_cpu_s() - cpu_s) * 1000 / self._people, 1)
        self._print_status()

    def _server_cpu_s(self) -> float:
        """Return the CPU time of the server, including the processes that have exited."""
        fields = Path(f"/proc/{self._server.pid}/stat").read_text().rpartition(")")[2].split()
        return self._server.cpu_ns() / 1e9 + sum(map(int, fields[13:15])) / os.sysconf("SC_CLK_TCK")

    async def _chat(self, client: aiohttp.ClientSession, is_over: Callable[[], bool]) -> None:
        """Type and post at the rate of `evening`. Fail if a watcher misses a message."""
        rng = random.Random(2)
        async with asyncio.TaskGroup() as tasks:
            while not is_over():
                tasks.create_task(self._post(client, rng.choice(self._watchers), random_text(rng)))
                await asyncio.sleep(rng.expovariate(max(self._post_rate, 1)))
        if not self._total("lost_sessions"):
            await self._wait(lambda: self._total("deliveries") >= self._expected, "a delivery", 30)
        if self._total("deliveries") > self._expected:
            raise BenchmarkError("a message was delivered twice")

    async def _post(self, client: aiohttp.ClientSession, author: Visitor, text: str) -> None:
        path, headers = f"{seed.API}/channels/{author.channel}", {"Authorization": author.token}
        started_at = time.monotonic()
        await self._request(client, f"{path}/typing", headers, None)
        body = {"content": text, "nonce": str(time.monotonic_ns()), "enforce_nonce": True}
        await self._request(client, f"{path}/messages", headers, body)
        self._slowest_post_s = max(self._slowest_post_s, time.monotonic() - started_at)
        self._expected += self._audiences[author.channel]

    async def _request(
        self, client: aiohttp.ClientSession, path: str, headers: dict[str, str], body: object
    ) -> None:
        """Send a request, and repeat it while the server is unavailable, as the web client does."""
        for _ in range(TIMEOUT_S):
            try:
                async with client.post(path, headers=headers, json=body) as response:
                    answer = await response.read()
                if response.ok or (body is None and response.status == 503):
                    return
                if response.status != 503:
                    raise BenchmarkError(f"POST {path}: {response.status} {answer!r}")
            except aiohttp.ClientConnectionError:
                if self._server.child.poll() is not None:
                    raise
            await asyncio.sleep(1)
        raise BenchmarkError(f"POST {path}: no response")

    async def _wait(
        self, condition: Callable[[], bool], what: str, timeout_s: float = TIMEOUT_S
    ) -> None:
        started_at = printed_at = time.monotonic()
        while not condition():
            if time.monotonic() > started_at + timeout_s or self._server.child.poll() is not None:
                raise BenchmarkError(f"gave up waiting for {what}")
            if time.monotonic() > printed_at + 30:
                printed_at = time.monotonic()
                self._print_status()
            await asyncio.sleep(0.2)

    def _print_status(self) -> None:
        names = "connected", "resumes", "lost_sessions", "gaps", "deliveries"
        counts = ", ".join(f"{name} {self._total(name)}" for name in names)
        progress(f"    {counts}, {pss_by_process(self._server.pid).total() / 1e9:.2f} GB")

    def _total(self, name: str) -> int:
        return sum(getattr(tally, name) for tally in self._tallies)

    def _delays_s(self) -> list[float]:
        return self._tallies[0].delays_s[: self._tallies[0].deliveries]

    def _report(self, key: str, value: float, digits: int = 0, goal: int | None = None) -> None:
        text, met = f"{value:.{digits}f}", value < goal if goal else None
        progress(f"  {key}: {text}")
        self.results.append(Result(key, text, f"< {goal}" if goal else "", met))


@contextmanager
def _start(groups: list[list[Visitor]], workers: int) -> Generator[tuple[_Run, ssl.SSLContext]]:
    """Start the server on `_DATA`, and the pages."""
    settings, context = issue_certificate(_DATA.parent)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE  # It saves the pages CPU.
    # Browsers offer X25519, which Python 3.11 can't select. A system's default may cost far more.
    context.set_ecdh_curve("prime256v1")
    with servers.hearth_with_workers(_DATA, workers, **settings) as server:
        with open_pages(groups, server.port, context) as tallies:
            yield _Run(server, tallies, groups[0], sum(map(len, groups))), context
        server.kill()  # Saving all sessions would take a while. The workers exit with it.


def measure(people: int, seconds: float) -> list[Result]:
    """Return the figures of all phases that have succeeded. The chat lasts for `seconds`."""
    groups = _groups(dataset.copy_cached(_DATA, people), PEOPLE_PER_WATCHER)
    with _start(groups, WORKERS) as (run, context):
        try:
            asyncio.run(run.measure(context, seconds))
        except* Exception as errors:  # noqa: BLE001  Earlier phases keep their figures.
            progress(f"  failed: {errors.exceptions[0]!r}")
        except* KeyboardInterrupt:
            progress("  interrupted")
    return run.results


@scenario("reload.stall", rounds=1)
def reload_stall(scale: Scale) -> list[Result]:
    people = scale.of(STALL_PEOPLE, dataset.GROUP)
    watchers = _groups(dataset.copy_cached(_DATA, people), STALL_PEOPLE_PER_WATCHER)[0]
    with _start([watchers], workers=2) as (run, context):
        stalls = run.measure_stalls(context, scale.of(20, 1), RATES["post"] * people)
        reload_s, crash_s = asyncio.run(stalls)
    detail = {"reload_s": round(reload_s, 2), "crash_s": round(crash_s, 2)}
    return [Result("reload.stall", f"{reload_s / crash_s:.2f}", "", None, detail)]


@scenario(*KEYS, rounds=1, timeout_s=2 * TIMEOUT_S)
def connections_100k(scale: Scale) -> list[Result]:
    return measure(scale.of(PEOPLE, 2 * dataset.GROUP), scale.of(40, 4))


if __name__ == "__main__":
    measure(int(sys.argv[1]), 20)
