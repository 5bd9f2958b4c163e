"""The findings of `hearth doctor` about the ways to the media server."""

import socket
import time
from typing import Any

from hearth.commands import checkup
from hearth.commands.checkup import Finding
from hearth.commands.checkup_ports import check_free
from hearth.commands.checkup_server import consult
from hearth.config import Config
from hearth.core.ports.voice import Route


def check_voice(config: Config) -> list[Finding]:
    """Test each way to the running server. Without one, check that the UDP port is free."""
    report = consult(config, "report_voice")
    if report is not None:
        return [*check_ways(config, report), *checkup.check_endpoint(config)]
    tcp = [each for each in config.http.listen if each.rpartition(":")[2].isdecimal()]
    places = [config.voice.udp] if config.voice.udp else tcp[:1]
    free = [found for each in places for found in check_free(each, socket.SOCK_DGRAM)]
    return [*free, *checkup.check_endpoint(config)]


def check_ways(config: Config, report: dict[str, Any]) -> list[Finding]:
    """Test the ways in the reply of `report_voice`, also through the relays."""
    if report["fault"]:
        todo = (
            "Stop the program that uses the port, or set udp in [voice] to a free one and open it."
        )
        return [Finding("ports", "trouble", report["fault"], todo)]
    routes = [Route(**each) for each in report["routes"]]
    own = checkup.own_addresses()
    ways = checkup.check_routes(checkup.try_routes(routes), own)
    if config.voice.turn:
        from hearth.commands import checkup_relays

        relayed = checkup_relays.try_relays(config, routes, time.time())
        ways += checkup_relays.check_relays(relayed, routes, own)
    return [*checkup.check_ports(config, routes), *checkup.check_addresses(config, routes), *ways]
