"""Starts, stops and reaps child processes. `parent_process` is the child's side."""

import asyncio
import os
import signal
import subprocess
import sys
import time
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from math import inf
from pathlib import Path
from typing import Any

POLL_INTERVAL_S = 0.2


def hearth_command(executable: Path | None) -> list[str]:
    """Return the command `hearth`. A packaged `executable` can be newer than this process."""
    return [str(executable)] if executable else [sys.executable, "-m", "hearth"]


async def start(command: Sequence[str], env: Mapping[str, str] = {}, **options: Any) -> Process:
    """Start a program with `env` added to our environment. stdin and stdout default to pipes."""
    options = {"stdin": PIPE, "stdout": PIPE, **options}
    return await asyncio.create_subprocess_exec(*command, env={**os.environ, **env}, **options)


async def start_module(
    module: str, *args: object, pid_last: bool = False, **options: Any
) -> Process:
    """Start a module in our own Python, and pass it our PID so that it can exit with us."""
    args = (*args, os.getpid()) if pid_last else (os.getpid(), *args)
    return await start([sys.executable, "-m", module, *map(str, args)], **options)


def kill(process: Process | None) -> None:
    """Kill a process if it is running."""
    if process is not None and process.returncode is None:
        with suppress(ProcessLookupError):
            process.kill()


async def stop(process: Process, grace_s: float = 0.0) -> int:
    """Kill a process unless it exits within `grace_s`, reap it, and return its exit code."""
    try:
        if grace_s:
            with suppress(TimeoutError):
                await asyncio.wait_for(process.wait(), grace_s)
    finally:
        kill(process)
    if process.stdin is not None:
        process.stdin.close()
    if process.stdout is not None:
        await process.stdout.read()  # Unread output would keep the pipe open.
    return await process.wait()


def _unblock_signals() -> None:
    """Clear the mask that a child inherits. In the parent, that would deliver held signals."""
    signal.pthread_sigmask(signal.SIG_SETMASK, ())


def run(
    command: Sequence[str | Path],
    env: Mapping[str, str] = {},
    timeout_s: float = inf,
    must_stop: Callable[[], bool] = lambda: False,
) -> tuple[str, str | None]:
    """Run a program to completion. Return its output, and why it failed or else None."""
    deadline, env = time.monotonic() + timeout_s, {**os.environ, **env}
    try:
        process = subprocess.Popen(  # noqa: S603
            command,
            env=env,
            stdin=DEVNULL,
            stdout=PIPE,
            stderr=PIPE,
            errors="replace",
            preexec_fn=_unblock_signals,
        )
    except OSError as error:
        return "", f"{command[0]}: {error.strerror}"
    with process:
        try:
            while not must_stop() and time.monotonic() < deadline:
                with suppress(subprocess.TimeoutExpired):
                    output, errors = process.communicate(timeout=POLL_INTERVAL_S)
                    reason = errors.strip() or f"The command exited with code {process.returncode}."
                    return output, reason if process.returncode else None
        finally:
            process.kill()
    return "", f"The command timed out after {timeout_s:.0f} seconds."
