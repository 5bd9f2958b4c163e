"""The TLS context of outbound HTTP requests, which loads the CA certificates at first use."""

import asyncio
import os
import ssl
from threading import Lock

from aiohttp import ClientHandlerType, ClientRequest, ClientResponse


class LazyTrust:
    """Give a session both `context` and `middleware`. The context alone trusts nobody."""

    def __init__(self) -> None:
        # Any explicit location keeps Python from loading the default ones.
        self.context = ssl.create_default_context(capath=os.devnull)
        self.context.set_alpn_protocols(["http/1.1"])
        self._is_loaded = False
        self._lock = Lock()

    async def middleware(self, request: ClientRequest, send: ClientHandlerType) -> ClientResponse:
        """Load the certificates before the first request that may need them."""
        if not self._is_loaded and (request.is_ssl() or request.proxy is not None):
            await asyncio.to_thread(self._load)
        return await send(request)

    def _load(self) -> None:
        with self._lock:
            if not self._is_loaded:
                self.context.load_default_certs()
                self._is_loaded = True


SYSTEM_TRUST = LazyTrust()
"""Replaces aiohttp's default context, for which a server loads no CA bundle."""
