"""The runtime: all aggregates that a process owns or follows, and the only way to change them."""

import asyncio
import logging
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress

from msgspec import Struct

from hearth.core.backups.manifest import BackupWriter
from hearth.core.cluster.jobs import JobDispatcher
from hearth.core.commits import Commit, Entity, apply_commit, with_capped_bots, with_left_threads
from hearth.core.errors import SHUTTING_DOWN, STORAGE_FULL, ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.models import Guild
from hearth.core.ids import SnowflakeGenerator
from hearth.core.messages.events import MessageAck
from hearth.core.messages.files.attachments import (
    Attachment,
    AttachmentObject,
    attachment_object,
    sign_attachment_path,
)
from hearth.core.messages.files.blobs import BlobStore
from hearth.core.messages.files.image_processor import MediaProcessor
from hearth.core.messages.log import (
    CommitCallback,
    EntryExistsError,
    EntryKind,
    EntryLimitError,
    EntryNotFoundError,
    LogEntry,
    MessageLog,
)
from hearth.core.messages.search.index import SearchIndex
from hearth.core.ports.clock import Clock
from hearth.core.ports.errors import DatabaseUnavailableError, StorageFullError
from hearth.core.ports.metadata import MetadataStore
from hearth.core.ports.workers import CommitBus, LocalPlacement, Placement
from hearth.core.users.models import ReadState, User
from hearth.core.visibility import VisibilityIndex
from hearth.runtime.aggregate import UNCONFIRMED, Aggregate
from hearth.runtime.caches.applications import ApplicationCache
from hearth.runtime.caches.archived_threads import ArchivedThreadCache
from hearth.runtime.caches.commands import CommandListCache
from hearth.runtime.caches.read_states import ReadStateBuffer
from hearth.runtime.caches.relationships import RelationshipCache
from hearth.runtime.caches.sanctions import SanctionCache
from hearth.runtime.caches.tokens import TokenCache
from hearth.runtime.caches.users import UserCache
from hearth.runtime.caches.webhooks import WebhookCache
from hearth.runtime.counters import PersistentCounters
from hearth.runtime.load import LoadTracker
from hearth.runtime.replica_demand import ReplicaDemand
from hearth.runtime.settings import RuntimeSettings
from hearth.runtime.state.activity import ActivityTracker
from hearth.runtime.state.alerts import AlertState
from hearth.runtime.state.auth import AuthState
from hearth.runtime.state.backups import BackupState
from hearth.runtime.state.claims import ClaimsRuntime
from hearth.runtime.state.email import EmailState
from hearth.runtime.state.exports import ExportState
from hearth.runtime.state.files import FileState
from hearth.runtime.state.imports import ImportsRuntime
from hearth.runtime.state.interactions import InteractionState
from hearth.runtime.state.mentions import MentionState
from hearth.runtime.state.messages import MessageState
from hearth.runtime.state.notifications import NotificationState
from hearth.runtime.state.operator import OperatorState
from hearth.runtime.state.presences import PresenceFanout
from hearth.runtime.state.search import SearchState
from hearth.runtime.state.voice import VoiceServices
from hearth.util.tasks import BackgroundTasks

logger = logging.getLogger(__name__)

IDLE_TTL_S = 1800.0
"""Seconds after which an unused aggregate leaves memory."""

MAX_CONCURRENT_LOADS = 64
"""Maximum aggregates that one caller loads at once."""

_EXPECTED_ERRORS = (EntryNotFoundError, EntryExistsError, EntryLimitError)
"""Failures of the log that an operation answers with an error of its own."""


class PendingAppend(Struct, gc=False):
    """The note that `Runtime.append` attaches to a log entry for `Runtime.on_batch_written`."""

    aggregate: Aggregate
    events: tuple[Event, ...]
    done: asyncio.Future[None]


