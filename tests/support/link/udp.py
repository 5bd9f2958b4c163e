"""A UDP forwarder between callers and the media server, over a simulated network."""

import asyncio
import contextlib
import socket

from hearth.sfu.transport.udp import SocketAddress
from tests.support.link.path import NetworkPath


class LossyRelay:
    """Forward packets to the media server, from one socket per client, as a router does."""

    def __init__(self, target: tuple[str, int], seed: int, host: str = "127.0.0.1") -> None:
        self.target = target
        self.host = host
        """The address that the server sees."""
        self.server_link: NetworkPath | None = None
        """The server's uplink, which several relays can share."""
        self.up, self.down = NetworkPath(seed), NetworkPath(seed + 1)
        self._loop = asyncio.get_running_loop()
        self._front = self._socket()
        self._loop.add_reader(self._front.fileno(), self._come)
        self._behind: dict[SocketAddress, socket.socket] = {}
        self._stranded: set[SocketAddress] = set()
        self._timers: set[asyncio.TimerHandle] = set()

    @property
    def address(self) -> tuple[str, int]:
        """Return the address that receives packets of clients."""
        return self._front.getsockname()

    def lead(self, answer: str) -> str:
        """Rewrite an answer of the server so that its candidate leads here."""
        (host, port), (here, number) = self.target, self.address
        return answer.replace(f" {host} {port} typ host", f" {here} {number} typ host")

    def rebind(self) -> None:
        """Change the public address of all clients, and drop packets to the old one.

        This happens when a client changes its network or a router restarts.
        """
        for item in self._behind.values():
            self._loop.remove_reader(item.fileno())
            item.close()
        self._behind.clear()

    def strand(self) -> None:
        """Drop all further packets of the clients' current sockets, whose network is gone."""
        self._stranded.update(self._behind)
        self.rebind()

    @staticmethod
    def _socket(host: str = "127.0.0.1") -> socket.socket:
        created = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
            created.setsockopt(socket.SOL_SOCKET, option, 1 << 21)
        created.setblocking(False)
        created.bind((host, 0))
        return created

    def _come(self) -> None:
        with contextlib.suppress(BlockingIOError):
            for _ in range(64):
                data, user = self._front.recvfrom(2048)
                if user in self._stranded:
                    continue
                behind = self._behind.get(user)
                if behind is None:
                    behind = self._behind[user] = self._socket(self.host)
                    self._loop.add_reader(behind.fileno(), self._back, behind, user)
                self._pass(self.up, data, behind, self.target)

    def _back(self, behind: socket.socket, user: SocketAddress) -> None:
        with contextlib.suppress(BlockingIOError):
            for _ in range(64):
                data, _ = behind.recvfrom(2048)
                self._pass(self.down, data, self._front, user)

    def _pass(self, path: NetworkPath, data: bytes, by: socket.socket, to: SocketAddress) -> None:
        now = self._loop.time()
        at = now
        if path is self.down and self.server_link is not None:
            at = self.server_link.take(len(data), at)
        at = None if at is None else path.take(len(data), at)
        if at is None:
            return
        if at <= now:
            self._send(data, by, to)
            return

        def arrive() -> None:
            self._timers.discard(timer)
            self._send(data, by, to)

        timer = self._loop.call_at(at, arrive)
        self._timers.add(timer)

    @staticmethod
    def _send(data: bytes, by: socket.socket, to: SocketAddress) -> None:
        if by.fileno() >= 0:
            with contextlib.suppress(OSError):
                by.sendto(data, to)

    def close(self) -> None:
        """Stop forwarding."""
        for timer in self._timers:
            timer.cancel()
        self.rebind()
        self._loop.remove_reader(self._front.fileno())
        self._front.close()
