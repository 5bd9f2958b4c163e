"""Measures presence gossip and partial replicas in one process, without engines or sockets."""

import asyncio
import gc
import random
import tempfile
import time
import tracemalloc
from pathlib import Path

import msgspec
from msgspec.structs import replace

from hearth.core.cluster.presence.gossip import ROUND_S, PresenceGossip, PresenceMessage
from hearth.core.cluster.presence.origin import Origin
from hearth.core.cluster.presence.records import PresenceRecord, TableChanges
from hearth.core.cluster.presence.table import PresenceTable
from hearth.core.guilds.members import Member
from hearth.core.users.models import User
from hearth.core.users.presence import PresencePut, SessionPresence
from hearth.net.gateway.connection import Gateway
from hearth.store.presence import PresenceStore
from perf.support.registry import Result, Scale
from tests.sim.presence_network import measure_convergence
from tests.support.harness import wait_until
from tests.support.integration.gateway import GUILD_ID, TEXT, GatewayEnv, MemoryClient, token_of
from tests.support.integration.gossip_workers import GossipWorkers

FIRST_USER_ID = 1 << 60
WORKERS, LOGINS_PER_ROUND = 100, 5


def measure_change_cost(sessions: int = 50_000, rounds: int = 20) -> dict[str, float]:
    """Return what a relay spends to receive a login or logout and to pass it on, without TLS."""
    rng, origins = random.Random(0), [Origin(number + 1) for number in range(WORKERS)]
    online: dict[Origin, list[int]] = {origin: [] for origin in origins}

    def log_in(origin: Origin) -> None:
        online[origin].append(user_id := rng.getrandbits(62))
        origin.put(user_id, user_id, PresenceRecord(f"{user_id:032x}", 1 << 40, "web", None))

    def log_out(origin: Origin) -> None:
        user_id = online[origin].pop(rng.randrange(len(online[origin])))
        origin.put(user_id, user_id, replace(origin.get(user_id), ended=True))
        origin.delete_at(user_id, 0)

    for number in range(sessions):
        log_in(origins[number % WORKERS])
    with tempfile.TemporaryDirectory() as folder:
        store = PresenceStore(Path(folder))
        relay = PresenceGossip[int](PresenceTable(store), 0.0, rng, msgspec.msgpack.encode)
        for origin in origins:
            relay.publish(1, origin.delta(0))
        cpu_s = wire_bytes = 0
        for number in range(rounds):
            before = {origin.id: (origin.version, number, 0) for origin in origins}
            for origin in origins:
                origin.expire(0)
                for change in [log_out, log_in] * LOGINS_PER_ROUND:
                    change(origin)
            deltas = [origin.delta(before[origin.id][0]) for origin in origins]
            frame = msgspec.msgpack.encode(PresenceMessage(None, deltas))
            started = time.process_time()
            relay.tick(number * ROUND_S, [1, 2])
            relay.receive(1, msgspec.msgpack.decode(frame, type=PresenceMessage))
            msgspec.msgpack.encode(relay.receive(2, PresenceMessage(before)))
            cpu_s += time.process_time() - started
            wire_bytes += len(frame)
        pages = store._env.stat()  # The file also has the free pages of the last transactions.
        table_bytes = (pages["leaf_pages"] + pages["branch_pages"]) * pages["psize"]
        store.close()
    changes = rounds * WORKERS * LOGINS_PER_ROUND * 2
    return {
        "cpu_us_per_change": round(cpu_s / changes * 1e6, 1),
        "bytes_per_change": round(wire_bytes / changes),
        "table_bytes_per_session": round(table_bytes / sessions),
    }


async def measure_bystander_cost(rounds: int = 100) -> dict[str, float]:
    """Return the microseconds that a process spends on a login or logout of a stranger."""
    env, rng = await GatewayEnv.build(), random.Random(0)
    try:
        worker, costs = GossipWorkers(env).add().runtime, {"worker_us": 0.0, "leader_us": 0.0}
        env.runtime.partitions.epochs.clear()
        for _ in range(rounds):
            users = [rng.getrandbits(62) for _ in range(1000)]
            changes = TableChanges(users, users, [(i, f"{i:032x}") for i in users[::2]])
            frame = msgspec.msgpack.encode(changes)
            for name, runtime in zip(costs, (worker, env.runtime), strict=True):
                started = time.process_time()
                runtime.presence.apply(msgspec.msgpack.decode(frame, type=TableChanges))
                costs[name] += (time.process_time() - started) / len(users)
        return {name: round(cost / rounds * 1e6, 2) for name, cost in costs.items()}
    finally:
        await env.close()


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
            env.runtime.presence.report(SessionPresence(user_id, "s", "web", PresencePut()))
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
    slowest, change = max(rounds.values()), measure_change_cost(scale.of(50_000, 1_000))
    guild = asyncio.run(measure_huge_guild(scale.of(100_000, 3_000)))
    details = change | asyncio.run(measure_bystander_cost())
    return [
        Result("scaleout.rounds", str(slowest), "≤ 10", slowest <= 10, rounds),
        Result("scaleout.change", " / ".join(map(str, change.values())), "", None, details),
        Result("scaleout.guild", str(guild["partial_mb"]), "< 10", guild["partial_mb"] < 10),
        Result("scaleout.guild.full", str(guild["full_mb"]), "", None),
    ]
