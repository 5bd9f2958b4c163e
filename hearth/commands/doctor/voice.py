"""The findings of `hearth doctor` about the ways to the media server."""

import socket
import time
from typing import Any

from hearth.commands.doctor import findings
from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.listeners import check_free
from hearth.commands.doctor.server import query_server
from hearth.config import Config
from hearth.core.voice.ports import MediaRoute


def check_voice(config: Config) -> list[Finding]:
    """Test each way to the running server. Without one, check that the UDP port is free."""
    report = query_server(config, "report_voice")
    if report is not None:
        return [*check_connectivity(config, report), *findings.check_endpoint(config)]
    tcp = [each for each in config.http.listen if each.rpartition(":")[2].isdecimal()]
    addresses = [config.voice.udp] if config.voice.udp else tcp[:1]
    free = [found for address in addresses for found in check_free(address, socket.SOCK_DGRAM)]
    return [*free, *findings.check_endpoint(config)]


def check_connectivity(config: Config, report: dict[str, Any]) -> list[Finding]:
    """Test the ways in the reply of `report_voice`, also through the relays."""
    if report["fault"]:
        remedy = (
            "Stop the program that uses the port, or set udp in [voice] to a free one and open it."
        )
        return [Finding("ports", "trouble", report["fault"], remedy)]
    routes = [MediaRoute(**route) for route in report["routes"]]
    own = findings.get_local_addresses()
    results = findings.check_routes(findings.probe_routes(routes), own)
    if config.voice.turn:
        from hearth.commands.doctor import turn

        relayed = turn.probe_relays(config, routes, time.time())
        results += turn.check_relays(relayed, routes, own)
    return [
        *findings.check_ports(config, routes),
        *findings.check_addresses(config, routes),
        *results,
    ]
