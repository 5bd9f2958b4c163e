"""Derives CAPACITY.md's example of ten million people online from the recorded costs.

The constants here and the population of `evening` are assumptions. Only `INPUTS` are measured.

A person first costs what one more costs a cluster of three nodes. A large cluster shares fewer
replicas, accounts and presences, so only the further copies of those are added.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from math import ceil, exp, sqrt
from typing import Any, Self

from hearth.core.ports.broker import RETENTION_S
from hearth.net.cluster.bus.digests.writer import INTERVAL_S
from hearth.net.gateway.login_queue import MAX_SPREAD_MS, SPREAD_MS_PER_SESSION
from perf.support.evening.crowd import MENTION_SHARE, RATES, WATCHING_SHARE
from perf.support.evening.dataset import MIN_MENTIONS_ONLY_MEMBERS, TIERS
from perf.support.evening.page import MARK_DELAY_S

ONLINE, GOAL_SERVERS = 10_000_000, 100
SERVER_CORES, SERVER_GB = 12, 32
UTILIZATION = 0.6
CASSANDRA_REPLICAS = 3
MEASURED_NODES = 3
"""The size of the cluster in `cluster_evening`. Each node has one leader and one worker."""

MEMBERSHIPS = sum(tier.members / tier.online for tier in TIERS)
ACCOUNTS = TIERS[0].members / TIERS[0].online
"""For each person online, including those of the people who are offline."""

LOGIN_RATE = RATES["resume"] + RATES["reload"]
"""Every reconnect is assumed to reach a worker that has none of the person's communities."""

QUIET_MESSAGES_PER_DAY = 10_000_000
EVENING_MESSAGES_PER_DAY = RATES["post"] * ONLINE * 86_400

RECONNECTS = "resume", "reload"
"""These happen however little people chat. All other actions are in proportion to messages."""

MAX_HIDDEN_PAUSE = 2.5
"""After a crash, a hidden page waits for up to this multiple of its server's `spread_ms`."""

INPUTS = (
    "outage.kill",
    "scaleout.login",
    "scaleout.crowd",
    "scaleout.crowd.quiet",
    "scaleout.crowd.memory",
    "scaleout.evening.cpu",
    "scaleout.unshared",
    "scaleout.member",
    "scaleout.presence.memory",
    "scaleout.fanout.cost",
    "scaleout.change",
    "scaleout.mark",
    "worker.memory",
    "valkey.session",
    "valkey.message",
)

Results = Mapping[str, Mapping[str, Any]]


@dataclass
class Line:
    """A cost with a fixed part, and a part for each person."""

    fixed: float
    slope: float

    @classmethod
    def through(cls, small: tuple[int, float], large: tuple[int, float]) -> Self:
        """Return the line through two measurements, each a size and its cost."""
        slope = (large[1] - small[1]) / (large[0] - small[0])
        return cls(small[1] - slope * small[0], slope)

    def at(self, size: int) -> float:
        return self.fixed + self.slope * size


@dataclass
class Traffic:
    """One person's load per second. The first three count arrivals at a worker."""

    events: float = 0
    digests: float = 0
    catch_ups: float = 0
    read_marks: float = 0


def workers_reached(sessions: float, workers: int) -> float:
    """Return how many workers have one of these randomly placed sessions."""
    return workers * (1 - (1 - 1 / workers) ** sessions)


def replicas_per_person(workers: int) -> float:
    """Return how many replicas of communities all workers hold for each person."""
    return sum(workers_reached(tier.online, workers) / tier.online for tier in TIERS)


def accounts_per_person(leaders: int) -> float:
    """Return how many copies of accounts all leaders hold for each person."""
    offline = ACCOUNTS - 1
    # The dataset draws the offline members of each community at random.
    offline_copies = leaders * (1 - exp(-(MEMBERSHIPS - len(TIERS)) / offline / leaders))
    return workers_reached(len(TIERS), leaders) + offline * offline_copies


def action_rates(activity: float) -> dict[str, float]:
    """Return one person's actions per second. An `activity` of 1 is that of `evening`."""
    return {kind: rate * (1 if kind in RECONNECTS else activity) for kind, rate in RATES.items()}


def traffic(workers: int, activity: float = 1) -> Traffic:
    """Spread the evening's communities over some workers."""
    rates = action_rates(activity)
    total = Traffic(read_marks=rates["post"] + rates["switch"])
    for tier in TIERS:
        share = sqrt(tier.online) / sum(sqrt(each.online) for each in TIERS)
        posts, events = (
            share * rates["post"],
            share * sum(rates[k] for k in ("type", "post", "react")),
        )
        following = live = workers_reached(tier.online, workers)
        if tier.members >= MIN_MENTIONS_ONLY_MEMBERS:
            live = workers_reached(tier.online * share * WATCHING_SHARE, workers)
            mentions = posts * MENTION_SHARE
            digests = events / (1 + events * tier.online * INTERVAL_S) + mentions
            total.digests += digests * (following - live)
            # A viewer or a login makes its worker resume the topic, and later pause it.
            total.catch_ups += mentions + 2 * (share * rates["switch"] + LOGIN_RATE)
        total.events += events * live
        ranks = range(1, tier.channels + 1)
        for popularity in (1 / rank / sum(1 / other for other in ranks) for rank in ranks):
            rate = posts * tier.online * popularity
            total.read_marks += (
                WATCHING_SHARE * share * popularity * rate / (1 + rate * MARK_DELAY_S)
            )
    return total


