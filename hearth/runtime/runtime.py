"""The runtime: a process's in-memory state, and the only ways to change it.

State is divided into aggregates: one per guild, DM and user. An aggregate's leader loads it from
the metadata store and makes all its changes. Workers hold read-only replicas. A change is stored
first, and then travels as a `Commit` over the bus to `Runtime.receive`, in leader and workers.

A cluster has many leaders. Each keeps only the aggregates that it leads. It reads the others
through throwaway copies, and changes them through `dispatch`.

Choose the write method by where the data lives:

- `commit`: in SQL and in a snapshot, such as a role. Requires the aggregate's lock.
- `append`: in the message log, such as a message or a reaction.
- `save`: in SQL and in the caches, such as a token.
- `write`: only in SQL, optionally with events for single users.
- `publish`: only in memory, such as a voice state.
- `notify_user`: nowhere. It only sends an event, from any leader.
"""

import asyncio
import logging
import secrets
from collections.abc import Awaitable, Callable, Collection, Iterable, Sequence
from contextlib import AbstractAsyncContextManager, nullcontext

from msgspec import Struct

from hearth.core.backups.manifest import BackupWriter
from hearth.core.batches import batched
from hearth.core.caches import ByteCache
from hearth.core.cluster.invalidations import RecipientChange
from hearth.core.cluster.partitions import PARTITIONS, partition_of
from hearth.core.commits import (
    Commit,
    Entity,
    apply_commit,
    find_joins,
    share_empty_tables,
    with_left_threads,
)
from hearth.core.encryption import NONCE_BYTES, seal, seal_ticket
from hearth.core.errors import SHUTTING_DOWN, STORAGE_FULL, ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.member_table import find_guests
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.partial import borrow_members
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.dms.models import DmChannel
from hearth.core.messages.events import MessageAck, MessageCreate
from hearth.core.messages.files.attachments import (
    Attachment,
    AttachmentObject,
    attachment_object,
    sign_attachment_path,
)
from hearth.core.messages.files.blobs import BlobStore
from hearth.core.messages.files.image_processor import MediaProcessor
from hearth.core.messages.files.shared_links import LinkSigner, has_file_links
from hearth.core.messages.log import (
    CommitCallback,
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    LogEntry,
    MessageLog,
)
from hearth.core.messages.models import Message, message_user_ids
from hearth.core.messages.outlines import outline_events
from hearth.core.messages.search.index import SearchIndex
from hearth.core.messages.search.shards import ShardFiles
from hearth.core.notifications.push.models import StoredDevice
from hearth.core.operator.stamps import HARMLESS_KINDS
from hearth.core.outbox import OutboxEntry
from hearth.core.ports.clock import Clock
from hearth.core.ports.errors import ConflictError, DatabaseUnavailableError, StorageError
from hearth.core.ports.preconditions import Insert, Precondition
from hearth.core.ports.workers import CommitBus, LocalPlacement, Placement
from hearth.core.users.models import ReadState, User
from hearth.core.visibility import VisibilityIndex
from hearth.runtime.abandoned_changes import AbandonedChanges
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.caches.applications import ApplicationCache
from hearth.runtime.caches.archived_threads import ArchivedThreadCache
from hearth.runtime.caches.dm_privacy import DmPrivacyCache
from hearth.runtime.caches.read_states import ReadStateBuffer
from hearth.runtime.caches.relationships import RelationshipCache
from hearth.runtime.caches.sanctions import SanctionCache, standing_changes
from hearth.runtime.caches.tokens import TokenCache
from hearth.runtime.caches.users import UserCache
from hearth.runtime.caches.webhooks import WebhookCache
from hearth.runtime.change import Change, GuildCall
from hearth.runtime.clock_watch import ClockWatch
from hearth.runtime.counters import PersistentCounters
from hearth.runtime.expiry_clock import ExpiryClock
from hearth.runtime.jobs import PartitionJobs
from hearth.runtime.load import LoadTracker
from hearth.runtime.metadata import MetadataStore
from hearth.runtime.outbox import Outbox, Step
from hearth.runtime.overload import LoadShedder
from hearth.runtime.partitions import LedPartitions
from hearth.runtime.preload import Preload
from hearth.runtime.presence.directory import PresenceDirectory
from hearth.runtime.receipts import pending_receipt
from hearth.runtime.replica_demand import ReplicaDemand
from hearth.runtime.settings import RuntimeSettings
from hearth.runtime.state.activity import ActivityTracker
from hearth.runtime.state.alerts import AlertState
from hearth.runtime.state.auth import AuthState
from hearth.runtime.state.backups import BackupState
from hearth.runtime.state.claims import ClaimsRuntime
from hearth.runtime.state.email import EmailState
from hearth.runtime.state.exports import ExportState
from hearth.runtime.state.feeds import FeedState
from hearth.runtime.state.files import FileState
from hearth.runtime.state.huge_guilds import HugeGuildServices
from hearth.runtime.state.imports import ImportsRuntime
from hearth.runtime.state.interactions import InteractionState
from hearth.runtime.state.mentions import MentionState
from hearth.runtime.state.messages import MessageState
from hearth.runtime.state.notifications import NotificationState
from hearth.runtime.state.operator import OperatorState
from hearth.runtime.state.search import SearchState
from hearth.runtime.state.stamps import StampState
from hearth.runtime.state.voice import VoiceServices
from hearth.util.outside_lock import forbid_restart
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

COMMAND_CACHE_BYTES = 16 << 20