def _resolve_futures(results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
    """Give each poster who still waits the outcome of its entry."""
    for entry, error in results:
        pending = entry.context
        assert isinstance(pending, PendingAppend)
        if pending.done.done():
            continue
        if error is None:
            pending.done.set_result(None)
        elif isinstance(error, _EXPECTED_ERRORS) and entry.kind is not EntryKind.CREATE:
            pending.done.set_exception(error)
        elif isinstance(error, StorageFullError):
            pending.done.set_exception(error.to_api_error())
        else:
            logger.error("log failed channel=%d id=%d", entry.channel_id, entry.id, exc_info=error)
            pending.done.set_exception(ApiError(STORAGE_FULL))


CommitReceiver = Callable[[Aggregate | None, VisibilityIndex | None, Commit], None]
"""Called for each commit with its aggregate, the aggregate's views before the commit, and the
commit.
"""


class Runtime:
    """Everything that one process knows: its aggregates, its stores and its settings."""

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
        settings: RuntimeSettings | None = None,
        epoch: int = 0,
        search: SearchIndex | None = None,
        backups: BackupWriter | None = None,
    ) -> None:
        self.metadata = metadata
        self.log = log
        self.blobs = blobs
        self.images = images
        self.bus = bus
        self.placement = placement
        self.is_leader = isinstance(placement, LocalPlacement)
        """Whether this process owns every aggregate."""
        self.clock = clock
        self.ids = ids
        self.tasks = tasks
        self.settings = settings or RuntimeSettings()
        self.epoch = epoch
        self.search = SearchState(search)
        self.backups = BackupState(backups)
        self.messages = MessageState()
        self.operator = OperatorState()
        self.files = FileState()
        self.exports = ExportState()
        self.auth = AuthState()
        self.voice = VoiceServices()
        self.notifications = NotificationState()
        self.mentions = MentionState()
        self.imports = ImportsRuntime()

        self.job_dispatcher = JobDispatcher()

        self.email = EmailState()
        """Email that leaves this server."""

        self.alerts = AlertState()
        self.counters = PersistentCounters()
        self.users = UserCache(metadata)
        self.tokens = TokenCache(metadata, self.users)
        self.applications = ApplicationCache(metadata)
        self.relationships = RelationshipCache(metadata)
        self.sanctions = SanctionCache(metadata, cached=self.is_leader)
        self.read_states = ReadStateBuffer(metadata, tasks)
        self.interactions = InteractionState(metadata, tasks)
        self.webhooks = WebhookCache(metadata, tasks)
        self.archived_threads = ArchivedThreadCache(metadata, tasks, clock, self.publish)
        self.activity = ActivityTracker(clock)
        self.presence_fanout = PresenceFanout(tasks)
        self.load = LoadTracker()
        self.replica_demand = ReplicaDemand()
        self.claims = ClaimsRuntime()
        self.command_lists = CommandListCache()

        self.aggregates: dict[int, Aggregate] = {}
        self.null_aggregate = Aggregate(self, 0)
        """The aggregate of calls that belong to no guild, channel or user."""
        self.receivers: list[CommitReceiver] = []
        self.pending_appends = 0
        """The number of entries that wait for the message log, without patient ones."""
        self.before_batch_hooks: list[CommitCallback] = []
        """Called with each batch of the message log, before its events are published."""
        self.after_batch_hooks: list[Callable[[], None]] = []
        """Called after each batch of the message log."""
        self.on_loaded: Callable[[Aggregate], None] = lambda aggregate: None
        """Called with each aggregate that has entered memory, before its first commit."""
        self.confirm_replica: Callable[[Aggregate], Awaitable[None]] | None = None
        """Confirm or drop an `UNCONFIRMED` copy."""
        self._loading: dict[int, asyncio.Future[Aggregate]] = {}
        self._buffered: dict[int, list[Commit]] = {}
        """Commits that arrived while their aggregate was loading."""
        self._aggregate_ids: dict[int, int] = {}
        self._version_floor = 0
        self._commits_ended = False
        bus.subscribe(self.receive)
        if self.is_leader:
            # Only the process that owns the aggregates writes to the log.
            log.subscribe(self.on_batch_written)

    def wall_ms(self) -> int:
        """Return the time in epoch milliseconds."""
        return int(self.clock.wall() * 1000)

    def make_id(self) -> int:
        """Return a new snowflake."""
        return self.ids.generate(self.wall_ms())

    # Aggregates

    async def load_aggregate(self, aggregate_id: int) -> Aggregate:
        """Return the aggregate of a guild or private channel with its snapshot; load it if
        necessary.

        If another process owns the aggregate, this is a copy that follows the owner's commits. An
        unknown key gives an aggregate without a snapshot, which is not kept.
        """
        while True:
            aggregate = self.aggregates.get(aggregate_id)
            if (
                aggregate is not None
                and aggregate.version == UNCONFIRMED
                and self.confirm_replica is not None
            ):
                await self.confirm_replica(aggregate)
                continue
            if aggregate is not None:
                aggregate.used_at = self.clock.now()
                return aggregate
            loading = self._loading.get(aggregate_id)
            if loading is None:
                loading = self.tasks.start(self._load(aggregate_id), name=f"load-{aggregate_id}")
                self._loading[aggregate_id] = loading
            aggregate = await asyncio.shield(loading)
            if aggregate.snapshot is None:
                return aggregate
            # Look again: a missed commit may have dropped the copy in the meantime.

    async def load_aggregates(self, aggregate_ids: Iterable[int]) -> None:
        """Load aggregates side by side, so that they share statements and frames."""
        missing = [
            aggregate_id
            for aggregate_id in aggregate_ids
            if aggregate_id not in self.aggregates
            or self.aggregates[aggregate_id].version == UNCONFIRMED
        ]
        for start in range(0, len(missing), MAX_CONCURRENT_LOADS):
            await asyncio.gather(
                *map(self.load_aggregate, missing[start : start + MAX_CONCURRENT_LOADS])
            )

    async def _load(self, aggregate_id: int) -> Aggregate:
        try:
            leader = self.placement.leader_for(aggregate_id)
            self._buffered[aggregate_id] = []
            if leader is None:
                snapshot = await self.metadata.load_snapshot(aggregate_id)
            else:
                snapshot = await leader.snapshot(aggregate_id)
            aggregate = Aggregate(self, aggregate_id)
            if snapshot is not None:
                self.users.loaded.update(snapshot.users)
                snapshot.users = self.users.loaded
                aggregate.version = self._version_floor if leader is None else snapshot.n
                aggregate.set_snapshot(snapshot)
                self.aggregates[aggregate_id] = aggregate
                self.on_loaded(aggregate)
            for commit in self._buffered.pop(aggregate_id):
                if leader is None or commit.version > aggregate.version:
                    self.receive(commit)
            return aggregate
        finally:
            self._buffered.pop(aggregate_id, None)
            del self._loading[aggregate_id]

    def user_aggregate(self, user_id: int) -> Aggregate:
        """Return the aggregate of a user. It has no snapshot."""
        aggregate = self.aggregates.get(user_id)
        if aggregate is None:
            aggregate = self.aggregates[user_id] = Aggregate(self, user_id)
        return aggregate

    async def aggregate_id_of(self, channel_id: int) -> int | None:
        """Return the key of a channel's aggregate, or None for an unknown channel.

        A channel never moves to another aggregate, so the answer is cached for good.
        """
        aggregate_id = self._aggregate_ids.get(channel_id)
        if aggregate_id is None:
            try:
                aggregate_id = await self.metadata.aggregate_id_of(channel_id)
            except DatabaseUnavailableError:
                # Messages go on without the database in aggregates that are in memory.
                aggregate_id = self._find_loaded_aggregate_id(channel_id)
                if aggregate_id is None:
                    raise
            if aggregate_id is not None:
                self._aggregate_ids[channel_id] = aggregate_id
        return aggregate_id

    def _find_loaded_aggregate_id(self, channel_id: int) -> int | None:
        for aggregate_id, aggregate in self.aggregates.items():
            if (
                aggregate.snapshot is not None
                and aggregate.snapshot.channel(channel_id) is not None
            ):
                return aggregate_id
        return None

    def cached_aggregate_id_of(self, channel_id: int) -> int | None:
        """Return the cached answer of `aggregate_id_of`."""
        return self._aggregate_ids.get(channel_id)

    def evict_idle(self, in_use: Callable[[int], bool]) -> int:
        """Drop aggregates that were unused for half an hour; return their number."""
        now = self.clock.now()
        idle = [
            aggregate_id
            for aggregate_id, aggregate in self.aggregates.items()
            if aggregate.prune(now)
            and aggregate.used_at < now - IDLE_TTL_S
            and not aggregate.presences
            and not (aggregate.snapshot and aggregate.snapshot.voice_states)
            and not in_use(aggregate_id)
        ]
        for aggregate_id in idle:
            # An aggregate that is loaded again goes on from here: for followers, numbers never go
            # back.
            self._version_floor = max(
                self._version_floor, self.aggregates.pop(aggregate_id).version
            )
        self.null_aggregate.prune(now)
        self.replica_demand.reset()
        return len(idle)

    # Users and files, as replies and events show them

    def user(self, user_id: int) -> User:
        """Return a user that was loaded before; an unknown one is shown as deleted."""
        return self.users.get(user_id) or User(id=user_id, username="deleted_user")

    def cached_user(self, user_id: int) -> User | None:
        """Return a user that was loaded before, or None."""
        return self.users.get(user_id)

    def cached_account(self, user_id: int) -> User | None:
        """Return a user like `cached_user`, but no imported author: nobody is behind those."""
        user = self.users.get(user_id)
        return user if user is not None and user.imported_in is None else None

    def cached_user_in(self, aggregate_id: int, user_id: int) -> User | None:
        """Return a user like `cached_user`, but an imported author only in their own guild."""
        user = self.users.get(user_id)
        return user if user is not None and user.imported_in in (None, aggregate_id) else None

    async def load_users(self, ids: Iterable[int]) -> None:
        """Read the users among `ids` that are not in memory yet."""
        await self.users.load(ids)

    def sign_attachments(
        self, channel_id: int, attachments: Sequence[Attachment]
    ) -> tuple[AttachmentObject, ...]:
        """Return attachments with signed addresses that are valid for a day."""
        if not attachments:
            return ()
        wall_s, settings = int(self.clock.wall()), self.settings

        def url(channel_id: int, id: int, filename: str) -> str:
            return sign_attachment_path(settings.key, wall_s, channel_id, id, filename)

        return tuple(
            attachment_object(attachment, channel_id, settings.origin, url)
            for attachment in attachments
        )

    # Changes. docs/architecture.md compares these verbs in a table.

    async def commit(
        self,
        aggregate: Aggregate,
        save: Sequence[Entity],
        delete: Sequence[Entity],
        events: Sequence[Event],
        store_only: Sequence[Entity] = (),
        hide: Sequence[Entity] = (),
    ) -> None:
        """Store a change of an aggregate in one SQL transaction, then publish it with its events.

        The caller holds the aggregate's lock. Objects in `store_only` are stored in the same
        transaction, but not published, because no process keeps them in memory. Objects in `hide`
        are published as deleted, but their rows stay for an undo.
        """
        if not aggregate.call_state.lock.locked():
            raise RuntimeError("a commit needs the lock of its home")
        if self._commits_ended:
            raise ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"})
        # Shielded: if the caller disappears, memory must still follow the disk.
        exc = await asyncio.shield(
            self.tasks.start(
                self._commit(aggregate, save, delete, events, store_only, hide), name="commit"
            )
        )
        if exc is not None:
            raise exc

    async def end_commits(self, timeout_s: float) -> None:
        """Wait for running commits, and refuse later ones: saved sessions would miss them."""
        self._commits_ended = True
        with suppress(TimeoutError):
            await asyncio.wait_for(self.tasks.wait("commit"), timeout_s)

    async def _commit(
        self,
        aggregate: Aggregate,
        save: Sequence[Entity],
        delete: Sequence[Entity],
        events: Sequence[Event],
        store_only: Sequence[Entity],
        hide: Sequence[Entity],
    ) -> ApiError | None:
        try:
            await self.write([*save, *store_only], delete)
        except ApiError as exc:
            return exc
        delete = [*delete, *hide]
        events = with_left_threads(aggregate.snapshot, delete, events)
        self.publish(aggregate, with_capped_bots(aggregate.snapshot, save, delete), delete, events)
        return None

    async def write(self, save: Sequence[Entity], delete: Sequence[Entity] = ()) -> None:
        """Store objects that no process keeps in memory. Nothing is published; needs no lock.

        Raises a 503 if the disk is full, like all verbs that store something.
        """
        try:
            await self.metadata.commit(save, delete)
        except StorageFullError as error:
            raise error.to_api_error() from error
        finally:
            self.sanctions.invalidate((*save, *delete))

    async def save(
        self, entities: Sequence[Entity], *, aggregate_id: int = 0, delete: Sequence[Entity] = ()
    ) -> None:
        """Store accounts, tokens or a new guild, and update the caches of every process.

        No snapshot may hold these objects yet. No client is told; needs no lock.
        """
        await self.write(entities, delete)
        self.bus.publish(Commit(aggregate_id, self.epoch, 0, entities, delete))

    def publish(
        self,
        aggregate: Aggregate,
        save: Sequence[Entity] = (),
        delete: Sequence[Entity] = (),
        events: Sequence[Event] = (),
    ) -> None:
        """Apply a change in memory and tell clients, in every process. Nothing is stored.

        The change is stored already, or lives in memory only, such as a presence.
        """
        version = aggregate.version + 1
        self.bus.publish(Commit(aggregate.id, self.epoch, version, save, delete, events))

    def require_log_space(self) -> None:
        """Raise a 503 if the log takes no messages now. Call it before preparing a `append`."""
        try:
            self.log.require_space()
        except StorageFullError as error:
            raise error.to_api_error() from error

    def append(self, aggregate: Aggregate, entry: LogEntry, *events: Event) -> asyncio.Future[None]:
        """Queue an entry for the message log; needs no lock, because the log orders its entries.

        The future is done once the entry is on disk and the events are published. It fails with
        `EntryNotFoundError`, `EntryExistsError` or `EntryLimitError` if the log cannot do what the
        entry asks (see `EntryKind`), and with `ApiError` if the disk is full.
        """
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        entry.context = PendingAppend(aggregate, events, done)
        try:
            self.log.put(entry)
        except StorageFullError as error:
            raise error.to_api_error() from error
        self.pending_appends += not entry.low_priority
        return done

    def on_batch_written(self, results: Sequence[tuple[LogEntry, Exception | None]]) -> None:
        """Publish the events of a batch that the log has written, and wake those who posted it.

        The posters of several entries are woken first, so that their answers do not wait for the
        deliveries of the whole batch. They run only after all events are in the sessions' queues.
        """
        self.pending_appends -= sum([not entry.low_priority for entry, _ in results])
        for begin in self.before_batch_hooks:
            begin(results)
        if is_batch := len(results) > 1:
            _resolve_futures(results)
        try:
            for entry, error in results:
                pending = entry.context
                assert isinstance(pending, PendingAppend)
                if error is None and pending.events:
                    self.publish(pending.aggregate, events=pending.events)
            if not is_batch:
                _resolve_futures(results)
        finally:  # Other workers get no commits until the batch has ended.
            for hook in self.after_batch_hooks:
                hook()

    def acknowledge(self, ack: MessageAck) -> None:
        """Tell a user's sessions how far the user has read; store it within two seconds."""
        self.read_states.set(ack.user, ack.channel, ack.message_id, rewind=ack.manual)
        self.publish(self.user_aggregate(ack.user), events=[ack])

    async def delete_read_state(self, user_id: int, channel_id: int) -> None:
        """Delete the read mark of a user in a channel."""
        self.read_states.discard(user_id, channel_id)
        state = ReadState(user_id=user_id, channel_id=channel_id, last_message_id=0)
        await self.write([], [state])

    def clear_caches(self) -> None:
        """Invalidate the caches that grant access, because a change may have been missed."""
        self.tokens.clear()
        self.applications.clear()
        self.relationships.clear()

    def receive(self, commit: Commit) -> None:
        """Apply a commit from this or another process: first the snapshot, then the receivers.

        All of it happens in one step of the event loop. An `await` here could let a session get an
        event of a channel that it has just lost.
        """
        buffered = self._buffered.get(commit.aggregate_id)
        if buffered is not None:
            buffered.append(commit)
        if commit.unknown_types:
            self.clear_caches()
        is_presence = commit.is_presence
        if (commit.save or commit.delete) and not is_presence:
            self.users.apply_commit(commit)
            self.tokens.apply_commit(commit)
            self.applications.apply_commit(commit)
            self.relationships.apply_commit(commit)
        aggregate = self.aggregates.get(commit.aggregate_id)
        before = None
        if aggregate is not None:
            # The aggregate of a user has no snapshot, so no copy of it can be out of date.
            is_replica = (
                buffered is None
                and aggregate.snapshot is not None
                and self.placement.leader_for(aggregate.id) is not None
            )
            if is_replica and commit.version <= aggregate.version:
                return  # The snapshot that was loaded has this commit.
            if is_replica and (commit.unknown_types or commit.version != aggregate.version + 1):
                # A change was missed. Drop the replica; its sessions have to identify again.
                if not commit.unknown_types:
                    logger.warning("missed commit home=%d n=%d expected=%d", aggregate.id, commit.version,
                                   aggregate.version + 1)  # fmt: skip
                del self.aggregates[aggregate.id]
                aggregate = None
                commit = Commit(commit.aggregate_id, commit.epoch, 0)
            else:
                aggregate.version = commit.version
                if not is_presence:
                    aggregate.mark_cache_stale()
                elif is_replica and (known := aggregate.unchanged_presences(commit.save)):
                    # A new owner has learned what the sessions here know.
                    commit.events = [event for event in commit.events if event.user_id not in known]
                before = aggregate.visibility
                if commit.delete and any(isinstance(entity, Guild) for entity in commit.delete):
                    # Calls that wait for the lock find no guild any more.
                    aggregate.snapshot = aggregate.visibility = None
                    del self.aggregates[aggregate.id]
                elif aggregate.snapshot is not None and (commit.save or commit.delete):
                    aggregate.set_snapshot(
                        apply_commit(aggregate.snapshot, commit),
                        rebuild=not is_presence and commit.changes_visibility,
                    )
        for receiver in self.receivers:
            receiver(aggregate, before, commit)
