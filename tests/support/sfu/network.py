"""A simulated bad network: loss, delay, reordering and limited bandwidth."""

import asyncio
import contextlib
import random
import socket

from hearth.sfu.transport.udp import SocketAddress

MAX_QUEUE_DELAY_S = 0.3
"""Maximum delay by queueing on a slow path, in seconds. Later packets are dropped."""


class NetworkPath:
    """One direction of the network. It only computes when each packet arrives, and does no I/O."""

    def __init__(self, seed: int) -> None:
        self.loss = 0.0
        """Share of lost packets, from 0 to 1."""
        self.delay_s = 0.0
        self.jitter_s = 0.0
        """Maximum random extra delay of a packet in seconds. It causes reordering."""
        self.rate = 0.0
        """Bandwidth in bits per second. 0 means no limit."""
        self.came = 0
        self.lost = 0
        self._random = random.Random(seed)
        self._free_at = 0.0

    def take(self, octets: int, now: float) -> float | None:
        """Return when a packet arrives, or None if it is lost."""
        self.came += 1
        if self._random.random() < self.loss:
            self.lost += 1
            return None
        at = now
        if self.rate:
            at = max(self._free_at, now) + octets * 8 / self.rate
            if at - now > MAX_QUEUE_DELAY_S:
                self.lost += 1
                return None
            self._free_at = at
        return at + self.delay_s + self._random.random() * self.jitter_s


class LossyRelay:
    """Forward packets to the media server, from one socket per client, as a router does."""

    def __init__(self, target: tuple[str, int], seed: int) -> None:
        self.target = target
        self.up, self.down = NetworkPath(seed), NetworkPath(seed + 1)
        self._loop = asyncio.get_running_loop()
        self._front = self._socket()
        self._loop.add_reader(self._front.fileno(), self._come)
        self._behind: dict[SocketAddress, socket.socket] = {}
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

    @staticmethod
    def _socket() -> socket.socket:
        created = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        for option in (socket.SO_RCVBUF, socket.SO_SNDBUF):
            created.setsockopt(socket.SOL_SOCKET, option, 1 << 21)
        created.setblocking(False)
        created.bind(("127.0.0.1", 0))
        return created

    def _come(self) -> None:
        with contextlib.suppress(BlockingIOError):
            for _ in range(64):
                data, user = self._front.recvfrom(2048)
                behind = self._behind.get(user)
                if behind is None:
                    behind = self._behind[user] = self._socket()
                    self._loop.add_reader(behind.fileno(), self._back, behind, user)
                self._pass(self.up, data, behind, self.target)

    def _back(self, behind: socket.socket, user: SocketAddress) -> None:
        with contextlib.suppress(BlockingIOError):
            for _ in range(64):
                data, _ = behind.recvfrom(2048)
                self._pass(self.down, data, self._front, user)

    def _pass(self, path: NetworkPath, data: bytes, by: socket.socket, to: SocketAddress) -> None:
        now = self._loop.time()
        at = path.take(len(data), now)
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
