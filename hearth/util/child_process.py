"""Starts, stops and reaps child processes. `parent_process` is the child's side.

Every start is a vfork. A full fork, which uvloop's subprocesses and `preexec_fn` make, would pause
the event loop while it copies the page tables. A child therefore inherits the signals that the
server blocks, and calls `signals.unblock` itself.
"""

import asyncio
import errno
import os
import socket
import subprocess  # noqa: TID251
import sys
import threading
import time
from asyncio.subprocess import DEVNULL, PIPE
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import ExitStack, suppress
from math import inf
from pathlib import Path
from typing import IO, Any

POLL_INTERVAL_S = 0.2

MAX_LINE_BYTES = 1 << 16


def hearth_command(executable: Path | None) -> list[str]:
    """Return the command `hearth`. A packaged `executable` can be newer than this process."""
    return [str(executable)] if executable else [sys.executable, "-m", "hearth"]


class Process:
    """A running child. `stdin` and `stdout` are None unless they were requested as pipes."""

    def __init__(
        self,
        popen: subprocess.Popen[bytes],
        stdin: asyncio.StreamWriter | None,
        stdout: asyncio.StreamReader | None,
    ) -> None:
        self._popen = popen
        self.pid = popen.pid
        self.stdin = stdin
        self.stdout = stdout
        self._exited = asyncio.Event()
        loop = asyncio.get_running_loop()
        threading.Thread(target=self._reap, args=[loop], name="reaper", daemon=True).start()

    @property
    def returncode(self) -> int | None:
        """The exit code, or the negated signal that killed the process. None while it runs."""
        return self._popen.returncode

    def kill(self) -> None:
        """Kill the process if it is running."""
        self._popen.kill()

    async def wait(self) -> int:
        """Wait until the process has exited, and return its exit code."""
        await self._exited.wait()
        return self._popen.returncode

    async def communicate(self, data: bytes = b"") -> bytes:
        """Send all of the input, wait for the exit, and return the output."""
        assert self.stdin is not None
        assert self.stdout is not None
        if not self.stdin.is_closing():
            self.stdin.write(data)
            self.stdin.close()
        output = await self.stdout.read()
        await self.wait()
        return output

    def _reap(self, loop: asyncio.AbstractEventLoop) -> None:
        self._popen.wait()
        with suppress(RuntimeError):  # The loop has closed.
            loop.call_soon_threadsafe(self._on_exit)

    def _on_exit(self) -> None:
        if self.stdin is not None:
            self.stdin.close()
        self._exited.set()


class _PipeProtocol(asyncio.StreamReaderProtocol):
    def eof_received(self) -> bool:
        """Close our end once the child has closed its own."""
        super().eof_received()
        return False


async def _open_pipe(
    reader: asyncio.StreamReader, child_ends: ExitStack, on_failure: ExitStack
) -> tuple[socket.socket, asyncio.Transport, _PipeProtocol]:
    """Return the child's end and ours. They are sockets, because uvloop closes a pipe twice."""
    ours, theirs = socket.socketpair()
    child_ends.enter_context(theirs)
    loop = asyncio.get_running_loop()
    transport, protocol = await loop.create_connection(lambda: _PipeProtocol(reader), sock=ours)
    on_failure.callback(transport.abort)
    return theirs, transport, protocol


async def start(
    command: Sequence[str],
    env: Mapping[str, str] = {},
    *,
    stdin: int = PIPE,
    stdout: int | IO[bytes] = PIPE,
    stderr: int | IO[bytes] | None = None,
    pass_fds: Collection[int] = (),
    limit: int = MAX_LINE_BYTES,
) -> Process:
    """Start a program with `env` added to our environment. `limit` is its longest line."""
    writer, reader = None, None
    with ExitStack() as child_ends, ExitStack() as on_failure:
        if stdin == PIPE:
            end, transport, protocol = await _open_pipe(
                asyncio.StreamReader(), child_ends, on_failure
            )
            writer = asyncio.StreamWriter(transport, protocol, None, asyncio.get_running_loop())
            stdin = end.fileno()
        if stdout == PIPE:
            reader = asyncio.StreamReader(limit)
            end, _, _ = await _open_pipe(reader, child_ends, on_failure)
            stdout = end.fileno()
        # A child that exits with its parent does so when the thread that started it ends.
        popen = subprocess.Popen(  # noqa: S603, ASYNC220
            command,
            env={**os.environ, **env},
            stdin=stdin,
            stdout=stdout,
            stderr=stderr,
            pass_fds=pass_fds,
        )
        on_failure.callback(popen.wait)
        on_failure.callback(popen.kill)
        try:
            process = Process(popen, writer, reader)
        except RuntimeError as error:  # The limit on processes includes threads.
            raise OSError(errno.EAGAIN, os.strerror(errno.EAGAIN)) from error
        on_failure.pop_all()
    return process


async def start_module(
    module: str, *args: object, pid_last: bool = False, **options: Any
) -> Process:
    """Start a module in our own Python, and pass it our PID so that it can exit with us."""
    args = (*args, os.getpid()) if pid_last else (os.getpid(), *args)
    return await start([sys.executable, "-m", module, *map(str, args)], **options)


def kill(process: Process | None) -> None:
    """Kill a process if it is running."""
    if process is not None:
        process.kill()


async def stop(process: Process, grace_s: float = 0.0) -> int:
    """Kill a process unless it exits within `grace_s`, reap it, and return its exit code."""
    try:
        if grace_s:
            with suppress(TimeoutError):
                await asyncio.wait_for(process.wait(), grace_s)
    finally:
        kill(process)
    if process.stdout is not None:
        await process.stdout.read()  # Unread output would keep the pipe open.
    return await process.wait()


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
            command, env=env, stdin=DEVNULL, stdout=PIPE, stderr=PIPE, errors="replace"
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
