"""The `Broker` contract in memory, over RPC, in one Valkey, and in three shards."""

import asyncio
import re
import secrets
import signal
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import aclosing, suppress
from itertools import count
from pathlib import Path

import msgspec
import pytest
import redis

from hearth.core.cluster.nodes import NodeAddress
from hearth.core.cluster.partitions import PARTITIONS, LeaseHolder, PartitionMap
from hearth.core.ports.broker import (
    RETENTION_BYTES,
    RETENTION_S,
    Broker,
    Increment,
    Position,
    Publication,
    Topic,
)
from hearth.core.ports.cache import CacheEntry
from hearth.core.ports.errors import StorageOpenError, StorageUnavailableError
from hearth.net.cluster.encryption import ClusterKey
from hearth.net.cluster.leader_discovery import ClusterView, Discovery
from hearth.net.cluster.remote_broker import SERVICE, BrokerService, RemoteBroker
from hearth.net.cluster.services import NodeServices
from hearth.server.storage.cache import open_cache, probe_broker, probe_cache
from hearth.store.broker.keys import BrokerKeys
from hearth.store.broker.memory import BrokerDump, MemoryBroker
from hearth.store.broker.valkey import ValkeyBroker
from hearth.store.cache import client, connection
from hearth.store.cache.url import parse_valkey_url
from hearth.util.clock import SystemClock
from tests.support.harness import WAIT_TIMEOUT_S, poll_until, reserve_port, wait_until
from tests.support.services.valkey import PASSWORD, Valkey, address, three_shards

ONE, TWO = Topic("test", 1), Topic("test", 2)


class Client:
    """A producer and subscriber. `flush` empties the broker behind its back."""

    def __init__(self, broker: Broker, flush: Callable[[], object]) -> None:
        self.broker, self.flush = broker, flush
        self.entries: list[tuple[Topic, Position, bytes]] = []
        self.resets: list[Topic] = []
        self.subscription = broker.subscription(
            lambda *entry: self.entries.append(entry), self.resets.extend
        )
        self._sequences = count(1)

    async def say(self, topic: Topic, data: bytes, epoch: int = 0) -> Position:
        entries = [Publication(topic, epoch, data)]
        return (await self.broker.publish(1, next(self._sequences), entries))[0]

    async def is_reset(self) -> bool:
        with suppress(StorageUnavailableError):
            await self.subscription.ping()
        return bool(self.resets)

    async def aclose(self) -> None:
        await self.broker.close()


class ValkeyUser(Client):
    def __init__(self, *servers: Valkey) -> None:
        key, options = (
            secrets.token_bytes(32),
            parse_valkey_url(address(*(s.port for s in servers))),
        )
        super().__init__(ValkeyBroker(options, key), lambda: [s.ask("FLUSHALL") for s in servers])
        self.head, self.stream = BrokerKeys(key, 0).head_and_stream(ONE)


@pytest.fixture(autouse=True)
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    """Allow for a busy machine."""
    monkeypatch.setattr(connection, "REQUEST_TIMEOUT_S", WAIT_TIMEOUT_S)
    monkeypatch.setattr(client, "MIGRATION_TIMEOUT_S", WAIT_TIMEOUT_S)


@pytest.fixture(scope="module")
def valkey(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Valkey]:
    with Valkey(tmp_path_factory.mktemp("valkey")) as running:
        yield running


@pytest.fixture(scope="module")
def shards(tmp_path_factory: pytest.TempPathFactory) -> Iterator[list[Valkey]]:
    with three_shards(tmp_path_factory.mktemp("shards")) as running:
        yield running


@pytest.fixture(scope="module")
def cluster_key() -> ClusterKey:
    return ClusterKey("the-key-of-this-small-cluster")


