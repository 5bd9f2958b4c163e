"""Network namespaces that let a test partition a real node, without root.

Each namespace has only a loopback interface. A test thread listens there on behalf of all other
machines, and forwards datagrams and connections, so all processes see the same addresses.
"""

import asyncio
import socket
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from contextlib import closing, suppress
from functools import cache, partial
from typing import Any, NamedTuple

from tests.support.fork_server import enter_command
from tests.support.requirements import require_program

SocketAddress = tuple[str, int]

_AGENT = """
import fcntl, socket, struct, sys

line = socket.socket(fileno=int(sys.argv[1]))

def turn(on):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as any_socket:
        fcntl.ioctl(any_socket, 0x8914, struct.pack("16sH14x", b"lo", on))  # SIOCSIFFLAGS

turn(1)
line.send(b"ready")
while asked := line.recv(8):
    if asked in (b"0", b"1"):
        turn(int(asked))
        line.send(b"done")
    else:
        kind = socket.SOCK_DGRAM if asked == b"udp" else socket.SOCK_STREAM
        with socket.socket(socket.AF_INET, kind) as made:
            socket.send_fds(line, [b"made"], [made.fileno()])
"""
"""Runs in the namespace: gives its sockets to the test, and turns the interface on and off."""


class NetworkNamespace:
    """A network namespace. Its processes reach only what a `NamespaceBridge` connects.

    It shares the user namespace of `parent`, so that virtual Ethernet can link the two.
    """

    def __init__(self, parent: "NetworkNamespace | None" = None) -> None:
        program = require_program("unshare")
        unshare = (program, "-r") if parent is None else (*parent.enter(), program)
        self._asking = threading.Lock()
        self._line, far = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with far:
            command = [sys.executable, "-c", _AGENT, str(far.fileno())]
            self._agent = subprocess.Popen([*unshare, "-n", *command], pass_fds=[far.fileno()])
        self.pid = self._agent.pid
        self.name = str(self.pid)
        if self._line.recv(8) != b"ready":
            self.close()
            raise OSError("cannot set up a network namespace")

    def socket(self, kind: str) -> socket.socket:
        """Return a new socket of this machine. `kind` is `udp` or `tcp`."""
        with self._asking:
            self._line.send(kind.encode())
            _, [descriptor], *_ = socket.recv_fds(self._line, 8, 1)
        created = socket.socket(fileno=descriptor)
        created.setblocking(False)
        return created

    def cut(self) -> None:
        """Drop all of the machine's traffic without closing its connections."""
        self._turn(b"0")

    def reconnect(self) -> None:
        """Connect the machine again."""
        self._turn(b"1")

    def block(self, host: str, *, blocked: bool = True) -> None:
        """Reject the machine's packets to one host, or stop doing so."""
        route = "route", "add" if blocked else "del", "prohibit", host, "table", "local"
        subprocess.run([*self.enter(), require_program("ip"), *route], check=True)

    def enter(self) -> tuple[str, ...]:
        """Return the command prefix that runs a program in this namespace, unreachable."""
        return enter_command(self.pid)

    def close(self) -> None:
        """End the namespace, once its last process has ended."""
        self._line.close()
        self._agent.wait()

    def _turn(self, on: bytes) -> None:
        with self._asking:
            self._line.send(on)
            assert self._line.recv(8) == b"done"


@cache
def can_create_namespaces() -> bool:
    """Return whether this system lets the test create a machine, set it up and enter it."""
    try:
        with closing(NetworkNamespace()) as machine:
            return not subprocess.run([*machine.enter(), "true"]).returncode
    except OSError:
        return False


class Packet(NamedTuple):
    """Data that has entered a connection to `place`, or that answers on one."""

    sent_at: float
    client: str
    place: SocketAddress
    is_answer: bool
    data: bytes


