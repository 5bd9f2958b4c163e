"""The ways in which a server stops and comes back. Each returns once it serves again."""

import asyncio
import os
import signal
import time
from collections.abc import Awaitable, Callable
from random import Random
from typing import NamedTuple

from tests.support.connection_probe import ConnectionProbe
from tests.support.harness import Server, wait_until
from tests.support.integration.maintenance import wait_for_state
from tests.support.integration.workers import leader_pid, workers

STOP_LIMIT_S = 30.0
"""The manual promises ten seconds. The rest allows for a busy machine."""


class Transition(NamedTuple):
    """A transition, and what the manual promises about it."""

    run: Callable[[Server, Random], Awaitable[None]]
    keeps_sessions: bool = False
    keeps_calls: bool = False
    needs_workers: bool = False


def has_workers(server: Server) -> bool:
    return server.env["HEARTH_SERVER_WORKERS"] != "1"


def _signal(server: Server, number: signal.Signals) -> None:
    assert server.process is not None
    server.process.send_signal(number)


def _count(server: Server, text: str) -> int:
    assert server.process is not None
    assert server.process.poll() is None, "the server has exited"
    return server.log.read_text().count(text)


async def _stop_and_start(server: Server, statuses: set[int]) -> None:
    started_at = time.monotonic()
    assert await asyncio.to_thread(server.stop) in statuses
    assert time.monotonic() - started_at < STOP_LIMIT_S
    await asyncio.to_thread(server.start)


async def stop(server: Server, random: Random) -> None:
    await _stop_and_start(server, {0})


async def restart(server: Server, random: Random) -> None:
    done = "workers replaced" if has_workers(server) else "ready listeners="
    before = _count(server, done)
    with ConnectionProbe((server.host, server.port)) as probe:
        _signal(server, signal.SIGUSR2)
        await wait_until(lambda: _count(server, done) > before)
    assert probe.faults == [], "a restart refused or dropped connections"
    assert set(probe.answers) == {b"HTTP/1.1 200 OK"}


async def stop_during_restart(server: Server, random: Random) -> None:
    _signal(server, signal.SIGUSR2)
    await asyncio.sleep(random.uniform(0, 8))
    await _stop_and_start(server, {0})


async def kill(server: Server, random: Random) -> None:
    assert await asyncio.to_thread(server.kill) == -signal.SIGKILL
    await asyncio.to_thread(server.start)


async def kill_during_stop(server: Server, random: Random) -> None:
    _signal(server, signal.SIGTERM)
    await asyncio.sleep(random.uniform(0, 2))
    assert await asyncio.to_thread(server.kill) in (0, -signal.SIGKILL)
    await asyncio.to_thread(server.start)


async def _end_child(server: Server, pid: int, number: signal.Signals, done: str) -> None:
    # The supervisor gives up on children that keep exiting right after their start.
    await asyncio.sleep(1)
    before = _count(server, done)
    os.kill(pid, number)
    await wait_until(lambda: _count(server, done) > before)
    await wait_for_state(server, bool)


def _pick_worker(server: Server, random: Random) -> int:
    return random.choice([pid for pid in workers(server) if pid != leader_pid(server)])


async def kill_leader(server: Server, random: Random) -> None:
    await _end_child(server, leader_pid(server), signal.SIGKILL, "ready listeners=")


async def kill_worker(server: Server, random: Random) -> None:
    await _end_child(server, _pick_worker(server, random), signal.SIGKILL, "ready worker=")


async def stop_worker(server: Server, random: Random) -> None:
    await _end_child(server, _pick_worker(server, random), signal.SIGTERM, "ready worker=")


TRANSITIONS = {
    transition.run.__name__: transition
    for transition in (
        Transition(stop, keeps_sessions=True, keeps_calls=True),
        Transition(restart, keeps_sessions=True, keeps_calls=True),
        Transition(stop_during_restart, keeps_sessions=True),
        Transition(kill),
        Transition(kill_during_stop),
        Transition(kill_leader, needs_workers=True),
        Transition(kill_worker, needs_workers=True),
        Transition(stop_worker, keeps_sessions=True, needs_workers=True),
    )
}
