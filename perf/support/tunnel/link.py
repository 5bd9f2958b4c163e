"""Links with latency, packet loss and a firewall, between this network namespace and new ones.

Not every kernel has netem, so a thread delays IP packets between TUN devices. Packets are dropped
on the way or on arrival, because a sender's TCP would notice a local drop.
"""

import fcntl
import heapq
import os
import random
import select
import socket
import struct
import subprocess
import threading
import time
from collections.abc import Generator
from contextlib import contextmanager

from perf.support.harness import BenchmarkError
from tests.support.cluster.namespaces import NetworkNamespace
from tests.support.link.path import NetworkPath

SERVER_IP = "10.0.0.1"
MEDIA_PORT = 5000
ONE_WAY_S = 0.02
MTU = 1500
MAX_QUEUE_S = 1.0
"""The buffer in front of a narrow link, oversized as in many home routers."""

BURST_S = 0.06

TUNSETIFF = 0x400454CA
IFF_TUN, IFF_NO_PI = 0x1, 0x1000

RULESET = """
table inet link {
    chain loss { type filter hook input priority 0; }
    chain firewall { type filter hook input priority 1; }
}
"""


def _run(*command: str) -> str:
    return subprocess.check_output(command, text=True)


def _open_tun(name: str) -> int:
    descriptor = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(descriptor, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
    return descriptor


def _attach(name: str, namespace: NetworkNamespace | None) -> int:
    """Give a namespace, or else this one, a new network device. Return its descriptor."""
    descriptor = _open_tun(name)
    prefix = namespace.enter() if namespace else ()
    if namespace:
        _run("ip", "link", "set", name, "netns", str(namespace.pid))
    _run(*prefix, "ip", "link", "set", name, "up")
    return descriptor


class Client:
    """A network namespace and its access link."""

    def __init__(self, name: str, namespace: NetworkNamespace | None) -> None:
        self._name = name
        self._namespace = namespace
        # Entering its user namespace too would cost a browser the right to real-time threads.
        self.prefix = ("nsenter", "-t", str(namespace.pid), "-n") if namespace else ()
        self.descriptor = _attach(name, namespace)
        self.up = NetworkPath()
        self.down = NetworkPath()
        for path in (self.up, self.down):
            path.delay_s = ONE_WAY_S
            path.queue_s = MAX_QUEUE_S
        self._burst_share = 0.0
        self.address = b""

    def move(self, ip: str) -> None:
        """Replace its address, as a change of network does."""
        self.address = socket.inet_aton(ip)
        _run(*self.prefix, "ip", "-4", "address", "flush", "dev", self._name)
        _run(*self.prefix, "ip", "address", "add", f"{ip}/24", "dev", self._name)
        # Browsers pick their ICE candidates by the default route.
        _run(*self.prefix, "ip", "route", "replace", "default", "via", SERVER_IP)

    @contextmanager
    def lose_bursts(self, percent: int) -> Generator[None]:
        """Lose all packets in both directions during a random share of the time."""
        self._burst_share = percent / 100
        try:
            yield
        finally:
            self._burst_share = 0.0

    def take(self, path: NetworkPath, octets: int, now: float) -> float | None:
        """Return when a packet has crossed the link, or None if it is lost."""
        # Loss follows the clock, so that calls with different packet rates suffer alike.
        if self._burst_share and random.Random(int(now / BURST_S)).random() < self._burst_share:
            return None
        return path.take(octets, now)


class Link:
    """The only route to the server's namespace. All namespaces last until this process exits.

    `client` is this namespace. `remote` is a second client in a namespace of its own.
    """

    def __init__(self) -> None:
        if _run("ip", "link", "show", "up").strip():
            raise BenchmarkError("the link needs a new network namespace")
        _run("ip", "link", "set", "lo", "up")
        self._namespace = NetworkNamespace()
        self.server_prefix = self._namespace.enter()
        self._server = _attach("server", self._namespace)
        _run(*self.server_prefix, "ip", "address", "add", f"{SERVER_IP}/24", "dev", "server")
        for prefix in ((), self.server_prefix):
            _run(*prefix, "nft", RULESET)
        self.client = Client("client", None)
        self.client.move("10.0.0.2")
        self.remote = Client("remote", NetworkNamespace())
        self.remote.move("10.0.0.3")
        threading.Thread(target=self._forward, daemon=True).start()

    def _forward(self) -> None:
        clients = {client.descriptor: client for client in (self.client, self.remote)}
        queue: list[tuple[float, int, bytes]] = []
        while True:
            timeout = max(0.0, queue[0][0] - time.monotonic()) if queue else None
            for source in select.select([self._server, *clients], [], [], timeout)[0]:
                packet = os.read(source, MTU)
                if routed := self._route(clients.get(source), packet):
                    heapq.heappush(queue, (*routed, packet))
            while queue and queue[0][0] <= time.monotonic():
                _, target, packet = heapq.heappop(queue)
                os.write(target, packet)

    def _route(self, sender: Client | None, packet: bytes) -> tuple[float, int] | None:
        """Return when and on which device an IPv4 packet arrives, or None if it is lost."""
        at: float | None = time.monotonic()
        if sender is not None:
            at = sender.take(sender.up, len(packet), time.monotonic())
        if at is None:
            return None
        destination = packet[16:20]
        if destination == socket.inet_aton(SERVER_IP):
            return at, self._server
        for client in (self.client, self.remote):
            if destination == client.address:
                arrival = client.take(client.down, len(packet), at)
                return None if arrival is None else (arrival, client.descriptor)
        return None

    @contextmanager
    def limit_rate(self, kbits: int) -> Generator[None]:
        """Limit each direction of this namespace's link to this many kbit/s."""
        paths = self.client.up, self.client.down
        for path in paths:
            path.rate = kbits * 1000
        try:
            yield
        finally:
            for path in paths:
                path.rate = 0

    def is_proxy_listening(self) -> bool:
        with socket.socket() as probe:
            return probe.connect_ex((SERVER_IP, 443)) == 0

    def set_firewall(self, *, allow_media: bool) -> None:
        """Silently drop everything except HTTPS and, optionally, UDP to the media port."""
        media = [f"udp dport {MEDIA_PORT} accept"] if allow_media else []
        rules = ["iif lo accept", "tcp dport 443 accept", *media, "drop"]
        script = "".join(f"add rule inet link firewall {rule};" for rule in rules)
        _run(*self.server_prefix, "nft", f"flush chain inet link firewall; {script}")

    @contextmanager
    def drop_packets(self, percent: int) -> Generator[None]:
        """Drop a random share of the packets in each direction."""
        rule = f"iif != lo numgen random mod 100 <= {percent - 1} drop"
        for prefix in ((), self.server_prefix):
            _run(*prefix, "nft", f"add rule inet link loss {rule}")
        try:
            yield
        finally:
            for prefix in ((), self.server_prefix):
                _run(*prefix, "nft", "flush chain inet link loss")
