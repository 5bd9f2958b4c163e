"""The sockets of a single process stay open while it restarts."""

import asyncio
import os
import signal
import socket
import ssl
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack
from pathlib import Path

import aiohttp
import pytest

from hearth.net.rest.trust_page import CA_FILE
from hearth.sfu.transport.udp import bind_udp
from hearth.util import kept_sockets
from tests.support.cli import hearth
from tests.support.connection_probe import ConnectionProbe, ask
from tests.support.harness import Gateway, Server, reserve_port, wait_until

HOST, OK = "127.0.0.1", b"HTTP/1.1 200 OK"

NO_TIMEOUTS = """
import hearth.net.tls.transport as transport, hearth.server.shutdown as shutdown
transport.CLOSE_TIMEOUT_S = shutdown.DRAIN_TIMEOUT_S = 600
"""


class Restartable(Server):
    """A server with a config file. Its program is a script, which a test can replace."""

    def __init__(self, folder: Path) -> None:
        super().__init__(folder / "data")
        self.env.pop("HEARTH_SERVER_WORKERS", None)
        self.config, self._script = folder / "config.toml", folder / "hearth.py"
        self.install("")
        # The addresses must come from the config file, not from the harness.
        arguments = ["serve", "--data", str(self.data), "--config", str(self.config)]
        self.program = (
            f"import runpy, sys; sys.argv[1:] = {arguments}; runpy.run_path({str(self._script)!r})"
        )

    def install(self, patch: str) -> None:
        self._script.write_text(f"from hearth.cli import main\n{patch}\nmain()\n")

    def configure(self, *listen: str, more: str = "") -> None:
        self.config.write_text(f"[http]\nlisten = {list(listen)}\n{more}\n")

    @property
    def pid(self) -> int:
        assert self.process is not None
        return self.process.pid

    def children(self) -> list[int]:
        return [*map(int, Path(f"/proc/{self.pid}/task/{self.pid}/children").read_text().split())]

    async def restart(self, until: str = "ready listeners=") -> None:
        # A server answers requests before it logs this line, which must not count as the next one.
        await wait_until(lambda: "ready listeners=" in self.log.read_text())
        before = self.log.read_text().count(until)
        os.kill(self.pid, signal.SIGUSR2)
        await wait_until(lambda: self.log.read_text().count(until) > before)


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Restartable]:
    yield (server := Restartable(tmp_path))
    if server.process is not None:
        server.stop()
    assert "Traceback" not in server.log.read_text()


def bound_sockets(pid: int) -> list[str]:
    """Return the inodes of a process's UDP sockets and TCP listeners, once per descriptor."""
    tcp, udp = (Path("/proc/net", name).read_text().splitlines()[1:] for name in ("tcp", "udp"))
    rows = [row.split() for row in [*udp, *(row for row in tcp if row.split()[3] == "0A")]]
    bound = {f"socket:[{row[9]}]" for row in rows}
    links = (os.path.realpath(fd).rpartition("/")[2] for fd in Path(f"/proc/{pid}/fd").iterdir())
    return sorted(link for link in links if link in bound)


async def test_two_restarts_refuse_no_connection_on_any_listener(server: Restartable) -> None:
    path, plain = server.data.with_name("hearth.sock"), reserve_port()
    more = f'[tls]\nnames = ["{HOST}"]\nredirect = ["{HOST}:{plain}"]\n[voice]\nprocesses = 1'
    server.configure(f"{HOST}:0", f"unix:{path}", more=more)
    server.install(NO_TIMEOUTS)
    trust = ssl.create_default_context(cafile=server.start().data / CA_FILE)
    headers = {"Authorization": server.create_user("ann").token}

    async def start_media() -> None:
        url = f"https://{HOST}:{server.port}/api/v10/voice/check"
        async with aiohttp.ClientSession() as http, http.post(url, headers=headers, ssl=trust) as r:
            assert r.status == 200

    await start_media()
    before = bound_sockets(server.pid)
    assert len(before) == 3
    with ExitStack() as stack:
        addresses = ((HOST, server.port), trust), (str(path), None), ((HOST, plain), None)
        probes = [stack.enter_context(ConnectionProbe(*address)) for address in addresses]
        # This client never answers the end of its connection, like a phone that has left.
        gone = socket.create_connection((HOST, server.port))
        gone = stack.enter_context(trust.wrap_socket(gone, server_hostname=HOST))
        gone.sendall(b"GET /healthz HTTP/1.1\r\nHost: here\r\n\r\n")
        for _ in range(2):
            await server.restart()
    assert [probe.faults for probe in probes] == [[], [], []]
    assert [set(probe.answers) for probe in probes] == [{OK}, {OK}, {b"HTTP/1.1 302 Found"}]
    await start_media()
    assert bound_sockets(server.pid) == before
    assert [len(bound_sockets(child)) for child in server.children()] == [1], "only its media port"
    assert server.stop() == 0
    assert not path.exists()


