"""Measures presence and partial replicas in one process, without engines or sockets."""

import asyncio
import gc
import sys
import time
import tracemalloc
from itertools import cycle

import msgspec

from hearth.core.cluster.partitions import partition_of
from hearth.core.cluster.presence.gossip import ROUND_S
from hearth.core.guilds.members import Member
from hearth.core.users.models import User
from hearth.core.users.presence import PresencePut, SessionPresence
from hearth.core.users.subscriptions import LARGE_GUILD_THRESHOLD
from hearth.net.gateway.connection import Gateway
from hearth.util.memory import gc_paused
from perf.support.capacity import MEASURED_NODES, Line
from perf.support.evening.dataset import FRIENDS, TIERS
from perf.support.registry import Result, Scale, scenario
from tests.sim.presence_network import PresenceNetwork, SimulatedNode, measure_convergence
from tests.support.harness import wait_until
from tests.support.integration.gateway import GUILD_ID, TEXT, GatewayEnv, MemoryClient, token_of
from tests.support.integration.gossip_workers import GossipWorkers

FIRST_USER_ID = 1 << 60

USERS_PER_NODE, WORKERS_PER_NODE = 100, 6
CHANGES_PER_S = 120
"""Per node. 100,000 users make as many if each logs in, logs out or goes idle every 14 minutes."""

MAX_GROWTH = 1.5
STEP_S = 0.005
FRAME_BYTES = 97
"""A message's overhead for framing, TLS, TCP, IP and Ethernet."""


class _Evening:
    """The evening's people, spread evenly over the workers of a simulated cluster."""

    def __init__(self, nodes: int, users_per_node: int, workers: int) -> None:
        network = self.network = PresenceNetwork(nodes, workers=workers)
        network.greet()
        network.run(18, 1.0)
        rng, leaders = network.rng, [node.leader for node in network.nodes.values()]
        people = [rng.getrandbits(62) for _ in range(nodes * users_per_node)]
        everywhere = cycle(worker for node in network.nodes.values() for worker in node.workers)
        self.workers = dict(zip(people, everywhere, strict=False))
        self.statuses: dict[int, str | None] = {}
        self.guilds: dict[int, list[int]] = {user_id: [] for user_id in people}
        self.small: dict[int, list[int]] = {}
        for tier in TIERS:
            rng.shuffle(people)
            for start in range(0, len(people), tier.online):
                guild_id, present = rng.getrandbits(62), people[start : start + tier.online]
                leaders[partition_of(guild_id) % nodes].load(guild_id, present)
                for user_id in present:
                    self.guilds[user_id].append(guild_id)
                if tier.members <= LARGE_GUILD_THRESHOLD:
                    self.small[guild_id] = present
        self.friends = {user_id: rng.sample(people, FRIENDS) for user_id in people}
        for user_id in people:
            self.show(user_id, "online")
        network.run(2)

    def show(self, user_id: int, status: str | None) -> None:
        """Log a user in or out, or change their status. A login fetches all that it sees."""
        worker = self.workers[user_id]
        if not self.statuses.get(user_id):
            for other_id in (user_id, *self.friends[user_id]):
                worker.uplink.reload(other_id)
            for guild_id in self.small.keys() & self.guilds[user_id]:
                worker.load(guild_id)
        self.statuses[user_id] = status
        worker.show(user_id, status, self.guilds[user_id])

    def measure(self) -> dict[str, float]:
        """Return a node's average costs during one round of gossip."""
        network, nodes = self.network, self.network.size
        count = min(int(CHANGES_PER_S * ROUND_S) * nodes, len(self.workers))
        users = network.rng.sample([*self.workers], count)
        changes = [*zip(users, cycle(["online", "idle", None]))]
        for user_id in users[::3]:
            self.show(user_id, None)
        network.run(2)
        network.bytes_sent = network.messages_sent = 0
        steps, started = round(ROUND_S / STEP_S), time.process_time()
        for step in range(steps):
            for change in changes[step::steps]:
                self.show(*change)
            network.run(STEP_S, STEP_S)
        network.run(0.4, 0.1)
        cpu_s = time.process_time() - started
        for guild_id, present in self.small.items():
            expected = {i: self.statuses[i] for i in present if self.statuses[i]}
            assert all(self.workers[i].statuses(guild_id) == expected for i in present)
        return {
            "cpu_us_per_change": round(cpu_s / count * 1e6),
            "bytes_per_change": (network.bytes_sent + network.messages_sent * FRAME_BYTES) // count,
            "bytes_per_user": sum(map(_state_bytes, network.nodes.values())) // len(self.workers),
        }


def _state_bytes(node: SimulatedNode, *, with_workers: bool = True) -> int:
    """Return the size of all presence state in a node's processes."""
    pending, seen, total = [node.router], set[int](), 0
    for process in node.processes.values() if with_workers else [node.leader]:
        guilds = process.runtime.aggregates.values()
        pending += process.presence, *(guild.snapshot.presences for guild in guilds)
    while pending:
        if id(item := pending.pop()) not in seen:
            seen.add(id(item))
            total += sys.getsizeof(item)
            if type(item) is int:
                continue
            if isinstance(item, dict):
                pending += *item, *item.values()
            elif isinstance(item, (tuple, list, set)):
                pending += item
            elif isinstance(item, msgspec.Struct):
                pending += msgspec.structs.astuple(item)
            elif ".presence." in type(item).__module__:
                pending += gc.get_referents(item)
    return total


