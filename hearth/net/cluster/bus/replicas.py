"""Keeps a worker's replicas up to date from the topics of their aggregates.

A topic is followed before its snapshot is read, so no commit can fall between the two. Whenever a
leader loads the aggregate, its fingerprint decides whether the replica carries on.
"""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence

import msgspec

from hearth.core.cluster.partitions import partition_of
from hearth.core.commits import Commit, decode_commit
from hearth.core.empty import EMPTY
from hearth.core.errors import ApiError
from hearth.core.fingerprints import fingerprint, fingerprint_format
from hearth.core.guilds.models import Snapshot
from hearth.core.messages.dms.models import Recipient
from hearth.core.ports.broker import Position, Topic
from hearth.core.ports.errors import StorageUnavailableError
from hearth.net.cluster.bus.publisher import bus_unavailable
from hearth.net.cluster.bus.records import (
    Committed,
    Entry,
    HeadsChanged,
    Loaded,
    Record,
    Replayed,
    aggregate_topic,
    begins_history,
    epoch_of,
    read_back,
    with_epoch,
)
from hearth.net.cluster.bus.split_brain import GenerationRequest, ask_generation
from hearth.net.cluster.bus.subscriber import Subscriber
from hearth.net.cluster.channel_heads import ChannelHead
from hearth.net.cluster.protocol import ReplicaSeed, Response
from hearth.net.cluster.remote_log import RemoteLog
from hearth.net.cluster.router import RETRY_DELAY_S, Router
from hearth.net.gateway.hub import Hub
from hearth.net.workers.connection import FrameKind
from hearth.net.workers.recovery import adopt_leader, matches_snapshot, replay_missed
from hearth.net.workers.stale_state import voice_entities
from hearth.runtime import rpc
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate

logger = logging.getLogger(__name__)

MAX_HELD_ENTRIES = 10_000
"""How many entries may wait for one snapshot."""


class Replica:
    """A followed aggregate, and how far its stream has been applied."""

    __slots__ = (
        "aggregate",
        "complete_from",
        "epoch",
        "first_epoch",
        "held",
        "id",
        "is_comparing",
        "is_lost",
        "joins",
        "min_epoch",
        "missed",
        "newest_message_id",
        "position",
        "row",
        "seen_message_id",
        "sequence",
        "superseded",
        "version",
    )

    def __init__(self, aggregate_id: int) -> None:
        self.id = aggregate_id
        self.aggregate: Aggregate | None = None
        """None until the snapshot has arrived."""
        self.position: Position | None = None
        self.superseded: Position | None = None
        """The leader's last position, if it is in a stream that the leader has lost too."""
        self.sequence = 0
        """Records below this sequence are already applied."""
        self.complete_from = 0
        """The hub has seen every commit from this sequence on."""
        self.version = self.row = self.newest_message_id = 0
        self.seen_message_id = 0
        """While the topic is paused: no session here has received a newer message."""
        self.epoch = 0
        """The epoch of the last leader whose state matched this one."""
        self.first_epoch = 0
        """The epoch of the snapshot. This replica has verified every takeover since."""
        self.min_epoch = 0
        """The replica is unconfirmed until it has matched a leader of this epoch."""
        self.held: list[tuple[Position, Entry]] | None = []
        """Entries that wait for a snapshot."""
        self.is_comparing = self.is_lost = False
        self.joins: dict[int, int] = EMPTY
        """The users who wait for this replica to load, each with the sequence of their join."""
        self.missed: Sequence[Replayed] = ()
        """Messages that were lost with a leader and the broker, to follow the next fingerprint."""

    def expose_version(self) -> None:
        """Tell the runtime whether it may read this replica."""
        if self.aggregate is not None:
            is_confirmed = self.epoch >= self.min_epoch and not self.is_comparing
            self.aggregate.version = self.version if is_confirmed else UNCONFIRMED

    def require_epoch(self, epoch: int) -> None:
        """Keep this replica from being read until it has matched the leader of `epoch`."""
        if epoch > self.min_epoch:
            self.min_epoch = epoch
            self.expose_version()

    def skip_to_epoch(self, epoch: int, missed: Sequence[Replayed]) -> None:
        """Replace the remaining records of earlier leaders with a fingerprint and `missed`."""
        self.sequence = self.complete_from = with_epoch(epoch, 0)
        self.first_epoch, self.missed = epoch, [*self.missed, *missed]
        self.require_epoch(epoch)

    def skips(self, entry: Entry) -> bool:
        """Return whether an entry precedes the fingerprint that `skip_to_epoch` waits for."""
        is_waiting = self.first_epoch > self.epoch and self.held is None
        return is_waiting and all(record.sequence < self.sequence for record in entry.records)