async def test_a_restart_follows_changed_addresses_and_workers(server: Restartable) -> None:
    path, kept, dropped = server.data.with_name("hearth.sock"), reserve_port(), reserve_port()
    server.configure(f"{HOST}:{kept}", f"{HOST}:{dropped}", f"unix:{path}")
    server.start().configure(f"127.0.0.2:{dropped}", f"{HOST}:{kept}")
    with ConnectionProbe((HOST, kept)) as probe:
        await server.restart()
        assert not path.exists()
        with pytest.raises(ConnectionRefusedError):
            ask((HOST, dropped))
        assert ask(("127.0.0.2", dropped)).startswith(OK)
        server.configure(f"{HOST}:{kept}", more="[server]\nworkers = 2")
        await server.restart("ready worker=2")
    assert (probe.faults, set(probe.answers)) == ([], {OK})
    with pytest.raises(ConnectionRefusedError):
        ask(("127.0.0.2", dropped))


def test_a_kept_socket_makes_way_for_another_host_on_its_port(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with bind_udp(HOST, 0) as old:
        port = old.getsockname()[1]
        monkeypatch.setenv("_HEARTH_SOCKETS", f'[[{os.dup(old.fileno())}, [2, "old", {port}]]]')
    kept_sockets.receive()
    bind_udp(HOST, port).close()
    assert kept_sockets.unclaimed() == []


async def test_no_command_takes_the_data_during_a_restart(server: Restartable) -> None:
    server.configure(f"{HOST}:{reserve_port()}")
    server.start().install(
        "import os, signal\n"
        "if '_HEARTH_TRIAL' not in os.environ: os.kill(os.getpid(), signal.SIGSTOP)"
    )
    await server.restart("restarting program=")
    await wait_until(lambda: "T (stopped)" in Path(f"/proc/{server.pid}/status").read_text())
    refusal = hearth("rollback", "--yes", "--data", server.data).stderr
    os.kill(server.pid, signal.SIGCONT)
    assert "The server is running" in refusal
    await wait_until(lambda: server.log.read_text().count("ready listeners=") == 2)


async def test_a_failed_start_frees_the_addresses(server: Restartable) -> None:
    path = server.data.with_name("hearth.sock")
    server.configure(f"{HOST}:{reserve_port()}", f"unix:{path}")
    server.start().install("import sys, hearth.server.run as run\nrun.run = lambda _: sys.exit(3)")
    await server.restart("restarting program=")
    assert server.process is not None
    assert server.process.wait(30) == 3
    assert not path.exists()
    socket.create_server((HOST, server.port)).close()


@pytest.mark.low_thresholds
async def test_a_page_resumes_without_a_gap(server: Restartable) -> None:
    server.configure(f"{HOST}:{reserve_port()}")
    ann = server.start().create_user("ann")
    _, channel = server.guild("House", "ann")
    old = await Gateway.open(server, "?v=10&encoding=json&spread=1")
    await old.send(2, {"token": ann.token, "properties": {}})
    session_id = (await old.event("READY"))["session_id"]
    restarting = asyncio.create_task(server.restart())
    assert "spread_ms" in (await old.other(7))["d"]
    assert (await ann.post(f"/channels/{channel}/messages", {"content": "between"})).status == 200
    await restarting
    new = await Gateway.open(server)
    await new.send(6, {"token": ann.token, "session_id": session_id, "seq": old.seq})
    assert (await new.event("MESSAGE_CREATE"))["content"] == "between"
    for each in (old, new, ann):
        await each.close()


async def test_a_slow_request_ends_while_others_are_still_served(server: Restartable) -> None:
    server.configure(f"{HOST}:{reserve_port()}")
    ann = server.start().create_user("ann")
    _, channel = server.guild("House", "ann")
    started = asyncio.Event()

    async def body() -> AsyncIterator[bytes]:
        yield b'{"content":'
        started.set()
        await wait_until(lambda: "draining" in server.log.read_text())
        for _ in range(3):
            assert (await asyncio.to_thread(ask, (HOST, server.port))).startswith(OK)
        assert "restarting program=" not in server.log.read_text()
        yield b'"slow"}'

    headers = {"Authorization": ann.token, "Content-Type": "application/json"}
    url = f"http://{HOST}:{server.port}/api/v10/channels/{channel}/messages"
    async with aiohttp.ClientSession() as http:
        posting = asyncio.ensure_future(http.post(url, data=body(), headers=headers))
        await started.wait()
        await server.restart()
        assert (await posting).status == 200
