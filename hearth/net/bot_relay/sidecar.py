"""Serves the relay to a container whose network resolves Discord's hosts to it."""

import asyncio
import logging
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from aiohttp import web

from hearth.net.bot_relay import certificates
from hearth.net.bot_relay.certificates import BUNDLE_FILE, IDENTITY_FILE, JAVA_FILE
from hearth.net.bot_relay.hosts import SIDECAR_PORT
from hearth.net.bot_relay.relay import Relay, create_http_server, error_response
from hearth.net.bot_relay.upstream import RelayError

logger = logging.getLogger(__name__)

ADDRESS_TTL_S = 5.0
"""A restarted container can have another address, and its old one can be reused."""


def prepare_volume(directory: Path, server_ca: bytes) -> None:
    """Write the trust stores for any user. The certificate stays, because the bot keeps running."""
    directory.mkdir(parents=True, exist_ok=True)
    names = {path.name for path in directory.iterdir() if not path.name.startswith(".")}
    if names - {IDENTITY_FILE, BUNDLE_FILE, JAVA_FILE, "lost+found"}:
        raise RelayError(f"{directory} contains other files. Give the relay its own volume.")
    with suppress(PermissionError):  # A volume of another owner keeps the mode that it was given.
        directory.chmod(0o755)
    ca = certificates.ensure_identity(directory / IDENTITY_FILE)
    certificates.write_bundle(directory / BUNDLE_FILE, ca + server_ca)
    certificates.write_java_truststore(directory / JAVA_FILE, directory / BUNDLE_FILE)


class Sidecar:
    """Admits only `clients`, which are hostnames or addresses."""

    def __init__(self, relay: Relay, clients: Sequence[str]) -> None:
        self._relay, self._clients = relay, clients
        self._allowed_until: dict[object, float] = {}
        self._last_refused: str | None = None

    async def listen(self, directory: Path) -> None:
        """Listen on all interfaces until the event loop ends."""
        context = certificates.load_identity(directory / IDENTITY_FILE)
        http = create_http_server(self._handle)
        await asyncio.get_running_loop().create_server(http, port=SIDECAR_PORT, ssl=context)

    async def _handle(self, request: web.BaseRequest) -> web.StreamResponse:
        if await self._is_allowed(request.remote):
            return await self._relay.handle(request)
        if request.remote != self._last_refused:
            self._last_refused = request.remote
            logger.warning("Refused %s. If that is the bot, add it with --client.", request.remote)
        return error_response(403, "This relay serves only the hosts named by --client.")

    async def _is_allowed(self, address: str | None) -> bool:
        now = time.monotonic()
        for client in self._clients:
            if self._allowed_until.get(address, 0) > now:
                break
            with suppress(OSError, UnicodeError):
                for *_, found in await asyncio.get_running_loop().getaddrinfo(client, None):
                    self._allowed_until[found[0]] = now + ADDRESS_TTL_S
        return self._allowed_until.get(address, 0) > now
