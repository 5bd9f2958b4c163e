"""Refuses the requests that a node cannot serve: it lacks their role, or it has no owner."""

import asyncio
from collections.abc import Collection

from aiohttp import web

from hearth.core.errors import OTHER_NODE, SHUTTING_DOWN, Refused
from hearth.core.wire import encode
from hearth.net.cluster.line import APART, NodeLine
from hearth.net.rest.callers import Call
from hearth.net.rest.replies import JSON
from hearth.net.rest.serve import ROLES, Rest

RETRY_S = 5
"""Seconds after which clients should try again. By then, a proxy has found a node that serves."""

_ROLES = {"gateway": "gateway", "api": "rest", "upload": "rest", "cdn": "rest", "media": "rest"}
"""The role that requests need, by the first part of their path."""


class Roles:
    """Stands before `rest` on a node with these `roles`. While `line` is apart, it serves none."""

    def __init__(self, rest: Rest, roles: Collection[str], line: NodeLine) -> None:
        self._rest, self._roles, self._apart, self._guide = rest, roles, line.apart, line.guide

    def _takes_sockets(self) -> bool:
        """Return False if a client that has just left this node must not return."""
        return not self._apart.is_set() and not self._guide.view.in_doubt

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        """Answer one request."""
        first = request.path.removeprefix("/").partition("/")[0]
        role = request.query.get("role") if first == "readyz" else _ROLES.get(first)
        if first in ("gateway", "voice") and not self._takes_sockets():
            return unavailable(request, Refused(SHUTTING_DOWN))
        if role not in ROLES:  # `rest` tells the caller of `/readyz` that a role is unknown.
            return await self._rest.handle(request)
        if role not in self._roles:
            return unavailable(request, Refused(OTHER_NODE))
        if self._apart.is_set():
            return unavailable(request, Refused(SHUTTING_DOWN))
        return await self._rest.handle(request)

    def take(self, data: bytes, peer: str, scheme: str) -> Call | None:
        """Return an ordinary call if this node serves it; see `Rest.take`."""
        serves = "rest" in self._roles and not self._apart.is_set()
        return self._rest.take(data, peer, scheme) if serves else None

    def upgrade(self, transport: asyncio.Transport, data: bytes) -> bool:
        """Begin a gateway connection if this node serves it; see `Rest.upgrade`."""
        serves = "gateway" in self._roles and self._takes_sockets()
        return serves and self._rest.upgrade(transport, data)


def unavailable(request: web.BaseRequest, refused: Refused) -> web.Response:
    """Return the 503 that sends a client or a proxy to another node."""
    body = encode({"status": APART} if request.path == "/readyz" else refused.body)
    headers = {"Content-Type": JSON, "Retry-After": str(RETRY_S)}
    response = web.Response(status=503, body=body, headers=headers)
    response.force_close()
    return response