IDLE_TTL_S = 1800.0
"""Idle seconds before an aggregate is evicted."""

USERS_PER_STEP = 10_000
"""How many of a loading guild's users are cached in one event loop iteration."""

MAX_CONCURRENT_LOADS = 64
"""How many aggregates one caller may load concurrently."""

MAX_CHANNEL_LOOKUPS = 500_000
"""Above this many cached channel lookups, only those of loaded aggregates are kept."""

_EXPECTED_ERRORS = (EntryNotFoundError, EntryExistsError, EntryLimitError)
"""Log errors that operations translate into their own API errors."""


EventCollector = Callable[[LogEntry, Exception | None], Sequence[Event]]
"""Takes an entry and its error, if any, and returns the events to publish with its batch."""


class PendingAppend(Struct, gc=False):
    """Context that `Runtime.append` attaches to a log entry for `Runtime.on_batch_written`."""

    aggregate: Aggregate
    epoch: int
    events: tuple[Event, ...]
    done: asyncio.Future[None]
    collect: EventCollector | None


CommitReceiver = Callable[[Aggregate | None, VisibilityIndex | None, Commit], None]
"""A commit callback. Takes the aggregate, its views before the commit, and the commit."""


ApplyRules = Callable[["Runtime", Change, Sequence[Step]], AbstractAsyncContextManager[None]]
"""The type of `commit_rules.apply_rules`, which knows the features that this module doesn't."""


