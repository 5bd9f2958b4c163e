"""A link with latency, packet loss and a firewall, between this network namespace and a new one.

Not every kernel has netem, so a thread delays IP packets between two TUN devices. nftables drops
them on arrival, because a sender's TCP would notice a local drop.
"""

import fcntl
import heapq
import math
import os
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

SERVER_IP, CLIENT_IP = "10.0.0.1", "10.0.0.2"
MEDIA_PORT = 5000
ONE_WAY_S = 0.02
MTU = 1500
MAX_QUEUE_S = 1.0
"""The buffer in front of a narrow link, oversized as in many home routers."""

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


class Link:
    """The only route to the server's namespace. Both last until this process exits."""

    def __init__(self) -> None:
        if _run("ip", "link", "show", "up").strip():
            raise BenchmarkError("the link needs a new network namespace")
        self._namespace = NetworkNamespace()
        self.server_prefix = self._namespace.enter()
        ends = _open_tun("client"), _open_tun("server")
        _run("ip", "link", "set", "lo", "up")
        _run("ip", "link", "set", "server", "netns", str(self._namespace.pid))
        for prefix, name, ip in (
            ((), "client", CLIENT_IP),
            (self.server_prefix, "server", SERVER_IP),
        ):
            _run(*prefix, "ip", "address", "add", f"{ip}/24", "dev", name)
            _run(*prefix, "ip", "link", "set", name, "up")
            _run(*prefix, "nft", RULESET)
        # Browsers pick their ICE candidates by the default route.
        _run("ip", "route", "add", "default", "via", SERVER_IP)
        self._bytes_per_s = math.inf
        threading.Thread(target=self._forward, args=ends, daemon=True).start()

    def _forward(self, near: int, far: int) -> None:
        queue: list[tuple[float, int, bytes]] = []
        busy_until = {near: 0.0, far: 0.0}
        while True:
            timeout = max(0.0, queue[0][0] - time.monotonic()) if queue else None
            for source in select.select([near, far], [], [], timeout)[0]:
                target = far if source == near else near
                packet, now = os.read(source, MTU), time.monotonic()
                sent_at = max(now, busy_until[target]) + len(packet) / self._bytes_per_s
                if sent_at - now <= MAX_QUEUE_S:
                    busy_until[target] = sent_at
                    heapq.heappush(queue, (sent_at + ONE_WAY_S, target, packet))
            while queue and queue[0][0] <= time.monotonic():
                _, target, packet = heapq.heappop(queue)
                os.write(target, packet)

    @contextmanager
    def limit_rate(self, kbits: int) -> Generator[None]:
        """Limit each direction to this many kbit/s."""
        self._bytes_per_s = kbits * 125
        try:
            yield
        finally:
            self._bytes_per_s = math.inf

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
