"""The TLS context of outbound HTTP requests, which loads the CA certificates at first use."""

import asyncio
import os
import ssl
import time
from math import inf
from threading import Lock

from aiohttp import (
    ClientConnectorCertificateError,
    ClientHandlerType,
    ClientRequest,
    ClientResponse,
)

RELOAD_INTERVAL_S = 60.0
"""The minimum time between two loads. Any member can link to a site with a bad certificate."""


class LazyTrust:
    """Give a session both `context` and `middleware`. The context alone trusts nobody."""

    def __init__(self) -> None:
        # Any explicit location keeps Python from loading the default ones.
        self.context = ssl.create_default_context(capath=os.devnull)
        self.context.set_alpn_protocols(["http/1.1"])
        self._loaded_at = -inf
        self._is_stale = True
        self._lock = Lock()

    async def middleware(self, request: ClientRequest, send: ClientHandlerType) -> ClientResponse:
        """Load the certificates before the first request that may need them.

        After a failed verification, load them again: the operator may have installed a CA.
        """
        if self._needs_load() and (request.is_ssl() or request.proxy is not None):
            await asyncio.to_thread(self._load)
        try:
            return await send(request)
        except ClientConnectorCertificateError:
            self._is_stale = True
            raise

    def _needs_load(self) -> bool:
        return self._is_stale and time.monotonic() - self._loaded_at >= RELOAD_INTERVAL_S

    def _load(self) -> None:
        with self._lock:
            if self._needs_load():
                self.context.load_default_certs()
                self._loaded_at = time.monotonic()
                self._is_stale = False


SYSTEM_TRUST = LazyTrust()
"""Replaces aiohttp's default context, for which a server loads no CA bundle."""