def measure_costs(
    nodes: int, users_per_node: int = USERS_PER_NODE, workers: int = WORKERS_PER_NODE
) -> dict[str, float]:
    """Return what a node spends per change and user of its own, short of writing to sockets."""
    gc.disable()  # The servers freeze their heaps, and one heap here holds all nodes.
    try:
        return _Evening(nodes, users_per_node, workers).measure()
    finally:
        gc.enable()


def _leader_kb_per_user(nodes: int, users: int) -> float:
    """Return the slope of the presence state in leaders and relays, up to twice as many users."""
    points: list[tuple[int, float]] = []
    for per_node in (users // nodes, 2 * users // nodes):
        network = _Evening(nodes, per_node, WORKERS_PER_NODE).network
        sizes = [_state_bytes(node, with_workers=False) for node in network.nodes.values()]
        points.append((nodes * per_node, sum(sizes) / 1000))
    return Line.through(*points).slope


async def measure_huge_guild(members: int = 100_000, sessions: int = 100) -> dict[str, float]:
    """Return the megabytes of Python heap that sessions in a huge guild cost a worker.

    A tenth of the members are online. Every session shows the member list, and receives messages
    from members without a session. The leader's state for these sessions is included, and so are
    their resume buffers, in which the unacknowledged lists take most of a partial replica's figure.
    """
    env, user_ids = await GatewayEnv.build(), range(FIRST_USER_ID, FIRST_USER_ID + members)
    try:
        await env.runtime.write([User(id=i, username=f"user{i:x}") for i in user_ids])
        await env.guild(GUILD_ID, user_ids[0])
        rows = [Member(guild_id=GUILD_ID, user_id=i, joined_at_ms=1 << 40) for i in user_ids]
        await env.runtime.write([*rows, *map(token_of, user_ids[:sessions])])
        workers = GossipWorkers(env)
        for user_id in user_ids[::10]:
            env.runtime.presence.report(
                SessionPresence(user_id, "s", "web", PresencePut()), [GUILD_ID]
            )
        # The leader loads the guild and sorts its list once for all workers.
        await _open_guild(workers, workers.add(), user_ids[:1])
        return {
            "partial_mb": await _trace(workers, workers.add(), user_ids, sessions),
            "full_mb": await _trace(workers, workers.add(is_partial=False), user_ids, sessions),
        }
    finally:
        await env.close()


async def _trace(workers: GossipWorkers, worker: Gateway, user_ids: range, sessions: int) -> float:
    tracemalloc.start()
    try:
        clients = await _open_guild(workers, worker, user_ids[:sessions])
        for user_id in user_ids[-200:]:
            await workers.env.call("create_message", user_id, {"content": "hi"}, channel_id=TEXT)
        await workers.env.settle()
        assert clients[0].names().count("MESSAGE_CREATE") == 200
        clients[0].told.clear()
        for gateway in workers.env.gateways:
            for connection in gateway.connections:
                connection.transport.written.clear()
        gc.collect()
        return round(tracemalloc.get_traced_memory()[0] / 1e6, 1)
    finally:
        tracemalloc.stop()


async def _open_guild(workers: GossipWorkers, worker: Gateway, users: range) -> list[MemoryClient]:
    clients = [await workers.connect(worker, user_id) for user_id in users]
    for client in clients:
        client.say((14, {"guild_id": str(GUILD_ID), "channels": {str(TEXT): [[0, 99]]}}))
    await wait_until(lambda: all(b'"SYNC"' in client.pipe.written for client in clients))
    return clients


def presence_results(scale: Scale) -> list[Result]:
    """Return this module's part of the `scaleout` benchmark."""
    rounds = measure_convergence(scale.of(100, 10))
    slowest = max(rounds.values())
    guild = asyncio.run(measure_huge_guild(scale.of(100_000, 3_000)))
    return [
        Result("scaleout.rounds", str(slowest), "≤ 10", slowest <= 10, rounds),
        Result("scaleout.guild", str(guild["partial_mb"]), "< 10", guild["partial_mb"] < 10),
        Result("scaleout.guild.full", str(guild["full_mb"]), "", None),
    ]


@scenario("scaleout.presence", "scaleout.change", rounds=1)
def presence_growth(scale: Scale) -> list[Result]:
    small, large = (measure_costs(n, scale.of(USERS_PER_NODE, 10)) for n in (10, scale.of(100, 12)))
    ratios = [large[name] / small[name] for name in large]
    growth = " / ".join(f"{ratio:.2f}" for ratio in ratios)
    return [
        Result("scaleout.presence", growth, f"≤ {MAX_GROWTH}", max(ratios) <= MAX_GROWTH, small),
        Result("scaleout.change", " / ".join(map(str, large.values())), "", None, large),
    ]


@scenario("scaleout.presence.memory", rounds=1)
def presence_memory(scale: Scale) -> list[Result]:
    users = scale.of(3000, 120)
    with gc_paused():
        slopes = [_leader_kb_per_user(n, users) for n in (MEASURED_NODES, scale.of(100, 12))]
    return [Result("scaleout.presence.memory", " / ".join(f"{kb:.1f}" for kb in slopes), "", None)]
