"""Runs a program as if it had been started directly: same terminal, signals and exit status."""

import asyncio
import os
import resource
import signal
import subprocess  # noqa: TID251 - the program is no helper of a server
import sys
import threading
from collections.abc import Mapping, Sequence
from contextlib import suppress
from typing import NoReturn

import click

from hearth.util.parent_process import exit_with_parent

_KEYBOARD_SIGNALS = {signal.SIGINT, signal.SIGQUIT}
_SIGNALS = {*_KEYBOARD_SIGNALS, signal.SIGTERM, signal.SIGHUP, signal.SIGUSR1, signal.SIGUSR2}
_SI_KERNEL = 0x80


class Program:
    """Receives this process's signals. Create it before any thread, which inherits the mask."""

    def __init__(self, command: Sequence[str], umask: int) -> None:
        self._command, self._umask = command, umask
        self._process: subprocess.Popen[bytes] | None = None
        self._mask = signal.pthread_sigmask(signal.SIG_BLOCK, _SIGNALS)
        self._starting = threading.Lock()
        self.interrupted_by = 0
        """A signal that canceled the start."""

    def forward_signals(self) -> None:
        """Start forwarding. Until the program runs, a signal cancels the current task."""
        task = asyncio.current_task()
        threading.Thread(target=self._forward, args=[task], daemon=True).start()

    def _forward(self, task: asyncio.Task[object]) -> None:
        while True:
            received = signal.sigwaitinfo(_SIGNALS)
            with self._starting:
                if self._process is not None:
                    if not _has_reached(received, self._process.pid):
                        self._process.send_signal(received.si_signo)
                elif signal.getsignal(received.si_signo) != signal.SIG_IGN:  # As under nohup.
                    self.interrupted_by = received.si_signo
                    with suppress(RuntimeError):
                        task.get_loop().call_soon_threadsafe(task.cancel)

    async def run(self, env: Mapping[str, str]) -> int:
        """Return the program's exit code, or the negated signal that killed it."""
        parent = os.getpid()

        def prepare() -> None:
            exit_with_parent(parent, serves_clients=True)
            signal.pthread_sigmask(signal.SIG_SETMASK, self._mask)

        with self._starting:
            if self.interrupted_by:
                return -self.interrupted_by
            try:
                # Inherited descriptors, such as PM2's IPC channel, are meant for the program.
                self._process = subprocess.Popen(  # noqa: S603, ASYNC220
                    self._command,
                    env=env,
                    umask=self._umask,
                    preexec_fn=prepare,  # noqa: PLW1509 - the program isn't ours, and we are small
                    close_fds=False,
                )
            except OSError as error:
                click.echo(f"Error: Cannot run {self._command[0]}: {error.strerror}.", err=True)
                status = 127 if isinstance(error, FileNotFoundError) else 126
                raise click.exceptions.Exit(status) from None
        return await asyncio.to_thread(self._process.wait)


def _has_reached(received: "signal.struct_siginfo", pid: int) -> bool:
    """Return whether the terminal signaled a process too. Many quit at once on a second Ctrl+C."""
    if received.si_signo in _KEYBOARD_SIGNALS and received.si_code == _SI_KERNEL:
        with suppress(ProcessLookupError):
            return os.getpgid(pid) == os.getpgrp()
    return False


def exit_like(status: int) -> NoReturn:
    """Exit with a program's code, or die of the signal that killed it."""
    if status < 0:
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        with suppress(OSError):
            signal.signal(-status, signal.SIG_DFL)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [-status])
        signal.raise_signal(-status)
    sys.exit(status if status >= 0 else 128 - status)  # A container's PID 1 survives the signal.
