"""Resolves the hostnames of the media server, and rejects answers that cannot carry calls."""

import asyncio
import socket
import threading
from concurrent.futures import Future
from ipaddress import ip_address, ip_network

from hearth.core.operator.models import AlertText
from hearth.util.addresses import LOOPBACK
from hearth.util.hosts import loopback_address, parse_ip

LOOKUP_TIMEOUT_S = 20.0
"""Long enough for the resolver to give up on its first server, and ask the next ones."""

MAX_RECORDS = 4
"""Maximum addresses per name and IP version. Browsers have to try each one."""

_CLOUDFLARE_NETWORKS = (
    "104.16.0.0/13", "104.24.0.0/14", "162.158.0.0/15", "172.64.0.0/13", "188.114.96.0/20",
    "2606:4700::/32", "2a06:98c0::/29",
)  # fmt: skip

_REMEDY = "Correct the DNS record or hosts file, or change voice.addresses."


async def resolve_media_host(
    host: str, *, ipv6: bool = True, timeout_s: float = LOOKUP_TIMEOUT_S
) -> tuple[str, ...] | AlertText:
    """Return the usable addresses of a host in a stable order, IPv4 first, or the problem."""
    if (literal := literal_address(host)) is not None:
        return (literal,)
    if parse_ip(host) is not None:
        remedy = "Set voice.addresses to the hostname or IP address at which users reach you."
        return AlertText(f"Clients cannot connect to the voice address {host}.", remedy)
    try:
        async with asyncio.timeout(timeout_s):
            answers = await asyncio.wrap_future(_start_lookup(host))
    except TimeoutError:
        answers = []
    problems = {address: _find_problem(host, address, ipv6) for address in sorted(answers)}
    usable = [address for address, problem in problems.items() if problem is None]
    if usable:
        v4, v6 = [ip for ip in usable if ":" not in ip], [ip for ip in usable if ":" in ip]
        return (*v4[:MAX_RECORDS], *v6[:MAX_RECORDS])
    return next(iter(problems.values()), None) or AlertText(
        f"The DNS lookup of the voice address {host} failed.",
        "Check its spelling in voice.addresses, its DNS record, and this server's DNS resolver.",
    )


def literal_address(host: str) -> str | None:
    """Return the address of a host that needs no lookup, if clients can connect to it."""
    if (address := parse_ip(host.partition("%")[0])) is not None:
        return None if address.is_unspecified or address.is_multicast else host
    return LOOPBACK if loopback_address(host) else None


def _find_problem(host: str, answer: str, ipv6: bool) -> AlertText | None:
    ip, subject = ip_address(answer), f"The voice address {host}"
    if ip.is_loopback or ip.is_unspecified or ip.is_link_local or ip.is_multicast:
        return AlertText(f"{subject} resolves to {ip}, which other devices cannot reach.", _REMEDY)
    if any(ip in ip_network(network) for network in _CLOUDFLARE_NETWORKS):
        return AlertText(
            f"{subject} points to Cloudflare's proxy, which doesn't forward calls.",
            'Create a second DNS record that is "DNS only", and put its name in voice.addresses.',
        )
    if ip.version == 6 and not ipv6:
        return AlertText(
            f"{subject} has only IPv6 addresses, but the media port uses IPv4.",
            "Add an A record, or set voice.udp to [::]:PORT.",
        )
    return None


def _start_lookup(host: str) -> Future[list[str]]:
    """Use a daemon thread, because a hanging lookup would delay the exit of a thread pool."""
    future = Future[list[str]]()
    future.set_running_or_notify_cancel()
    threading.Thread(target=lambda: future.set_result(_query(host)), daemon=True).start()
    return future


def _query(host: str) -> list[str]:
    try:
        return [str(info[4][0]) for info in socket.getaddrinfo(host, None, type=socket.SOCK_DGRAM)]
    except (OSError, UnicodeError):
        return []
