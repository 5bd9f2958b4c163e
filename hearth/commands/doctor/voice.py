"""Doctor checks for the routes to the media server."""

import asyncio
import socket
import time
from collections.abc import Collection, Sequence
from typing import Any

from hearth.commands.admin.cert import get_local_hosts
from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.hosts import is_local_host, parse_ip, url_host
from hearth.commands.doctor.listeners import check_free
from hearth.commands.doctor.server import query_server
from hearth.commands.doctor.udp_buffers import check_buffers, find_low_limits
from hearth.config import Config
from hearth.core.operator.models import AlertText
from hearth.core.voice.ports import MediaRoute
from hearth.util.hosts import is_private, loopback_address

LOOKUP_TIMEOUT_S = 4.0


def check_voice(config: Config) -> list[Finding]:
    """Probe each media route. If the server is stopped, check that the UDP port is free."""
    report = query_server(config, "report_voice")
    if report is not None:
        return [*check_connectivity(config, report), *check_endpoint(config)]
    tcp = [listener for listener in config.http.listen if listener.rpartition(":")[2].isdecimal()]
    addresses = [config.voice.udp] if config.voice.udp else tcp[:1]
    free = [finding for address in addresses for finding in check_free(address, socket.SOCK_DGRAM)]
    buffers = check_buffers(find_low_limits(), drops=0)
    return [*free, *check_hostnames(config), *buffers, *check_endpoint(config)]


def check_connectivity(config: Config, report: dict[str, Any]) -> list[Finding]:
    """Probe the routes from `report_voice`, both directly and through the relays."""
    if report["fault"]:
        remedy = "Stop the program that uses the port, or set voice.udp to a free one and open it."
        return [Finding("ports", "trouble", report["fault"], remedy)]
    routes = [MediaRoute(**route) for route in report["routes"]]
    local_addresses = get_local_addresses()
    results = check_routes(probe_routes(routes), local_addresses, tunnel=config.network.tunnel)
    if config.voice.turn:
        from hearth.commands.doctor import turn

        relayed = turn.probe_relays(config, routes, time.time())
        results += turn.check_relays(relayed, routes, local_addresses)
    return [
        *check_ports(config, routes),
        *check_hostnames(config),
        *check_addresses(config, routes),
        *results,
        *check_buffers(find_low_limits(), report["drops"]),
    ]


def check_ports(config: Config, routes: Sequence[MediaRoute]) -> list[Finding]:
    """Check that media has the intended port."""
    udp = {route.port for route in routes if route.protocol == "udp"}
    tcp = {route.port for route in routes if route.protocol == "tcp"}
    voice = config.voice
    has_public_ports = voice.public_port or voice.public_tcp_port
    if has_public_ports and config.network.port_mapping:
        text = "network.port_mapping forwards only the port numbers that Hearth listens on."
        remedy = "Remove voice.public_port and voice.public_tcp_port, or forward them yourself."
        return [Finding("ports", "warning", text, remedy)]
    if voice.udp is None and not has_public_ports and tcp and not udp & tcp:
        port, other = min(tcp), min(udp)
        return [
            Finding(
                "ports",
                "trouble",
                f"Another program is using UDP port {port}. Media uses port {other} instead, which"
                " changes on every start.",
                f"Stop the other program (ss -ulpn | grep :{port}), or set voice.udp. Then restart"
                " Hearth.",
            )
        ]
    listed = ", ".join(f"UDP {port}" for port in sorted(udp))
    more = "".join(f" and TCP {port}" for port in sorted(tcp))
    requirement = "" if config.network.tunnel else " These ports must be open."
    return [Finding("ports", "ok", f"Media uses {listed}{more}.{requirement}")]


def check_hostnames(config: Config) -> list[Finding]:
    """Look up the hostnames in `voice.addresses`."""
    from hearth.server.network.media_lookup import literal_address, resolve_media_host

    names = [entry.host for entry in config.voice.addresses if not literal_address(entry.host)]

    async def check(name: str) -> Finding:
        result = await resolve_media_host(name, timeout_s=LOOKUP_TIMEOUT_S)
        if isinstance(result, AlertText):
            return Finding("addresses", "trouble", result.text, result.remedy)
        text = f"{name} resolves to {', '.join(result)}."
        if "." in name and not is_private(name) and all(map(is_private, result)):
            text += (
                " With split DNS, users outside this network also need a name that resolves to your"
                " public address here, or voice.stun."
            )
        return Finding("addresses", "ok", text)

    async def check_all() -> list[Finding]:
        return await asyncio.gather(*map(check, names))

    return asyncio.run(check_all()) if names else []


