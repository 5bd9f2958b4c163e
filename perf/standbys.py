"""Measures the pause of writing when a standby of PostgreSQL or a replica of Redis takes over.

The primary fails, and its port answers nothing from then on. The other server is promoted a second
later, when Hearth has tried it in vain. Times count from the failure.
"""

from __future__ import annotations

import asyncio
import signal
import socket
import sys
import tempfile
import time
from contextlib import ExitStack
from pathlib import Path

from harness import ROOT, say, spread
from rows import Figure, Scale, row

sys.path.insert(0, str(ROOT))

from tests import postgres
from tests.harness import Client, Server, until, until_yes
from tests.valkey import Valkey, address

GOAL_S, PROMOTE_S, LONGEST_S = 10.0, 1.0, 60.0
ROUNDS = 3


async def database_pause(ann: Client, primary: postgres.Server, standby: postgres.Server) -> float:
    """Return the seconds until a community can be created again."""

    async def writes() -> bool:
        return (await ann.post("/guilds", {"name": "Den"})).status < 300

    await until(lambda: standby.has_all_of(primary))
    began = time.monotonic()
    primary.stop("immediate")
    with socket.create_server(("127.0.0.1", primary.port)):
        writing = asyncio.create_task(until_yes(writes))
        await asyncio.sleep(PROMOTE_S)
        await asyncio.to_thread(standby.promote)
        await writing
    return time.monotonic() - began


async def counters_pause(ann: Client, primary: Valkey, replica: Valkey) -> float:
    """Return the seconds until the replica has a count that was made after the failure."""
    began = time.monotonic()
    primary.process.send_signal(signal.SIGSTOP)
    await ann.post("/guilds", {"name": "Den"})
    await asyncio.sleep(PROMOTE_S)
    replica.ask("REPLICAOF", "NO", "ONE")
    await until(lambda: replica.keys("counters"))
    return time.monotonic() - began


async def both_pauses() -> tuple[float, float]:
    with ExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        stack.callback((primary := postgres.Server()).delete)
        stack.callback((standby := postgres.Server(follows=primary)).delete)
        valkey = stack.enter_context(Valkey(folder))
        replica = stack.enter_context(valkey.replica())
        server = Server(
            folder / "data",
            HEARTH_STORAGE_METADATA=standby.added_to(primary.create()),
            HEARTH_STORAGE_COUNTERS=address(valkey.port, replica.port),
        )
        stack.callback(server.start().kill)
        ann = server.person("ann")
        async with asyncio.timeout(LONGEST_S):
            counters_s = await counters_pause(ann, valkey, replica)
            database_s = await database_pause(ann, primary, standby)
        await ann.close()
    say(f"  PostgreSQL {database_s:.1f} s, Redis {counters_s:.1f} s")
    return database_s, counters_s


KEYS = "standby.postgres", "standby.redis"


@row(*KEYS)
def standbys(scale: Scale) -> list[Figure]:
    """Let both primaries of a server fail, one after the other."""
    runs = [asyncio.run(both_pauses()) for _ in range(min(scale.rounds, ROUNDS))]
    return [
        Figure(key, spread([*times], 1), f"< {GOAL_S:.0f}", max(times) < GOAL_S, {"seconds": times})
        for key, times in zip(KEYS, zip(*runs, strict=True), strict=True)
    ]
