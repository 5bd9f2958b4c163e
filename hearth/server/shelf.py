"""Uses Valkey or Redis for counters and saved sessions, if the setting `counters` names one."""

import asyncio
import secrets
import sys
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from importlib.util import find_spec

from hearth.config import Config
from hearth.core.ports.failures import StorageAway, Unreachable, Unusable
from hearth.core.ports.shelf import Shelf, Shelved
from hearth.edge.metrics import Metrics
from hearth.net.gateway import saved
from hearth.net.gateway.connection import Gateway
from hearth.store.health import StoreHealth
from hearth.world.counters import Keeper
from hearth.world.world import World

KNOWN = "counters.valkey"
"""File with the hosts that this data directory has reached before."""


@asynccontextmanager
async def open_shelf(
    address: str | None, key: bytes, health: StoreHealth | None = None
) -> AsyncGenerator[Shelf | None]:
    """Return the shelf at the address of the setting `counters`, if there is one."""
    if address is None:
        yield None
        return
    require_driver()
    from hearth.store.shelf.address import parsed
    from hearth.store.shelf.valkey import ValkeyShelf

    shelf = ValkeyShelf(parsed(address), key, health)
    try:
        yield shelf
    finally:
        await shelf.close()


def require_driver() -> None:
    """Raise `Unusable` if the driver is not installed."""
    if find_spec("redis") is None:
        raise Unusable(
            "counters in section [storage] needs the package redis, which is not installed."
            f" Install it: {sys.executable} -m pip install 'redis>=8.2'"
        )


async def try_shelf(address: str) -> None:
    """Store a value and delete it again. Raises `Unreachable`, `Unusable`."""
    async with open_shelf(address, secrets.token_bytes(32)) as shelf:
        assert shelf is not None
        try:
            await shelf.put("test", [Shelved(b"gone"), Shelved(b"name", b"value", 60.0)])
            await shelf.take("test", b"name")
        except StorageAway as error:
            raise error.__cause__ or error from None


async def check_shelf(config: Config) -> None:
    """Raise `Unusable` if the setting is wrong. Hosts that were reached before may be away."""
    address, mark = config.storage.counters, config.server.data / KNOWN
    if address is None:
        return
    from hearth.store.shelf.address import parsed

    hosts = ",".join(map(str, parsed(address).hosts))
    is_known = mark.exists() and mark.read_text().strip() == hosts
    try:
        await try_shelf(address)
    except Unreachable as error:
        if not is_known:
            raise Unusable(str(error)) from error
    if not is_known:
        await asyncio.to_thread(mark.write_text, hosts)


def keep_counters(config: Config, world: World, metrics: Metrics) -> StoreHealth:
    """Continue the counts of earlier owners, and save them for later ones, in the background."""
    health = StoreHealth()

    async def keep() -> None:
        async with open_shelf(config.storage.counters, world.settings.key, health) as shelf:
            assert shelf is not None
            keeper = Keeper(world.counters, shelf, world.clock)
            text = "1 if the counters could not be saved in Valkey at the last attempt."
            metrics.read("hearth_counters_away", "gauge", text, lambda: int(bool(keeper.fault)))
            await keeper.run()

    if config.storage.counters is not None:
        world.tasks.start(keep(), name="counters")
    return health


async def save_sessions(config: Config, gateway: Gateway, worker: int) -> None:
    """Save the sessions of a worker, because the whole server stops."""
    async with open_shelf(config.storage.counters, gateway.world.settings.key) as shelf:
        await saved.save(gateway, saved.path(config.server.data, worker), shelf)


async def restore_sessions(config: Config, gateway: Gateway, find: saved.Find | None) -> None:
    """Restore the sessions that all workers have saved. `find` asks the workers that run."""
    async with open_shelf(config.storage.counters, gateway.world.settings.key) as shelf:
        await saved.restore(gateway, saved.paths(config.server.data), shelf, find)
