"""Addresses to listen on: several at once, Unix sockets, and inherited sockets."""

import asyncio
import os
import signal
import socket
import stat
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import aiohttp
import pytest

from hearth.store.lock import lock_directory
from tests.support.cli import hearth
from tests.support.connection_probe import ConnectionProbe, ask
from tests.support.harness import Gateway, Server, SocketActivatedServer, wait_until
from tests.support.requirements import unsupported


def has_ipv6() -> bool:
    """Return whether this machine has an IPv6 loopback address."""
    try:
        with socket.socket(socket.AF_INET6) as sock:
            sock.bind(("::1", 0))
    except OSError:
        return False
    return True


async def test_the_server_listens_on_several_addresses(tmp_path: Path) -> None:
    path = tmp_path / "hearth.sock"
    server = Server(tmp_path / "data")
    more = ["--listen", f"unix:{path}"]
    if has_ipv6():
        more += ["--listen", "[::1]:0"]
    server.words = tuple(more)
    server.start()
    assert server.process is not None
    assert server.process.stdout is not None
    reported = [server.process.stdout.readline().strip() for _ in range(len(more) // 2)]
    assert reported[0] == f"ready unix:{path}"
    assert stat.S_IMODE(path.stat().st_mode) == 0o660
    run = asyncio.to_thread
    assert b'{"status":"ok"}' in await run(ask, ("127.0.0.1", server.port))
    assert b'{"status":"ok"}' in await run(ask, str(path))
    if has_ipv6():
        assert reported[1].startswith("ready http://[::1]:")
        port = int(reported[1].rpartition(":")[2])
        assert b'{"status":"ok"}' in await run(ask, ("::1", port))
    # The gateway is available at each address, too.
    async with (
        aiohttp.ClientSession(connector=aiohttp.UnixConnector(str(path))) as http,
        http.ws_connect("http://here/gateway?v=10&encoding=json") as gateway,
    ):
        assert (await gateway.receive_json())["op"] == 10
    assert server.stop() == 0
    assert not path.exists()


def test_one_address_can_accept_ipv4_and_ipv6(tmp_path: Path) -> None:
    if not has_ipv6():
        unsupported("IPv6")
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    server = Server(tmp_path / "data")
    server.words = ("--listen", f"[::]:{port}")
    server.start()
    assert b'{"status":"ok"}' in ask(("::1", port))
    assert b'{"status":"ok"}' in ask(("127.0.0.1", port))
    assert server.stop() == 0


def test_an_unused_unix_socket_is_replaced(tmp_path: Path) -> None:
    path = tmp_path / "hearth.sock"
    server = Server(tmp_path / "data")
    server.words = ("--listen", f"unix:{path}")
    server.start().kill()
    assert path.exists()
    server.start()
    assert b'{"status":"ok"}' in ask(str(path))
    # A socket in use is not replaced.
    other = hearth("serve", "--data", tmp_path / "other", "--listen", f"unix:{path}")
    assert (other.returncode, other.stdout) == (1, "")
    assert other.stderr == f"Error: unix:{path}: Address already in use.\n"
    assert b'{"status":"ok"}' in ask(str(path))
    assert server.stop() == 0


@pytest.mark.parametrize("held", ["port", "lock"])
async def test_a_start_waits_for_the_workers_of_a_killed_server(tmp_path: Path, held: str) -> None:
    """Workers end some milliseconds after their launcher. This test stands in for a slow one."""
    server = Server(tmp_path / "data", HEARTH_LOG_LEVEL="debug").start()
    server.kill()
    if held == "port":
        descriptor = socket.create_server(("127.0.0.1", server.port)).detach()
    else:
        descriptor = lock_directory(server.data)
    server.env["HEARTH_SERVER_WORKERS"] = "2"
    starting = asyncio.create_task(asyncio.to_thread(server.start))
    await wait_until(lambda: starting.done() or "previous server" in server.log.read_text())
    os.close(descriptor)
    await starting
    assert server.stop() == 0


def test_invalid_addresses_are_rejected(tmp_path: Path) -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        address = f"127.0.0.1:{taken.getsockname()[1]}"
        done = hearth("serve", "--data", tmp_path / "data", "--listen", address)
        assert (done.returncode, done.stderr) == (1, f"Error: {address}: Address already in use.\n")
    done = hearth("serve", "--data", tmp_path / "data", "--listen", "inherited")
    assert done.returncode == 1
    assert done.stderr == "Error: http.listen is inherited, but no socket was passed in.\n"
    file = tmp_path / "file"
    file.write_text("not a socket")
    done = hearth("serve", "--data", tmp_path / "data", "--listen", f"unix:{file}")
    assert (done.returncode, file.read_text()) == (1, "not a socket")


@pytest.fixture
def held(tmp_path: Path) -> Iterator[SocketActivatedServer]:
    """Start a server on a socket that the test keeps open."""
    server = SocketActivatedServer(tmp_path / "data").start()
    assert server.port == server.socket.getsockname()[1]
    yield server
    if server.process is not None:
        server.stop()
    server.socket.close()


def test_a_restart_rejects_no_connection(held: SocketActivatedServer) -> None:
    with ConnectionProbe(("127.0.0.1", held.port)) as knocking:
        for _ in range(2):
            before = len(knocking.answers)
            assert held.stop() == 0
            held.start()
            while len(knocking.answers) < before + 20 and not knocking.faults:
                pass
    assert knocking.faults == []
    assert set(knocking.answers) == {b"HTTP/1.1 200 OK"}
    assert len(knocking.answers) >= 40


async def test_inherited_sockets_can_be_combined_with_addresses(tmp_path: Path) -> None:
    server = SocketActivatedServer(tmp_path / "data")
    path = tmp_path / "hearth.sock"
    server.words = ("--listen", "inherited", "--listen", f"unix:{path}")
    server.start()
    assert (
        server.port != server.socket.getsockname()[1]
    )  # the first address is still 127.0.0.1:0 of the test harness
    for address in (server.port, server.socket.getsockname()[1]):
        received = await asyncio.to_thread(ask, ("127.0.0.1", address))
        assert b'{"status":"ok"}' in received
    assert b'{"status":"ok"}' in await asyncio.to_thread(ask, str(path))
    assert server.stop() == 0
    server.socket.close()


async def test_a_session_resumes_on_an_inherited_socket(held: SocketActivatedServer) -> None:
    ann = held.create_user("ann")
    await ann.connect()
    assert ann.gateway is not None
    session_id, seq = ann.gateway.session_id, ann.gateway.seq
    stopping = asyncio.create_task(asyncio.to_thread(held.stop))
    await ann.gateway.other(7)
    await ann.gateway.closed()
    # Connect while no process accepts connections. The connection waits in the socket.
    opening = asyncio.create_task(Gateway.open(held))
    assert await stopping == 0
    await asyncio.to_thread(held.start)
    again = await opening
    await again.send(6, {"token": ann.token, "session_id": session_id, "seq": seq})
    await again.event("RESUMED")
    await again.close()
    await ann.close()


def test_several_sockets_can_be_inherited(tmp_path: Path) -> None:
    """Several sockets of any kind can be passed. The calling process keeps them."""
    path = tmp_path / "held.sock"
    with socket.create_server(("127.0.0.1", 0)) as tcp, socket.socket(socket.AF_UNIX) as unix:
        unix.bind(str(path))
        unix.listen()
        pass_on = (
            "import fcntl, os, sys\n"
            f"high = [fcntl.fcntl(n, fcntl.F_DUPFD, 64) for n in {[tcp.fileno(), unix.fileno()]}]\n"
            "os.dup2(high[0], 3); os.dup2(high[1], 4)\n"
            "os.environ |= {'LISTEN_PID': str(os.getpid()), 'LISTEN_FDS': '2'}\n"
            "os.execv(sys.executable, [sys.executable, *sys.argv[1:]])"
        )
        process = subprocess.Popen(
            [sys.executable, "-c", pass_on, "-m", "hearth", "serve", "--data", tmp_path / "data"],
            stdout=subprocess.PIPE,
            text=True,
            pass_fds=[tcp.fileno(), unix.fileno()],
            env=dict(os.environ),
        )
        assert process.stdout is not None
        with process.stdout:
            assert process.stdout.readline() == f"ready http://127.0.0.1:{tcp.getsockname()[1]}\n"
            assert process.stdout.readline() == f"ready unix:{path}\n"
            assert b'{"status":"ok"}' in ask(str(path))
            process.send_signal(signal.SIGTERM)
            assert process.wait(20) == 0
        assert path.exists()
