"""A server with several workers."""

import os
from contextlib import suppress
from pathlib import Path

from tests.support.harness import Client, Gateway, Server
from tests.support.integration.guilds import GuildEnv

WORKERS = 3

PROCESSES = WORKERS + 1
"""The leader comes on top."""


def workers(server: Server) -> list[int]:
    """Return the processes of the leader and the workers, the oldest first."""
    assert server.process is not None
    pid = server.process.pid
    return [int(part) for part in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def leader_pid(server: Server) -> int:
    """Return the process that holds the lock of the data."""
    lock = str((server.data / "lock").resolve())
    (owner,) = [pid for pid in workers(server) if lock in _links(pid)]
    return owner


def connections(server: Server, client_port: int = 0) -> dict[int, int]:
    """Return how many TCP connections each worker has accepted and still holds.

    With `client_port`, only the connection from this port counts.
    """
    local, remote = f":{server.port:04X}", f":{client_port:04X}" if client_port else ""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    inodes = {
        row[9]
        for row in rows
        if row[1].endswith(local) and row[2].endswith(remote) and row[3] == "01"
    }
    return {pid: sum(link[8:-1] in inodes for link in _links(pid)) for pid in workers(server)}


def _links(pid: int) -> list[str]:
    """Return what the descriptors of a process lead to. They can close, and the process can end."""
    found: list[str] = []
    with suppress(OSError):
        for path in Path(f"/proc/{pid}/fd").iterdir():
            with suppress(OSError):
                found.append(os.readlink(path))
    return found


async def connect_many(guild_env: GuildEnv, count: int) -> list[Gateway]:
    """Connect bob `count` times, so that every worker has some of the sessions."""
    sessions: list[Gateway] = []
    while len(sessions) < count or sum(map(bool, connections(guild_env.server).values())) < WORKERS:
        client = Client(
            guild_env.server, guild_env.bob.id, guild_env.bob.token, name=guild_env.bob.name
        )
        guild_env.clients.append(client)
        sessions.append(await client.connect())
    return sessions
