"""Doctor checks for TURN relays, which use each relay as a browser would.

Few users need TURN, so its failures go unnoticed unless tested end to end. This tests only IPv4,
and only from the server's network.
"""

import asyncio
from collections.abc import Collection, Sequence
from ipaddress import ip_address
from typing import NamedTuple

from hearth.commands.doctor.findings import Finding
from hearth.config import Config
from hearth.core.voice.ports import MediaRoute
from hearth.net.voice.turn import CREDENTIAL_TTL_S, TurnCredentials
from hearth.sfu.transport.turn_probe import TurnAddress, TurnProbeResult, parse_turn_url, probe_turn

_USERNAME = "doctor"
_LONG_TTL_S = 10 * 365 * 86_400


class RelayCheck(NamedTuple):
    """The URL of a relay, and the result of its test."""

    url: str
    trial: TurnProbeResult
    late: bool = False
    """The relay accepts a password that is valid for years, but not a new one."""


def probe_relays(config: Config, routes: Sequence[MediaRoute], wall: float) -> list[RelayCheck]:
    """Test every relay of the settings. `wall` is the time in epoch seconds."""

    async def probe(url: str) -> RelayCheck:
        turn = TurnCredentials([url], config.voice.turn_secret or "")
        (server,) = turn.servers(_USERNAME, wall, CREDENTIAL_TTL_S)
        trial = await probe_turn(url, server, routes)
        if trial.state != "refused":
            return RelayCheck(url, trial)
        (server,) = turn.servers(_USERNAME, wall, _LONG_TTL_S)
        return RelayCheck(url, trial, (await probe_turn(url, server, routes)).state != "refused")

    async def probe_all() -> list[RelayCheck]:
        return await asyncio.gather(*map(probe, config.voice.turn))

    return asyncio.run(probe_all())


def check_relays(
    checks: Sequence[RelayCheck], routes: Sequence[MediaRoute], own: Collection[str]
) -> list[Finding]:
    """Turn probe results into findings. `own` are this machine's addresses."""
    findings: list[Finding] = []
    for check in checks:
        findings.append(_evaluate(check, routes, own))
        private = [host for host in check.trial.elsewhere if not ip_address(host).is_global]
        if check.trial.elsewhere:
            text = f"{check.url} also relays to other addresses, such as"
            findings.append(
                Finding(
                    "relay",
                    "trouble" if private else "warning",
                    f"{text} {', '.join(private or check.trial.elsewhere)}. Your members can reach"
                    " every machine that the relay can reach.",
                    "Set denied-peer-ip and allowed-peer-ip in turnserver.conf."
                    " See docs/install/voice.md.",
                )
            )
    return findings


def _evaluate(check: RelayCheck, routes: Sequence[MediaRoute], own: Collection[str]) -> Finding:
    endpoint, trial = parse_turn_url(check.url), check.trial
    hosts = ", ".join(dict.fromkeys(route.host for route in routes if route.protocol == "udp"))
    if endpoint.tls and endpoint.protocol == "udp":
        text = f"{check.url}: browsers support TLS to relays only over TCP."
        return Finding("relay", "trouble", text, "Use ?transport=tcp, or leave it out.")
    if trial.state == "ok":
        text = f"{check.url} forwards media to Hearth and back ({trial.ms:.0f} ms)."
        return Finding("relay", "ok", text)
    if trial.state == "unreachable":
        return _report_unreachable(check.url, endpoint, trial.why, own)
    if trial.state == "untrusted":
        text = f"{check.url} has no trusted certificate: {trial.why}."
        remedy = f"Get a certificate for {endpoint.host}, and set cert and pkey in turnserver.conf."
    elif trial.state == "refused" and check.late:
        text = (
            f"{check.url} treats a new password as expired: its clock is ahead, or this machine's"
            " clock is behind."
        )
        remedy = "Compare the clocks (date -u), and synchronize both: timedatectl set-ntp true."
    elif trial.state == "refused":
        text = f"{check.url} rejects the password: its secret is different ({trial.why})."
        remedy = (
            "Set voice.turn_secret to the value of static-auth-secret in turnserver.conf, set"
            " use-auth-secret there, and restart both."
        )
    elif trial.state == "shut":
        text = f"{check.url} is not allowed to reach Hearth's media at {hosts}: {trial.why}."
        remedy = "Set allowed-peer-ip in turnserver.conf to one of these addresses."
    elif trial.state == "lost":
        text = f"{check.url} works, but no packet comes back from Hearth's media at {hosts}."
        remedy = (
            "Allow UDP between the relay (ports min-port to max-port) and Hearth in both"
            " firewalls, and see the `way` findings above."
        )
    else:
        text = f"{check.url} returned an error: {trial.why}."
        remedy = (
            "Errors 486 and 508 mean that the relay is full: see user-quota, total-quota, min-port"
            " and max-port in turnserver.conf. The relay's log has details."
        )
    return Finding("relay", "trouble", text, remedy)


def _report_unreachable(
    url: str, endpoint: TurnAddress, reason: str, own: Collection[str]
) -> Finding:
    text = f"{url} is unreachable from here: {reason}."
    port = f"{endpoint.protocol.upper()} port {endpoint.port}"
    remedy = f"Check that coturn is running (systemctl status coturn) and that {port} is open."
    if reason == "no answer came" and endpoint.host not in own:
        # Some routers do not support hairpin NAT.
        remedy += " Also open /voice-check on this server from another network."
        return Finding("relay", "warning", text, remedy)
    return Finding("relay", "trouble", text, remedy)
