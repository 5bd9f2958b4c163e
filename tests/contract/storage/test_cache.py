"""The `SharedCache` contract in memory and in Redis, and the counters stored in it."""

import secrets
import signal
import subprocess
import time
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest

from hearth.config import Config
from hearth.config.sections import StorageConfig
from hearth.core.cluster.partitions import PARTITIONS
from hearth.core.ports.cache import CacheEntry, SharedCache
from hearth.core.ports.errors import StorageOpenError
from hearth.runtime.counters import PartitionCounters, PersistentCounters
from hearth.runtime.partitions import LedPartitions
from hearth.server.cluster.measurements import Measurements
from hearth.server.storage.cache import open_cache, probe_cache
from hearth.store.cache import connection
from hearth.store.cache.url import parse_valkey_url
from hearth.util.clock import SystemClock
from tests.support.harness import WAIT_TIMEOUT_S, poll_until, reserve_port, wait_until
from tests.support.memory_cache import MemoryCache
from tests.support.services.valkey import Valkey, address

KEY = bytes(32)


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Allow for a busy machine."""
    monkeypatch.setattr(connection, "REQUEST_TIMEOUT_S", WAIT_TIMEOUT_S)


@pytest.fixture
def valkey(tmp_path: Path) -> Iterator[Valkey]:
    with Valkey(tmp_path) as running:
        yield running


@pytest.fixture(params=["memory", "redis"])
async def cache(request: pytest.FixtureRequest) -> AsyncIterator[SharedCache | None]:
    if request.param == "memory":
        yield MemoryCache(time.monotonic)
        return
    async with open_cache(address(request.getfixturevalue("valkey").port), KEY) as opened:
        yield opened


async def values(cache: SharedCache, group: str = "g") -> set[bytes]:
    return {value async for page in cache.scan(group) for value in page}


class Machine(SystemClock):
    """The counters of a process whose clocks stand still."""

    def __init__(self, cache: SharedCache, now: float = 0.0, wall: float = 1e9) -> None:
        self.now, self.wall = lambda: now, lambda: wall
        self.counters = PersistentCounters()
        self.keeper = PartitionCounters(
            self.counters, cache, self, LedPartitions(range(PARTITIONS))
        )

    async def saved(self) -> bool:
        await self.keeper.sync()
        return not self.keeper.last_error


async def test_values_are_stored_replaced_and_deleted(cache: SharedCache) -> None:
    names = [b"%d" % number for number in range(500)]
    await cache.put("g", [CacheEntry(name, name, 600) for name in names])
    await cache.put("other", [CacheEntry(b"2", b"apart", 600)])
    await cache.put("g", [CacheEntry(b"0"), CacheEntry(b"1", b"", 600), CacheEntry(b"unknown")])
    await cache.put("g", [])
    assert await values(cache) == {b"", *names[2:]}
    assert await values(cache, "other") == {b"apart"}


async def test_a_value_is_taken_once(cache: SharedCache) -> None:
    value = secrets.token_bytes(1 << 20)
    await cache.put("g", [CacheEntry(b"name", value, 600)])
    assert await cache.pop("other", b"name") is None
    assert await cache.pop("g", b"name") == value
    assert await cache.pop("g", b"name") is None


async def test_values_expire(cache: SharedCache) -> None:
    await cache.put("g", [CacheEntry(b"a", b"short", 0.0001), CacheEntry(b"b", b"long", 600)])

    async def expired() -> bool:
        return await values(cache) == {b"long"}

    await poll_until(expired)
    assert await cache.pop("g", b"a") is None


async def test_a_clock_that_was_set_back_prolongs_no_count(cache: SharedCache) -> None:
    ahead, corrected = Machine(cache, wall=1e9 + 7200), Machine(cache)
    ahead.counters.uploads.use(7, 60, 100, 0)
    assert await ahead.saved()
    assert await corrected.saved()
    assert corrected.counters.uploads.rows == ahead.counters.uploads.rows


@pytest.mark.low_thresholds
async def test_another_machine_continues_the_counts(cache: SharedCache) -> None:
    first, second = Machine(cache), Machine(cache, now=5000, wall=1e9 + 10)
    for name in ("ann", "bob", "cat") * 6:
        first.counters.failures.record_attempt(("name", name, None), 1, 0)
    first.counters.uploads.use(7, 60, 100, 0)
    assert await first.saved()
    first.counters.failures.reset(("name", "bob", None))
    assert await first.saved()

    # These calls come before the earlier counts are loaded.
    failures, uploads = second.counters.failures, second.counters.uploads
    failures.reset(("name", "cat", None))
    uploads.use(7, 30, 100, 5000)
    assert await second.saved()
    assert await second.saved()
    assert [failures.retry_after(("name", name, None), 5000) for name in ("ann", "bob", "cat")] == [
        22,
        0,
        0,
    ]
    assert uploads.use(7, 11, 100, 5000)
    assert not uploads.use(7, 10, 100, 5000)


async def test_redis_can_neither_read_nor_change_values(valkey: Valkey) -> None:
    at = address(valkey.port)
    async with open_cache(at, KEY) as ours, open_cache(at, b"another server") as theirs:
        await ours.put("g", [CacheEntry(name, b"private", 600) for name in (b"private", b"b")])
        one, two = valkey.keys("g")
        assert b"private" not in b"".join([one, two, *valkey.ask("MGET", one, two)])
        assert not await values(theirs)
        valkey.ask("SET", two, valkey.ask("GET", one))
        valkey.ask("SET", one, "short")
        assert not await values(ours)


async def test_counts_return_to_a_server_that_lost_them(valkey: Valkey) -> None:
    async with open_cache(address(valkey.port), KEY) as cache:
        machine = Machine(cache)
        machine.counters.uploads.use(1, 1, 1, 0)
        assert await machine.saved()
        valkey.kill()
        valkey.start()
        await poll_until(machine.saved)
        assert len(valkey.keys("counts")) == 1


@pytest.mark.parametrize("failure", ["killed", "silent", "replica"])
async def test_a_replica_takes_over(
    valkey: Valkey, failure: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    with valkey.replica() as replica:
        async with open_cache(address(valkey.port, replica.port), KEY) as cache:
            machine = Machine(cache)
            machine.counters.uploads.use(1, 1, 1, 0)
            assert await machine.saved()
            monkeypatch.setattr(connection, "REQUEST_TIMEOUT_S", 0.3)
            if failure == "replica":
                valkey.ask("REPLICAOF", "127.0.0.1", replica.port)
            else:
                valkey.process.send_signal(
                    signal.SIGKILL if failure == "killed" else signal.SIGSTOP
                )
            while await machine.saved():
                pass
            machine.counters.uploads.use(2, 1, 1, 0)
            replica.ask("REPLICAOF", "NO", "ONE")
            await poll_until(machine.saved)
            assert len(replica.keys("counts")) == 2


def create_tls_server(ca: Path, port: int) -> Valkey:
    key = ca.with_name("key.pem")
    words = (
        "openssl req -x509 -newkey ed25519 -nodes -subj /CN=db -addext subjectAltName=IP:127.0.0.1"
    )
    subprocess.run([*words.split(), "-out", ca, "-keyout", key], check=True)
    files = "--tls-cert-file", ca, "--tls-key-file", key
    return Valkey(ca.parent, "--tls-port", port, "--tls-auth-clients", "no", *files)


@pytest.mark.slow
async def test_timing_a_server_with_tls_logs_no_error_there(tmp_path: Path) -> None:
    port = reserve_port()
    config = Config(storage=StorageConfig(counters=address(port, scheme="valkeys")))
    measurements = Measurements(config, Mock())
    with create_tls_server(tmp_path / "ca.pem", port) as server:
        await measurements.time_other_engines()
        await wait_until(lambda: server.ask("INFO")["connected_clients"] == 1)
    assert measurements.round_trips_s.keys() == {"valkey"}
    assert "Error" not in server.log.read_text()


@pytest.mark.slow
async def test_tls_needs_a_trusted_certificate_of_the_host(tmp_path: Path) -> None:
    ca, port = tmp_path / "ca.pem", reserve_port()
    at = address(port, scheme="valkeys")
    with create_tls_server(ca, port):
        await probe_cache(f"{at}/3?ca={ca}")
        for wrong in (at, f"{at}?ca={ca}".replace("127.0.0.1", "localhost")):
            with pytest.raises(StorageOpenError, match="certificate"):
                await probe_cache(wrong)


@pytest.mark.parametrize("rest", ["", "a,,b", "a:port", "a/db", "a?x=1", "a?ca=f", "[::1", "a..b"])
def test_an_invalid_address_names_the_setting(rest: str) -> None:
    with pytest.raises(StorageOpenError, match=r"storage\.counters"):
        parse_valkey_url(f"valkey://:secret@{rest}")


def test_old_versions_and_other_modes_are_rejected() -> None:
    assert "Redis 7 or later" in connection.check_server_info({"redis_version": "6.2.1"})
    assert "sentinel" in connection.check_server_info(
        {"redis_version": "7.2.4", "server_mode": "sentinel"}
    )
