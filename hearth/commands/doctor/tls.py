"""The check of HTTPS: the certificate, its renewal, and the port for it."""

import time
from datetime import UTC, datetime

from cryptography import x509

from hearth.commands.doctor.findings import Finding, check_certificate
from hearth.config import Config
from hearth.config.derived import ISSUED_CERT_FILE
from hearth.core.operator.proxy_config import identify_proxy
from hearth.net.tls.certificate import expiry_text
from hearth.net.tls.renewal import read_failure
from hearth.net.tls.x509_util import certificate_hosts
from hearth.util.addresses import wildcard_host
from hearth.util.tcp_ports import check_port

_SUBJECT = "certificate"


def check_tls(config: Config) -> list[Finding]:
    """Check that people get a valid certificate, now and after its renewal."""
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
        return "Set names in [tls] to the domain or address of this server. See docs/https.md."
    program = identify_proxy(obstacle.program) or obstacle.program or "Another program"
    return (
        f"{program} has port {port}. Put Hearth behind it: `hearth proxy DOMAIN` prints the lines."
    )


def _check_issued(config: Config, wall: float) -> list[Finding]:
    """Check a certificate that the server gets by itself."""
    data, names = config.server.data, ", ".join(config.tls.names)
    try:
        certificate = x509.load_pem_x509_certificate((data / ISSUED_CERT_FILE).read_bytes())
    except PermissionError:
        text = f"{data / ISSUED_CERT_FILE} cannot be read."
        return [Finding(_SUBJECT, "warning", text, "Run this command as the server's user.")]
    except (OSError, ValueError):
        certificate = None
    failure = read_failure(data)
    remedy = "Start the server: it gets a new certificate by itself."
    reason = ""
    if failure is not None:
        reason = f" The try at {_format_time(failure.wall)} failed: {failure.text}"
        then = _format_time(failure.wall + failure.pause_s)
        remedy = f"{failure.remedy} Hearth tries again at {then}, or after a restart."
    if certificate is None or not {*config.tls.names} <= {*certificate_hosts(certificate)}:
        return [
            Finding(_SUBJECT, "trouble", f"There is no certificate for {names}.{reason}", remedy)
        ]
    ends = certificate.not_valid_after_utc
    if certificate.not_valid_before_utc.timestamp() > wall:
        text = "The certificate is not valid yet, or the clock is behind."
        return [Finding(_SUBJECT, "trouble", text, "Compare the clock: date -u.")]
    soon = expiry_text(ends, wall)
    if ends.timestamp() <= wall or (soon and failure):
        return [Finding(_SUBJECT, "trouble", f"{soon}{reason}", remedy)]
    text = f"The certificate is valid for {names} until {ends.date()}."
    if failure is not None:
        return [Finding(_SUBJECT, "warning", text + reason, remedy)]
    return [Finding(_SUBJECT, "ok", f"{text} Hearth renews it by itself.")]


def _format_time(wall: float) -> str:
    return f"{datetime.fromtimestamp(wall, UTC):%Y-%m-%d %H:%M} UTC"
