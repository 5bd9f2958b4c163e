"""A home network, a NAT router with miniupnpd, and an "internet", in three isolated namespaces."""

import subprocess
from contextlib import ExitStack, closing
from pathlib import Path

from tests.support.cluster.namespaces import NetworkNamespace, can_create_namespaces
from tests.support.loopback import NAMESPACE_VARIABLE
from tests.support.requirements import probe, require_program, unsupported

HOME, GATEWAY = "192.168.77.2", "192.168.77.1"

WAN, NEXT_WAN, VISITOR = "11.0.0.2", "11.0.0.3", "11.0.0.1"
"""miniupnpd rejects the documentation ranges. No route leaves the namespaces."""

_RULES = """
table inet filter {
    chain miniupnpd { }
    chain prerouting_miniupnpd { }
    chain postrouting_miniupnpd { }
    chain prerouting { type nat hook prerouting priority -100; jump prerouting_miniupnpd; }
    chain postrouting { type nat hook postrouting priority 100; oifname "wan" masquerade; }
}
"""

_CONFIG = """
ext_ifname=wan
listening_ip=lan
secure_mode=yes
uuid=3d3cec3a-8cf0-11e0-98ee-001a6bd2d07b
upnp_table_name=filter
upnp_nat_table_name=filter
allow 1024-65535 192.168.77.0/24 1024-65535
deny 0-65535 0.0.0.0/0 0-65535
"""


class HomeNetwork:
    """Like many real routers, this one forbids ports below 1024 and lacks hairpin NAT."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        self._folder, self._program = folder, require_program("miniupnpd")
        self._nft, ip = require_program("nft"), require_program("ip")
        if not can_create_namespaces():
            unsupported("network namespaces")
        self.router = router = stack.enter_context(closing(NetworkNamespace()))
        self.home = stack.enter_context(closing(NetworkNamespace(router)))
        self.internet = stack.enter_context(closing(NetworkNamespace(router)))
        for name, peer, address in (("lan", self.home, HOME), ("wan", self.internet, VISITOR)):
            link = f"link add name {name} type veth peer name eth0 netns {peer.pid}"
            probe("virtual Ethernet", *router.enter(), ip, *link.split())
            configure(router, f"link set {name} up")
            configure(peer, f"addr add {address}/24 dev eth0", "link set eth0 up")
        configure(router, f"addr add {GATEWAY}/24 dev lan")
        configure(self.home, f"route add default via {GATEWAY}")
        self.set_wan_address(WAN)
        probe("routing", *router.enter(), "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
        self.env = {NAMESPACE_VARIABLE: str(Path(f"/proc/{self.home.pid}/ns/net").readlink())}
        """Lets a server in `home` reach the router."""
        self._start_daemon()
        stack.callback(self._stop_daemon)

    def set_wan_address(self, address: str) -> None:
        configure(self.router, "addr flush dev wan", f"addr add {address}/24 dev wan")

    def reboot_router(self, settings: str = "") -> None:
        """Lose all mappings, and serve UPnP on another port."""
        self._stop_daemon()
        self._start_daemon(settings)

    def count_mappings(self) -> int:
        """Count the forwarding rules in the router's kernel."""
        command = [*self.router.enter(), self._nft, "list", "ruleset"]
        return subprocess.check_output(command, text=True).count("dnat")

    def _start_daemon(self, settings: str = "") -> None:
        probe("NAT with nftables", *self.router.enter(), self._nft, f"flush ruleset\n{_RULES}")
        config = self._folder / "miniupnpd.conf"
        config.write_text(settings + _CONFIG)
        options = "-d", "-f", config, "-P", config.with_suffix(".pid")
        with config.with_suffix(".log").open("ab") as log:
            command = [*self.router.enter(), self._program, *options]
            self._daemon = subprocess.Popen(command, stdout=log, stderr=log)

    def _stop_daemon(self) -> None:
        self._daemon.kill()
        self._daemon.wait()


def configure(namespace: NetworkNamespace, *commands: str) -> None:
    command = [*namespace.enter(), require_program("ip"), "-batch", "-"]
    subprocess.run(command, input="\n".join(commands), text=True, check=True)
