"""Replaces the launcher of several workers by a new version of the program.

The process stays, so its workers and sockets stay too. The new launcher then replaces the workers
one by one.
"""

import logging
import os
import socket
import subprocess
import sys
import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from pathlib import Path

import msgspec
from msgspec import Struct
from msgspec.structs import replace

from hearth.server.installation import executable

logger = logging.getLogger(__name__)

_LEGACY, TRIAL = "_HEARTH_LEGACY", "_HEARTH_TRIAL"
"""Environment variables for the new program. It tries a start first, to find errors."""

TRIAL_S = 60.0
"""Time for the new program to find errors."""

LOOK_S = 0.2
"""Interval at which the launcher looks whether it must stop meanwhile."""


class Running(Struct, frozen=True):
    """A worker: its place, its number, and when it started, in monotonic seconds."""

    place: int
    number: int
    began: float


class Legacy(Struct):
    """The workers and sockets that a launcher leaves to its successor. Sockets are descriptors."""

    addresses: list[str]
    sockets: list[list[int]]
    """The sockets of each worker."""
    passed: list[int]
    """The sockets that Hearth itself has inherited."""
    running: dict[int, Running]
    """The workers by process, with the places that all earlier versions understand."""
    places: dict[int, int] = {}
    """The real place of each process. Earlier versions do not tell."""


class Changed(Exception):
    """The settings want other addresses or another number of workers than the old launcher has."""


def legacy(addresses: Sequence[str], count: int) -> Legacy | None:
    """Return what the old launcher left, or None if there is none. Raises Changed."""
    text = os.environ.pop(_LEGACY, None)
    if text is None:
        return None
    left = msgspec.json.decode(text, type=Legacy)
    if [*addresses] != left.addresses or count != len(left.sockets):
        raise Changed
    return left


def is_successor() -> bool:
    """Return whether this program replaces an old launcher."""
    return _LEGACY in os.environ


def is_trial() -> bool:
    """Return whether this program should only look for errors, and then exit."""
    return TRIAL in os.environ


def sockets(left: Legacy) -> tuple[list[socket.socket], list[list[socket.socket]]]:
    """Return the sockets that Hearth has inherited, and those of each worker."""
    numbers = {*left.passed, *(number for row in left.sockets for number in row)}
    opened = {number: socket.socket(fileno=number) for number in numbers}
    for each in opened.values():
        each.set_inheritable(False)
    passed = [opened[number] for number in left.passed]
    return passed, [[opened[number] for number in row] for row in left.sockets]


def running(left: Legacy, *, node: bool) -> dict[int, Running]:
    """Return the workers by process.

    Outside of clusters, the owner of earlier versions had the first sockets. So the places of the
    other workers were lower by one.
    """
    return {
        pid: replace(each, place=left.places.get(pid, each.place + (each.place > 0 and not node)))
        for pid, each in left.running.items()
    }


def bequest(
    addresses: Sequence[str],
    kept: Sequence[Sequence[socket.socket]],
    passed: Iterable[socket.socket],
    workers: Mapping[int, Running],
    *,
    node: bool,
) -> Legacy:
    """Return what a launcher leaves to its successor, which can also have an earlier version."""
    return Legacy(
        [*addresses],
        [[each.fileno() for each in row] for row in kept],
        [each.fileno() for each in passed],
        {
            pid: replace(each, place=each.place - (each.place > 1 and not node))
            for pid, each in workers.items()
        },
        {pid: each.place for pid, each in workers.items()},
    )


def succeed(left: Legacy, must_stop: Callable[[], bool]) -> None:
    """Continue as the program that is now installed, with its settings.

    Return only if that program cannot start, or if the server must stop.
    """
    command = own_command()
    environment = {**os.environ, _LEGACY: msgspec.json.encode(left).decode()}
    error = trial_error(environment, must_stop)
    if must_stop():
        return
    if error is not None:
        logger.error("workers not replaced reason=%s", error)
        return
    for row in left.sockets:
        for each in row:
            os.set_inheritable(each, True)
    logger.info("replacing workers count=%d", len(left.sockets))
    os.execve(command[0], command, environment)  # noqa: S606


def own_command(program: Path | None = None) -> list[str]:
    """Return the command that starts `program` or the installed one with this one's arguments."""
    program = program or executable()  # Each version of it has a Python of its own.
    return [str(program), *sys.argv[1:]] if program else [sys.executable, *sys.orig_argv[1:]]


def trial_error(
    environment: Mapping[str, str], must_stop: Callable[[], bool], program: Path | None = None
) -> str | None:
    """Return why `program` or the installed one cannot start, or None if it can."""
    try:
        return _try(own_command(program), {**environment, TRIAL: "1"}, must_stop)
    except OSError as failed:
        return str(failed)


def _try(
    command: Sequence[str], environment: Mapping[str, str], must_stop: Callable[[], bool]
) -> str | None:
    """Start the program, and let it look for errors. Return its error, or None."""
    latest = time.monotonic() + TRIAL_S
    with subprocess.Popen(  # noqa: S603
        command,
        env=environment,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        text=True,
    ) as trial:
        while True:
            try:
                said = trial.communicate(timeout=LOOK_S)[1]
            except subprocess.TimeoutExpired:
                if must_stop() or time.monotonic() > latest:
                    trial.kill()
                    trial.communicate()
                    return f"no answer within {TRIAL_S:.0f} s"
            else:
                return said.strip() if trial.returncode else None
