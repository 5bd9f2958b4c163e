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

from hearth.commands.cert import own_names
from hearth.config import Config
from hearth.core.ports.voice import Route
from hearth.edge.hosts import is_private, loopback_of

SOON_DAYS = 14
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


def shown(route: Route) -> str:
    """Return a way to the media server as text."""
    host = f"[{route.host}]" if ":" in route.host else route.host
    return f"{route.protocol.upper()} {host}:{route.port}"


def own_addresses() -> set[str]:
    """Return the addresses of this machine."""
    return {name for name in own_names() if _address(name) is not None}


def check_ports(config: Config, routes: Sequence[Route]) -> list[Finding]:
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


def check_addresses(config: Config, routes: Sequence[Route]) -> list[Finding]:
    """Check that people outside of this machine can reach the addresses of the media server."""
    hosts = list(dict.fromkeys(route.host for route in routes))
    known = [each for host in hosts if (each := _address(host)) is not None]
    listed = ", ".join(hosts)
    outside = _host_of(config.http.public_url)
    if config.voice.stun is None and all(each.is_loopback for each in known):
        behind = outside is not None or bool(config.http.trusted_proxies)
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
        todo = "Check that UDP reaches this STUN server, or set addresses in [voice]."
        return [Finding("addresses", "trouble", text, todo)]
    if not any(each.is_global for each in known):
        if _at_home(outside):
            text = f"Clients connect to {listed}. Like {outside}, this works in this network only."
            return [Finding("addresses", "ok", text)]
        local = outside is not None and not _is_local(outside)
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
    if _address(host) is None or _at_home(host):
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


def try_routes(routes: Sequence[Route]) -> list[tuple[Route, float | str]]:
    """Test each way, and return its milliseconds or the reason why it failed."""
    from hearth.sfu.probe import reach

    async def one(route: Route) -> float | str:
        try:
            return await reach(route)
        except OSError as error:
            return (error.strerror or str(error)).lower()

    async def every() -> list[float | str]:
        return await asyncio.gather(*map(one, routes))

    return list(zip(routes, asyncio.run(every()), strict=True))


def check_routes(tried: Sequence[tuple[Route, float | str]], own: Collection[str]) -> list[Finding]:
    """Report the tests of all ways."""
    found: list[Finding] = []
    for route, result in tried:
        if not isinstance(result, str):
            found.append(Finding("way", "ok", f"{shown(route)} answers ({result:.0f} ms)."))
        elif route.host in own:
            found.append(
                Finding(
                    "way",
                    "trouble",
                    f"{shown(route)} does not answer from here: {result}.",
                    "Check the firewall of this machine (nft list ruleset, ufw status), and the"
                    " address that the server listens on.",
                )
            )
        else:
            found.append(
                Finding(
                    "way",
                    "warning",
                    f"{shown(route)} does not answer from here: {result}.",
                    "Many routers block this way from the inside. Open /voice-check of this server"
                    " in another network, for example on a phone without Wi-Fi.",
                )
            )
    return found


def kernel_clock() -> bool | None:
    """Return whether the system synchronises its clock, or None if it does not say."""
    try:
        state = ctypes.CDLL(None, use_errno=True).adjtimex(ctypes.create_string_buffer(512))
    except (AttributeError, OSError):
        return None
    return None if state < 0 else state != _TIME_ERROR


def check_clock(newest_ms: int | None, now_ms: int, kept: bool | None) -> list[Finding]:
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
    if kept is False:
        return [
            Finding(
                "clock",
                "warning",
                "The system does not synchronise its clock.",
                "Certificates and the codes of authenticator apps need the right time."
                " Run `timedatectl set-ntp true`.",
            )
        ]
    said = "The system synchronises its clock." if kept else "The clock matches the stored data."
    return [Finding("clock", "ok", said)]


def check_certificate(config: Config, now_s: float) -> list[Finding]:
    """Check the certificate: browsers give microphones only to https, and bots connect
    only by TLS."""
    outside = config.http.public_url
    if config.tls.certificate is None:
        if outside is not None and outside.startswith("https://"):
            text = f"A proxy provides HTTPS for {outside}. Its certificate was not checked."
            return [Finding("certificate", "ok", text)]
        local = all(_is_local(_listened(each)) for each in config.http.listen)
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
        why = error.strerror if isinstance(error, OSError) else "it is not a certificate"
        text = f"{config.tls.certificate} cannot be read: {why}."
        return [Finding("certificate", "trouble", text, "Set certificate in [tls] to a PEM file.")]
    first = chain[0]
    found: list[Finding] = []
    begins, ends = first.not_valid_before_utc.timestamp(), first.not_valid_after_utc.timestamp()
    if begins > now_s:
        text = "The certificate is not valid yet, or the clock is behind."
        found.append(Finding("certificate", "trouble", text, "Compare the clock: date -u."))
    elif ends < now_s:
        text = f"The certificate expired on {_day(ends)}. Nobody can connect."
        found.append(Finding("certificate", "trouble", text, "Renew the certificate."))
    elif ends < now_s + SOON_DAYS * _DAY_S:
        text = f"The certificate expires on {_day(ends)}."
        found.append(Finding("certificate", "warning", text, "Renew it before that day."))
    names = _names(first)
    host = _host_of(outside)
    if host is not None and not _covers(names, host):
        text = f"The certificate is valid for {', '.join(names) or 'no host'}, but not for {host}."
        found.append(Finding("certificate", "trouble", text, f"Get a certificate for {host}."))
    if not _trusted(chain):
        text = "This system does not trust the issuer of the certificate."
        todo = "Install the issuer on the machines of bots and people: see `hearth admin cert`."
        found.append(Finding("certificate", "warning", text, todo))
    if not found:
        text = f"The certificate is valid for {', '.join(names)} until {_day(ends)}."
        found.append(Finding("certificate", "ok", text))
    return found


def _names(certificate: x509.Certificate) -> list[str]:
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


def _trusted(chain: Sequence[x509.Certificate]) -> bool:
    """Return whether this system trusts the issuer of the certificate."""
    authorities = ssl.create_default_context().get_ca_certs(binary_form=True)
    with warnings.catch_warnings():
        # Some certificates of the system break today's rules.
        warnings.simplefilter("ignore")
        known = {x509.load_der_x509_certificate(each).subject for each in authorities}
    return chain[-1].issuer in known


def _day(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).date().isoformat()


def _host_of(origin: str | None) -> str | None:
    return None if origin is None else urlsplit(origin).hostname


def _listened(place: str) -> str:
    return place.rpartition(":")[0].removeprefix("[").removesuffix("]")


def _address(host: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    try:
        return ipaddress.ip_address(host)
    except ValueError:
        return None


def _at_home(host: str | None) -> bool:
    """Return whether the host of `public_url` says that the server is for one private network."""
    return host is not None and is_private(host) and loopback_of(host) is None


def _is_local(host: str) -> bool:
    """Return whether a host name is known only to this machine or its network."""
    known = _address(host)
    if known is not None:
        return not known.is_global and not known.is_unspecified
    return host in ("localhost", "unix") or host.endswith((".localhost", ".local", ".lan"))