@pytest.fixture(params=["memory", "rpc", "valkey", "shards"])
async def user(request: pytest.FixtureRequest, cluster_key: ClusterKey) -> AsyncIterator[Client]:
    memory = MemoryBroker(SystemClock())
    services, service = NodeServices("leader", cluster_key), BrokerService(memory)
    if request.param == "memory":
        created = Client(memory, memory.clear)
    elif request.param == "rpc":
        holder = LeaseHolder(1, "leader", NodeAddress("127.0.0.1", reserve_port()))
        services.register(SERVICE, service.accept)
        await services.open(holder.address)
        discovery = Discovery("worker", cluster_key)
        discovery.update(ClusterView(PartitionMap(1, {1: holder}, (1,) * PARTITIONS)))
        created = Client(RemoteBroker(discovery), memory.clear)
    else:
        servers = request.getfixturevalue(request.param)
        created = ValkeyUser(*servers) if request.param == "shards" else ValkeyUser(servers)
    yield created
    await created.aclose()
    await service.close()
    services.close()


async def test_entries_are_numbered_delivered_and_stored_once(user: Client) -> None:
    broker = user.broker
    one, two = await user.subscription.subscribe([ONE, TWO])
    batch = [Publication(ONE, 0, b"a b"), Publication(TWO, 0, b""), Publication(ONE, 0, b"\0")]
    positions = await broker.publish(7, 1, batch)
    assert positions == [(one.generation, 1), (two.generation, 1), (one.generation, 2)]
    assert (await broker.publish(7, 1, batch))[1:] == positions[1:]
    last = await user.say(ONE, b"last")
    await wait_until(lambda: len(user.entries) == 4)
    received = [(at.offset, data) for topic, at, data in user.entries if topic == ONE]
    assert received == [(1, b"a b"), (2, b"\0"), (3, b"last")]
    assert await broker.read(ONE, one, 2) == [b"a b", b"\0"]
    assert await broker.read(ONE, last) == []
    assert await broker.read(ONE, last._replace(offset=4)) is None
    assert await broker.positions([TWO, ONE]) == [positions[1], last]


@pytest.mark.low_thresholds
async def test_a_topic_can_be_left_and_followed_again(user: Client) -> None:
    await user.subscription.subscribe([ONE, TWO])
    user.subscription.unsubscribe([ONE, TWO])
    await user.subscription.subscribe([TWO])
    await user.say(ONE, b"unwanted")
    await user.subscription.ping()
    await user.subscription.subscribe([ONE])
    await user.say(ONE, b"one")
    await user.say(TWO, b"two")
    await wait_until(lambda: len(user.entries) >= 2)
    assert {data for _, _, data in user.entries} == {b"one", b"two"}
    assert not await user.is_reset()


@pytest.mark.low_thresholds
async def test_an_old_epoch_is_fenced_in_its_whole_partition(user: Client) -> None:
    assert await user.say(Topic("test", 1 + PARTITIONS), b"", 5)
    assert await user.say(ONE, b"", 4) is None
    assert await user.say(TWO, b"", 4)
    assert (await user.say(ONE, b"")).offset == 1
    await user.broker.fence({1: 2, 2: 9})
    assert await user.say(ONE, b"", 2)
    assert await user.say(TWO, b"", 4) is None


async def test_a_flush_is_noticed(user: Client) -> None:
    [start] = await user.subscription.subscribe([ONE])
    await user.say(ONE, b"lost")
    user.flush()
    await poll_until(user.is_reset)
    assert (await user.say(ONE, b"new")).generation != start.generation
    assert await user.broker.read(ONE, start) is None


async def test_values_are_claimed_once_and_expire(user: Client) -> None:
    broker = user.broker
    for expected in None, b"":
        claims = [CacheEntry(b"name", b"%d" % number, 600) for number in range(5)]
        won = await asyncio.gather(*(broker.compare_and_set("g", expected, c) for c in claims))
        assert sum(won) == 1
        assert await broker.get("g", [b"name", b"other"]) == [b"%d" % won.index(True), None]
        await broker.put("g", [CacheEntry(b"name", b"", 600), CacheEntry(b"short", b"x", 0.001)])
    assert await broker.compare_and_set("g", b"", CacheEntry(b"name"))
    increments = [Increment(b"a", 2, 600), Increment(b"b", 1, 0.001), Increment(b"a", 3, 600)]
    assert await broker.increment("n", increments) == [2, 1, 5]

    async def expired() -> bool:
        totals = await broker.increment("n", [Increment(b"b", 0, 600)])
        return [*totals, *await broker.get("g", [b"name", b"short"])] == [0, None, None]

    await poll_until(expired)


