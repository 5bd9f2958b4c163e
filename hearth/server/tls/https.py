"""The leader's HTTPS duties: plain HTTP ports, certificate renewal and expiry alerts."""

import asyncio
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.config.derived import get_shared_addresses
from hearth.net.rest.app import HttpApp, http_logger
from hearth.net.rest.http_server import HttpServer
from hearth.net.rest.https_redirect import PlainHttpApp
from hearth.net.rest.trust_page import CA_FILE, TRUST_PATH, TrustPage
from hearth.net.tls.certificate import CERTIFICATE_ALERT, ServerCertificate
from hearth.net.tls.challenges import ChallengeResponder
from hearth.runtime.checked_clock import get_system_clock
from hearth.runtime.periodic import supervise
from hearth.runtime.runtime import Runtime
from hearth.server.tls.plain_http import PlainHttpListeners
from hearth.util.hosts import format_origin

if TYPE_CHECKING:
    from hearth.server.cluster.tls import NodeTls
    from hearth.server.tls.renewal import CertificateRenewer


FIRST_CERT_TIMEOUT_S = 30.0
"""How long startup waits for a first certificate before it reports `ready`."""

POLL_INTERVAL_S = 5.0
"""How often to check a manually managed certificate for expiry."""


def _create_plain_listeners(
    plain: PlainHttpApp, rest: HttpApp, main: HttpServer
) -> PlainHttpListeners:
    """Return listeners for `plain` that share the connection limits of `main`."""
    http = HttpServer(
        plain.handle,
        limiter=main.limiter,
        head_timeout_s=main.head_timeout_s,
        body_rate_bytes=main.body_rate_bytes,
        request_factory=rest.create_request,
        logger=http_logger,
    )
    return PlainHttpListeners(http, rest.runtime.tasks)


class HttpsManager:
    """Manages the server's certificate, if any. In a cluster, `node` distributes it."""

    def __init__(
        self, config: Config, rest: HttpApp, http: HttpServer, node: "NodeTls | None"
    ) -> None:
        self._config, self._runtime, self._node = config, rest.runtime, node
        self._challenges = ChallengeResponder(config.server.data)
        plain = PlainHttpApp(rest, self._challenges)
        self.ports = _create_plain_listeners(plain, rest, http)
        self.setup_ports = _create_plain_listeners(plain, rest, http)
        """The ports that only the setup page needs."""
        self.renewer: CertificateRenewer | None = None
        self.certificate: ServerCertificate | None = None
        self._task: asyncio.Task[None] | None = None

    async def open(self, certificate: ServerCertificate | None) -> None:
        """Start renewing or monitoring the certificate. Raises `CertificateError`, OSError."""
        config, runtime, node = self._config, self._runtime, self._node
        self.certificate = certificate
        if certificate is None:
            await clear_alert(runtime, CERTIFICATE_ALERT)
            return
        if not config.tls.names:
            self._task = runtime.tasks.start(
                _watch_expiry(runtime, certificate), name="certificate-end"
            )
            return
        # Only servers with names need these modules.
        from hearth.server.tls.issuers import AcmeIssuer, LocalIssuer
        from hearth.server.tls.renewal import CertificateRenewer

        if node is None:
            self._challenges.withdraw()
            for address in config.tls.redirect:
                if address not in get_shared_addresses(config):
                    await self.ports.open_when_free(address)
        ports = (node or self).ports
        issuer = (
            LocalIssuer(config, get_system_clock(runtime.clock))
            if config.tls.uses_local_ca
            else AcmeIssuer(
                config, node or self._challenges, has_http=lambda: bool(ports.listeners)
            )
        )
        self.renewer = CertificateRenewer(config, runtime, issuer, certificate.refresh)
        self._task = runtime.tasks.start(self.renewer.run(node and node.share), name="renewal")

    async def wait_for_certificate(self, stop: asyncio.Event) -> None:
        """Wait until there is a valid certificate, an attempt fails, or the server stops."""
        if self.renewer is not None:
            waits = [asyncio.create_task(event.wait()) for event in (self.renewer.attempted, stop)]
            await asyncio.wait(
                waits, timeout=FIRST_CERT_TIMEOUT_S, return_when=asyncio.FIRST_COMPLETED
            )
            for wait in waits:
                wait.cancel()

    async def close(self) -> None:
        """Stop the background task, and close the listeners."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])
        await self.ports.close()
        await self.setup_ports.close()


def create_trust_page(config: Config) -> TrustPage:
    """Return the help page for devices, which is empty without a local CA."""
    tls, origin = config.tls, config.http.public_url or ""
    if not tls.uses_local_ca:
        return TrustPage()
    ports = [int(address.rpartition(":")[2]) for address in tls.redirect]
    if ports and tls.redirect[0] in get_shared_addresses(config):
        ports = [urlsplit(origin).port or 443]  # It may be published under another number.
    base = format_origin("http", tls.names[0], ports[0]) if ports else origin
    return TrustPage(config.server.data / CA_FILE, base + TRUST_PATH, origin)


async def _watch_expiry(runtime: Runtime, certificate: ServerCertificate) -> None:
    """Alert the operators when a manually managed certificate is invalid or about to expire."""

    async def check() -> None:
        validity = certificate.validity
        wall = get_system_clock(runtime.clock).wall()
        text = None if validity is None else validity.describe_problem(wall)
        if text is None:
            await clear_alert(runtime, CERTIFICATE_ALERT)
        else:
            fix = certificate.load_error or f"Renew {certificate.certificate}."
            remedy = f"{fix} Hearth loads the new file automatically."
            await raise_alert(runtime, CERTIFICATE_ALERT, text, remedy)

    await supervise("certificate-expiry", check, POLL_INTERVAL_S)
