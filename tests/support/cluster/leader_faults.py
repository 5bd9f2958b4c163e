"""Seeded kills, freezes and cuts of leaders that write to real PostgreSQL and Cassandra servers.

`make soak` injects 200 faults. Seeds fix each fault's kind, victim and timing.
"""

import asyncio
import os
import random
import signal
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from itertools import product
from pathlib import Path

import psycopg
import pytest

from hearth.core.cluster.partitions import PARTITIONS
from hearth.store.cassandra.log import CassandraLog
from hearth.store.cassandra.url import KeyspaceLocation
from tests.support.cluster.bare_leaders import (
    CHANNELS,
    LEASE_S,
    NODES,
    POST_INTERVAL_S,
    STORES,
    BareLeader,
)
from tests.support.cluster.outages import log_progress
from tests.support.harness import wait_until
from tests.support.link.tcp import TcpProxy
from tests.support.services import postgres
from tests.support.sizes import SOAK, seeds

FAULTS = "kill", "freeze", "cut from PostgreSQL", "cut from its lease"
"""A leader that is cut off still reaches Cassandra, so only the fences can stop it."""

Post = tuple[int, int]
"""A post's number in its channel, and the ID of the process that wrote it."""

Stream = tuple[str, int]
"""A store and a channel."""


class Leaders:
    """Three leaders, each behind two proxies to PostgreSQL, and all that they acknowledge."""

    def __init__(self, folder: Path, keyspace: KeyspaceLocation) -> None:
        self.folder, self.keyspace, self.url = folder, keyspace, postgres.server().create()
        self.proxies = [[TcpProxy(postgres.server().port) for _ in "12"] for _ in range(NODES)]
        self.acknowledged = defaultdict[Stream, list[Post]](list)
        # Three replicas on one machine cannot keep up with the full rate.
        self.post_interval_s = POST_INTERVAL_S * (1 if len(keyspace.hosts) == 1 else 6)
        self.victims: set[int] = set()
        self.replaced: set[int] = set()
        self.refusals = Counter[int]()

    @asynccontextmanager
    async def running(self, *, has_fences: bool = True) -> AsyncIterator[None]:
        with psycopg.connect(self.url) as sql:
            sql.execute("CREATE TABLE posts (id SERIAL, channel INT, number INT, pid INT)")
            sql.execute("CREATE INDEX ON posts (channel, number)")
        async with AsyncExitStack() as stack:
            self._outcomes, self._unread = (
                stack.enter_context((self.folder / "outcomes").open("w+")),
                "",
            )
            self._leaders: list[BareLeader] = []
            for number, proxies in enumerate(self.proxies):
                for proxy in proxies:
                    await stack.enter_async_context(proxy)
                urls = (self.url.replace(f":{proxy.far}/", f":{proxy.near}/") for proxy in proxies)
                self._leaders.append(
                    BareLeader(
                        number, self.folder, *urls, self.keyspace, has_fences, self.post_interval_s
                    )
                )
            self.processes = [leader.spawn() for leader in self._leaders]
            stack.callback(self._kill_all)
            await self.wait_for_posts()
            yield
            await self.wait_for_posts()

    @asynccontextmanager
    async def fault(self, kind: str, number: int) -> AsyncIterator[int]:
        """Keep a leader down during the block, and yield its process ID."""
        await self.wait_until(lambda: self.processes[number].pid in self._current_writers())
        process, marker = self.processes[number], self.folder / f"down{number}"
        self.victims.add(process.pid)
        marker.touch()
        if kind == "kill":
            process.kill()
        elif kind == "freeze":
            os.kill(process.pid, signal.SIGSTOP)
        else:
            for proxy in self.proxies[number][: 1 + (kind == "cut from PostgreSQL")]:
                proxy.cut()
        yield process.pid
        marker.unlink()
        for proxy in self.proxies[number]:
            proxy.reconnect()
        if kind == "freeze":
            with suppress(ProcessLookupError):
                os.kill(process.pid, signal.SIGCONT)

    async def wait_for_posts(self, without: int = 0) -> None:
        """Wait until a process other than `without` has posted to every channel in both stores."""
        self._read_outcomes()
        seen = {stream: len(self.acknowledged[stream]) for stream in product(STORES, CHANNELS)}
        await self.wait_until(
            lambda: all(
                any(pid != without for _, pid in self.acknowledged[stream][count:])
                for stream, count in seen.items()
            )
        )

    async def wait_until(self, condition: Callable[[], bool]) -> None:
        """Wait, and restart leaders that exit, as a supervisor does."""

        def check() -> bool:
            for number, process in enumerate(self.processes):
                if not process.is_alive() and not (self.folder / f"down{number}").exists():
                    self.replaced.add(process.pid)
                    self.processes[number] = self._leaders[number].spawn()
            self._read_outcomes()
            return condition()

        await wait_until(check)

    async def find_violations(self) -> set[tuple[str, str]]:
        """Compare both stores with what was acknowledged. The leaders have ended."""
        stored = defaultdict[Stream, list[Post]](list)
        with psycopg.connect(self.url) as sql:
            for channel, *post in sql.execute("SELECT channel, number, pid FROM posts ORDER BY id"):
                stored["sql", channel].append((*post,))
        log = await CassandraLog.open(self.keyspace, random.getrandbits(62), range(PARTITIONS))
        for channel in CHANNELS:
            for record in reversed(await log.page(channel, 1_000_000)):
                stored["cassandra", channel].append((*map(int, record.split()),))
        await log.close()
        violations: set[tuple[str, str]] = set()
        for (store, channel), acknowledged in self.acknowledged.items():
            numbers = [number for number, _ in stored[store, channel]]
            checks = {
                "lost": not {*acknowledged} <= {*stored[store, channel]},
                "gap": len({*numbers}) != max(numbers),
                "doubled": len({*numbers}) != len(numbers),
                "reordered": numbers != sorted(numbers),
            }
            violations |= {(store, name) for name, failed in checks.items() if failed}
        return violations

    def _current_writers(self) -> set[int]:
        return {posts[-1][1] for posts in self.acknowledged.values()}

    def _read_outcomes(self) -> None:
        *lines, self._unread = (self._unread + self._outcomes.read()).split("\n")
        for store, channel, outcome, pid in map(str.split, lines):
            if outcome == "refused":
                self.refusals[int(pid)] += 1
            else:
                self.acknowledged[store, int(channel)].append((int(outcome), int(pid)))

    def _kill_all(self) -> None:
        for process in self.processes:
            process.kill()
            process.join()
        self._read_outcomes()


async def check_faults(leaders: Leaders, capsys: pytest.CaptureFixture[str]) -> None:
    """Inject each fault at once after the last, so that many hit a handover or a takeover."""
    faults = seeds(8, 200)
    async with leaders.running():
        for seed in faults:
            dice = random.Random(seed)
            await asyncio.sleep(dice.uniform(0, LEASE_S))
            async with leaders.fault(FAULTS[seed % len(FAULTS)], dice.randrange(NODES)) as victim:
                if dice.random() < 0.5:
                    await leaders.wait_for_posts(without=victim)
                else:  # The victim returns at about the time of the takeover.
                    await asyncio.sleep(dice.uniform(0.8, 1.8) * LEASE_S)
    assert await leaders.find_violations() == set()
    # An overloaded machine can stall a bystander for longer than these short leases last.
    stalled = leaders.replaced - leaders.victims
    assert leaders.refusals.keys() <= leaders.victims | stalled
    assert len(stalled) < len(faults) / 2
    if SOAK:
        posts = sum(map(len, leaders.acknowledged.values()))
        counts = f"replaced={len(leaders.replaced)} stalled={len(stalled)}"
        log_progress(capsys, f"faults={len(faults)} acknowledged={posts} {counts}")
