"""Creates, renews and removes this server's port mappings at the router."""

import asyncio
import logging
import time
from collections.abc import Awaitable, Callable, Collection
from contextlib import suppress

from hearth.net.outbound.nat_pmp import PmpRouter
from hearth.net.outbound.upnp import (
    Router,
    RouterError,
    RouterRefusedError,
    discover_router,
)
from hearth.util.addresses import default_gateway, local_ipv4
from hearth.util.network_status import NetworkStatus, Port, PortMapping

logger = logging.getLogger(__name__)

REFRESH_TIMEOUT_S = 30.0
CLOSE_TIMEOUT_S = 3.0

AnyRouter = Router | PmpRouter


async def find_router(previous: AnyRouter | None) -> AnyRouter:
    """Return `previous` if it still applies, or search the network. Raises `RouterError`."""
    local_address = local_ipv4()
    if previous is not None and previous.local_address == local_address:
        return previous
    gateway = default_gateway()
    if gateway is None:
        raise RouterError("This machine has no IPv4 route through a router.")
    try:
        return await discover_router(gateway, local_address)
    except RouterError:
        with suppress(RouterError):
            await (router := PmpRouter(gateway, local_address)).connect()
            return router
        raise


class PortMapper:
    """Keeps `ports` mapped. `leftovers` are the mappings of an earlier process."""

    def __init__(
        self,
        ports: Collection[Port],
        leftovers: Collection[PortMapping],
        lease_s: int,
        find: Callable[[AnyRouter | None], Awaitable[AnyRouter]],
    ) -> None:
        self._ports, self._lease_s, self._find = ports, lease_s, find
        self.owned = {*leftovers}
        """The mappings that may exist at the router."""
        self._renew_at: dict[Port, float] = {}
        self._router: AnyRouter | None = None
        self._has_failed = False

    async def refresh(self) -> NetworkStatus:
        """Renew the leases that are due, and restore the mappings that the router has lost."""
        try:
            async with asyncio.timeout(REFRESH_TIMEOUT_S):
                # A restarted router may listen on another port.
                self._router = await self._find(None if self._has_failed else self._router)
                self._has_failed = False
                return await self._map_ports(self._router)
        except (RouterError, TimeoutError) as error:
            self._has_failed = True
            return NetworkStatus(problems=(str(error) or "The router responds too slowly.",))

    async def close(self) -> None:
        """Remove the mappings. If the router is down, they stay in `owned`."""
        if self._router is None:
            return
        try:
            async with asyncio.timeout(CLOSE_TIMEOUT_S):
                await self._unmap_ports(self._router, self.owned | self._wanted(self._router))
        except (RouterError, TimeoutError) as error:
            logger.warning("port mappings not removed reason=%s", str(error) or "timeout")

    def _wanted(self, router: AnyRouter) -> set[PortMapping]:
        return {(*port, router.local_address) for port in self._ports}

    async def _map_ports(self, router: AnyRouter) -> NetworkStatus:
        await self._unmap_ports(router, self.owned - self._wanted(router))
        mapped: list[Port] = []
        problems: list[str] = []
        for port in self._ports:
            now = time.monotonic()
            is_due = now >= self._renew_at.get(port, 0.0)
            try:
                await router.map_port(*port, self._lease_s, renew=is_due)
            except RouterRefusedError as error:
                problems.append(f"{port[0]} port {port[1]} isn't forwarded. {error}")
                continue
            mapped.append(port)
            self.owned.add((*port, router.local_address))
            if is_due:
                self._renew_at[port] = now + self._lease_s / 2
        address = await router.get_address()
        return NetworkStatus(router_address=address, mapped=(*mapped,), problems=(*problems,))

    async def _unmap_ports(self, router: AnyRouter, mappings: Collection[PortMapping]) -> None:
        for mapping in mappings:
            with suppress(RouterRefusedError):  # The next round or process tries again.
                await router.unmap_port(*mapping)
                self.owned.discard(mapping)