async def test_memory_is_bounded_and_passes_to_a_successor() -> None:
    clock = SystemClock()
    first, second = MemoryBroker(clock, 3000), MemoryBroker(clock)
    user = Client(first, first.clear)
    positions = [await user.say(ONE, bytes(1000)) for _ in range(4)]
    await first.put("g", [CacheEntry(b"%d" % number, bytes(2000), 60) for number in range(2)])
    second.load(msgspec.msgpack.decode(msgspec.msgpack.encode(first.dump()), type=BrokerDump))
    assert await second.get("g", [b"0", b"1"]) == [None, bytes(2000)]
    assert await second.read(ONE, positions[0]) is None
    assert len(await second.read(ONE, positions[1])) == 2
    later = clock.now() + RETENTION_S + 1
    clock.now = lambda: later
    assert [await second.read(ONE, at) for at in positions[2:]] == [None, []]


@pytest.mark.parametrize("limit", [("marked", 0), ("bytes", RETENTION_BYTES)])
async def test_valkey_trims_by_age_and_size(valkey: Valkey, limit: tuple[str, int]) -> None:
    async with aclosing(ValkeyUser(valkey)) as user:
        positions = []
        for data in b"a", b"b", b"c", b"d":
            positions.append(await user.say(ONE, data))
            valkey.ask("HSET", user.head, *limit)
        assert [await user.broker.read(ONE, at) for at in positions[:2]] == [None, [b"c", b"d"]]


async def test_an_idle_stream_differs_from_an_evicted_one(valkey: Valkey) -> None:
    async with aclosing(ValkeyUser(valkey)) as user:
        behind, current = await user.say(ONE, b"a"), await user.say(ONE, b"b")
        valkey.ask("DEL", user.stream)
        assert [await user.broker.read(ONE, at) for at in (behind, current)] == [None, []]
        await user.say(ONE, b"c")
        assert [await user.broker.read(ONE, at) for at in (behind, current)] == [None, [b"c"]]
        valkey.ask("DEL", user.head)
        valkey.ask("SCRIPT", "FLUSH")
        assert (await user.say(ONE, b"d")).offset == 1
        assert await user.broker.read(ONE, behind) is None


async def test_valkey_holds_nothing_readable_or_permanent(valkey: Valkey) -> None:
    async with aclosing(ValkeyUser(valkey)) as user:
        await user.say(Topic("private", 1), b"private", 1)
        await user.broker.put("g", [CacheEntry(b"private", b"private", 600)])
    for key in valkey.ask("KEYS", "*"):
        assert b"private" not in key + valkey.ask("DUMP", key)
        assert valkey.ask("TTL", key) > 0


@pytest.mark.slow
async def test_a_lagging_replica_does_not_continue_a_stream(tmp_path: Path) -> None:
    with Valkey(tmp_path) as primary, primary.replica() as replica:
        async with aclosing(ValkeyUser(primary, replica)) as user:
            await user.subscription.subscribe([ONE])
            replicated = await user.say(ONE, b"replicated")
            await wait_until(lambda: replica.ask("EXISTS", user.stream))
            replica.ask("REPLICAOF", "NO", "ONE")
            await user.say(ONE, b"lost")
            primary.ask("REPLICAOF", "127.0.0.1", replica.port)
            await poll_until(user.is_reset)
            assert await user.broker.read(ONE, replicated) is None
            replica.kill()
            with pytest.raises(StorageUnavailableError):
                await user.say(ONE, b"refused")


async def test_no_entry_falls_between_a_position_and_its_subscription(valkey: Valkey) -> None:
    async with aclosing(ValkeyUser(valkey)) as user:
        await user.subscription.subscribe([TWO])
        with redis.Redis("127.0.0.1", valkey.port, password=PASSWORD).monitor() as monitor:
            await user.subscription.subscribe([ONE])
            commands = [monitor.next_command() for _ in range(3)]
    assert [each["command"].split()[0] for each in commands] == ["SSUBSCRIBE", "PING", "EVALSHA"]
    assert len({each["client_port"] for each in commands}) == 1


