"""Rejects the requests that a node cannot serve: it lacks their role, or it has no leader."""

import asyncio
from collections.abc import Collection

from aiohttp import web

from hearth.core.errors import OTHER_NODE, SHUTTING_DOWN, ApiError
from hearth.core.serialization import encode
from hearth.net.cluster.client import ISOLATED_STATUS, ClusterClient
from hearth.net.rest.app import ROLES, HttpApp
from hearth.net.rest.responses import JSON

RETRY_AFTER_S = 5
"""Seconds after which clients should try again. By then, a proxy has found a node that serves."""

_ROLE_BY_PATH = {
    "gateway": "gateway",
    "api": "rest",
    "upload": "rest",
    "cdn": "rest",
    "media": "rest",
}
"""The role that requests need, by the first part of their path."""


class RoleFilter:
    """Filters requests to `rest` by this node's `roles`. An isolated node rejects them all."""

    def __init__(self, rest: HttpApp, roles: Collection[str], client: ClusterClient) -> None:
        self._rest, self._roles, self._isolated, self._discovery = (
            rest,
            roles,
            client.isolated,
            client.discovery,
        )

    def _accepts_websockets(self) -> bool:
        """Return False if a client that has just left this node must not return."""
        return not self._isolated.is_set() and not self._discovery.view.in_doubt

    async def handle(self, request: web.BaseRequest) -> web.StreamResponse:
        first = request.path.removeprefix("/").partition("/")[0]
        role = request.query.get("role") if first == "readyz" else _ROLE_BY_PATH.get(first)
        if first in ("gateway", "voice") and not self._accepts_websockets():
            return unavailable_response(request, ApiError(SHUTTING_DOWN))
        if role in ROLES and role not in self._roles:
            return unavailable_response(request, ApiError(OTHER_NODE))
        is_general_check = first == "readyz" and role is None
        if self._isolated.is_set() and (role in ROLES or is_general_check):
            obstacle = self._discovery.view.obstacle
            return unavailable_response(request, ApiError(SHUTTING_DOWN), obstacle)
        return await self._rest.handle(request)  # It tells `/readyz` callers of an unknown role.

    def upgrade(self, transport: asyncio.Transport, data: bytes) -> bool:
        """Begin a gateway connection if this node serves it; see `HttpApp.upgrade`."""
        serves = "gateway" in self._roles and self._accepts_websockets()
        return serves and self._rest.upgrade(transport, data)


def unavailable_response(request: web.BaseRequest, exc: ApiError, reason: str = "") -> web.Response:
    """Return the 503 that sends a client or a proxy to another node. `/readyz` adds `reason`."""
    status = {"status": ISOLATED_STATUS}
    if reason:
        status["reason"] = reason
    body = encode(status if request.path == "/readyz" else exc.body)
    headers = {"Content-Type": JSON, "Retry-After": str(RETRY_AFTER_S)}
    response = web.Response(status=503, body=body, headers=headers)
    response.force_close()
    return response
