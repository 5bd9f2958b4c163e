"""The owner's work around HTTPS: the ports for plain HTTP, renewals, and alerts about the end."""

import asyncio
import logging
from typing import TYPE_CHECKING

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.edge.hosts import origin_of
from hearth.edge.tasks import Tasks
from hearth.net.certificates.challenges import Challenges
from hearth.net.listen import Listener, sockets
from hearth.net.rest.plain import Plain
from hearth.net.rest.serve import Rest, http_logger
from hearth.net.rest.sockets import HttpServer
from hearth.net.rest.trust import AUTHORITY, PAGE, Trust
from hearth.net.tls import ALERT, Certificate, expiry_text
from hearth.server.jobs import every
from hearth.world.world import World

if TYPE_CHECKING:
    from hearth.server.node_tls import NodeTls
    from hearth.server.renewing import Renewer

logger = logging.getLogger(__name__)

FIRST_S = 30.0
"""Maximum time that a server without a valid certificate waits for one before it says `ready`."""

LOOK_S = 5.0
"""Interval at which the end of a certificate from files is compared with the clock."""

CLOSE_S = 1.0
"""Time for requests by plain HTTP to finish when their ports close."""


class PlainPorts:
    """Ports beside those of `listen`, on which `http` answers."""

    def __init__(self, http: HttpServer, tasks: Tasks) -> None:
        self._http, self._tasks = http, tasks
        self._sweeps: asyncio.Task[None] | None = None
        self.listeners: list[Listener] = []

    async def open(self, address: str) -> bool:
        """Listen on one more address. If that fails, log the reason and return False."""
        try:
            opened = [Listener(self._http, each, None) for each in sockets([address], [])]
            for listener in opened:
                await listener.open()
        except OSError as error:
            logger.warning("no plain HTTP address=%s reason=%s", address, error.strerror)
            return False
        self.listeners += opened
        if self._sweeps is None:
            self._sweeps = self._tasks.start(every(1.0, self._http.sweep), name="plain")
        return True

    async def close(self) -> None:
        """Close the ports and their connections."""
        for listener in self.listeners:
            listener.close()
        self.listeners = []
        if self._sweeps is not None:
            self._sweeps.cancel()
            self._http.pre_shutdown()
            await self._http.shutdown(CLOSE_S)


def _ports(plain: Plain, rest: Rest, main: HttpServer) -> PlainPorts:
    """Return ports on which `plain` answers. They share the limits of `main`."""
    http = HttpServer(
        plain.handle,
        counts=main.counts,
        head_timeout_s=main.head_timeout_s,
        body_rate_bytes=main.body_rate_bytes,
        request_factory=rest.request,
        logger=http_logger,
    )
    return PlainPorts(http, rest.world.tasks)


class Https:
    """Looks after the certificate of a server, if it has one. In a cluster, `node` shares it."""

    def __init__(
        self, config: Config, rest: Rest, http: HttpServer, node: "NodeTls | None"
    ) -> None:
        self._config, self._world, self._node = config, rest.world, node
        self._challenges = Challenges(config.server.data)
        plain = Plain(rest, self._challenges)
        self.ports = _ports(plain, rest, http)
        self.setup_ports = _ports(plain, rest, http)
        """The ports that only the setup page needs."""
        self.renewer: Renewer | None = None
        self.certificate: Certificate | None = None
        self._task: asyncio.Task[None] | None = None

    async def open(self, certificate: Certificate | None) -> None:
        """Begin the work for the certificate of the listeners. Raises BadCertificate, OSError."""
        config, world, node = self._config, self._world, self._node
        self.certificate = certificate
        if certificate is None:
            await clear_alert(world, ALERT)
            return
        if not config.tls.names:
            self._task = world.tasks.start(_watch(world, certificate), name="certificate-end")
            return
        # Only servers with names need these modules.
        from hearth.server.issuers import AcmeIssuer, OwnIssuer
        from hearth.server.renewing import Renewer

        if node is None:
            self._challenges.withdraw()
            for address in config.tls.redirect:
                await self.ports.open(address)
        has_http = bool((node or self).ports.listeners)
        issuer = (
            OwnIssuer(config)
            if config.tls.is_own
            else AcmeIssuer(config, node or self._challenges, has_http=has_http)
        )
        self.renewer = Renewer(config, world, issuer, certificate.refresh)
        self._task = world.tasks.start(self.renewer.run(node and node.share), name="renewal")

    async def settle(self, stop: asyncio.Event) -> None:
        """Wait until there is a valid certificate, a try has failed, or the server stops."""
        if self.renewer is not None:
            waits = [asyncio.create_task(each.wait()) for each in (self.renewer.tried, stop)]
            await asyncio.wait(waits, timeout=FIRST_S, return_when=asyncio.FIRST_COMPLETED)
            for each in waits:
                each.cancel()

    async def close(self) -> None:
        """End the work, and close the ports."""
        if self._task is not None:
            self._task.cancel()
            await asyncio.wait([self._task])
        await self.ports.close()
        await self.setup_ports.close()


def trust_of(config: Config) -> Trust:
    """Return the help page for devices, which is empty unless the server has its own authority."""
    tls, origin = config.tls, config.http.public_url or ""
    if not tls.is_own:
        return Trust()
    ports = [int(each.rpartition(":")[2]) for each in tls.redirect]
    base = origin_of("http", tls.names[0], ports[0]) if ports else origin
    return Trust(config.server.data / AUTHORITY, base + PAGE, origin)


async def _watch(world: World, certificate: Certificate) -> None:
    """Alert the operators while the end of a certificate from files is near."""
    while True:
        text = expiry_text(certificate.ends, world.clock.wall())
        if text is None:
            await clear_alert(world, ALERT)
        else:
            remedy = f"Renew {certificate.certificate}. Hearth loads the new file by itself."
            await raise_alert(world, ALERT, text, remedy)
        await asyncio.sleep(LOOK_S)
