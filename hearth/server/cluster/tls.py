"""The cluster's certificate for `names`: the coordinator orders it, and every node serves it.

The CA may contact any node, so the coordinator distributes each challenge to all of them. The
certificate and key are stored in the database, encrypted with the cluster key. Each node copies
them to disk for its workers.
"""

import asyncio
import logging
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager, suppress

import msgspec
from aiohttp import web
from msgspec import Struct

from hearth.config import Config
from hearth.config.derived import ISSUED_CERT_FILE, get_shared_addresses
from hearth.core.cluster.nodes import NodeAddress
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.net.proxies import TrustedProxies
from hearth.net.rest.app import http_logger
from hearth.net.rest.http_server import ConnectionLimiter, HttpServer
from hearth.net.rest.https_redirect import handle_acme_challenge, redirect_to_https
from hearth.net.tls.challenges import AcmeChallenge, ChallengeResponder
from hearth.net.tls.renewal import FAILURE_FILE
from hearth.runtime.periodic import supervise
from hearth.server.cluster.ports import ClusterMembership
from hearth.server.tls.issuers import ACCOUNT_KEY_FILE, ORDER_TIMEOUT_S
from hearth.server.tls.plain_http import PlainHttpListeners
from hearth.store.filesystem import read_or_empty
from hearth.util.atomic_write import write_atomically
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

NAME = "certificate"
"""The name of both the inter-node service and the database note."""

SHARED_FILES = ISSUED_CERT_FILE, ACCOUNT_KEY_FILE, FAILURE_FILE
"""The files that all nodes share. The last one preserves the backoff across failovers."""

POLL_INTERVAL_S = 60.0
"""How often a node polls for new files, in case it missed the coordinator's notification."""

RETRY_DELAY_S = 5.0

WORKER_START_TIMEOUT_S, RESPONSE_TIMEOUT_S = 10.0, 15.0
"""Timeouts for a starting node's workers to open their ports, and for a node to respond."""


class TlsSyncRequest(Struct):
    """The coordinator's request: which challenge to serve, if any, and whether to fetch files."""

    challenge: AcmeChallenge | None = None
    fetch: bool = False