@pytest.mark.slow
async def test_a_server_without_resp3_delivers_entries(tmp_path: Path) -> None:
    with Valkey(tmp_path, "--rename-command", "HELLO", "") as server:
        async with aclosing(ValkeyUser(server)) as user:
            await user.subscription.subscribe([ONE])
            position = await user.say(ONE, b"pushed")
            assert (await user.subscription.subscribe([ONE, TWO]))[0] == position
            await user.subscription.ping()
            assert (user.entries, user.resets) == ([(ONE, position, b"pushed")], [])


async def test_a_push_may_be_a_subclass_of_list(
    valkey: Valkey, monkeypatch: pytest.MonkeyPatch
) -> None:
    class PushNotification(list[object]):
        """The driver returns this if hiredis is installed: redis/hiredis-py#128."""

    async def convert(parser: object, push: list[object]) -> PushNotification:
        return PushNotification(push)

    monkeypatch.setattr(redis.asyncio.connection.DefaultParser, "handle_push_response", convert)
    async with aclosing(ValkeyUser(valkey)) as user:
        await user.subscription.subscribe([ONE])
        position = await user.say(ONE, b"pushed")
        await user.subscription.ping()
        assert (user.entries, user.resets) == ([(ONE, position, b"pushed")], [])


async def test_a_failed_script_keeps_the_subscriptions(valkey: Valkey) -> None:
    async with aclosing(ValkeyUser(valkey)) as user:
        await user.subscription.subscribe([TWO])
        valkey.ask("SCRIPT", "FLUSH")
        [start] = await user.subscription.subscribe([ONE])
        valkey.ask("CONFIG", "SET", "min-replicas-to-write", 1)
        try:
            with pytest.raises(StorageUnavailableError):
                await user.subscription.subscribe([ONE])
        finally:
            valkey.ask("CONFIG", "SET", "min-replicas-to-write", 0)
        await user.say(ONE, b"after")
        await wait_until(lambda: user.entries)
        assert (user.entries, user.resets) == ([(ONE, (start.generation, 1), b"after")], [])


async def test_the_documented_acls_suffice(valkey: Valkey) -> None:
    page = await asyncio.to_thread((Path(__file__).parents[3] / "docs/scale/valkey.md").read_text)
    alone, in_cluster = re.findall(r"`([~&]hearth:[^`]*)`", page)
    at = f"valkey://limited:secret@127.0.0.1:{valkey.port}/3"
    valkey.ask("ACL", "SETUSER", "limited", "on", ">secret", *alone.split())
    await probe_cache(at)
    with pytest.raises(StorageOpenError, match="Extend the ACL"):
        await probe_broker(at)
    valkey.ask("ACL", "SETUSER", "limited", *in_cluster.split())
    await probe_broker(at)


async def test_shards_share_the_load(shards: list[Valkey]) -> None:
    for shard in shards:
        shard.ask("CONFIG", "RESETSTAT")
    topics = [Topic("guild", number << 22) for number in range(600)]
    async with aclosing(ValkeyUser(shards[0])) as user:
        await user.subscription.subscribe(topics)
        await user.broker.publish(1, 1, [Publication(topic, 1, b"post") for topic in topics])
        await wait_until(lambda: len(user.entries) == len(topics))
    commands = [shard.ask("INFO", "stats")["total_commands_processed"] for shard in shards]
    assert max(commands) <= 0.45 * sum(commands)


async def test_the_shared_cache_spans_all_shards(shards: list[Valkey]) -> None:
    names = {b"%d" % number for number in range(30)}
    async with open_cache(address(shards[0].port), bytes(32)) as cache:
        await cache.put("g", [CacheEntry(name, name, 600) for name in names])
        assert {value async for page in cache.scan("g") for value in page} == names


