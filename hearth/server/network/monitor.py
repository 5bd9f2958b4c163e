"""Follows this machine's public address, and keeps its ports mapped if the operator agreed."""

import asyncio
import logging
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import asynccontextmanager, suppress
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec
from msgspec.structs import replace

from hearth.config import Config
from hearth.core.operator.reachability import select_public_address
from hearth.runtime.periodic import supervise
from hearth.server.optional_steps import run_optional
from hearth.util.addresses import local_ipv4
from hearth.util.atomic_write import write_atomically
from hearth.util.network_status import NETWORK_STATUS_FILE, NetworkStatus, Port, read_network_status
from hearth.util.tasks import BackgroundTasks

if TYPE_CHECKING:
    from hearth.server.network.port_mapper import PortMapper

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 30.0

STARTUP_TIMEOUT_S = 6.0
"""How long startup waits for the mappings, which the first certificate order needs."""


def select_ports(
    tcp: Sequence[tuple[str, int]], udp: Sequence[tuple[str, int]], local_address: str
) -> list[Port]:
    """Return the ports of the sockets that receive traffic for `local_address`.

    Mapping any other port could expose another program.
    """
    hosts = ("", "0.0.0.0", "::", local_address)  # noqa: S104
    sockets = [*(("TCP", *address) for address in tcp), *(("UDP", *address) for address in udp)]
    return sorted({(protocol, port) for protocol, host, port in sockets if host in hosts and port})


@asynccontextmanager
async def monitor_network(
    config: Config,
    tcp: Sequence[tuple[str, int]],
    udp: Sequence[tuple[str, int]],
    has_successor: Callable[[], bool] = lambda: False,
) -> AsyncGenerator[None]:
    """Run the monitor for these socket addresses. A successor process inherits the mappings."""
    path = config.server.data / NETWORK_STATUS_FILE
    mapper, leftovers = None, read_network_status(path).owned
    if config.network.port_mapping:
        from hearth.server.network.port_mapper import PortMapper, find_router

        ports = select_ports(tcp, udp, local_ipv4())
        mapper = PortMapper(ports, leftovers, config.network.lease_s, find_router)
    elif leftovers:
        logger.warning("port mappings may remain at the router; run `hearth doctor network`")
    tasks, polled = BackgroundTasks(), asyncio.Event()
    try:
        if mapper is not None or config.voice.stun is not None:
            tasks.start(_poll(config, mapper, polled), name="network")
        else:
            _save(path, NetworkStatus(owned=leftovers))
        if mapper is not None:
            with suppress(TimeoutError):
                await asyncio.wait_for(polled.wait(), STARTUP_TIMEOUT_S)
        yield
    finally:
        await tasks.close()
        if not has_successor():
            if mapper is not None:
                await run_optional(mapper.close)
                leftovers = (*sorted(mapper.owned),)
            _save(path, NetworkStatus(owned=leftovers))


async def _poll(config: Config, mapper: "PortMapper | None", polled: asyncio.Event) -> None:
    path, previous = config.server.data / NETWORK_STATUS_FILE, NetworkStatus()

    async def refresh() -> None:
        nonlocal previous
        status = NetworkStatus() if mapper is None else await mapper.refresh()
        stun_address = ""
        if config.voice.stun is not None:
            from hearth.sfu.transport.probe import query_stun_server

            stun_address = select_public_address(await query_stun_server(config.voice.stun))
        # STUN sees the real address even if the router is wrong. An outage keeps the last one.
        public = select_public_address(stun_address, status.router_address, previous.public_address)
        owned = read_network_status(path).owned if mapper is None else (*sorted(mapper.owned),)
        status = replace(status, stun_address=stun_address, public_address=public, owned=owned)
        _log_changes(previous, status)
        previous = status
        _save(path, status)
        polled.set()

    await supervise("network", refresh, min(POLL_INTERVAL_S, config.network.lease_s / 4))


def _save(path: Path, status: NetworkStatus) -> None:
    # Changes are rare, and a thread's write could overtake the one at shutdown.
    try:
        if status == NetworkStatus():
            path.unlink(missing_ok=True)
        elif status != read_network_status(path):
            write_atomically(path, msgspec.json.encode(status), make_dir=True)
    except OSError as error:
        logger.warning("network status not saved reason=%s", error)


def _log_changes(before: NetworkStatus, after: NetworkStatus) -> None:
    if after.public_address != before.public_address:
        logger.info("public address changed host=%s", after.public_address)
    for port in sorted({*after.mapped} - {*before.mapped}):
        logger.info("port mapped protocol=%s port=%d", *port)
    for problem in sorted({*after.problems} - {*before.problems}):
        logger.warning("port mapping failed; run `hearth doctor network` reason=%s", problem)