class NodeTls:
    """One node's certificate handling. Runs in the agent, which has the plain HTTP ports."""

    def __init__(self, config: Config, agent: ClusterMembership) -> None:
        self._config, self._agent, self._data = config, agent, config.server.data
        self._origin = config.http.public_url or agent.url
        self._challenges = ChallengeResponder(self._data)
        self._expiry: asyncio.TimerHandle | None = None
        self._tasks, self._fetch_lock = BackgroundTasks(), asyncio.Lock()
        self._is_coordinator = False
        self._shared: dict[str, bytes] = {}
        """The files that the database has, as far as this node knows."""
        limits = config.http
        http = HttpServer(
            self._handle_plain_http,
            limiter=ConnectionLimiter(
                limits.connections_per_address, TrustedProxies(limits.trusted_proxies).trusts
            ),
            head_timeout_s=limits.head_timeout_s,
            body_rate_bytes=limits.body_rate_bytes,
            logger=http_logger,
        )
        self.ports = PlainHttpListeners(http, self._tasks)
        agent.services.register_handler(NAME, self._handle_request)

    async def open(self) -> None:
        """Fetch the cluster's files and open the ports. Call this after joining."""
        self._challenges.withdraw()
        await self._try_fetch()
        self._tasks.start(self._poll(), name="certificate")
        for address in self._config.tls.redirect:
            if address not in get_shared_addresses(self._config):
                await self.ports.open_when_free(address)

    async def take_over(self) -> None:
        """Get the previous coordinator's last files. Without them, an order would be repeated."""
        while not await self._try_fetch():  # noqa: ASYNC110
            await asyncio.sleep(RETRY_DELAY_S)
        self._is_coordinator = True

    async def close(self) -> None:
        """Close the ports."""
        await self.ports.close()
        await self._tasks.close()

    # Coordinator only

    @asynccontextmanager
    async def published(self, challenge: AcmeChallenge) -> AsyncGenerator[None]:
        """Serve a challenge on all nodes within the context. Raises OSError."""
        try:
            await asyncio.gather(
                self._publish(challenge), self._broadcast(TlsSyncRequest(challenge))
            )
            yield
        finally:
            self._challenges.withdraw()
        await self._broadcast(TlsSyncRequest())

    async def share(self) -> None:
        """Share this node's files with the others if they have changed."""
        try:
            paths = {name: self._data / name for name in SHARED_FILES}
            files = {name: path.read_bytes() for name, path in paths.items() if path.exists()}
            if files == self._shared:
                return
            sealed = self._agent.key.seal(msgspec.msgpack.encode(files))
            await self._agent.write_note(NAME, sealed)
        except (DatabaseUnavailableError, OSError) as error:
            logger.warning("certificate not shared yet reason=%s", error)
        else:
            self._shared = files
            await self._broadcast(TlsSyncRequest(fetch=True))

    async def _broadcast(self, request: TlsSyncRequest) -> None:
        """Wait until every other node has responded or timed out."""

        async def send(address: NodeAddress) -> None:
            try:
                async with asyncio.timeout(RESPONSE_TIMEOUT_S):
                    await self._agent.services.request(
                        address, NAME, msgspec.msgpack.encode(request)
                    )
            except OSError:
                logger.warning("certificate sync failed node=%s", address.host)

        await asyncio.gather(*(send(peer.address) for peer in self._agent.discovery.view.peers))

    # Every node

    async def _handle_request(self, data: bytes) -> bytes:
        request = msgspec.msgpack.decode(data, type=TlsSyncRequest)
        if request.challenge is None:
            self._challenges.withdraw()
        else:
            await self._publish(request.challenge)
        if request.fetch:
            await self._try_fetch()
        return b""

    async def _publish(self, challenge: AcmeChallenge) -> None:
        with suppress(TimeoutError):
            await asyncio.wait_for(self._agent.wait_until_serving(), WORKER_START_TIMEOUT_S)
        self._challenges.publish(challenge)
        # The coordinator may exit before it withdraws the challenge.
        if self._expiry is not None:
            self._expiry.cancel()
        self._expiry = asyncio.get_running_loop().call_later(
            ORDER_TIMEOUT_S, self._challenges.withdraw
        )

    async def _poll(self) -> None:
        async def fetch() -> None:
            await self._try_fetch()

        await supervise("certificate-fetch", fetch, POLL_INTERVAL_S, delay_s=POLL_INTERVAL_S)

    async def _try_fetch(self) -> bool:
        """Download the files, unless this node is their source. Return False on failure."""
        try:
            if not self._is_coordinator:
                await self._fetch()
        except (DatabaseUnavailableError, OSError) as error:
            logger.warning("certificate not fetched reason=%s", error)
            return False
        return True

    async def _fetch(self) -> None:
        async with self._fetch_lock:
            sealed = await self._agent.read_note(NAME)
            # Without a note, or after a change of the key, the coordinator shares its own files.
            if sealed and (plaintext := self._agent.key.unseal(sealed)) is not None:
                self._shared = msgspec.msgpack.decode(plaintext, type=dict[str, bytes])
                await asyncio.to_thread(self._store, self._shared)

    def _store(self, files: dict[str, bytes]) -> None:
        for name in SHARED_FILES:
            path = self._data / name
            if name in files and read_or_empty(path) != files[name]:
                write_atomically(path, files[name], make_dir=True)
        if FAILURE_FILE not in files:
            (self._data / FAILURE_FILE).unlink(missing_ok=True)

    async def _handle_plain_http(self, request: web.BaseRequest) -> web.Response:
        response = handle_acme_challenge(request, self._challenges)
        if response is None and request.path == "/healthz":
            return web.Response(body=b'{"status":"ok"}', content_type="application/json")
        return redirect_to_https(request, self._origin) if response is None else response
