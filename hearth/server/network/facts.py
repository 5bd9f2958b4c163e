"""Gathers the facts for a reachability diagnosis. It contacts only DNS and the public URL."""

import socket
import ssl
import threading
from collections.abc import Callable
from contextlib import ExitStack
from http.client import HTTPException, HTTPResponse
from typing import TypeVar
from urllib.parse import SplitResult, urlsplit

from hearth.config import Config
from hearth.core.operator.reachability import NetworkFacts, select_public_address
from hearth.util.addresses import local_ipv4
from hearth.util.hosts import is_private, is_reserved
from hearth.util.network_status import NetworkStatus

T = TypeVar("T")

PROBE_TIMEOUT_S = 3.0
"""The limit for the DNS lookup, and for the request. Both fit in the doctor's timeout."""


def gather_facts(config: Config, status: NetworkStatus, router_address: str = "") -> NetworkFacts:
    """Probe the public URL, which blocks. `router_address` overrides the router's own report."""
    url = urlsplit(config.http.public_url or "")
    host = "" if url.hostname is None or is_private(url.hostname) else url.hostname
    port = url.port or (80 if url.scheme == "http" else 443)
    resolved = _run_with_timeout(lambda: _resolve(host)) or ()
    # Prefer IPv4: a request to this machine's IPv6 address never crosses the router.
    target = select_public_address(*resolved) or next(iter(resolved), "")
    return NetworkFacts(
        local_address=str(config.setup.host or local_ipv4()),
        host=host,
        port=port,
        resolved=resolved,
        responds=bool(target and _run_with_timeout(lambda: probe_url(url, target, port))),
        router_address=router_address or status.router_address,
        stun_address=status.stun_address,
        has_proxy=bool(config.http.trusted_proxies) or config.tls.certificate is None,
        has_tunnel=config.network.tunnel,
    )


def probe_url(url: SplitResult, address: str, port: int) -> bool:
    """Return whether Hearth responds at an address, rather than a router's login page."""
    request = f"GET /api/v10/gateway HTTP/1.1\r\nHost: {url.netloc}\r\nUser-Agent: Hearth\r\n\r\n"
    try:
        with ExitStack() as stack:
            sock = stack.enter_context(socket.create_connection((address, port), PROBE_TIMEOUT_S))
            if url.scheme == "https":
                # The request has no secret, and a bad certificate doesn't mean a closed port.
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
                sock = stack.enter_context(context.wrap_socket(sock, server_hostname=url.hostname))
            sock.sendall(request.encode())
            response = stack.enter_context(HTTPResponse(sock))
            response.begin()
            return response.read(100).startswith(b'{"url":"ws')
    except (OSError, HTTPException):
        return False


def _run_with_timeout(function: Callable[[], T]) -> T | None:
    """Abandon a call that takes too long, because DNS lookups cannot be interrupted."""
    results: list[T] = []
    thread = threading.Thread(target=lambda: results.append(function()), daemon=True)
    thread.start()
    thread.join(PROBE_TIMEOUT_S)
    return results[0] if results else None


def _resolve(host: str) -> tuple[str, ...]:
    if not host or is_reserved(host):
        return ()
    try:
        results = socket.getaddrinfo(host, None, type=socket.SOCK_STREAM)
    except (OSError, UnicodeError):
        return ()
    return tuple(dict.fromkeys(str(result[4][0]) for result in results))
