"""Re-executes the supervisor as a new version of the program.

The process survives, along with its workers and sockets. The new supervisor then replaces the
workers.
"""

import logging
import os
import socket
import sys
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.server.upgrades.installation import get_executable
from hearth.util import child_process

logger = logging.getLogger(__name__)

_HANDOVER_ENV, DRY_RUN_ENV = "_HEARTH_LEGACY", "_HEARTH_TRIAL"
"""Environment variables for the new program, which does a dry run first."""

REPLACES_DATA_ENV = "_HEARTH_REPLACES_DATA"
"""Tells a dry run that a restore or a rollback replaces the stores before the start."""

DRY_RUN_TIMEOUT_S = 60.0
"""Timeout for the dry run."""

STANDBY_TIMEOUT_S = 120.0
"""How long the next leader may preload guilds before the old one retires."""


class WorkerProcess(Struct, frozen=True, rename={"slot": "place", "started_at": "began"}):
    """A worker's slot, number and monotonic start time."""

    slot: int
    number: int
    started_at: float


class SupervisorHandover(Struct):
    """The workers and socket descriptors that a supervisor passes to its successor."""

    addresses: list[str]
    sockets: list[list[int]]
    """The sockets of each worker."""
    passed: list[int]
    """The sockets that Hearth itself has inherited."""
    running: dict[int, WorkerProcess]
    """Workers by PID. 0.2.0 shifts their slots."""
    places: dict[int, int] = {}
    """The actual slot of each process."""


class TopologyChangedError(Exception):
    """The configured addresses or worker count differ from the old supervisor's."""


def read_handover(addresses: Sequence[str], count: int) -> SupervisorHandover | None:
    """Return the old supervisor's state, if any. Raises if the settings no longer match."""
    text = os.environ.pop(_HANDOVER_ENV, None)
    if text is None:
        return None
    handover = msgspec.json.decode(text, type=SupervisorHandover)
    if [*addresses] != handover.addresses or count != len(handover.sockets):
        raise TopologyChangedError
    return handover


def count_running_workers() -> int:
    """Return how many workers the old supervisor has, or 0 if there is none."""
    text = os.environ.get(_HANDOVER_ENV)
    return 0 if text is None else len(msgspec.json.decode(text, type=SupervisorHandover).sockets)


def is_successor() -> bool:
    """Return whether this program replaces an old supervisor."""
    return _HANDOVER_ENV in os.environ


def is_dry_run() -> bool:
    """Return whether this is a dry run that only checks for errors."""
    return DRY_RUN_ENV in os.environ


def adopt_sockets(
    handover: SupervisorHandover,
) -> tuple[list[socket.socket], list[list[socket.socket]]]:
    """Return the sockets that Hearth has inherited, and those of each worker."""
    fds = {*handover.passed, *(fd for row in handover.sockets for fd in row)}
    opened = {fd: socket.socket(fileno=fd) for fd in fds}
    for sock in opened.values():
        sock.set_inheritable(False)
    inherited = [opened[fd] for fd in handover.passed]
    return inherited, [[opened[fd] for fd in row] for row in handover.sockets]


def adopt_workers(handover: SupervisorHandover) -> dict[int, WorkerProcess]:
    """Return the workers by PID."""
    return {
        pid: replace(worker, slot=handover.places[pid]) for pid, worker in handover.running.items()
    }


def build_handover(
    addresses: Sequence[str],
    sockets: Sequence[Sequence[socket.socket]],
    inherited: Iterable[socket.socket],
    workers: Mapping[int, WorkerProcess],
) -> SupervisorHandover:
    """Build the state for the next supervisor."""
    return SupervisorHandover(
        [*addresses],
        [[sock.fileno() for sock in row] for row in sockets],
        [sock.fileno() for sock in inherited],
        dict(workers),
        {pid: worker.slot for pid, worker in workers.items()},
    )


def exec_successor(handover: SupervisorHandover, must_stop: Callable[[], bool]) -> None:
    """Exec the currently installed program with its settings.

    Returns only if that program cannot start, or if the server must stop.
    """
    command = own_command()
    environment = {**os.environ, _HANDOVER_ENV: msgspec.json.encode(handover).decode()}
    error = dry_run_error(environment, must_stop)
    if must_stop():
        return
    if error is not None:
        logger.error("workers not replaced reason=%s", error)
        return
    for row in handover.sockets:
        for sock in row:
            os.set_inheritable(sock, True)
    logger.info("replacing workers count=%d", len(handover.sockets))
    os.execve(command[0], command, environment)  # noqa: S606


def own_command(program: Path | None = None) -> list[str]:
    """Return the command line for `program` or the installed one, with our arguments."""
    program = program or get_executable()  # Each version bundles its own Python.
    return [str(program), *sys.argv[1:]] if program else [sys.executable, *sys.orig_argv[1:]]


def dry_run_error(
    environment: Mapping[str, str], must_stop: Callable[[], bool], program: Path | None = None
) -> str | None:
    """Return why `program` or the installed one cannot start, or None if it can."""
    return dry_run(environment, must_stop, program)[1]


def dry_run(
    environment: Mapping[str, str], must_stop: Callable[[], bool], program: Path | None = None
) -> tuple[str, str | None]:
    """Return the output of a dry run, and why it failed or else None."""
    environment = {**environment, DRY_RUN_ENV: "1"}
    return child_process.run(own_command(program), environment, DRY_RUN_TIMEOUT_S, must_stop)
