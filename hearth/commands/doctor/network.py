"""Doctor checks for reachability from the internet. They never contact the router."""

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.server import query_server
from hearth.config import Config
from hearth.core.operator.reachability import Diagnosis, NetworkFacts, diagnose
from hearth.server.network.facts import gather_facts
from hearth.util.network_status import NETWORK_STATUS_FILE, NetworkStatus, read_network_status

_FIND_WAN_ADDRESS = (
    "Look up the WAN IPv4 address on your router's status page, and run `hearth doctor network"
    " --router-address ADDRESS`."
)
_TEST_OUTSIDE = "Some routers block this test from inside, so also try a phone on mobile data."

_EXPLANATIONS: dict[Diagnosis, tuple[str, str]] = {
    "local": ("The public URL is unset or resolves locally, so outside access wasn't tested.", ""),
    "open": ("Hearth responds at {host}, port {port}, when tested from this machine.", ""),
    "tunnel": (
        "Users connect through a tunnel or a remote proxy. Unless UDP is open too, calls"
        " use a WebSocket, and bots on the internet can't join them.",
        "",
    ),
    "closed_port": (
        "Your connection has a public address, but port {port} of {host} seems closed.",
        "Allow TCP port {port} and the UDP media port in your firewall. Behind a router, forward"
        " them to {local}, or set network.port_mapping = true. " + _TEST_OUTSIDE,
    ),
    "cgnat": (
        "Your provider shares one public address among customers (CGNAT), so port forwarding"
        " can't work.",
        "Ask your provider for a public IPv4 address, or use a tunnel (docs/install/tunnels.md).",
    ),
    "double_nat": (
        "Your router has the private address {router}, so it's behind another one (double NAT).",
        "Put the outer router in bridge mode, or forward TCP port {port} and the UDP media port"
        " from it to {router}. If it isn't yours, use a tunnel (docs/install/tunnels.md).",
    ),
    "upstream_nat": (
        "Your router reports no public address, or not the one that the internet sees. It's"
        " offline, wrong, or behind CGNAT or another router.",
        _FIND_WAN_ADDRESS + " If this persists, use a tunnel (docs/install/tunnels.md).",
    ),
    "wrong_dns": (
        "From this machine, {host} doesn't resolve to your public address.",
        "Correct its DNS record, or http.public_url. If your address changes, use dynamic DNS. If"
        " you use a tunnel, start it.",
    ),
    "unknown": (
        "Hearth doesn't respond at {host}, port {port}. The cause may be a closed port or CGNAT.",
        f"{_FIND_WAN_ADDRESS} {_TEST_OUTSIDE}",
    ),
}
"""The text and remedy for each diagnosis."""


def check_network(config: Config, router_address: str = "") -> list[Finding]:
    """Diagnose a running server, and report its port mappings."""
    if query_server(config, "report_health") is None:
        return []
    status = read_network_status(config.server.data / NETWORK_STATUS_FILE)
    return [explain(gather_facts(config, status, router_address)), *_check_mappings(status)]


def explain(facts: NetworkFacts) -> Finding:
    """Return the diagnosis with its steps. A test from inside proves little, so it only warns."""
    diagnosis = diagnose(facts)
    text, remedy = (
        template.format(
            host=facts.host, port=facts.port, local=facts.local_address, router=facts.router_address
        )
        for template in _EXPLANATIONS[diagnosis]
    )
    if diagnosis == "tunnel" and not facts.host:
        text = "The tunnel wasn't tested, because the public URL is unset or local."
        remedy = "Set http.public_url to the tunnel's public address."
    elif diagnosis == "tunnel" and not facts.responds:
        text = "The server is set up for a tunnel, but doesn't respond at its public URL."
        remedy = "Start the tunnel, and check its target and http.public_url."
    if diagnosis == "wrong_dns":
        sources = {
            "DNS": ", ".join(facts.resolved),
            "The router": facts.router_address,
            "STUN": facts.stun_address,
        }
        text += "".join(f" {name} reports {value}." for name, value in sources.items() if value)
        if facts.router_address and not facts.stun_address:
            remedy += " If the router is wrong, set voice.stun."
    return Finding(diagnosis, "warning" if remedy else "ok", text, remedy)


def _check_mappings(status: NetworkStatus) -> list[Finding]:
    remedy = (
        "Allow UPnP for this machine in your router, or forward the ports there yourself and set"
        " network.port_mapping = false."
    )
    findings = [Finding("router", "warning", problem, remedy) for problem in status.problems]
    if status.mapped:
        ports = ", ".join(f"{protocol} {port}" for protocol, port in status.mapped)
        findings.append(Finding("router", "ok", f"The router forwards {ports}."))
    if status.owned and not (status.mapped or status.problems):
        ports = ", ".join(f"{protocol} {port}" for protocol, port, _ in status.owned)
        text = f"The router may still forward {ports}, which an earlier run couldn't remove."
        remedy = f"Remove them there, and delete {NETWORK_STATUS_FILE} in the data directory."
        findings.append(Finding("router", "warning", text, remedy))
    return findings
