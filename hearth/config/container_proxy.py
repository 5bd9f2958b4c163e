"""Decides which addresses on a container's networks count as the operator's proxy.

A proxy's container gets a new address when it is recreated, so its network has to be trusted.
The host's addresses on that network are a separate case: engines that relay a published port make
every direct visitor appear to come from them.
"""

from collections.abc import Sequence
from ipaddress import IPv4Network, ip_address

from hearth.util.containers import interface_addresses

HOST = "host"
"""The value of `setup.proxy_network` for a proxy on the container's host."""


def locate_proxy(peer: str, networks: Sequence[str]) -> str | None:
    """Return `HOST`, the network of the proxy's container, or None if the proxy is elsewhere."""
    address = ip_address(peer)
    for network in map(IPv4Network, networks):
        if address.is_loopback or any(address in host for host in _host_addresses(network)):
            return HOST
        if address in network:
            return str(network)
    return None


def list_proxy_ranges(location: str | None, networks: Sequence[str]) -> list[str]:
    """Return the ranges to trust for a result of `locate_proxy`, or for a proxy not yet seen."""
    if location is None:
        return list(networks)
    ranges: list[IPv4Network] = []
    # A recreated network can have another subnet, and nothing else identifies it.
    for network in map(IPv4Network, [location] if location in networks else networks):
        hosts = _host_addresses(network)
        ranges += hosts if location == HOST else _exclude(network, hosts)
    return [str(entry) for entry in sorted(ranges)]


def _host_addresses(network: IPv4Network) -> set[IPv4Network]:
    """Return the bridge's usual address, and our own, from which rootless Podman relays."""
    own = [address for address in interface_addresses() if ip_address(address) in network]
    return {IPv4Network(address) for address in (next(iter(network.hosts())), *own)}


def _exclude(network: IPv4Network, hosts: set[IPv4Network]) -> set[IPv4Network]:
    parts = {network}
    for host in hosts:
        part = next(part for part in parts if host.subnet_of(part))
        parts.remove(part)
        parts.update(part.address_exclude(host))
    return parts