class Estimate:
    """The busy cores and the gigabytes for `ONLINE` people, at a share of the evening's chat."""

    def __init__(self, results: Results, activity: float = 1) -> None:
        self._costs = costs = {key: _numbers(results[key]["result"]) for key in INPUTS}
        self._activity, self._rates = activity, action_rates(activity)
        pairs = zip(costs["scaleout.crowd.quiet"], costs["scaleout.crowd"], strict=True)
        measured = [(quiet + activity * (busy - quiet)) * ONLINE / 1e6 for quiet, busy in pairs]
        leader_cores, self._request_cores, cassandra, self.postgresql_cores, valkey = measured
        self._idle_ms = results["scaleout.crowd.quiet"]["detail"]["fixed"]
        self.workers = 1
        # More workers mean more fan-out, which needs more workers.
        while (needed := ceil(sum(self.worker_cores().values()) / UTILIZATION)) > self.workers:
            self.workers = needed
        leader_cores += self._loading_cores(costs["scaleout.unshared"][2])
        self.leaders = ceil(leader_cores / (UTILIZATION - self._idle_ms[0] / 1000))
        self.leader_cores = leader_cores + self.leaders * self._idle_ms[0] / 1000

        leader_kb, worker_kb = costs["scaleout.crowd.memory"]
        accounts = accounts_per_person(self.leaders) - accounts_per_person(MEASURED_NODES)
        replicas = replicas_per_person(self.workers) - replicas_per_person(MEASURED_NODES)
        few_nodes_kb, many_nodes_kb = costs["scaleout.presence.memory"]
        leader_fixed_kb, worker_fixed_kb = results["scaleout.crowd.memory"]["detail"]["fixed"]
        process_kb = costs["worker.memory"][0] * 1000
        leader_parts_kb = {
            "communities and sessions": ONLINE * leader_kb,
            "unshared accounts": ONLINE * accounts * costs["scaleout.member"][1] / 1000,
            "unshared presence": ONLINE * (many_nodes_kb - few_nodes_kb),
            "the leaders themselves": self.leaders * (process_kb + leader_fixed_kb),
        }
        worker_parts_kb = {
            "connections and shared replicas": ONLINE * worker_kb,
            "unshared replicas": ONLINE * replicas * costs["scaleout.unshared"][0] / len(TIERS),
            "the workers themselves": self.workers * (process_kb + worker_fixed_kb),
        }
        self.leader_parts_gb = {part: kb / 1e6 for part, kb in leader_parts_kb.items()}
        self.worker_parts_gb = {part: kb / 1e6 for part, kb in worker_parts_kb.items()}
        self.leader_gb = sum(self.leader_parts_gb.values())
        self.worker_gb = sum(self.worker_parts_gb.values())
        self.cores = self.leaders + self.workers
        self.gb = (self.leader_gb + self.worker_gb) / UTILIZATION
        self.servers = ceil(max(self.cores / SERVER_CORES, self.gb / SERVER_GB))

        self.cassandra_cores = cassandra * CASSANDRA_REPLICAS
        self.valkey_cores = valkey + self._fanout(
            results["scaleout.fanout.cost"]["detail"]["valkey_us"]
        )
        self.marks_per_s = traffic(self.workers, self._activity).read_marks * ONLINE
        self.mark_cores, self.mark_mb_per_s = (
            self.marks_per_s * cost / 1e6 for cost in costs["scaleout.mark"]
        )
        # Count each event and read mark as a message. Streams are trimmed after two periods.
        entries_per_s = sum(self._rates.values()) * ONLINE + self.marks_per_s
        stream_kb = entries_per_s * 2 * RETENTION_S * costs["valkey.message"][0]
        self.valkey_gb = (ONLINE * costs["valkey.session"][0] + stream_kb) / 1e6

        self.people_per_server = ONLINE / self.servers
        leader_ms = costs["scaleout.login"][0] + costs["scaleout.unshared"][2]
        login_ms = costs["scaleout.evening.cpu"][0] + leader_ms
        self.return_cpu_s = self.people_per_server * login_ms / 1000
        spare = (self.servers - 1) * SERVER_CORES - self.cores * UTILIZATION
        spread_s = min(SPREAD_MS_PER_SESSION * ONLINE / self.workers, MAX_SPREAD_MS) / 1000
        self.visible_return_s = costs["outage.kill"][0] + self.return_cpu_s / max(spare, 1)
        self.hidden_return_s = self.visible_return_s + MAX_HIDDEN_PAUSE * spread_s

    def worker_cores(self) -> dict[str, float]:
        """Return the workers' load by cause."""
        costs = self._costs
        presence_rate = 2 * (self._rates["idle"] + LOGIN_RATE)
        return {
            "requests, delivery and TLS": self._request_cores,
            "loading unshared communities": self._loading_cores(costs["scaleout.unshared"][1]),
            "fan-out": self._fanout(costs["scaleout.fanout.cost"]),
            "presence": presence_rate * costs["scaleout.change"][0] * ONLINE / 1e6,
            "idle work": self.workers * self._idle_ms[1] / 1000,
        }

    def _loading_cores(self, login_ms: float) -> float:
        """Return the cores for the replicas that reconnects load. `cluster_evening` has none."""
        unshared = replicas_per_person(self.workers) / len(TIERS)
        return LOGIN_RATE * ONLINE * unshared * login_ms / 1000

    def _fanout(self, costs_us: list[float]) -> float:
        load, (event_us, digest_us, catch_up_us) = traffic(self.workers, self._activity), costs_us
        us = load.events * event_us + load.digests * digest_us + load.catch_ups * catch_up_us
        return us * ONLINE / 1e6


