"""Doctor checks for HTTPS: the certificate, its renewal and the port."""

import ssl
import time
import warnings
from collections.abc import Sequence
from datetime import UTC, datetime

from cryptography import x509

from hearth.commands.doctor.findings import Finding
from hearth.commands.doctor.hosts import is_local_host, url_host
from hearth.config import Config
from hearth.config.derived import ISSUED_CERT_FILE
from hearth.core.operator.proxy_config import identify_proxy
from hearth.net.tls.renewal import read_failure
from hearth.net.tls.validity import Validity
from hearth.net.tls.x509_util import certificate_hosts
from hearth.util.addresses import wildcard_host
from hearth.util.tcp_ports import check_port

_SUBJECT = "certificate"


def check_tls(config: Config) -> list[Finding]:
    """Check that users get a valid certificate, now and after its renewal."""
    if config.tls.names:
        return _check_issued(config, time.time())
    findings = check_certificate(config, time.time())
    if config.tls.certificate is None and findings[0].state != "ok":
        return [findings[0]._replace(todo=_https_hint(config))]
    return findings


def _https_hint(config: Config) -> str:
    """Return the advice for a server without TLS. It depends on the program that has port 443."""
    port = config.setup.https_port
    obstacle = check_port(config.setup.host or wildcard_host(), port)
    if obstacle is None or obstacle.reason != "taken":
        return "Set tls.names to your domain or IP address. See docs/install/https.md."
    program = identify_proxy(obstacle.program) or obstacle.program or "Another program"
    return (
        f"{program} is using port {port}. Put Hearth behind it: `hearth proxy DOMAIN` prints the"
        " configuration."
    )


def _check_issued(config: Config, wall: float) -> list[Finding]:
    """Check an automatically issued certificate."""
    data, names = config.server.data, ", ".join(config.tls.names)
    try:
        certificate = x509.load_pem_x509_certificate((data / ISSUED_CERT_FILE).read_bytes())
    except PermissionError:
        text = f"{data / ISSUED_CERT_FILE} cannot be read."
        return [Finding(_SUBJECT, "warning", text, "Run this command as the server's user.")]
    except (OSError, ValueError):
        certificate = None
    failure = read_failure(data)
    remedy = "Start the server, which obtains a new certificate automatically."
    reason = ""
    if failure is not None:
        reason = f" The attempt at {_format_time(failure.wall)} failed: {failure.text}"
        then = _format_time(failure.wall + failure.pause_s)
        remedy = f"{failure.remedy} Hearth will retry at {then}, or after a restart."
    if certificate is None or not {*config.tls.names} <= {*certificate_hosts(certificate)}:
        return [
            Finding(_SUBJECT, "trouble", f"There is no certificate for {names}.{reason}", remedy)
        ]
    ends = certificate.not_valid_after_utc
    if certificate.not_valid_before_utc.timestamp() > wall:
        text = "The certificate is not valid yet, or the clock is behind."
        return [Finding(_SUBJECT, "trouble", text, "Check the clock: date -u.")]
    soon = Validity.of(certificate).describe_problem(wall)
    if ends.timestamp() <= wall or (soon and failure):
        return [Finding(_SUBJECT, "trouble", f"{soon}{reason}", remedy)]
    text = f"The certificate is valid for {names} until {ends.date()}."
    if failure is not None:
        return [Finding(_SUBJECT, "warning", text + reason, remedy)]
    return [Finding(_SUBJECT, "ok", f"{text} Hearth renews it automatically.")]


def check_certificate(config: Config, now_s: float) -> list[Finding]:
    """Check a configured certificate. Microphone access and bot voice both require TLS."""
    public = config.http.public_url
    if config.tls.certificate is None:
        if public is not None and public.startswith("https://"):
            text = f"A proxy provides HTTPS for {public}. Its certificate was not checked."
            return [Finding("certificate", "ok", text)]
        local = all(is_local_host(_listen_host(address)) for address in config.http.listen)
        return [
            Finding(
                "certificate",
                "warning" if local else "trouble",
                "HTTPS is not configured. Browsers need it for microphones and notifications,"
                " except on localhost, and bots need it for voice.",
                "Set tls.certificate, or use a proxy with HTTPS. See docs/install/https.md.",
            )
        ]
    try:
        chain = x509.load_pem_x509_certificates(config.tls.certificate.read_bytes())
    except (OSError, ValueError) as error:
        reason = error.strerror if isinstance(error, OSError) else "it is not a certificate"
        text = f"{config.tls.certificate} cannot be read: {reason}."
        return [Finding("certificate", "trouble", text, "Set tls.certificate to a PEM file.")]
    first = chain[0]
    findings: list[Finding] = []
    begins, ends = first.not_valid_before_utc.timestamp(), first.not_valid_after_utc.timestamp()
    if begins > now_s:
        text = "The certificate is not valid yet, or the clock is behind."
        findings.append(Finding("certificate", "trouble", text, "Check the clock: date -u."))
    elif ends < now_s:
        text = f"The certificate expired on {_format_date(ends)}. Nobody can connect."
        findings.append(Finding("certificate", "trouble", text, "Renew the certificate."))
    elif Validity(begins, ends).ends_soon(now_s):
        text = f"The certificate expires on {_format_date(ends)}."
        findings.append(Finding("certificate", "warning", text, "Renew it before then."))
    names = certificate_hosts(first)
    host = url_host(public)
    if host is not None and not _covers(names, host):
        text = f"The certificate is valid for {', '.join(names) or 'no host'}, but not for {host}."
        findings.append(Finding("certificate", "trouble", text, f"Get a certificate for {host}."))
    if not _is_trusted(chain):
        text = "This system does not trust the certificate's issuer."
        remedy = "Install the CA certificate on every client machine. See `hearth admin cert`."
        findings.append(Finding("certificate", "warning", text, remedy))
    if not findings:
        text = f"The certificate is valid for {', '.join(names)} until {_format_date(ends)}."
        findings.append(Finding("certificate", "ok", text))
    return findings


def _covers(names: Sequence[str], host: str) -> bool:
    """Return whether a certificate's names include the host, also by a wildcard (RFC 9525)."""
    host = host.lower()
    rest = host.partition(".")[2]
    return any(name.lower() in (host, f"*.{rest}") for name in names)


def _is_trusted(chain: Sequence[x509.Certificate]) -> bool:
    """Return whether this system trusts the issuer of the certificate."""
    authorities = ssl.create_default_context().get_ca_certs(binary_form=True)
    with warnings.catch_warnings():
        # Some system roots trigger deprecation warnings.
        warnings.simplefilter("ignore")
        known = {x509.load_der_x509_certificate(authority).subject for authority in authorities}
    return chain[-1].issuer in known


def _format_date(seconds: float) -> str:
    return datetime.fromtimestamp(seconds, UTC).date().isoformat()


def _listen_host(address: str) -> str:
    return address.rpartition(":")[0].removeprefix("[").removesuffix("]")


def _format_time(wall: float) -> str:
    return f"{datetime.fromtimestamp(wall, UTC):%Y-%m-%d %H:%M} UTC"
