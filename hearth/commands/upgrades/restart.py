"""Signals a running server to re-execute as the new version, and waits until it has."""

import os
import socket
import struct
import time
from contextlib import suppress
from pathlib import Path
from typing import NamedTuple

import click

from hearth.net.admin_client import LEADER_TIMEOUT_S
from hearth.server.upgrades.installation import EXECUTABLE_ENV
from hearth.server.upgrades.restart import QUEUED_NOTICE, RESTART_SIGNAL, is_queued
from hearth.server.workers.reexec import STANDBY_TIMEOUT_S
from hearth.util import server_lock

SHUTDOWN_TIMEOUT_S = 180.0 + STANDBY_TIMEOUT_S
"""Timeout for the old version to release the admin socket. The new one has no limit."""

POLL_INTERVAL_S = 0.05

_PEER_CREDENTIALS = struct.Struct("3i")
"""The process at the other end of a Unix socket: pid, uid and gid."""


class _AdminSocket(NamedTuple):
    """The process behind the admin socket, and when it has opened the socket."""

    pid: int
    opened_ns: int


def restart_server(data: Path, program: Path) -> None:
    """Restart the server of a data directory if it runs from `program`, and say what happened."""
    deadline = time.monotonic() + LEADER_TIMEOUT_S
    while (old := _inspect_admin_socket(data)) is None and server_lock.is_held(data):
        if time.monotonic() > deadline:
            click.echo("The server is starting or stopping. Restart it once it is ready.")
            return
        time.sleep(POLL_INTERVAL_S)
    if old is None:
        click.echo(f"No server is running with the data in {data.absolute()}. Start or restart it.")
        return
    if _executable_of(old.pid) != program:
        click.echo(f"The server was not started from {program}. Restart it with this file.")
        return
    parent = _parent_pid(old.pid)
    # Workers are forks of the supervisor, which is the process that keeps its PID.
    main = parent if _read_proc(parent, "cmdline") == _read_proc(old.pid, "cmdline") else old.pid
    click.echo(
        "The server is restarting. If its data needs a migration, it takes a snapshot first."
    )
    os.kill(old.pid, RESTART_SIGNAL)
    deadline = time.monotonic() + SHUTDOWN_TIMEOUT_S
    while (current := _inspect_admin_socket(data)) in (old, None):
        if not _parent_pid(main):
            raise click.ClickException(
                "The new version did not start. See its log for details. To go back, run `hearth"
                " rollback`."
            )
        if current == old and time.monotonic() > deadline:
            if is_queued(main):
                click.echo(QUEUED_NOTICE)
                return
            raise click.ClickException("The old version is still running. See its log for details.")
        time.sleep(POLL_INTERVAL_S)
    click.echo("The new version is running.")


def _inspect_admin_socket(data: Path) -> _AdminSocket | None:
    """Return who listens at the admin socket, or None if nobody does."""
    path = data / "admin.sock"
    with (
        suppress(FileNotFoundError, ConnectionError),
        socket.socket(socket.AF_UNIX, socket.SOCK_STREAM) as connection,
    ):
        opened_ns = path.stat().st_mtime_ns
        connection.connect(str(path))
        peer = connection.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, _PEER_CREDENTIALS.size)
        return _AdminSocket(_PEER_CREDENTIALS.unpack(peer)[0], opened_ns)
    return None


def _read_proc(pid: int, name: str) -> bytes:
    """Return a file of /proc, or nothing if the process has ended or is in another container."""
    try:
        return Path(f"/proc/{pid}/{name}").read_bytes()
    except OSError:
        return b""


def _executable_of(pid: int) -> Path | None:
    for line in _read_proc(pid, "environ").split(b"\0"):
        name, _, value = os.fsdecode(line).partition("=")
        if name == EXECUTABLE_ENV:
            return Path(value).resolve()
    return None


def _parent_pid(pid: int) -> int:
    """Return the parent of a process, -1 if it has none here, or 0 if the process has ended."""
    fields = _read_proc(pid, "stat").rpartition(b") ")[2].split()
    return (int(fields[1]) or -1) if fields and fields[0] != b"Z" else 0