def render(results: Results) -> str:
    """Return the example as Markdown."""
    if missing := [key for key in INPUTS if key not in results]:
        return f"Not computed, because these figures aren't measured: {', '.join(missing)}."
    ratio, n = EVENING_MESSAGES_PER_DAY / QUIET_MESSAGES_PER_DAY, _rounded
    quiet, busy = Estimate(results, 1 / ratio), Estimate(results)
    rows = (
        f"| {name} | {value} | {_column(busy)[name]} |" for name, value in _column(quiet).items()
    )
    table = "\n".join(rows)
    return f"""\
Ten million people online need **about {n(quiet.servers)} servers** if they send \
{n(QUIET_MESSAGES_PER_DAY / 1e6)} million messages a day, and **about {n(busy.servers)}** on a \
busy evening, at {n(ratio)} times that rate.
Each server has {SERVER_CORES} cores and {SERVER_GB} GB, and runs at {UTILIZATION:.0%} load. The \
goal is {GOAL_SERVERS} servers. Cassandra, Valkey and PostgreSQL need further ones.

| | {n(QUIET_MESSAGES_PER_DAY / 1e6)} million messages a day | A busy evening |
| --- | --- | --- |
{table}"""


def _column(e: Estimate) -> dict[str, str]:
    n, causes = _rounded, e.worker_cores()
    return {
        "**Servers**": f"**{n(e.servers)}**",
        "… if only cores counted": n(ceil(e.cores / SERVER_CORES)),
        "… if only memory counted": n(ceil(e.gb / SERVER_GB)),
        "Server size that would meet the goal": (
            f"{n(e.cores / GOAL_SERVERS)} cores, {n(e.gb / GOAL_SERVERS)} GB"
        ),
        "Leaders": f"{n(e.leaders)} processes, {n(e.leader_cores)} cores, {n(e.leader_gb)} GB",
        **{f"… for {part}": f"{n(gb)} GB" for part, gb in e.leader_parts_gb.items()},
        "Workers": (
            f"{n(e.workers)} processes, {n(sum(causes.values()))} cores, {n(e.worker_gb)} GB"
        ),
        **{f"… for {cause}": f"{n(cores)} cores" for cause, cores in causes.items()},
        **{f"… for {part}": f"{n(gb)} GB" for part, gb in e.worker_parts_gb.items()},
        f"Cassandra, with {CASSANDRA_REPLICAS} replicas": f"{n(e.cassandra_cores)} cores",
        "Valkey": f"{n(e.valkey_cores)} cores, {n(e.valkey_gb)} GB",
        "PostgreSQL": f"{n(e.postgresql_cores)} cores",
        "… for read marks": (
            f"{n(e.marks_per_s)} marks/s: {n(e.mark_cores)} cores, {n(e.mark_mb_per_s)} MB/s of WAL"
        ),
        "**People on a server that fails**": n(e.people_per_server),
        "… CPU time to log them in again": f"{n(e.return_cpu_s)} s",
        "… time until visible pages are back": f"{n(e.visible_return_s)} s",
        "… time until hidden pages are back": f"{n(e.hidden_return_s)} s",
        "… time if one new server must take them all": f"{n(e.return_cpu_s / SERVER_CORES)} s",
    }


def _numbers(result: str) -> list[float]:
    return [*map(float, re.findall(r"[\d.]+", re.sub(r" \(.*?\)|;.*", "", result)))]


def _rounded(value: float) -> str:
    """Return two significant digits, since the inputs have no more."""
    return f"{float(f'{value:.2g}'):,.0f}" if value >= 1 else f"{value:.1g}"