class Runtime:
    """The state of one process: its aggregates, stores, caches and settings."""

    def __init__(
        self,
        *,
        metadata: MetadataStore,
        log: MessageLog,
        blobs: BlobStore,
        images: MediaProcessor,
        bus: CommitBus,
        placement: Placement,
        clock: Clock,
        ids: SnowflakeGenerator,
        tasks: BackgroundTasks,
        apply_rules: ApplyRules,
        settings: RuntimeSettings | None = None,
        search: SearchIndex | None = None,
        search_shards: ShardFiles | None = None,
        backups: BackupWriter | None = None,
        partitions: LedPartitions | None = None,
    ) -> None:
        self.metadata = metadata
        self.log = log
        self.blobs = blobs
        self.images = images
        self.bus = bus
        self.placement = placement
        leads_all = isinstance(placement, LocalPlacement)
        self.is_leader = leads_all or partitions is not None
        """Whether this process writes to the stores. Otherwise it is a worker."""
        self._apply_rules = apply_rules
        self.has_peers = partitions is not None
        """Whether this process is a leader in a cluster, where there can be others."""
        self.has_workers = self.has_peers
        """Whether other processes render this leader's events."""
        self.partitions = partitions or LedPartitions(range(PARTITIONS) if leads_all else ())
        self.leads = self.partitions.leads
        self.clock = clock
        self.expiry_clock = ExpiryClock(clock, metadata)
        self.clock_watch = ClockWatch(self)
        self.ids = ids
        self.tasks = tasks
        self.settings = settings or RuntimeSettings()
        self.counters = PersistentCounters()
        self.jobs = PartitionJobs(self.partitions, tasks)
        self.outbox = Outbox(metadata, tasks, self.partitions)
        self.shedder = LoadShedder()
        self.load = LoadTracker()
        self.replica_demand = ReplicaDemand()

        # Caches in front of the metadata store (runtime/caches)
        self.users = UserCache(metadata)
        self.tokens = TokenCache(metadata, self.users)
        self.applications = ApplicationCache(metadata)
        self.archived_threads = ArchivedThreadCache(metadata, tasks, clock, self.publish)
        self.command_lists = ByteCache(COMMAND_CACHE_BYTES)
        """Lists of commands as JSON. Changed commands have a new key, so nothing invalidates it."""
        self.read_states = ReadStateBuffer(metadata, tasks, has_peers=self.has_peers)
        self.read_states.before_write = self.outbox.cover_published
        self.dm_privacy = DmPrivacyCache(metadata, cached=self.is_leader)
        self.relationships = RelationshipCache(metadata)
        self.sanctions = SanctionCache(metadata, self.partitions, cached=self.is_leader)
        self.webhooks = WebhookCache(metadata, tasks)

        # Feature state (runtime/state). A new lock or queue belongs in its feature's class.
        self.activity = ActivityTracker(clock)
        self.abandoned_changes = AbandonedChanges()
        self.alerts = AlertState()
        self.auth = AuthState()
        self.backups = BackupState(backups)
        self.claims = ClaimsRuntime()
        self.email = EmailState()
        self.exports = ExportState()
        self.feeds = FeedState()
        self.files = FileState(blobs)
        self.huge_guilds = HugeGuildServices()
        self.imports = ImportsRuntime()
        self.interactions = InteractionState(metadata, tasks)
        self.mentions = MentionState()
        self.messages = MessageState()
        self.notifications = NotificationState()
        self.operator = OperatorState()
        self.stamps = StampState(metadata, clock.wall())
        self.search = SearchState(search, search_shards)
        self.voice = VoiceServices()

        self.aggregates: dict[int, Aggregate] = {}
        self.null_aggregate = Aggregate(self, 0)
        """The aggregate for calls that don't belong to a guild, channel or user."""
        self.receivers: list[CommitReceiver] = []
        self.change_receivers: list[Callable[[Aggregate | None, Commit], None]] = []
        """Called before `receivers`, but only if a commit saves or deletes. Most are messages."""
        self.pending_appends = 0
        """How many entries are queued for the message log, excluding low-priority ones."""
        self.before_batch_hooks: list[CommitCallback] = []
        """Called with each message log batch, before its events are published."""
        self.after_batch_hooks: list[Callable[[], None]] = []
        """Called after each message log batch."""
        self.write_hooks: list[Callable[[Sequence[object]], None]] = []
        """Called with the rows that this process has tried to save or delete."""
        self.cache_hooks: list[Callable[[Collection[int] | None], None]] = []
        """Called by `clear_caches`."""
        self.load_hooks: list[Callable[[Aggregate], None]] = []
        """Called before `on_loaded`, to add derived state to the snapshot."""
        self.presence = PresenceDirectory(self)
        self.on_loaded: Callable[[Aggregate], None] = lambda aggregate: None
        """Called with each newly loaded aggregate, before its first commit."""
        self.on_append: Callable[[], None] = lambda: None
        """In a cluster: called in the task that has queued an entry for the message log."""
        self.commit_guard: Callable[[int], AbstractAsyncContextManager[object]] = nullcontext
        """Surrounds each transaction of an aggregate and its publication. May raise `ApiError`."""
        self.revocation_barrier: Callable[[], AbstractAsyncContextManager[object]] = nullcontext
        """Surrounds a call, and ends once all leaders reject the tokens that it has revoked."""
        self.account_guard: Callable[[Commit], AbstractAsyncContextManager[object]] = nullcontext
        """Surrounds the storing and publishing of a change that may affect users or tokens."""
        self.confirm_replica: Callable[[Aggregate], Awaitable[None]] | None = None
        """Confirm or drop an `UNCONFIRMED` replica."""
        self.confirm_in_background: Callable[[Aggregate], Awaitable[None]] | None = None
        """The same, without delaying what clients wait for. Set in one machine's workers."""
        self._preload = Preload()
        self._loading: dict[int, asyncio.Future[Aggregate]] = {}
        self._buffered: dict[int, list[Commit]] = {}
        """Commits that arrived while their aggregate was loading."""
        self._aggregate_by_channel: dict[int, int] = {}
        self._version_floor = 0
        """The first version of a loaded aggregate, so that eviction never rewinds a version."""
        self._commits_ended = False
        self.partitions.acquired.append(
            lambda gained: self.interactions.invalidate(gained, self.cached_aggregate_id_of)
        )
        # Updates write a cached row back, and the previous leader's broadcast may be on its way.
        self.partitions.acquired.append(lambda _: self.applications.clear())
        bus.subscribe(self.receive)
        if self.is_leader:
            # Only the leader writes to the log.
            log.subscribe(self.on_batch_written)

    def seal(self, purpose: str, plaintext: bytes) -> bytes:
        """Encrypt a secret with the server's key."""
        key, nonce = self.settings.key, secrets.token_bytes(NONCE_BYTES)
        return seal(key, purpose, plaintext, nonce)

    def seal_ticket(self, purpose: str, plaintext: bytes) -> str:
        """Return the result of `seal` as text for JSON and URLs."""
        key, nonce = self.settings.key, secrets.token_bytes(NONCE_BYTES)
        return seal_ticket(key, purpose, plaintext, nonce)

    def wall_ms(self) -> int:
        """Return the time in epoch milliseconds."""
        return int(self.clock.wall() * 1000)

    def has_expired(self, expires_at_ms: int, lifetime_s: int) -> bool:
        """Return whether a credential has expired, or was issued while the clock was ahead."""
        if expires_at_ms <= self.wall_ms():
            return True
        return self.expiry_clock.is_postdated(expires_at_ms, lifetime_s * 1000)

    def make_id(self) -> int:
        """Return a new snowflake."""
        wall_ms, watch = self.wall_ms(), self.clock_watch
        if not watch.min_ms <= wall_ms <= watch.max_ms:
            watch.check()
        return self.ids.generate(wall_ms)

    def make_colocated_id(self, aggregate_id: int) -> int:
        """Return a new snowflake in an aggregate's partition, so that both have the same leader."""
        self.clock_watch.check()
        return self.ids.generate_congruent(self.wall_ms(), aggregate_id, PARTITIONS)

    # Aggregates

    async def load_aggregate(
        self, aggregate_id: int, *, members: Collection[int] | None = None
    ) -> Aggregate:
        """Return a guild's or DM's aggregate, loading it if necessary.

        In a worker, this is a replica that tracks the leader's commits. If another leader has the
        aggregate, it is a throwaway copy that has at least `members` (by default, all of them). An
        unknown ID yields an uncached aggregate without a snapshot.
        """
        # Look the aggregate up again after each await: a missed commit may have dropped it.
        while True:
            aggregate = self.aggregates.get(aggregate_id)
            if aggregate is None:
                if self.has_peers and not self.leads(aggregate_id):
                    return await self._fetch_copy(aggregate_id, members)
                loaded = await asyncio.shield(self._start_loading(aggregate_id))
                if loaded.snapshot is None:
                    return loaded
            elif aggregate.version == UNCONFIRMED and self.confirm_replica is not None:
                await self.confirm_replica(aggregate)
            else:
                aggregate.used_at = self.clock.now()
                return aggregate

    async def load_membership(self, guild_id: int, user_ids: Collection[int]) -> Snapshot | None:
        """Return enough of a guild to resolve these users' guild-wide permissions.

        Another leader's guild comes from SQL and has no channels, so this works while that leader
        is down.
        """
        if self.has_peers and not self.leads(guild_id):
            snapshot = await self.metadata.load_membership(guild_id, user_ids)
            return snapshot and self._share_users(snapshot)
        return (await self.load_aggregate(guild_id)).snapshot

    async def _fetch_copy(self, aggregate_id: int, members: Collection[int] | None) -> Aggregate:
        copy = Aggregate(self, aggregate_id)
        if not aggregate_id:
            return copy
        leader = self.placement.leader_for(aggregate_id)
        if leader is None:
            raise self.partitions.reject(aggregate_id)
        if (snapshot := await leader.snapshot(aggregate_id, members)) is not None:
            copy.version = snapshot.n
            copy.set_snapshot(self._share_users(snapshot))
        return copy

    def _share_users(self, snapshot: Snapshot) -> Snapshot:
        """Give a snapshot the process's user table, so each user is in memory only once."""
        self.users.add(snapshot.users.values())
        snapshot.users = self.users.loaded
        return snapshot

    async def load_aggregates(self, aggregate_ids: Iterable[int]) -> None:
        """Load aggregates concurrently, so their SQL queries and RPC frames are batched.

        A leader skips those of other leaders, because it would not keep them.
        """
        missing = [
            aggregate_id
            for aggregate_id in (
                filter(self.leads, aggregate_ids) if self.has_peers else aggregate_ids
            )
            if aggregate_id not in self.aggregates
            or self.aggregates[aggregate_id].version == UNCONFIRMED
        ]
        for batch in batched(missing, MAX_CONCURRENT_LOADS):
            await asyncio.gather(*map(self.load_aggregate, batch))

    def _start_loading(self, aggregate_id: int) -> asyncio.Future[Aggregate]:
        """Return the task that loads an aggregate. Concurrent callers share it."""
        task = self._loading.get(aggregate_id)
        if task is None:
            task = self.tasks.start(self._load(aggregate_id), name=f"load-{aggregate_id}")
            self._loading[aggregate_id] = task
        return task

    async def _load(self, aggregate_id: int) -> Aggregate:
        try:
            leader = None if self.is_leader else self.placement.leader_for(aggregate_id)
            epochs, partition = self.partitions.epochs, partition_of(aggregate_id)
            epoch = epochs.get(partition)
            self._buffered[aggregate_id] = []
            if leader is None:
                snapshot = await self._read_snapshot(aggregate_id)
                if snapshot is not None and partition in epochs:
                    channel_ids = [*snapshot.channels, *snapshot.threads]
                    await self.log.open_aggregate(aggregate_id, channel_ids)
            else:
                snapshot = await leader.snapshot(aggregate_id)
            aggregate = Aggregate(self, aggregate_id)
            if snapshot is not None:
                aggregate.version = self._version_floor if leader is None else snapshot.n
                share_empty_tables(snapshot)
                aggregate.set_snapshot(self._share_users(snapshot))
                if self.has_peers and (epoch is None or epochs.get(partition) != epoch):
                    self.log.close_aggregate(aggregate_id)
                    return aggregate  # The partition moved meanwhile, so the caller starts over.
                self._install(aggregate)
            for commit in self._buffered.pop(aggregate_id):
                if leader is None or commit.version > aggregate.version:
                    self.receive(commit)
            return aggregate
        finally:
            self._buffered.pop(aggregate_id, None)
            del self._loading[aggregate_id]

    def _install(self, aggregate: Aggregate) -> None:
        self.aggregates[aggregate.id] = aggregate
        for hook in self.load_hooks:
            hook(aggregate)
        self.on_loaded(aggregate)

    async def _read_snapshot(self, aggregate_id: int) -> Snapshot | None:
        # In a cluster, a cached user may be evicted during the read.
        get_cached = None if self.has_peers else self.users.loaded.get
        roster = self._preload.rosters.pop(aggregate_id, None)
        snapshot = await self.metadata.load_snapshot(
            aggregate_id, get_cached, with_members=roster is None
        )
        if snapshot is not None and roster is not None:
            snapshot.members, snapshot.summary = roster
            snapshot.guests = find_guests(roster.members)
            await self.users.load(roster.members)  # The preload lacks those who have changed.
        if snapshot is not None and len(snapshot.users) > USERS_PER_STEP:
            for users in batched(snapshot.users.values(), USERS_PER_STEP):
                self.users.add(users)
                await asyncio.sleep(0)
        return snapshot

    def adopt(self, preload: Preload) -> None:
        """Use a preload. Call this before the first write, and only with partial replicas."""
        self._preload = preload
        self.users.loaded.update(preload.users)
        preload.users.clear()
        asyncio.get_running_loop().call_later(IDLE_TTL_S, preload.clear)

    def user_aggregate(self, user_id: int) -> Aggregate:
        """Return a user's aggregate, which has no snapshot. Another leader's user gets a blank."""
        aggregate = self.aggregates.get(user_id)
        if aggregate is None:
            aggregate = Aggregate(self, user_id)
            if not self.has_peers or self.leads(user_id):
                self.aggregates[user_id] = aggregate
        return aggregate

    async def aggregate_id_of(self, channel_id: int) -> int | None:
        """Return the ID of a channel's aggregate, or None for an unknown channel.

        Channels never move between aggregates, so a cached result is never stale.
        """
        aggregate_id = self._aggregate_by_channel.get(channel_id)
        if aggregate_id is None:
            try:
                aggregate_id = await self.metadata.aggregate_id_of(channel_id)
            except DatabaseUnavailableError:
                # Keep messaging available in loaded aggregates during a database outage.
                aggregate_id = self._find_loaded_aggregate_id(channel_id)
                if aggregate_id is None:
                    raise
            if aggregate_id is not None:
                self._aggregate_by_channel[channel_id] = aggregate_id
        return aggregate_id

    async def guild_id_of(self, channel_id: int) -> int | None:
        """Return the ID of a channel's guild, or None for a DM or an unknown channel.

        Comparing IDs can't identify a DM: an old Discord guild shares its first channel's ID.
        """
        aggregate_id = await self.aggregate_id_of(channel_id)
        if aggregate_id != channel_id:
            return aggregate_id
        aggregate = self.aggregates.get(channel_id)
        if aggregate is None or aggregate.snapshot is None:
            return await self.metadata.guild_id_of(channel_id)
        return None if aggregate.snapshot.guild is None else aggregate_id

    async def is_dm(self, channel_id: int) -> bool:
        """Return whether a channel is a DM or group DM."""
        is_aggregate = await self.aggregate_id_of(channel_id) == channel_id
        return is_aggregate and await self.guild_id_of(channel_id) is None

    def _find_loaded_aggregate_id(self, channel_id: int) -> int | None:
        for aggregate in self.aggregates.values():
            snapshot = aggregate.snapshot
            if snapshot is not None and snapshot.channel(channel_id) is not None:
                return aggregate.id
        return None

    def remember_channels(self, aggregate_id: int, channel_ids: Iterable[int]) -> None:
        """Let `aggregate_id_of` find some channels without SQL."""
        self._aggregate_by_channel |= dict.fromkeys(channel_ids, aggregate_id)

    def cached_aggregate_id_of(self, channel_id: int) -> int | None:
        """Return the cached result of `aggregate_id_of`."""
        return self._aggregate_by_channel.get(channel_id)

    def evict_idle(self, in_use: Callable[[int], bool]) -> int:
        """Evict aggregates that have been idle for half an hour; return how many."""
        now = self.clock.now()
        idle = [
            aggregate_id
            for aggregate_id, aggregate in self.aggregates.items()
            if aggregate.prune(now)
            and aggregate.used_at < now - IDLE_TTL_S
            and not (aggregate.snapshot and aggregate.snapshot.voice_states)
            and not in_use(aggregate_id)
        ]
        self.evict(idle)
        self.null_aggregate.prune(now)
        self.replica_demand.reset()
        if self.has_peers and self.users.needs_sweep:
            self.users.sweep(self.member_ids())
        if len(self._aggregate_by_channel) > MAX_CHANNEL_LOOKUPS:
            lookups = self._aggregate_by_channel.items()
            self._aggregate_by_channel = {i: id for i, id in lookups if id in self.aggregates}
        return len(idle)

    def member_ids(self) -> set[int]:
        """Return the members of all loaded guilds and DMs."""
        snapshots = (aggregate.snapshot for aggregate in self.aggregates.values())
        return set[int]().union(*(snapshot.members for snapshot in snapshots if snapshot))

    def evict(self, aggregate_ids: Iterable[int]) -> None:
        """Remove loaded aggregates from memory."""
        for aggregate_id in aggregate_ids:
            evicted = self.aggregates.pop(aggregate_id)
            self._version_floor = max(self._version_floor, evicted.version)
            if self.is_leader and evicted.snapshot is not None:
                self.log.close_aggregate(aggregate_id)

    # Users and attachments for responses and events

    def user(self, user_id: int) -> User:
        """Return a cached user, or a deleted-user placeholder."""
        return self.users.get(user_id) or User(id=user_id, username="deleted_user")

    def cached_user(self, user_id: int) -> User | None:
        """Return a cached user, or None."""
        return self.users.get(user_id)

    def cached_account(self, user_id: int) -> User | None:
        """Like `cached_user`, but exclude imported authors and guests, whom nobody can contact."""
        user = self.users.get(user_id)
        return user if user is not None and user.imported_in is None and not user.guest else None

    def cached_user_in(self, aggregate_id: int, user_id: int) -> User | None:
        """Like `cached_user`, but return imported authors only in their own guild."""
        user = self.users.get(user_id)
        return user if user is not None and user.imported_in in (None, aggregate_id) else None

    async def load_users(self, ids: Iterable[int]) -> None:
        """Load any of these users that are not cached yet."""
        await self.users.load(ids)

    def link_signer(self) -> LinkSigner:
        """Return a signer of attachment links for the current time."""
        return LinkSigner(self.settings.key, self.settings.origin, self.wall_ms())

    def renew_links(self, message: Message) -> Message:
        """Return a message with new signatures on the attachment links that it shares."""
        if not has_file_links(message):
            return message
        return self.link_signer().renew(message, by_bot=self.user(message.author_id).bot)

    def sign_attachments(
        self, channel_id: int, attachments: Sequence[Attachment]
    ) -> tuple[AttachmentObject, ...]:
        """Return attachments with signed URLs that are valid for a day."""
        if not attachments:
            return ()
        wall_s, settings = int(self.clock.wall()), self.settings

        def url(channel_id: int, id: int, filename: str) -> str:
            return sign_attachment_path(settings.key, wall_s, channel_id, id, filename)

        return tuple(
            attachment_object(attachment, channel_id, settings.origin, url)
            for attachment in attachments
        )

    # Writes. docs/develop/architecture.md compares these methods.

    def require_led(self, aggregate: Aggregate) -> int:
        """Return the epoch in which this process leads an aggregate, or raise `NotLeaderError`."""
        if not self.has_peers:
            return 0
        epoch = self.partitions.epochs.get(partition_of(aggregate.id))
        # A throwaway copy, or an object from an earlier epoch, would fork the aggregate's history.
        is_current = aggregate.snapshot is None or self.aggregates.get(aggregate.id) is aggregate
        if epoch is None or not is_current:
            raise self.partitions.reject(aggregate.id)
        return epoch

    async def commit(
        self,
        aggregate: Aggregate,
        *,
        save: Sequence[Entity] = (),
        delete: Sequence[Entity] = (),
        events: Sequence[Event] = (),
        store_only: Sequence[Entity | Precondition] = (),
        hide: Sequence[Entity] = (),
        then: Sequence[Step] = (),
        call: GuildCall | None = None,
    ) -> None:
        """Store a change in one SQL transaction, then publish it with its events.

        The caller must hold the aggregate's lock. Objects in `store_only` join the transaction but
        are not published, because no process caches them. Objects in `hide` are published as
        deleted, but their rows are retained for undo. The steps in `then` run afterward, and are
        retried until they succeed. `commit_rules.py` adds the change's consequences.
        """
        if not aggregate.call_state.lock.locked():
            raise RuntimeError("a commit needs the lock of its aggregate")
        forbid_restart()
        change = Change(
            aggregate=aggregate,
            save=save,
            delete=delete,
            hide=hide,
            events=events,
            store_only=store_only,
            call=call,
        )
        async with self._apply_rules(self, change, then):
            await self._store(change)

    async def _store(self, change: Change) -> None:
        if self._commits_ended:
            raise ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"})
        aggregate = change.aggregate
        epoch, partition = self.require_led(aggregate), partition_of(aggregate.id)
        self.partitions.writes[partition] += 1

        async def store_and_publish() -> Exception | None:
            try:
                removed = [row for row in change.removed if type(row) is not OutboxEntry]
                published = [*change.save, *change.publish_only]
                user_ids = {event.user_id for event in change.events if event.to == "user"}
                user_ids.update(find_joins(aggregate.snapshot, published))
                commit = Commit(aggregate.id, epoch, 1, change.save, removed)
                async with self.account_guard(commit), self.commit_guard(aggregate.id):
                    with self.outbox.announcing(aggregate.id, user_ids) as entries:
                        rows = [*change.save, *change.store_only, *entries]
                        await self.write(rows, change.delete)
                        events = with_left_threads(aggregate.snapshot, removed, change.events)
                        self._publish(aggregate, epoch, published, removed, events)
                for callback in change.on_stored:
                    callback()
            except (ApiError, ConflictError) as exc:
                return exc  # Raising would log an expected error as a failed task.
            finally:
                self.partitions.writes[partition] -= 1
            return None

        # Even if the caller is canceled, memory must end up matching the database.
        error = await asyncio.shield(self.tasks.start(store_and_publish(), name="commit"))
        if error is not None:
            raise error

    async def end_commits(self, timeout_s: float) -> bool:
        """Reject later commits and appends. Return whether the running ones have ended in time."""
        self._commits_ended = True
        await self.log.end_writes()
        try:
            await asyncio.wait_for(self.tasks.wait("commit"), timeout_s)
        except TimeoutError:
            return False
        return True

    async def write(
        self,
        save: Sequence[Entity | Precondition],
        delete: Sequence[Entity] = (),
        *,
        events: Sequence[Event] = (),
    ) -> None:
        """Store objects that no process caches, without a lock. Each event is for one user.

        Like every write method, it raises a 503 if the disk is full.
        """
        # The entries keep a crash between the write and the events from leaving a session stale.
        with self.outbox.announcing(0, {event.user_id for event in events}) as entries:
            await self._write_rows([*save, *entries], delete)
            for event in events:
                self.notify_user(event)

    async def _write_rows(
        self, save: Sequence[Entity | Precondition], delete: Sequence[Entity]
    ) -> None:
        pending = pending_receipt.get()
        receipt = None if pending is None else pending.match(save)
        try:
            if pending is None or receipt is None:
                await self.metadata.commit(save, delete)
            else:
                # An insert fails the transaction if another leader has run the same request.
                await self.metadata.commit([*save, Insert(receipt)], delete)
                pending.is_open = False
        except StorageError as error:
            raise error.to_api_error() from error
        finally:
            self._preload.invalidate(save, delete)
            self._invalidate_written((*save, *delete))

    def _invalidate_written(self, rows: Sequence[Entity | Precondition]) -> None:
        self.sanctions.invalidate(rows)
        self.dm_privacy.invalidate(rows)
        self.mentions.keywords.invalidate(rows)
        for hook in self.write_hooks:
            hook(rows)
        if self.has_peers:
            devices = (RecipientChange(row.user_id) for row in rows if type(row) is StoredDevice)
            if changes := [*standing_changes(rows), *devices]:
                self.bus.publish(Commit(0, 0, 0, changes))

    async def save(
        self,
        entities: Sequence[Entity],
        *,
        aggregate_id: int = 0,
        delete: Sequence[Entity] = (),
        store_only: Sequence[Entity] = (),
    ) -> None:
        """Store accounts, tokens or a new guild, and update every process's caches.

        The objects must not be in a snapshot yet. Sends no events and needs no lock. The commit is
        unversioned, so any leader may save a new guild or DM.
        """
        commit = Commit(aggregate_id, 0, 0, entities, delete)
        async with self.account_guard(commit):
            with self.outbox.announcing(aggregate_id, find_joins(None, entities)) as entries:
                await self.write([*entities, *store_only, *entries], delete)
                self.bus.publish(commit)

    async def save_dm(self, dm: DmChannel, store_only: Sequence[Entity] = ()) -> None:
        """Like `save`, for a new DM that is about to be used. Its leader needn't read it back.

        Nothing waits after the write, so the caller's events share a batch with the joins.
        """
        dm_id, epochs = dm.channel.id, self.partitions.epochs
        epoch = epochs.get(partition_of(dm_id))
        await self.load_users(recipient.user_id for recipient in dm.recipients)
        await self.save([dm.channel, *dm.recipients], aggregate_id=dm_id, store_only=store_only)
        self.remember_channels(dm_id, [dm_id])
        # Otherwise, another leader or another call may have changed the DM already.
        is_still_led = epoch is not None and epoch == epochs.get(partition_of(dm_id))
        if is_still_led and dm_id not in self.aggregates and dm_id not in self._loading:
            aggregate, snapshot = Aggregate(self, dm_id), Snapshot.of_dm(dm, ())
            aggregate.version = self._version_floor
            share_empty_tables(snapshot)
            aggregate.set_snapshot(self._share_users(snapshot))
            self.log.open_new_dm(dm_id)
            self._install(aggregate)

    def publish(
        self,
        aggregate: Aggregate,
        save: Sequence[Entity] = (),
        delete: Sequence[Entity] = (),
        events: Sequence[Event] = (),
    ) -> None:
        """Apply a change in every process and notify clients, without storing it.

        Use this for changes that are already stored, or are transient, such as typing.
        A stored change to users or tokens needs `account_guard` around both steps.
        """
        epoch = self.require_led(aggregate) if aggregate.id else 0
        self._publish(aggregate, epoch, save, delete, events)

    def _publish(
        self,
        aggregate: Aggregate,
        epoch: int,
        save: Sequence[Entity],
        delete: Sequence[Entity],
        events: Sequence[Event],
    ) -> None:
        version = aggregate.version + 1 if aggregate.id else 0
        self.bus.publish(Commit(aggregate.id, epoch, version, save, delete, events))

    def notify_user(self, event: Event) -> None:
        """Send an event whose audience is one user, whichever process leads that user."""
        user_id = event.user_id
        aggregate = self.user_aggregate(user_id) if self.leads(user_id) else self.null_aggregate
        self.publish(aggregate, events=[event])

    # Writing to the message log

    def require_log_space(self) -> None:
        """Raise a 503 if the log cannot accept messages. Call it before preparing an `append`."""
        try:
            self.log.require_space()
        except StorageError as error:
            raise error.to_api_error() from error

    def append(
        self,
        aggregate: Aggregate,
        entry: LogEntry,
        *events: Event,
        collect: EventCollector | None = None,
    ) -> asyncio.Future[None]:
        """Queue an entry for the message log. Needs no lock: the log orders its entries.

        The future resolves once the entry is durable and its events are published. It fails with
        `EntryNotFoundError`, `EntryExistsError` or `EntryLimitError` if the log cannot apply the
        entry (see `EntryKind`), and with `ApiError` if the disk is full. Unconfirmed data raises
        `ApiError` instead of overwriting or deleting anything in a keyspace.

        For one event about several entries, pass `collect` instead of `events`.
        """
        if self._commits_ended:
            raise ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"})
        if not self.stamps.message_status.may_destroy and entry.kind not in HARMLESS_KINDS:
            self.stamps.require_changeable([entry.id])
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        entry.context = PendingAppend(aggregate, self.require_led(aggregate), events, done, collect)
        entry.aggregate_id = aggregate.id
        if self.has_peers:
            entry.outlines = outline_events(events)
        try:
            self.log.put(entry)
        except StorageError as error:
            raise error.to_api_error() from error
        if unchanged_keys := self.messages.unchanged_keys:
            unchanged_keys.discard((entry.channel_id, entry.id))
        if not entry.low_priority:
            self.pending_appends += 1
        if self.has_peers:
            self.partitions.writes[partition_of(aggregate.id)] += 1
            self.on_append()
        return done

    def on_batch_written(self, results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        """Publish the events of a durable batch of log entries, and wake their callers."""
        for entry, _ in results:
            if not entry.low_priority:
                self.pending_appends -= 1
            if self.has_peers:
                self.partitions.writes[partition_of(entry.aggregate_id)] -= 1
        for before_batch in self.before_batch_hooks:
            before_batch(results)
        # Schedule the callers of a larger batch first, so their responses don't wait for the whole
        # fan-out. They still resume only after every event is in its session's queue.
        respond_first = len(results) > 1
        if respond_first:
            _resolve_futures(results)
        try:
            for entry, error in results:
                pending = entry.context
                assert isinstance(pending, PendingAppend)
                if error is None and pending.events:
                    users = self._non_members(pending) if self.has_workers else ()
                    self._publish(pending.aggregate, pending.epoch, users, (), pending.events)
                elif pending.collect and (events := pending.collect(entry, error)):
                    self._publish(pending.aggregate, pending.epoch, (), (), events)
            if not respond_first:
                _resolve_futures(results)
        finally:  # Workers receive no commits until these hooks have ended the batch.
            for after_batch in self.after_batch_hooks:
                after_batch()

    def _non_members(self, pending: PendingAppend) -> list[User]:
        """Return the users whom an entry's messages show, but whom a replica doesn't include."""
        snapshot, user_ids = pending.aggregate.snapshot, set[int]()
        if snapshot is None:
            return []
        for event in pending.events:
            if isinstance(event, MessageCreate):
                user_ids.update(message_user_ids(event.message))
                if event.referenced is not None:
                    user_ids.update(message_user_ids(event.referenced))
        users = self.users.loaded
        return [users[i] for i in user_ids if i not in snapshot.members and i in users]

    # Read states

    def acknowledge(self, ack: MessageAck) -> None:
        """Publish a user's read position to their sessions, and store it within two seconds.

        Call it in the channel's leader, which orders and buffers that channel's read states.
        """
        self.read_states.set(
            ack.user, ack.channel, ack.message_id, rewind=ack.manual, at_ms=ack.version
        )
        self.notify_user(ack)

    async def delete_read_state(self, user_id: int, channel_id: int) -> None:
        """Delete a user's read state for a channel."""
        self.read_states.discard(user_id, channel_id)
        state = ReadState(user_id=user_id, channel_id=channel_id, last_message_id=0)
        await self.write([], [state])

    # Receiving commits

    def receive(self, commit: Commit) -> None:
        """Apply a commit from the bus to the caches and the snapshot, then call the receivers.

        This method must stay synchronous. With an `await` in between, a session could receive an
        event from a channel that it has just lost access to.
        """
        buffered = self._buffered.get(commit.aggregate_id)
        if buffered is not None:
            buffered.append(commit)
        if commit.unknown_types:
            self.clear_caches()
        if commit.save or commit.delete:
            for cache in (self.users, self.tokens, self.applications, self.relationships):
                cache.apply_commit(commit)
            self.sanctions.apply_commit(commit)
            self.dm_privacy.invalidate(commit.save)
            self.mentions.keywords.invalidate(commit.save)

        aggregate = self.aggregates.get(commit.aggregate_id)
        if aggregate is None:
            self.notify_receivers(None, None, commit)
        elif (
            buffered is None
            and aggregate.snapshot is not None  # A user's aggregate has nothing that can go stale.
            and not self.is_leader
        ):
            self._apply_to_replica(aggregate, commit)
        else:
            self._apply(aggregate, commit)

    def clear_caches(self, user_ids: Collection[int] | None = None) -> None:
        """Invalidate the caches that grant access, because a change may have been missed.

        With `user_ids`, other users' tokens and contacts are known to be unchanged.
        """
        self.tokens.clear(user_ids)
        self.applications.clear()
        self.relationships.clear()
        self.dm_privacy.clear()
        self.sanctions.clear()
        self.mentions.keywords.clear()
        for hook in self.cache_hooks:
            hook(user_ids)

    def _apply_to_replica(self, replica: Aggregate, commit: Commit) -> None:
        expected = replica.version + 1
        if commit.version < expected:
            return  # The snapshot already contained this commit when it was loaded.
        if commit.unknown_types:
            self._drop_replica(replica, commit.epoch)
            return
        if commit.version > expected:
            logger.warning(
                "missed commit aggregate=%d version=%d expected=%d",
                replica.id,
                commit.version,
                expected,
            )
            self._drop_replica(replica, commit.epoch)
            return
        self._apply(replica, commit)

    def _drop_replica(self, replica: Aggregate, epoch: int) -> None:
        """Discard a stale replica. The empty commit makes its sessions re-identify."""
        del self.aggregates[replica.id]
        self.notify_receivers(None, None, Commit(replica.id, epoch, 0))

    def _apply(self, aggregate: Aggregate, commit: Commit) -> None:
        old_visibility = aggregate.visibility
        aggregate.version = commit.version
        aggregate.mark_cache_stale()
        if commit.delete and any(isinstance(entity, Guild) for entity in commit.delete):
            # Calls that are queued on the lock still hold this object, and must find it empty.
            self.evict([aggregate.id])
            aggregate.snapshot = aggregate.visibility = None
        elif aggregate.snapshot is not None and (commit.save or commit.delete):
            rebuild = commit.outdates_visibility_index(aggregate.snapshot)
            aggregate.set_snapshot(apply_commit(aggregate.snapshot, commit), rebuild=rebuild)
        if commit.members is None:
            self.notify_receivers(aggregate, old_visibility, commit)
        else:
            with borrow_members(aggregate.snapshot, commit.members):
                self.notify_receivers(aggregate, old_visibility, commit)

    def notify_receivers(
        self, aggregate: Aggregate | None, old_visibility: VisibilityIndex | None, commit: Commit
    ) -> None:
        """Pass on a commit that has been applied."""
        if commit.save or commit.delete:
            for change_receiver in self.change_receivers:
                change_receiver(aggregate, commit)
        for receiver in self.receivers:
            receiver(aggregate, old_visibility, commit)


def _resolve_futures(results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
    """Resolve the futures of the callers that are still waiting."""
    for entry, error in results:
        pending = entry.context
        assert isinstance(pending, PendingAppend)
        if pending.done.done():
            continue
        if error is None:
            pending.done.set_result(None)
        elif isinstance(error, _EXPECTED_ERRORS) and entry.kind is not EntryKind.CREATE:
            pending.done.set_exception(error)
        elif isinstance(error, StorageError):
            pending.done.set_exception(error.to_api_error())
        else:
            logger.error(
                "message write failed channel=%d id=%d", entry.channel_id, entry.id, exc_info=error
            )
            pending.done.set_exception(ApiError(STORAGE_FULL))
