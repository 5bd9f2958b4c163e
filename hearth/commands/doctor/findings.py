"""The checks of `hearth doctor`. Each returns findings in plain words."""

import asyncio
import ctypes
import ipaddress
import ssl
import warnings
from collections.abc import Collection, Sequence
from datetime import UTC, datetime
from typing import Literal, NamedTuple
from urllib.parse import urlsplit

from cryptography import x509

from hearth.commands.admin.cert import get_local_hosts
from hearth.config import Config
from hearth.core.voice.ports import MediaRoute
from hearth.util.hosts import is_private, loopback_address

EXPIRY_WARNING_DAYS = 14
"""How many days before its end a certificate causes a warning."""

_DAY_S = 86_400

_TIME_ERROR = 5
"""The return value of adjtimex(2) if the clock is not synchronised."""


class Finding(NamedTuple):
    """One finding, and what to do about it."""

    subject: str
    state: Literal["ok", "warning", "trouble"]
    text: str
    todo: str = ""
    advice: Literal["", "listen", "mail", "contact", "backups"] = ""
    """A fixed name of `todo`, if the console has a button of its own for it."""


def format_route(route: MediaRoute) -> str:
    """Return a way to the media server as text."""
    host = f"[{route.host}]" if ":" in route.host else route.host
    return f"{route.protocol.upper()} {host}:{route.port}"


def get_local_addresses() -> set[str]:
    """Return the addresses of this machine."""
    return {name for name in get_local_hosts() if _parse_ip(name) is not None}


def check_ports(config: Config, routes: Sequence[MediaRoute]) -> list[Finding]:
    """Check that media has the intended port."""
    udp = {route.port for route in routes if route.protocol == "udp"}
    tcp = {route.port for route in routes if route.protocol == "tcp"}
    if config.voice.udp is None and tcp and not udp & tcp:
        port, other = min(tcp), min(udp)
        return [
            Finding(
                "ports",
                "trouble",
                f"Another program uses UDP port {port}. Media uses port {other}, which changes with"
                " each start.",
                f"Stop the other program (ss -ulpn | grep :{port}), or set udp in [voice]. Then"
                " restart Hearth.",
            )
        ]
    listed = ", ".join(f"UDP {port}" for port in sorted(udp))
    more = "".join(f" and TCP {port}" for port in sorted(tcp))
    return [Finding("ports", "ok", f"Media uses {listed}{more}. These ports must be open.")]


def check_addresses(config: Config, routes: Sequence[MediaRoute]) -> list[Finding]:
    """Check that people outside of this machine can reach the addresses of the media server."""
    hosts = list(dict.fromkeys(route.host for route in routes))
    known = [each for host in hosts if (each := _parse_ip(host)) is not None]
    listed = ", ".join(hosts)
    public = _host_of(config.http.public_url)
    if config.voice.stun is None and all(each.is_loopback for each in known):
        behind = public is not None or bool(config.http.trusted_proxies)
        return [
            Finding(
                "addresses",
                "trouble" if behind else "warning",
                f"Clients connect to {listed}, which only this machine can reach.",
                'Set udp = "0.0.0.0:PORT" in [voice], and addresses to the public address of this'
                " machine."
                if behind
                else "To let others connect, set listen in [http], or --listen, to 0.0.0.0:PORT.",
                advice="" if behind else "listen",
            )
        ]
    if config.voice.stun is not None and not any(each.is_global for each in known):
        text = f"Clients connect to {listed}: {config.voice.stun} returned no public address."
        remedy = "Check that UDP reaches this STUN server, or set addresses in [voice]."
        return [Finding("addresses", "trouble", text, remedy)]
    if not any(each.is_global for each in known):
        if _is_lan_host(public):
            text = f"Clients connect to {listed}. Like {public}, this works in this network only."
            return [Finding("addresses", "ok", text)]
        local = public is not None and not _is_local(public)
        return [
            Finding(
                "addresses",
                "trouble" if local else "warning",
                f"Clients connect to {listed}, which people outside of this network cannot reach.",
                "Set addresses in [voice] to the public address and then the local one, and forward"
                " the ports in your router.",
            )
        ]
    return [Finding("addresses", "ok", f"Clients connect to {listed}.")]


def check_endpoint(config: Config) -> list[Finding]:
    """Check that bots accept the address of the voice gateway: JDA needs a host name."""
    host = _host_of(config.http.public_url)
    if host is None:
        text = "Bots connect to voice at the host that they use for the API."
        return [Finding("endpoint", "ok", text)]
    if _parse_ip(host) is None or _is_lan_host(host):
        return [Finding("endpoint", "ok", f"Bots connect to voice at {host}.")]
    return [
        Finding(
            "endpoint",
            "warning",
            f"Bots connect to voice at {host}. JDA rejects IP addresses, so bots built with it"
            " cannot use voice.",
            "Set public_url in [http] to a URL with a host name.",
        )
    ]


def probe_routes(routes: Sequence[MediaRoute]) -> list[tuple[MediaRoute, float | str]]:
    """Test each way, and return its milliseconds or the reason why it failed."""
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
    results: Sequence[tuple[MediaRoute, float | str]], own: Collection[str]
) -> list[Finding]:
    """Report the tests of all ways."""
    findings: list[Finding] = []
    for route, result in results:
        if not isinstance(result, str):
            findings.append(
                Finding("way", "ok", f"{format_route(route)} answers ({result:.0f} ms).")
            )
        elif route.host in own:
            findings.append(
                Finding(
                    "way",
                    "trouble",
                    f"{format_route(route)} does not answer from here: {result}.",
                    "Check the firewall of this machine (nft list ruleset, ufw status), and the"
                    " address that the server listens on.",
                )
            )
        else:
            findings.append(
                Finding(
                    "way",
                    "warning",
                    f"{format_route(route)} does not answer from here: {result}.",
                    "Many routers block this way from the inside. Open /voice-check of this server"
                    " in another network, for example on a phone without Wi-Fi.",
                )
            )
    return findings