async def test_resharding_loses_nothing(shards: list[Valkey]) -> None:
    async with aclosing(ValkeyUser(*shards)) as user:
        [start] = await user.subscription.subscribe([ONE])
        await user.say(ONE, b"before")
        slot = shards[0].ask("CLUSTER", "KEYSLOT", user.stream)
        target, other, source = sorted(shards, key=lambda shard: shard.ask("KEYS", user.stream))
        source_id, target_id = (shard.ask("CLUSTER", "MYID") for shard in (source, target))
        target.ask("CLUSTER", "SETSLOT", slot, "IMPORTING", source_id)
        source.ask("CLUSTER", "SETSLOT", slot, "MIGRATING", target_id)
        migrate = "MIGRATE", "127.0.0.1", target.port, "", 0, 9000, "AUTH", PASSWORD, "KEYS"
        source.ask(*migrate, user.head)
        during = asyncio.create_task(user.say(ONE, b"during"))
        await wait_until(lambda: re.search("ASK|TRYAGAIN", str(source.ask("INFO", "errorstats"))))
        source.ask(*migrate, *source.ask("CLUSTER", "GETKEYSINSLOT", slot, 1000))
        for shard in target, source, other:
            shard.ask("CLUSTER", "SETSLOT", slot, "NODE", target_id)
        await during
        await wait_until(lambda: user.resets == [ONE])
        assert await user.subscription.subscribe([ONE]) == [(start.generation, 2)]
        await user.say(ONE, b"after")
        await wait_until(lambda: user.entries[-1][2] == b"after")
        assert await user.broker.read(ONE, start) == [b"before", b"during", b"after"]


@pytest.mark.slow
async def test_a_failed_shard_costs_only_its_own_streams(tmp_path: Path) -> None:
    bus_port, topics = reserve_port(), [Topic("test", number) for number in range(30)]
    spare = Valkey(tmp_path, "--cluster-enabled", "yes", "--cluster-port", bus_port)
    with three_shards(tmp_path) as shards, spare:
        for shard in shards:
            shard.ask("CLUSTER", "MEET", "127.0.0.1", spare.port, bus_port)
        await wait_until(lambda: len(spare.ask("CLUSTER", "SLOTS")) == 3)
        spare.ask("CLUSTER", "REPLICATE", shards[0].ask("CLUSTER", "MYID"))
        async with aclosing(ValkeyUser(shards[0])) as user:
            before = await user.subscription.subscribe(topics)
            await wait_until(lambda: spare.ask("DBSIZE") == shards[0].ask("DBSIZE"))
            shards[0].kill()
            spare.ask("CLUSTER", "FAILOVER", "TAKEOVER")
            after: list[Position] = []

            async def subscribed() -> bool:
                with suppress(StorageUnavailableError):
                    after.extend(await user.subscription.subscribe(topics))
                return bool(after)

            await poll_until(subscribed)
            lost = {t for t, old, new in zip(topics, before, after, strict=True) if old != new}
            assert set() < lost == {*user.resets} < {*topics}


async def test_a_batch_that_timed_out_is_stored_once(
    valkey: Valkey, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with aclosing(ValkeyUser(valkey)) as user, asyncio.timeout(WAIT_TIMEOUT_S):
        await user.subscription.subscribe([ONE])
        before, batch = await user.say(ONE, b"before"), [Publication(ONE, 0, b"during")]
        valkey.process.send_signal(signal.SIGSTOP)
        try:
            with monkeypatch.context() as patch:
                patch.setattr(connection, "REQUEST_TIMEOUT_S", 0.1)
                for _ in range(2):  # The second attempt has to connect.
                    with pytest.raises(StorageUnavailableError):
                        await user.broker.publish(7, 1, batch)
                assert await user.is_reset()
        finally:
            valkey.process.send_signal(signal.SIGCONT)
        await user.broker.publish(7, 1, batch)
        assert await user.broker.read(ONE, before) == [b"during"]


@pytest.mark.slow
async def test_a_batch_that_a_former_primary_took_is_appended_again(tmp_path: Path) -> None:
    entry = Publication(Topic("aggregate", 1), 0, b"once")
    with Valkey(tmp_path) as server:
        for _ in range(2):
            broker = ValkeyBroker(parse_valkey_url(address(server.port)), bytes(32))
            [position] = await broker.publish(1, 1, [entry])
            assert await broker.read(entry.topic, Position(position.generation, 0)) == [b"once"]
            await broker.close()
            server.ask("SAVE")
            server.kill()
            server.start()