def check_addresses(config: Config, routes: Sequence[MediaRoute]) -> list[Finding]:
    """Check that users outside of this machine can reach the addresses of the media server."""
    hosts = list(dict.fromkeys(route.host for route in routes))
    known = [ip for host in hosts if (ip := parse_ip(host)) is not None]
    listed = ", ".join(hosts)
    public = url_host(config.http.public_url)
    if config.network.tunnel and not any(ip.is_global for ip in known):
        text = f"Browsers call through the tunnel, by WebSocket. Bots need UDP access to {listed}."
        return [Finding("addresses", "ok", text)]
    if config.voice.stun is None and all(ip.is_loopback for ip in known):
        behind = public is not None or bool(config.http.trusted_proxies)
        return [
            Finding(
                "addresses",
                "trouble" if behind else "warning",
                f"Clients connect to {listed}, which only this machine can reach.",
                'Set voice.udp = "0.0.0.0:PORT", and voice.addresses to the public address of this'
                " machine."
                if behind
                else "To let others connect, set http.listen, or --listen, to 0.0.0.0:PORT.",
                advice="" if behind else "listen",
            )
        ]
    if config.voice.stun is not None and not any(ip.is_global for ip in known):
        text = f"Clients connect to {listed}: {config.voice.stun} returned no public address."
        remedy = "Check that UDP reaches this STUN server, or set voice.addresses."
        return [Finding("addresses", "trouble", text, remedy)]
    if not any(ip.is_global for ip in known):
        if _is_lan_host(public):
            text = f"Clients connect to {listed}. Like {public}, this works only on this network."
            return [Finding("addresses", "ok", text)]
        local = public is not None and not is_local_host(public)
        return [
            Finding(
                "addresses",
                "trouble" if local else "warning",
                f"Clients connect to {listed}, which users outside this network cannot reach.",
                "Set voice.addresses to the public address and then the local one, and forward the"
                " ports in your router.",
            )
        ]
    return [Finding("addresses", "ok", f"Clients connect to {listed}.")]


def check_endpoint(config: Config) -> list[Finding]:
    """Check that bots accept the address of the voice gateway: JDA needs a host name."""
    host = url_host(config.http.public_url)
    if host is None:
        text = "Bots connect to voice at the host that they use for the API."
        return [Finding("endpoint", "ok", text)]
    if parse_ip(host) is None or _is_lan_host(host):
        return [Finding("endpoint", "ok", f"Bots connect to voice at {host}.")]
    return [
        Finding(
            "endpoint",
            "warning",
            f"Bots connect to voice at {host}. JDA rejects IP addresses, so bots built with it"
            " cannot use voice.",
            "Set http.public_url to a URL with a host name.",
        )
    ]


def probe_routes(routes: Sequence[MediaRoute]) -> list[tuple[MediaRoute, float | str]]:
    """Probe each route, and return its latency in milliseconds or the reason that it failed."""
    from hearth.sfu.transport.probe import probe_route

    async def probe(route: MediaRoute) -> float | str:
        try:
            return await probe_route(route)
        except OSError as error:
            return (error.strerror or str(error)).lower()

    async def probe_all() -> list[float | str]:
        return await asyncio.gather(*map(probe, routes))

    return list(zip(routes, asyncio.run(probe_all()), strict=True))


def check_routes(
    results: Sequence[tuple[MediaRoute, float | str]], own: Collection[str], *, tunnel: bool = False
) -> list[Finding]:
    """Turn probe results into findings."""
    findings: list[Finding] = []
    closed: list[str] = []
    for route, result in results:
        if not isinstance(result, str):
            findings.append(
                Finding("way", "ok", f"{format_route(route)} is reachable ({result:.0f} ms).")
            )
        elif route.host in own:
            findings.append(
                Finding(
                    "way",
                    "trouble",
                    f"{format_route(route)} is unreachable from here: {result}.",
                    "Check this machine's firewall (nft list ruleset, ufw status), and the address"
                    " that the server listens on.",
                )
            )
        elif tunnel:
            closed.append(format_route(route))
        else:
            findings.append(
                Finding(
                    "way",
                    "warning",
                    f"{format_route(route)} is unreachable from here: {result}.",
                    "Many routers block this route from inside the network. Open /voice-check on"
                    " this server from another network, for example on a phone without Wi-Fi.",
                )
            )
    if closed:
        text = f"No response from {', '.join(closed)}. Browsers can still call through the tunnel."
        remedy = (
            "If the media port isn't forwarded, remove voice.addresses and voice.stun, so that"
            " bots in your network get a local address."
        )
        findings.append(Finding("way", "warning", text, remedy))
    return findings


def format_route(route: MediaRoute) -> str:
    """Format a route, such as `UDP 192.0.2.1:8080`."""
    host = f"[{route.host}]" if ":" in route.host else route.host
    return f"{route.protocol.upper()} {host}:{route.port}"


def get_local_addresses() -> set[str]:
    """Return the addresses of this machine."""
    return {name for name in get_local_hosts() if parse_ip(name) is not None}


def _is_lan_host(host: str | None) -> bool:
    """Return whether the host of `public_url` says that the server is for one private network."""
    return host is not None and is_private(host) and loopback_address(host) is None
