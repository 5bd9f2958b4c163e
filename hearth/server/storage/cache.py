"""Uses Valkey or Redis for counters and saved sessions, if the `counters` setting names one."""

import asyncio
import secrets
import sys
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from importlib.util import find_spec

from hearth.config import Config
from hearth.core.ports.broker import Broker, Increment, Publication, Topic
from hearth.core.ports.cache import CacheEntry, SharedCache
from hearth.core.ports.errors import (
    StorageOpenError,
    StorageUnavailableError,
    StorageUnreachableError,
)
from hearth.net.gateway import saved_sessions
from hearth.net.gateway.connection import Gateway
from hearth.runtime.counters import PartitionCounters
from hearth.runtime.runtime import Runtime
from hearth.store.filesystem import read_or_empty
from hearth.store.health import StoreHealth
from hearth.util.metrics import Metrics
from hearth.util.session_files import list_session_files, session_file

KNOWN_HOSTS_FILE = "counters.valkey"
"""File with the hosts that this data directory has reached before."""


@asynccontextmanager
async def open_cache(
    address: str | None, key: bytes, health: StoreHealth | None = None
) -> AsyncGenerator[SharedCache | None]:
    """Open the shared cache at the `storage.counters` URL. Yield None if there is none."""
    if address is None:
        yield None
        return
    require_driver()
    from hearth.store.cache.url import parse_valkey_url
    from hearth.store.cache.valkey import ValkeyCache

    cache = ValkeyCache(parse_valkey_url(address), key, health)
    try:
        yield cache
    finally:
        await cache.close()


def valkey_broker(config: Config, key: bytes, health: StoreHealth | None = None) -> Broker | None:
    """Return the broker at the `storage.counters` URL, if any. It connects at first use."""
    address = config.storage.counters
    return None if address is None else _create_broker(address, key, health)


def _create_broker(address: str, key: bytes, health: StoreHealth | None = None) -> Broker:
    require_driver()
    from hearth.store.broker.valkey import ValkeyBroker
    from hearth.store.cache.url import parse_valkey_url

    return ValkeyBroker(parse_valkey_url(address), key, health)


def require_driver() -> None:
    """Raise `StorageOpenError` if the driver is not installed."""
    if find_spec("redis") is None:
        raise StorageOpenError(
            "storage.counters needs the redis package, which is not installed. Install it:"
            f" {sys.executable} -m pip install 'redis>=8.2'"
        )


async def probe_cache(address: str) -> None:
    """Store a value and delete it again. Raises `StorageUnreachableError`, `StorageOpenError`."""
    async with open_cache(address, secrets.token_bytes(32)) as cache:
        assert cache is not None
        try:
            await cache.put("test", [CacheEntry(b"gone"), CacheEntry(b"name", b"value", 60.0)])
            await cache.pop("test", b"name")
        except StorageUnavailableError as error:
            raise error.__cause__ or error from None


async def probe_broker(address: str) -> None:
    """Try the commands that a cluster needs. Raises like `probe_cache`."""
    broker, topic = _create_broker(address, secrets.token_bytes(32)), Topic("test", 0)
    try:
        [start] = await broker.subscription(
            lambda topic, position, data: None, lambda topics: None
        ).subscribe([topic])
        await broker.publish(1, 1, [Publication(topic, 1, b"entry")])
        await broker.read(topic, start)
        await broker.compare_and_set("test", None, CacheEntry(b"name"))
        await broker.increment("test", [Increment(b"counter", 1, 1.0)])
    except StorageUnavailableError as error:
        raise error.__cause__ or error from None
    finally:
        await broker.close()


async def check_cache(config: Config) -> None:
    """Raise `StorageOpenError` for a bad cache URL. Previously reached hosts may be down."""
    address, marker = config.storage.counters, config.server.data / KNOWN_HOSTS_FILE
    if address is None:
        return
    from hearth.store.cache.url import parse_valkey_url

    hosts = ",".join(map(str, parse_valkey_url(address).hosts))
    is_known = read_or_empty(marker).strip() == hosts.encode()
    try:
        await probe_cache(address)
        if config.cluster.address is not None:
            await probe_broker(address)
    except StorageUnreachableError as error:
        if not is_known:
            raise StorageOpenError(str(error)) from error
    if not is_known:
        await asyncio.to_thread(marker.write_text, hosts)


def register_counter_metric(metrics: Metrics, last_error: Callable[[], str]) -> None:
    """Register the gauge that shows an outage of Valkey."""
    text = "1 if the counters could not be saved in Valkey at the last attempt."
    metrics.register("hearth_counters_away", "gauge", text, lambda: int(bool(last_error())))


def start_counter_sync(config: Config, runtime: Runtime, metrics: Metrics) -> StoreHealth:
    """Load the previous leader's counters, and keep saving them for the next one."""
    health = StoreHealth()

    async def sync() -> None:
        async with open_cache(config.storage.counters, runtime.settings.key, health) as cache:
            assert cache is not None
            keeper = PartitionCounters(runtime.counters, cache, runtime.clock, runtime.partitions)
            register_counter_metric(metrics, lambda: keeper.last_error)
            await keeper.sync()
            await keeper.run()

    if config.storage.counters is not None:
        runtime.tasks.start(sync(), name="counters")
    return health


async def save_sessions(config: Config, gateway: Gateway, worker: int) -> None:
    """Save a worker's sessions at a full shutdown."""
    async with open_cache(config.storage.counters, gateway.runtime.settings.key) as cache:
        await saved_sessions.save(gateway, session_file(config.server.data, worker), cache)


async def restore_sessions(
    config: Config, gateway: Gateway, find: saved_sessions.SessionFinder | None
) -> None:
    """Restore the sessions that all workers have saved. `find` asks the workers that run."""
    async with open_cache(config.storage.counters, gateway.runtime.settings.key) as cache:
        await saved_sessions.restore(gateway, list_session_files(config.server.data), cache, find)