def is_clock_synchronized() -> bool | None:
    """Return whether the system synchronises its clock, or None if it does not say."""
    try:
        state = ctypes.CDLL(None, use_errno=True).adjtimex(ctypes.create_string_buffer(512))
    except (AttributeError, OSError):
        return None
    return None if state < 0 else state != _TIME_ERROR


def check_clock(newest_ms: int | None, now_ms: int, synchronized: bool | None) -> list[Finding]:
    """Check the clock against the stored data. No other machine is asked."""
    if newest_ms is not None and newest_ms > now_ms + 1000:
        late = (newest_ms - now_ms) / 1000
        return [
            Finding(
                "clock",
                "trouble",
                f"The clock is {late:.0f} s behind the newest stored message or object.",
                "Synchronise the clock: timedatectl set-ntp true.",
            )
        ]
    if synchronized is False:
        return [
            Finding(
                "clock",
                "warning",
                "The system does not synchronise its clock.",
                "Certificates and the codes of authenticator apps need the right time."
                " Run `timedatectl set-ntp true`.",
            )
        ]
    text = (
        "The system synchronises its clock."
        if synchronized
        else "The clock matches the stored data."
    )
    return [Finding("clock", "ok", text)]


def check_certificate(config: Config, now_s: float) -> list[Finding]:
    """Check the certificate: browsers give microphones only to https, and bots connect
    only by TLS."""
    public = config.http.public_url
    if config.tls.certificate is None:
        if public is not None and public.startswith("https://"):
            text = f"A proxy provides HTTPS for {public}. Its certificate was not checked."
            return [Finding("certificate", "ok", text)]
        local = all(_is_local(_listen_host(each)) for each in config.http.listen)
        return [
            Finding(
                "certificate",
                "warning" if local else "trouble",
                "There is no HTTPS. Browsers need it for microphones and notifications, except on"
                " localhost, and bots need it for voice.",
                "Set a certificate in [tls], or use a proxy with HTTPS. See docs/install.md.",
            )
        ]
    try:
        chain = x509.load_pem_x509_certificates(config.tls.certificate.read_bytes())
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else "it is not a certificate"
        text = f"{config.tls.certificate} cannot be read: {reason}."
        return [Finding("certificate", "trouble", text, "Set certificate in [tls] to a PEM file.")]
    first = chain[0]
    findings: list[Finding] = []
    begins, ends = first.not_valid_before_utc.timestamp(), first.not_valid_after_utc.timestamp()
    if begins > now_s:
        text = "The certificate is not valid yet, or the clock is behind."
        findings.append(Finding("certificate", "trouble", text, "Compare the clock: date -u."))
    elif ends < now_s:
        text = f"The certificate expired on {_format_date(ends)}. Nobody can connect."
        findings.append(Finding("certificate", "trouble", text, "Renew the certificate."))
    elif ends < now_s + EXPIRY_WARNING_DAYS * _DAY_S:
        text = f"The certificate expires on {_format_date(ends)}."
        findings.append(Finding("certificate", "warning", text, "Renew it before that day."))
    names = _certificate_hosts(first)
    host = _host_of(public)
    if host is not None and not _covers(names, host):
        text = f"The certificate is valid for {', '.join(names) or 'no host'}, but not for {host}."
        findings.append(Finding("certificate", "trouble", text, f"Get a certificate for {host}."))
    if not _is_trusted(chain):
        text = "This system does not trust the issuer of the certificate."
        remedy = "Install the issuer on the machines of bots and people: see `hearth admin cert`."
        findings.append(Finding("certificate", "warning", text, remedy))
    if not findings:
        text = f"The certificate is valid for {', '.join(names)} until {_format_date(ends)}."
        findings.append(Finding("certificate", "ok", text))
    return findings


def _certificate_hosts(certificate: x509.Certificate) -> list[str]:
    try:
        alternatives = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName)
    except x509.ExtensionNotFound:
        return []
    names = alternatives.value.get_values_for_type(x509.DNSName)
    return [*names, *map(str, alternatives.value.get_values_for_type(x509.IPAddress))]


def _covers(names: Sequence[str], host: str) -> bool:
    """Return whether a certificate's names include the host, also by a wildcard (RFC 9525)."""
    host = host.lower()
    rest = host.partition(".")[2]
    return any(name.lower() in (host, f"*.{rest}") for name in names)


def _is_trusted(chain: Sequence[x509.Certificate]) -> bool:
    """Return whether this system trusts the issuer of the certificate."""
    authorities = ssl.create_default_context().get_ca_certs(binary_form=True)
    with warnings.catch_warnings():
        # Some certificates of the system break today's rules.
        warnings.simplefilter("ignore")
        known = {x509.load_der_x509_certificate(authority).subject for authority in authorities}
    return chain[-1].issuer in known


def _format_date(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).date().isoformat()


def _host_of(origin: str | None) -> str | None:
    return None if origin is None else urlsplit(origin).hostname


def _listen_host(address: str) -> str:
    return address.rpartition(":")[0].removeprefix("[").removesuffix("]")


def _parse_ip(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


def _is_lan_host(host: str | None) -> bool:
    """Return whether the host of `public_url` says that the server is for one private network."""
    return host is not None and is_private(host) and loopback_address(host) is None


def _is_local(host: str) -> bool:
    """Return whether a host name is known only to this machine or its network."""
    known = _parse_ip(host)
    if known is not None:
        return not known.is_global and not known.is_unspecified
    return host in ("localhost", "unix") or host.endswith((".localhost", ".local", ".lan"))
