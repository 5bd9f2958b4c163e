"""The network around a container host: a laptop, a NAT router, and a phone on the "internet".

Each has its own namespace, and no route leaves them.
"""

import ctypes
import os
import socket
import socketserver
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, asynccontextmanager, closing, contextmanager
from pathlib import Path

import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset
from playwright.async_api import Browser, Playwright

from tests.packages.chroot import output
from tests.support.cluster.namespaces import NetworkNamespace, can_create_namespaces
from tests.support.e2e.browser import HEADLESS_SHELL, LOW_CPU_ARGS
from tests.support.e2e.setup_page import DOMAIN
from tests.support.packages.engine import Container, Engine
from tests.support.requirements import missing, require_program, unsupported
from tests.support.services.router import GATEWAY, HOME, VISITOR, WAN, configure

LAPTOP = "192.168.77.3"

_RULES = """
flush ruleset
table ip nat {
    chain prerouting {
        type nat hook prerouting priority -100
        fib daddr type local tcp dport 443 dnat to %(host)s:%(tcp)d
        iifname "wan" fib daddr type local udp dport %(udp)d dnat to %(host)s
    }
    chain postrouting {
        type nat hook postrouting priority 100
        ip saddr %(laptop)s ct status dnat masquerade
    }
}
"""


@contextmanager
def enter_network(process: Path) -> Iterator[None]:
    """Move this thread, and the programs that it starts, to the network of a process in /proc."""
    setns = ctypes.CDLL(None, use_errno=True).setns
    with open("/proc/thread-self/ns/net") as own, (process / "ns/net").open() as other:
        assert setns(other.fileno(), 0) == 0, os.strerror(ctypes.get_errno())
        try:
            yield
        finally:
            assert setns(own.fileno(), 0) == 0


def socket_in(container: Container) -> socket.socket:
    """Return a new TCP socket of a container's network."""
    with enter_network(Path(f"/proc/{container.engine.pid}/root/proc/{container.pid}")):
        return socket.socket()


class Home:
    """The host has the address `HOME`. The router resolves `DOMAIN` to its own public address."""

    def __init__(self, engine: Engine, stack: ExitStack) -> None:
        if not can_create_namespaces():
            unsupported("network namespaces")
        self._folder = engine.directory
        self.router = router = stack.enter_context(closing(NetworkNamespace()))
        self.laptop = stack.enter_context(closing(NetworkNamespace(router)))
        self.phone = stack.enter_context(closing(NetworkNamespace(router)))
        with enter_network(Path(f"/proc/{router.pid}")):
            for name, peer, address in (
                ("host", engine, HOME),
                ("laptop", self.laptop, LAPTOP),
                ("wan", self.phone, VISITOR),
            ):
                link = f"link add name {name} up type veth peer name eth0 netns {peer.pid}"
                output(require_program("ip"), *link.split())
                configure(peer, f"addr add {address}/24 dev eth0", "link set eth0 up")
                # Browsers ignore an interface without a default route.
                via = "dev eth0" if name == "wan" else f"via {GATEWAY}"
                configure(peer, f"route add default {via}")
            configure(router, "link add lan up type bridge", f"addr add {GATEWAY}/24 dev lan")
            configure(router, "link set host master lan", "link set laptop master lan")
            configure(self.phone, f"route add prohibit {HOME}")
            # Hearth recognizes the host's network by an interface that no container has.
            configure(engine, "link add docker0 up type bridge", "addr add 172.17.0.1 dev docker0")
            Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
            names = stack.enter_context(socketserver.UDPServer((GATEWAY, 53), self._resolve))
        self.set_public_address(WAN)
        threading.Thread(target=names.serve_forever, daemon=True).start()
        stack.callback(names.shutdown)

    def set_public_address(self, address: str) -> None:
        """Replace the router's address, and update the domain as dynamic DNS does."""
        configure(self.router, "addr flush dev wan", f"addr add {address}/24 dev wan")
        self.public_address = address

    def forward(self, tcp: int, udp: int) -> None:
        """Forward port 443 and a UDP port to these ports of the host. UDP gets no hairpin NAT."""
        rules = _RULES % {"host": HOME, "laptop": LAPTOP, "tcp": tcp, "udp": udp}
        output(*self.router.enter(), require_program("nft"), "-f", "-", input=rules)

    def _resolve(self, request: tuple[bytes, socket.socket], client: tuple[str, int], _) -> None:
        packet, sock = request
        response = dns.message.make_response(dns.message.from_wire(packet), True)
        (question,) = response.question
        if str(question.name) != f"{DOMAIN}.":
            response.set_rcode(dns.rcode.NXDOMAIN)
        elif question.rdtype == dns.rdatatype.A:
            response.answer = [
                dns.rrset.from_text(question.name, 0, "IN", "A", self.public_address)
            ]
        sock.sendto(response.to_wire(), client)

    @asynccontextmanager
    async def browse(
        self, playwright: Playwright, device: NetworkNamespace
    ) -> AsyncIterator[Browser]:
        """Run a browser on a device. It keeps the current address of the domain."""
        if not HEADLESS_SHELL.exists():
            missing("Chromium")
        wrapper = self._folder / f"browser-{device.pid}"
        wrapper.write_text(f'#!/bin/sh\nexec nsenter -n -t {device.pid} "{HEADLESS_SHELL}" "$@"\n')
        wrapper.chmod(0o700)
        rules = f"MAP {DOMAIN} {self.public_address}, MAP * ~NOTFOUND, EXCLUDE {HOME}"
        args = [*LOW_CPU_ARGS, f"--host-resolver-rules={rules}", "--no-proxy-server"]
        async with await playwright.chromium.launch(executable_path=wrapper, args=args) as browser:
            yield browser