class NamespaceBridge:
    """Connects machines with each other, and with servers of the test. It runs in a thread."""

    def __init__(self) -> None:
        self.round_trip_s = 0.0
        """The delay between machines, or a machine and a server. It can change at any time."""
        self.packets: list[Packet] | None = None
        """Set this to a list to record the traffic of all connections."""
        self._loop = asyncio.new_event_loop()
        self._thread = threading.Thread(target=self._loop.run_forever, daemon=True)
        self._thread.start()
        self._datagrams: list[socket.socket] = []
        self._servers: list[asyncio.Server] = []
        self._carrying: dict[asyncio.Task[None], SocketAddress] = {}
        self._refused: set[SocketAddress] = set()
        self._machines: list[NetworkNamespace] = []

    def machine(self) -> NetworkNamespace:
        """Return a new machine."""
        self._machines.append(NetworkNamespace())
        return self._machines[-1]

    def join(
        self,
        first: NetworkNamespace,
        at: SocketAddress,
        second: NetworkNamespace,
        there: SocketAddress,
    ) -> None:
        """Let two machines reach each other at these addresses, by datagrams and connections."""
        self._run(self._join(first, at, second, there))

    def serve(self, machine: NetworkNamespace, port: int) -> None:
        """Let a machine reach the server at this local port of the test."""
        place = "127.0.0.1", port
        self._run(self._listen(machine, place, lambda: _connect(socket.socket(), place)))

    def publish(self, machine: NetworkNamespace, port: int, outside: int) -> None:
        """Let the test and its servers reach a TCP port of a machine, at the port `outside`."""
        there = "127.0.0.1", port
        place = "127.0.0.1", outside
        self._run(self._listen(None, place, lambda: _connect(machine.socket("tcp"), there)))

    def expose(self, machine: NetworkNamespace, place: SocketAddress) -> None:
        """Let clients of the test reach a UDP port of a machine."""
        self._run(self._expose(machine, place))

    def refuse(self, port: int, refused: bool = True) -> None:
        """End all connections of machines to a server, and refuse new ones until further notice."""
        self._run(self._refuse(("127.0.0.1", port), refused))

    def close(self) -> None:
        """End all connections, and the machines once their last process has ended."""
        self._run(self._close())
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join()
        self._loop.close()
        for machine in self._machines:
            machine.close()

    def _run(self, work: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(work, self._loop).result()

    async def _join(
        self,
        first: NetworkNamespace,
        at: SocketAddress,
        second: NetworkNamespace,
        there: SocketAddress,
    ) -> None:
        # On each machine, one socket has the address of the other machine.
        as_first, as_second = second.socket("udp"), first.socket("udp")
        as_first.bind(at)
        as_second.bind(there)
        self._datagrams += [as_first, as_second]
        self._loop.add_reader(as_second, self._forward_delayed, as_second, as_first, there)
        self._loop.add_reader(as_first, self._forward_delayed, as_first, as_second, at)
        await self._listen(first, there, lambda: _connect(second.socket("tcp"), there, at[0]))
        await self._listen(second, at, lambda: _connect(first.socket("tcp"), at, there[0]))

    async def _expose(self, machine: NetworkNamespace, place: SocketAddress) -> None:
        outside = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        outside.setblocking(False)
        outside.bind(place)
        self._datagrams.append(outside)
        inside: dict[SocketAddress, socket.socket] = {}

        def enter() -> None:
            with suppress(OSError):
                data, client = outside.recvfrom(65536)
                if client not in inside:
                    created = inside[client] = machine.socket("udp")
                    self._datagrams.append(created)
                    self._loop.add_reader(created, _forward, created, outside, client)
                inside[client].sendto(data, place)

        self._loop.add_reader(outside, enter)

    async def _listen(
        self,
        machine: NetworkNamespace | None,
        place: SocketAddress,
        connect: Callable[[], Awaitable[socket.socket]],
    ) -> None:
        async def carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            task = asyncio.current_task()
            assert task is not None
            self._carrying[task] = place
            ends = [writer]
            try:
                if place not in self._refused:
                    far_reader, far_writer = await asyncio.open_connection(sock=await connect())
                    ends.append(far_writer)
                    _, port = writer.get_extra_info("peername")
                    client = f"{machine.name if machine else 'test'}/{port}"
                    await asyncio.gather(
                        self._copy_stream(reader, far_writer, client, place, is_answer=False),
                        self._copy_stream(far_reader, writer, client, place, is_answer=True),
                    )
            except (OSError, asyncio.CancelledError):
                pass
            finally:
                for end in ends:
                    end.transport.abort()
                del self._carrying[task]

        listener = machine.socket("tcp") if machine else socket.socket()
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        # Keepalive probes do not cross the bridge, so servers would keep the connections of a
        # process that exited during a partition.
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option in (socket.TCP_KEEPIDLE, socket.TCP_KEEPINTVL):
            listener.setsockopt(socket.IPPROTO_TCP, option, 5)
        listener.bind(place)
        self._servers.append(await asyncio.start_server(carry, sock=listener))

    async def _copy_stream(
        self,
        source: asyncio.StreamReader,
        drain: asyncio.StreamWriter,
        client: str,
        place: SocketAddress,
        *,
        is_answer: bool,
    ) -> None:
        in_flight = deque[bytes]()

        def deliver() -> None:
            data = in_flight.popleft()  # The oldest, in case the delay has shrunk.
            if not drain.is_closing():
                drain.write(data)

        while data := await source.read(65536):
            if self.packets is not None:
                self.packets.append(Packet(time.monotonic(), client, place, is_answer, data))
            in_flight.append(data)
            self._after_delay(deliver)
            await drain.drain()
        if in_flight:
            await asyncio.sleep(self.round_trip_s)
        raise ConnectionResetError

    def _forward_delayed(
        self, source: socket.socket, target: socket.socket, place: SocketAddress
    ) -> None:
        def deliver(data: bytes) -> None:
            with suppress(OSError):
                target.sendto(data, place)

        with suppress(OSError):
            while True:
                self._after_delay(partial(deliver, source.recv(65536)))

    def _after_delay(self, deliver: Callable[[], None]) -> None:
        if self.round_trip_s:
            self._loop.call_later(self.round_trip_s / 2, deliver)
        else:
            deliver()

    async def _refuse(self, place: SocketAddress, refused: bool) -> None:
        if not refused:
            self._refused.discard(place)
            return
        self._refused.add(place)
        await self._end([task for task, item in self._carrying.items() if item == place])

    async def _close(self) -> None:
        for server in self._servers:
            server.close()
        await self._end([*self._carrying])
        for datagram in self._datagrams:
            self._loop.remove_reader(datagram)
            datagram.close()

    async def _end(self, tasks: list[asyncio.Task[None]]) -> None:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


def _forward(source: socket.socket, target: socket.socket, place: SocketAddress) -> None:
    """Forward waiting datagrams. Those that a machine cannot get are lost."""
    with suppress(OSError):
        while True:
            target.sendto(source.recv(65536), place)


async def _connect(made: socket.socket, place: SocketAddress, host: str = "") -> socket.socket:
    made.setblocking(False)
    try:
        if host:
            made.bind((host, 0))
        await asyncio.get_running_loop().sock_connect(made, place)
    except BaseException:
        made.close()
        raise
    return made