class ReplicaFeed:
    """The listener for the topics of guilds and DMs."""

    def __init__(
        self,
        hub: Hub,
        log: RemoteLog,
        router: Router,
        subscriber: Subscriber,
    ) -> None:
        self._hub, self._runtime, self._log = hub, hub.runtime, log
        self._router, self._subscriber = router, subscriber
        self.followed: dict[int, Replica] = {}
        self.on_applied: Callable[[Topic, Position, Entry | None], None] = (
            lambda topic, position, entry: None
        )
        """Called once the hub has an entry of an aggregate or user. None starts a replica."""
        self.on_digested_entry: Callable[[Replica, Entry], None] = lambda replica, entry: None
        self._by_partition = defaultdict[int, list[Replica]](list)
        self._loading: set[int] = set()
        hub.runtime.on_loaded = self._on_installed
        hub.runtime.confirm_replica = lambda aggregate: self.confirm(aggregate.id, is_urgent=True)

    # Loading

    async def load(self, aggregate_id: int) -> Snapshot | None:
        """Follow an aggregate, and return its snapshot. The runtime must install it at once."""
        replica = self._get_or_add(aggregate_id)
        self._loading.add(aggregate_id)
        try:
            while True:
                replica.is_lost = False
                await self._subscriber.follow(aggregate_topic(aggregate_id))
                seed, snapshot = await self._fetch(aggregate_id)
                # A guild's new member gets the snapshot. A DM's gets the events since the join.
                is_guild = snapshot is not None and snapshot.guild is not None
                early = [] if is_guild else await self._read_since_joins(replica)
                if not replica.is_lost:
                    break
                self._fail_joins(replica)
        except (ApiError, StorageUnavailableError) as error:
            self._fail_joins(replica)
            self._forget(replica)
            raise (error if isinstance(error, ApiError) else error.to_api_error()) from None
        finally:
            self._loading.discard(aggregate_id)
        replica.sequence, replica.row = seed.sequence, seed.row
        replica.complete_from = min(replica.joins.values(), default=seed.sequence)
        replica.epoch, replica.joins = epoch_of(seed.sequence), EMPTY
        replica.first_epoch = replica.epoch
        self._update_heads(replica, seed.heads)
        for record in early:
            is_due = replica.complete_from <= record.sequence < seed.sequence
            if is_due and isinstance(record, Committed | Replayed) and record.commit:
                commit = decode_commit(record.commit)
                commit.version = commit.version or 1  # 0 would announce a dropped replica.
                self._runtime.bus.publish(commit)  # The hub buffers it until the DM is installed.
        if snapshot is None:
            self._forget(replica)
        return snapshot

    def _get_or_add(self, aggregate_id: int) -> Replica:
        replica = self.followed.get(aggregate_id)
        if replica is not None and self._is_evicted(replica):
            self._forget(replica)
        if aggregate_id not in self.followed:
            replica = self.followed[aggregate_id] = Replica(aggregate_id)
            self._by_partition[partition_of(aggregate_id)].append(replica)
        return self.followed[aggregate_id]

    async def _fetch(self, aggregate_id: int) -> tuple[ReplicaSeed, Snapshot | None]:
        """Return the leader's snapshot, once all earlier entries have arrived."""
        user_id = self._runtime.huge_guilds.loading_for.get(aggregate_id, 0)
        response = await self._router.request(aggregate_id, FrameKind.SNAPSHOT, user_id.to_bytes(8))
        await self._router.settle(aggregate_id, response)
        seed = msgspec.msgpack.decode(response.payload, type=ReplicaSeed)
        return seed, rpc.decode_snapshot(seed.snapshot)

    async def _read_since_joins(self, replica: Replica) -> list[Record]:
        """Return a DM's records since the first join, which can precede the subscription."""
        topic, covered, earlier = aggregate_topic(replica.id), None, list[Entry]()
        while replica.joins and (first := min(replica.joins.values())) != covered:
            covered, start = first, self._subscriber.start_of(topic)
            if start is None or (replica.held and replica.held[0][1].records[0].sequence <= first):
                continue
            found = await read_back(self._subscriber.broker, topic, start, first)
            if found is None:
                self._fail_joins(replica)
            earlier = found or []
        entries = [*earlier, *(entry for _, entry in replica.held or ())]
        records = [record for entry in entries for record in entry.records]
        if not records or not (records[0].sequence <= (covered or 0) or begins_history(records[0])):
            self._fail_joins(replica)  # The broker has lost the stream since the join.
        return records

    def _on_installed(self, aggregate: Aggregate) -> None:
        replica = self.followed[aggregate.id]
        replica.aggregate, replica.version = aggregate, aggregate.version
        # The runtime is still buffering commits. This runs before its callers resume.
        asyncio.get_running_loop().call_soon(self._start, replica, aggregate)

    def _start(self, replica: Replica, aggregate: Aggregate) -> None:
        topic = aggregate_topic(replica.id)
        position = self._subscriber.position(topic)
        if self.followed.get(replica.id) is not replica or position is None:
            return
        self._hub.dms.flush_buffered(aggregate, replica.version + 1)
        held = replica.held = [
            each for each in replica.held or () if each[1].records[-1].sequence >= replica.sequence
        ]
        replica.position = Position(position.generation, position.offset - len(held))
        self.on_applied(topic, replica.position, None)
        self._release(replica)

    def _release(self, replica: Replica) -> None:
        held, replica.held = replica.held or (), None
        replica.expose_version()
        for position, entry in held:
            self.on_entry(aggregate_topic(replica.id), position, entry)

    # Joins

    def on_join(self, user_id: int, sequence: int, notice: Commit) -> None:
        """Give a user's sessions the guild or DM that the user has joined at `sequence`."""
        replica = self._get_or_add(notice.aggregate_id)
        if user_id in self._hub.dms.users.get(replica.id, ()) and replica.aggregate is not None:
            pass  # The DM's own topic or a login was first.
        elif replica.aggregate is None:
            replica.joins = replica.joins or {}
            replica.joins.setdefault(user_id, sequence)
        elif isinstance(notice.save[0], Recipient) and sequence < replica.complete_from:
            self._hub.invalidate_user(user_id)  # The replica was loaded without those events.
        self._hub.receive_join(notice)

    def _fail_joins(self, replica: Replica) -> None:
        joins, replica.joins = replica.joins, EMPTY
        for user_id in joins:
            self._hub.invalidate_user(user_id)

    # Entries

    def on_entry(self, topic: Topic, position: Position, entry: Entry) -> None:
        replica = self.followed.get(topic.id)
        if replica is None or replica.skips(entry):
            return
        for record in entry.records:
            aggregate = replica.aggregate
            if aggregate is None or replica.held is not None or self._is_evicted(replica):
                break
            if record.sequence >= replica.sequence:
                replica.sequence = record.sequence + 1
                self._apply(replica, aggregate, record)
                replica.expose_version()
        if self._is_evicted(replica):
            self._forget(replica)
        elif replica.held is None:
            replica.position, replica.row = position, max(replica.row, entry.row)
            self.on_applied(topic, position, entry)
            if entry.is_digested:
                self.on_digested_entry(replica, entry)
        elif entry.records and len(replica.held) < MAX_HELD_ENTRIES:
            replica.held.append((position, entry))
        else:
            self.drop(replica)

    def on_loss(self, topic: Topic) -> None:
        if (replica := self.followed.get(topic.id)) is not None:
            self.drop(replica)

    def _apply(self, replica: Replica, aggregate: Aggregate, record: Record) -> None:
        if isinstance(record, Loaded):
            self._verify(replica, aggregate, record)
        elif epoch_of(record.sequence) != replica.epoch:
            self.drop(replica)  # No commit may pass a fingerprint that was never compared.
        elif isinstance(record, HeadsChanged):
            self._update_heads(replica, record.heads)
            aggregate.mark_cache_stale()
        elif isinstance(record, Committed):
            commit = decode_commit(record.commit)
            if commit.unknown_types:
                logger.warning("reloading after unknown commit aggregate=%d", replica.id)
                self.drop(replica)
                return
            # Offsets rule out gaps. Versions skip the commits that went only to users.
            aggregate.version, replica.version = commit.version - 1, commit.version
            self._runtime.bus.publish(commit)
        elif isinstance(record, Replayed):
            self._replay(replica, aggregate, record)

    def _replay(self, replica: Replica, aggregate: Aggregate, record: Replayed) -> None:
        if record.row <= replica.row or self._is_evicted(replica):
            return
        if replay_missed(self._runtime, aggregate, record):
            replica.row = record.row
        else:
            self.drop(replica)

    def _update_heads(self, replica: Replica, heads: Sequence[ChannelHead]) -> None:
        self._log.update_heads(heads)
        for head in heads:
            replica.newest_message_id = max(replica.newest_message_id, head.last_id or 0)

    # Verification

    def _verify(self, replica: Replica, aggregate: Aggregate, loaded: Loaded) -> None:
        assert aggregate.snapshot is not None
        if loaded.fingerprint_format != fingerprint_format():
            replica.held, replica.is_comparing = [], True
            self._runtime.tasks.start(self._compare(replica, aggregate, loaded), name="bus-compare")
        elif fingerprint(aggregate.snapshot) == loaded.fingerprint:
            self._adopt(replica, aggregate, loaded)
        else:
            logger.info("replica out of sync aggregate=%d", replica.id)
            self.drop(replica)

    async def _compare(self, replica: Replica, aggregate: Aggregate, loaded: Loaded) -> None:
        """Verify a replica against a leader of another version, by way of its snapshot."""
        try:
            seed, remote = await self._fetch(replica.id)
        except ApiError:
            self.drop(replica)
            return
        commits = (
            decode_commit(record.commit)
            for _, entry in replica.held or ()
            for record in entry.records
            if isinstance(record, Committed) and loaded.sequence < record.sequence < seed.sequence
        )
        own = None if self._is_evicted(replica) else aggregate.snapshot
        if own and remote and matches_snapshot(own, commits, remote):
            replica.is_comparing = False
            self._adopt(replica, aggregate, loaded)
            self._release(replica)
        else:
            self.drop(replica)

    def _adopt(self, replica: Replica, aggregate: Aggregate, loaded: Loaded) -> None:
        """Continue with the leader whose state has matched."""
        replica.epoch, replica.version = epoch_of(loaded.sequence), loaded.version
        replica.expose_version()
        self._update_heads(replica, loaded.heads)
        adopt_leader(self._runtime, aggregate, loaded.counts)
        missed, replica.missed = replica.missed, ()
        for record in missed:
            self._replay(replica, aggregate, record)

    async def confirm(self, aggregate_id: int, *, is_urgent: bool = False) -> None:
        """Have the leader load an aggregate, and apply its fingerprint. Raises `ApiError`."""
        replica = self.followed.get(aggregate_id)
        if replica is None or replica.aggregate is None:
            return
        payload = msgspec.msgpack.encode(is_urgent)
        while True:
            restarts = self._subscriber.bridged_restarts
            response = await self._router.request(aggregate_id, FrameKind.FOLLOW, payload)
            await self._router.settle(aggregate_id, response)
            # The fingerprint can be lost with its leader. Then ask the next one.
            if restarts == self._subscriber.bridged_restarts:
                break
        if replica.held is None and replica.epoch < response.epoch:
            self.drop(replica)  # A deleted aggregate has no fingerprint.
        elif replica.aggregate.version == UNCONFIRMED:
            await asyncio.sleep(RETRY_DELAY_S)  # The runtime asks again.

    async def settle(self, aggregate_id: int, response: Response) -> None:
        """Wait until a replica is as new as a response, or else make it unconfirmed."""
        replica = self.followed.get(aggregate_id)
        if replica is None:
            return
        if response.position is None:
            await self._subscriber.sync([aggregate_topic(aggregate_id)])
        else:
            await self._subscriber.catch_up(aggregate_topic(aggregate_id), response.position)
            await self._require_same_primary(replica, response.position)
        replica.require_epoch(response.epoch)

    async def _require_same_primary(self, replica: Replica, position: Position) -> None:
        """Raise a 503 if the leader publishes to another primary, as one shard alone can cause."""
        topic, subscriber = aggregate_topic(replica.id), self._subscriber
        if (
            subscriber.verify_primary is None
            or subscriber.has_generation(topic, position.generation)
            or position == replica.superseded
        ):
            return
        generation = await ask_generation(self._router, replica.id, GenerationRequest(topic))
        await subscriber.sync([topic])
        if subscriber.position(topic) and not subscriber.has_generation(topic, generation):
            raise bus_unavailable()
        replica.superseded = position

    def in_partitions(self, partitions: Iterable[int]) -> list[Replica]:
        """Return the replicas of some partitions."""
        return [replica for partition in partitions for replica in self._by_partition[partition]]

    def with_calls(self, partitions: Iterable[int]) -> list[Replica]:
        """Return the replicas of some partitions that have voice state."""
        replicas = self.in_partitions(partitions)
        return [each for each in replicas if each.aggregate and any(voice_entities(each.aggregate))]

    # Dropping

    def drop(self, replica: Replica) -> None:
        """Discard a replica that has missed something. Its sessions identify again."""
        aggregate = replica.aggregate
        if aggregate is None:
            replica.is_lost, replica.held = True, []
            return
        if not self._is_evicted(replica):
            self._runtime.evict([replica.id])
            for user_id in [*self._hub.dms.users.get(replica.id, ())]:
                self._hub.invalidate_user(user_id)  # Also covers logins in progress.
            self._runtime.bus.publish(Commit(replica.id, 0, 0))
        self._forget(replica)

    def sweep(self) -> None:
        """Stop following the aggregates that the runtime has evicted or never loaded."""
        for replica in [*self.followed.values()]:
            is_wanted = replica.id in self._loading or self._hub.is_in_use(replica.id)
            if self._is_evicted(replica) or (replica.aggregate is None and not is_wanted):
                self._forget(replica)
        self._log.prune(filter(None, (each.snapshot for each in self._runtime.aggregates.values())))

    def _is_evicted(self, replica: Replica) -> bool:
        aggregate = replica.aggregate
        return aggregate is not None and self._runtime.aggregates.get(replica.id) is not aggregate

    def _forget(self, replica: Replica) -> None:
        if self.followed.get(replica.id) is replica:
            del self.followed[replica.id]
            self._by_partition[partition_of(replica.id)].remove(replica)
            self._subscriber.unfollow([aggregate_topic(replica.id)])
