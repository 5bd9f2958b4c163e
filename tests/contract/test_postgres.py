"""Failures that only a database on another machine has: lost commits, silence and a take-over."""

import asyncio
import os
import signal
import socket
import threading
import time
from collections.abc import Iterator
from contextlib import suppress

import pytest

from hearth.core.models.users import User
from hearth.core.ports.failures import Unavailable
from hearth.store.sql import postgres_line
from hearth.store.sql.postgres import numbered
from tests.postgres import Server, open_directory, server

ANN = User(id=1, username="ann")


class Relay:
    """A way to the database that can break during a commit.

    With `cut` set to `before`, the commit does not arrive. With `after`, its answer is lost.
    """

    def __init__(self, port: int) -> None:
        self._port = port
        self._listener = socket.create_server(("127.0.0.1", 0))
        self.port = self._listener.getsockname()[1]
        self.cut = ""
        threading.Thread(target=self._accept, daemon=True).start()

    def close(self) -> None:
        """Accept no more connections."""
        self._listener.close()

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                client, _ = self._listener.accept()
                there = socket.create_connection(("127.0.0.1", self._port))
                threading.Thread(target=self._ask, args=(client, there), daemon=True).start()
                threading.Thread(target=self._answer, args=(there, client), daemon=True).start()

    def _ask(self, client: socket.socket, there: socket.socket) -> None:
        with suppress(OSError):
            while data := client.recv(1 << 16):
                if b"COMMIT\0" in data and self.cut == "before":
                    break
                there.sendall(data)
        self._end(client, there)
        client.close()

    def _answer(self, there: socket.socket, client: socket.socket) -> None:
        with suppress(OSError):
            while data := there.recv(1 << 16):
                if b"COMMIT\0" in data and self.cut == "after":
                    break
                client.sendall(data)
        self._end(client, there)
        there.close()

    def _end(self, *sockets: socket.socket) -> None:
        self.cut = ""
        for each in sockets:
            with suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)


@pytest.fixture
def relay() -> Iterator[Relay]:
    made = Relay(server().port)
    yield made
    made.close()


@pytest.mark.parametrize("cut", ["before", "after"])
async def test_a_lost_commit_is_settled(relay: Relay, cut: str) -> None:
    """The caller learns what the database knows, and a refused change was not made."""
    address = server().create().replace(str(server().port), str(relay.port))
    directory = await open_directory(address)
    relay.cut = cut
    if cut == "before":
        with pytest.raises(Unavailable):
            await directory.commit([ANN], [])
    else:
        await directory.commit([ANN], [])
    assert await directory.users([1]) == ([ANN] if cut == "after" else [])
    await directory.commit([ANN], [])
    assert await directory.users([1]) == [ANN]
    await directory.close()


async def test_a_silent_server_is_given_up(monkeypatch: pytest.MonkeyPatch) -> None:
    """A statement ends although the server keeps the connection open and says nothing."""
    directory = await open_directory(server().create())
    await directory.commit([ANN], [])
    monkeypatch.setattr(postgres_line.Wire, "limit_s", 2.0)
    backends = [
        pid
        for pid in map(int, filter(str.isdecimal, os.listdir("/proc")))
        if is_reader(pid, server())
    ]
    assert backends
    for pid in backends:
        os.kill(pid, signal.SIGSTOP)
    try:
        began = time.monotonic()
        with pytest.raises(Unavailable, match="does not answer"):
            await directory.users([1])
        assert time.monotonic() - began < 15
    finally:
        for pid in backends:
            os.kill(pid, signal.SIGCONT)
    async with asyncio.timeout(10):
        while True:
            with suppress(Unavailable):
                assert await directory.users([1]) == [ANN]
                break
    await directory.close()


def is_reader(pid: int, of: Server) -> bool:
    """Return whether a process of the test's own server serves one of its idle connections."""
    try:
        with open(f"/proc/{pid}/stat") as file:
            parent = int(file.read().rpartition(")")[2].split()[1])
        with open(f"/proc/{pid}/cmdline") as file:
            name = file.read()
    except OSError:
        return False
    return parent == of.pid() and " idle" in name


def test_marks_get_numbers() -> None:
    assert numbered("SELECT ? WHERE a = '?' AND b = ?") == b"SELECT $1 WHERE a = '?' AND b = $2"
    assert numbered("SET a = ?1 WHERE a > ?1") == b"SET a = $1 WHERE a > $1"


@pytest.mark.parametrize(
    ("hosts", "order"),
    [("a,b,c", "b,c,a ,,"), ("a:5432,a:2", "a,a 2,5432"), ("b:2,a,c", "b,c,a 2,,")],
)
def test_a_lost_host_is_tried_last(hosts: str, order: str) -> None:
    parameters = postgres_line.parsed(f"postgres://{hosts}/d", "")
    found = postgres_line.in_order(parameters, ("a", 5432), ("a", 5432))
    assert f"{found['host']} {found['port']}" == order


def test_only_the_first_connection_tries_a_failed_host() -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        address = server().url().replace("@", f"@127.0.0.1:{silent.getsockname()[1]},")
        parameters = postgres_line.parsed(f"{address}?connect_timeout=2", "")
        postgres_line.connect(parameters).close()
        silent.accept()[0].close()
        postgres_line.connect(parameters).close()
        silent.setblocking(False)
        with pytest.raises(BlockingIOError):
            silent.accept()
