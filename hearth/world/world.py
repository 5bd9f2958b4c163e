"""The world: all homes that a process owns or follows, and the only way to change them."""

import asyncio
import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from weakref import WeakValueDictionary

from msgspec import Struct

from hearth.core.commits import Commit, Noun, apply, with_capped_bots, with_left_threads
from hearth.core.errors import SHUTTING_DOWN, STORAGE_FULL, Refused
from hearth.core.events.base import Event
from hearth.core.events.messages import MessageAck
from hearth.core.ids import IdMaker
from hearth.core.models.attachments import (
    Attachment,
    AttachmentObject,
    attachment_object,
    signed,
)
from hearth.core.models.exports import Progress
from hearth.core.models.guilds import Guild
from hearth.core.models.maintenance import Task
from hearth.core.models.messages import Message
from hearth.core.models.notifying import Decision
from hearth.core.models.users import ReadState, User
from hearth.core.ports.backup_schedule import BackupSchedule
from hearth.core.ports.backups import Backups
from hearth.core.ports.blobs import Blobs
from hearth.core.ports.clock import Clock
from hearth.core.ports.compaction import Compactor
from hearth.core.ports.direct import Direct
from hearth.core.ports.directory import Directory
from hearth.core.ports.discord import Discord, no_discord
from hearth.core.ports.exports import Exports
from hearth.core.ports.failures import StorageFull, Unavailable
from hearth.core.ports.gifs import GifProxy, GifSearch
from hearth.core.ports.helpers import Helpers
from hearth.core.ports.maintenance import Machine, ServerSettings
from hearth.core.ports.message_log import (
    Committed,
    Entry,
    Exists,
    Kind,
    MessageLog,
    Missing,
    TooMany,
)
from hearth.core.ports.pictures import Pictures
from hearth.core.ports.processes import Alone, Bus, Placement
from hearth.core.ports.sign_in import Provider
from hearth.core.ports.voice import Health, IceServer, Route
from hearth.core.ports.ways import Way
from hearth.core.search import Search
from hearth.core.visibility import Views
from hearth.core.voice_nodes import VoiceNodes
from hearth.edge.tasks import Tasks
from hearth.world.activity import Activity
from hearth.world.alerting import Alerting
from hearth.world.applications import Applications
from hearth.world.archived_threads import ArchivedThreads
from hearth.world.calls import Calls
from hearth.world.claiming import Claiming
from hearth.world.command_lists import CommandLists
from hearth.world.counters import Counters
from hearth.world.counting import Counting
from hearth.world.demand import Demand
from hearth.world.home import UNCONFIRMED, Home
from hearth.world.importing import Importing
from hearth.world.indexing import Indexing
from hearth.world.interactions import Interactions
from hearth.world.mailing import Mailing
from hearth.world.read_marks import ReadMarks
from hearth.world.settings import Settings
from hearth.world.spreading import Spreading
from hearth.world.standing import Standing
from hearth.world.ties import Ties
from hearth.world.tokens import Tokens
from hearth.world.users import Users
from hearth.world.webhooks import Webhooks

logger = logging.getLogger(__name__)

IDLE_S = 1800.0
"""Seconds after which an unused home leaves memory."""

LOADS = 64
"""Maximum homes that one caller loads at once."""

_EXPECTED = (Missing, Exists, TooMany)
"""Failures of the log that an operation answers with an error of its own."""


class Posted(Struct, gc=False):
    """The note that `World.post` attaches to a log entry for `World.logged`."""

    home: Home
    tell: tuple[Event, ...]
    done: asyncio.Future[None]


def _wake(results: Sequence[tuple[Entry, Exception | None]]) -> None:
    """Give each poster who still waits the outcome of its entry."""
    for entry, error in results:
        note = entry.note
        assert isinstance(note, Posted)
        if note.done.done():
            continue
        if error is None:
            note.done.set_result(None)
        elif isinstance(error, _EXPECTED) and entry.kind is not Kind.CREATE:
            note.done.set_exception(error)
        elif isinstance(error, StorageFull):
            note.done.set_exception(error.refused())
        else:
            logger.error("log failed channel=%d id=%d", entry.channel_id, entry.id, exc_info=error)
            note.done.set_exception(Refused(STORAGE_FULL))


Receiver = Callable[[Home | None, Views | None, Commit], None]
"""Called for each commit with its home, the home's views before the commit, and the commit."""


class World:
    """Everything that one process knows: its homes, its stores and its settings."""

    def __init__(
        self,
        *,
        directory: Directory,
        log: MessageLog,
        blobs: Blobs,
        pictures: Pictures,
        bus: Bus,
        placement: Placement,
        clock: Clock,
        ids: IdMaker,
        tasks: Tasks,
        settings: Settings | None = None,
        epoch: int = 0,
        search: Search | None = None,
        backups: Backups | None = None,
    ) -> None:
        self.directory = directory
        self.log = log
        self.blobs = blobs
        self.pictures = pictures
        self.bus = bus
        self.placement = placement
        self.alone = isinstance(placement, Alone)
        """Whether this process owns every home."""
        self.clock = clock
        self.ids = ids
        self.tasks = tasks
        self.settings = settings or Settings()
        self.epoch = epoch
        self.search, self.indexing = search, Indexing()
        self.counting = Counting()
        self.importing = Importing()
        self.backups = backups
        self.backup_schedule: BackupSchedule | None = None
        self.compactor: Compactor | None = None
        self.server_settings: ServerSettings | None = None
        self.machine: Machine | None = None
        self.console_tasks: dict[str, Task] = {}
        """The last run of each task that operators have started, by name."""

        self.direct: Direct | None = None
        """Signed addresses for clients, if the files are in a bucket."""
        self.taking_in: dict[str, asyncio.Task[Refused | None]] = {}
        """The direct uploads that this process is reading from the bucket, by name."""
        self.exports: Exports | None = None
        """Finished data exports, if they are in a bucket."""
        self.exporting = asyncio.Lock()
        """Held while a data export is written or deleted."""
        self.export_progress: dict[int, Progress] = {}
        """The progress of the guild's export that is being written, by its ID."""
        self.console_exports: dict[int, int] = {}
        """The ID of the console's last export, by guild. A restart deletes these files."""
        self.keying = asyncio.Lock()
        """Held while the key for ID tokens is created."""
        self.spending = asyncio.Lock()
        """Held while a ticket is marked as used, so that it works for one call only."""
        self.keeping: WeakValueDictionary[int, asyncio.Lock] = WeakValueDictionary()
        """By guild: held while messages move between the log and their kept copies."""
        self.consuming = defaultdict[str, asyncio.Lock](asyncio.Lock)
        """By consumer of the journal: held during each of its steps."""
        self.collecting = asyncio.Lock()
        """Held while unused files are deleted, and while a backup needs them."""

        self.check_voice: Callable[[], Awaitable[Sequence[Route]]] | None = None
        """Find the ways to the media server, if there is one; raise OSError if that fails."""
        self.voice_relays: Callable[[int], Sequence[IceServer]] = lambda user_id: ()
        """Return the relays that a user can try; guests have the ID 0."""
        self.voice_health: Callable[[], Sequence[Health]] = lambda: ()
        """Return the state of each media process."""
        self.voice_nodes: VoiceNodes | None = None
        """The nodes that carry voice, in the owner of a cluster."""
        self.preview_links: Callable[[Home, Message], None] = lambda home, message: None
        """Add link previews to a message in the background, unless the operator turned them off."""
        self.gif_search: GifSearch | None = None
        self.gif_proxy: GifProxy | None = None
        self.helpers = Helpers()
        self.ways: dict[str, Way] = {}
        """The ways to notify people who are away, by the name that devices are registered with."""

        self.providers: dict[str, Provider] = {}
        """The providers of single sign-on, by their ID in the settings."""
        self.discord: Callable[[], Discord] = no_discord
        """Return the way to Discord's API, for imports and claims."""

        self.mail = Mailing()
        """Mail that leaves this server."""

        self.alerts = Alerting()
        self.counters = Counters()
        self.users = Users(directory)
        self.tokens = Tokens(directory, self.users)
        self.applications = Applications(directory)
        self.ties = Ties(directory)
        self.standing = Standing(directory, cached=self.alone)
        self.read_marks = ReadMarks(directory, tasks)
        self.interactions = Interactions(directory, tasks)
        self.webhooks = Webhooks(directory, tasks)
        self.threads = ArchivedThreads(directory, tasks, clock, self.publish)
        self.activity = Activity(clock)
        self.spreading = Spreading(tasks)
        self.calls = Calls()
        self.demand = Demand()
        self.claiming = Claiming()
        self.command_lists = CommandLists()
        self.fresh_decisions: Callable[[int], Sequence[Decision]] = lambda user_id: ()
        """Return a person's decisions about notifications that are not saved yet."""

        self.homes: dict[int, Home] = {}
        self.nowhere = Home(self, 0)
        """The home of calls that belong to no guild, channel or user."""
        self.receivers: list[Receiver] = []
        self.storing = 0
        """The number of entries that wait for the message log, without patient ones."""
        self.logging_hooks: list[Committed] = []
        """Called with each batch of the message log, before its events are published."""
        self.logged_hooks: list[Callable[[], None]] = []
        """Called after each batch of the message log."""
        self.loaded: Callable[[Home], None] = lambda home: None
        """Called with each home that has entered memory, before its first commit."""
        self.confirm: Callable[[Home], Awaitable[None]] | None = None
        """Confirm or drop an `UNCONFIRMED` copy."""
        self._loading: dict[int, asyncio.Future[Home]] = {}
        self._waiting: dict[int, list[Commit]] = {}
        """Commits that arrived while their home was loading."""
        self._home_of: dict[int, int] = {}
        self._last_n = 0
        self._commits_ended = False
        bus.subscribe(self.receive)
        if self.alone:
            # Only the process that owns the homes writes to the log.
            log.subscribe(self.logged)

    def wall_ms(self) -> int:
        """Return the time in epoch milliseconds."""
        return int(self.clock.wall() * 1000)

    def make_id(self) -> int:
        """Return a new snowflake."""
        return self.ids.make(self.wall_ms())

    # Homes

    async def home(self, key: int) -> Home:
        """Return the home of a guild or private channel with its snapshot; load it if necessary.

        If another process owns the home, this is a copy that follows the owner's commits. An
        unknown key gives a home without a snapshot, which is not kept.
        """
        while True:
            home = self.homes.get(key)
            if home is not None and home.n == UNCONFIRMED and self.confirm is not None:
                await self.confirm(home)
                continue
            if home is not None:
                home.touched = self.clock.now()
                return home
            loading = self._loading.get(key)
            if loading is None:
                loading = self.tasks.start(self._load(key), name=f"load-{key}")
                self._loading[key] = loading
            home = await asyncio.shield(loading)
            if home.snapshot is None:
                return home
            # Look again: a missed commit may have dropped the copy in the meantime.

    async def load_homes(self, keys: Iterable[int]) -> None:
        """Load homes side by side, so that they share statements and frames."""
        missing = [key for key in keys if key not in self.homes or self.homes[key].n == UNCONFIRMED]
        for start in range(0, len(missing), LOADS):
            await asyncio.gather(*map(self.home, missing[start : start + LOADS]))

    async def _load(self, key: int) -> Home:
        try:
            link = self.placement.link(key)
            self._waiting[key] = []
            if link is None:
                snapshot = await self.directory.home(key)
            else:
                snapshot = await link.snapshot(key)
            home = Home(self, key)
            if snapshot is not None:
                self.users.loaded.update(snapshot.users)
                snapshot.users = self.users.loaded
                home.n = self._last_n if link is None else snapshot.n
                home.see(snapshot)
                self.homes[key] = home
                self.loaded(home)
            for commit in self._waiting.pop(key):
                if link is None or commit.n > home.n:
                    self.receive(commit)
            return home
        finally:
            self._waiting.pop(key, None)
            del self._loading[key]

    def user_home(self, user_id: int) -> Home:
        """Return the home of a user. It has no snapshot."""
        home = self.homes.get(user_id)
        if home is None:
            home = self.homes[user_id] = Home(self, user_id)
        return home

    async def home_of(self, channel_id: int) -> int | None:
        """Return the key of a channel's home, or None for an unknown channel.

        A channel never moves to another home, so the answer is cached for good.
        """
        key = self._home_of.get(channel_id)
        if key is None:
            try:
                key = await self.directory.home_of(channel_id)
            except Unavailable:
                # Messages go on without the database in homes that are in memory.
                key = self._loaded_home_of(channel_id)
                if key is None:
                    raise
            if key is not None:
                self._home_of[channel_id] = key
        return key

    def _loaded_home_of(self, channel_id: int) -> int | None:
        for key, home in self.homes.items():
            if home.snapshot is not None and home.snapshot.channel(channel_id) is not None:
                return key
        return None

    def known_home_of(self, channel_id: int) -> int | None:
        """Return the cached answer of `home_of`."""
        return self._home_of.get(channel_id)

    def drop_idle(self, in_use: Callable[[int], bool]) -> int:
        """Drop homes that were unused for half an hour; return their number."""
        now = self.clock.now()
        idle = [
            key
            for key, home in self.homes.items()
            if home.tidy(now)
            and home.touched < now - IDLE_S
            and not home.presences
            and not (home.snapshot and home.snapshot.voice_states)
            and not in_use(key)
        ]
        for key in idle:
            # A home that is loaded again goes on from here: for followers, numbers never go back.
            self._last_n = max(self._last_n, self.homes.pop(key).n)
        self.nowhere.tidy(now)
        self.demand.forget()
        return len(idle)

    # Users and files, as replies and events show them

    def user(self, user_id: int) -> User:
        """Return a user that was loaded before; an unknown one is shown as deleted."""
        return self.users.get(user_id) or User(id=user_id, username="deleted_user")

    def known_user(self, user_id: int) -> User | None:
        """Return a user that was loaded before, or None."""
        return self.users.get(user_id)

    def known_account(self, user_id: int) -> User | None:
        """Return a user like `known_user`, but no imported author: nobody is behind those."""
        user = self.users.get(user_id)
        return user if user is not None and user.imported_in is None else None

    def known_in(self, key: int, user_id: int) -> User | None:
        """Return a user like `known_user`, but an imported author only in their own guild."""
        user = self.users.get(user_id)
        return user if user is not None and user.imported_in in (None, key) else None

    async def load_users(self, ids: Iterable[int]) -> None:
        """Read the users among `ids` that are not in memory yet."""
        await self.users.load(ids)

    def files(
        self, channel_id: int, attachments: Sequence[Attachment]
    ) -> tuple[AttachmentObject, ...]:
        """Return attachments with signed addresses that are valid for a day."""
        if not attachments:
            return ()
        wall_s, settings = int(self.clock.wall()), self.settings

        def url(channel_id: int, id: int, filename: str) -> str:
            return signed(settings.key, wall_s, channel_id, id, filename)

        return tuple(
            attachment_object(each, channel_id, settings.origin, url) for each in attachments
        )

    # Changes. docs/architecture.md compares these verbs in a table.

    async def commit(
        self,
        home: Home,
        save: Sequence[Noun],
        delete: Sequence[Noun],
        tell: Sequence[Event],
        beside: Sequence[Noun] = (),
        hide: Sequence[Noun] = (),
    ) -> None:
        """Store a change of a home in one SQL transaction, then publish it with its events.

        The caller holds the home's lock. Objects in `beside` are stored in the same transaction,
        but not published, because no process keeps them in memory. Objects in `hide` are published
        as deleted, but their rows stay for an undo.
        """
        if not home.busy.turn.locked():
            raise RuntimeError("a commit needs the lock of its home")
        if self._commits_ended:
            raise Refused(SHUTTING_DOWN, headers={"Retry-After": "1"})
        # Shielded: if the caller disappears, memory must still follow the disk.
        refused = await asyncio.shield(
            self.tasks.start(self._commit(home, save, delete, tell, beside, hide), name="commit")
        )
        if refused is not None:
            raise refused

    async def end_commits(self, within_s: float) -> None:
        """Wait for running commits, and refuse later ones: saved sessions would miss them."""
        self._commits_ended = True
        with suppress(TimeoutError):
            await asyncio.wait_for(self.tasks.wait("commit"), within_s)

    async def _commit(
        self,
        home: Home,
        save: Sequence[Noun],
        delete: Sequence[Noun],
        tell: Sequence[Event],
        beside: Sequence[Noun],
        hide: Sequence[Noun],
    ) -> Refused | None:
        try:
            await self.write([*save, *beside], delete)
        except Refused as refused:
            return refused
        delete = [*delete, *hide]
        tell = with_left_threads(home.snapshot, delete, tell)
        self.publish(home, with_capped_bots(home.snapshot, save, delete), delete, tell)
        return None

    async def write(self, save: Sequence[Noun], delete: Sequence[Noun] = ()) -> None:
        """Store objects that no process keeps in memory. Nothing is published; needs no lock.

        Raises a 503 if the disk is full, like all verbs that store something.
        """
        try:
            await self.directory.commit(save, delete)
        except StorageFull as error:
            raise error.refused() from error
        finally:
            self.standing.invalidate((*save, *delete))

    async def save(
        self, nouns: Sequence[Noun], *, home: int = 0, delete: Sequence[Noun] = ()
    ) -> None:
        """Store accounts, tokens or a new guild, and update the caches of every process.

        No snapshot may hold these objects yet. No client is told; needs no lock.
        """
        await self.write(nouns, delete)
        self.bus.publish(Commit(home, self.epoch, 0, nouns, delete))

    def publish(
        self,
        home: Home,
        save: Sequence[Noun] = (),
        delete: Sequence[Noun] = (),
        tell: Sequence[Event] = (),
    ) -> None:
        """Apply a change in memory and tell clients, in every process. Nothing is stored.

        The change is stored already, or lives in memory only, such as a presence.
        """
        n = home.n + 1
        self.bus.publish(Commit(home.key, self.epoch, n, save, delete, tell))

    def require_log_room(self) -> None:
        """Raise a 503 if the log takes no messages now. Call it before preparing a `post`."""
        try:
            self.log.require_room()
        except StorageFull as error:
            raise error.refused() from error

    def post(self, home: Home, entry: Entry, *tell: Event) -> asyncio.Future[None]:
        """Queue an entry for the message log; needs no lock, because the log orders its entries.

        The future is done once the entry is on disk and the events are published. It fails with
        `Missing`, `Exists` or `TooMany` if the log cannot do what the entry asks (see `Kind`), and
        with `Refused` if the disk is full.
        """
        done: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        entry.note = Posted(home, tell, done)
        try:
            self.log.put(entry)
        except StorageFull as error:
            raise error.refused() from error
        self.storing += not entry.patient
        return done

    def logged(self, results: Sequence[tuple[Entry, Exception | None]]) -> None:
        """Publish the events of a batch that the log has written, and wake those who posted it.

        The posters of several entries are woken first, so that their answers do not wait for the
        deliveries of the whole batch. They run only after all events are in the sessions' queues.
        """
        self.storing -= sum([not entry.patient for entry, _ in results])
        for begin in self.logging_hooks:
            begin(results)
        if is_batch := len(results) > 1:
            _wake(results)
        try:
            for entry, error in results:
                note = entry.note
                assert isinstance(note, Posted)
                if error is None and note.tell:
                    self.publish(note.home, tell=note.tell)
            if not is_batch:
                _wake(results)
        finally:  # Other workers get no commits until the batch has ended.
            for hook in self.logged_hooks:
                hook()

    def acknowledge(self, ack: MessageAck) -> None:
        """Tell a user's sessions how far the user has read; store it within two seconds."""
        self.read_marks.set(ack.user, ack.channel, ack.message_id, back=ack.manual)
        self.publish(self.user_home(ack.user), tell=[ack])

    async def forget_ack(self, user_id: int, channel_id: int) -> None:
        """Delete the read mark of a user in a channel."""
        self.read_marks.forget(user_id, channel_id)
        state = ReadState(user_id=user_id, channel_id=channel_id, last_message_id=0)
        await self.write([], [state])

    def clear_caches(self) -> None:
        """Invalidate the caches that grant access, because a change may have been missed."""
        self.tokens.clear()
        self.applications.clear()
        self.ties.clear()

    def receive(self, commit: Commit) -> None:
        """Apply a commit from this or another process: first the snapshot, then the receivers.

        All of it happens in one step of the event loop. An `await` here could let a session get an
        event of a channel that it has just lost.
        """
        waiting = self._waiting.get(commit.home)
        if waiting is not None:
            waiting.append(commit)
        if commit.unknown_types:
            self.clear_caches()
        is_presence = commit.is_presence
        if (commit.save or commit.delete) and not is_presence:
            self.users.learn(commit)
            self.tokens.learn(commit)
            self.applications.learn(commit)
            self.ties.learn(commit)
        home = self.homes.get(commit.home)
        before = None
        if home is not None:
            # The home of a user has no snapshot, so no copy of it can be out of date.
            follows = (
                waiting is None
                and home.snapshot is not None
                and self.placement.link(home.key) is not None
            )
            if follows and commit.n <= home.n:
                return  # The snapshot that was loaded has this commit.
            if follows and (commit.unknown_types or commit.n != home.n + 1):
                # A change was missed. Drop the replica; its sessions have to identify again.
                if not commit.unknown_types:
                    logger.warning("missed commit home=%d n=%d expected=%d", home.key, commit.n,
                                   home.n + 1)  # fmt: skip
                del self.homes[home.key]
                home = None
                commit = Commit(commit.home, commit.epoch, 0)
            else:
                home.n = commit.n
                if not is_presence:
                    home.doubt()
                elif follows and (known := home.shown_of(commit.save)):
                    # A new owner has learned what the sessions here know.
                    commit.tell = [each for each in commit.tell if each.user_id not in known]
                before = home.views
                if commit.delete and any(isinstance(noun, Guild) for noun in commit.delete):
                    # Calls that wait for the lock find no guild any more.
                    home.snapshot = home.views = None
                    del self.homes[home.key]
                elif home.snapshot is not None and (commit.save or commit.delete):
                    home.see(
                        apply(home.snapshot, commit), rebuild=not is_presence and commit.moves_sight
                    )
        for receiver in self.receivers:
            receiver(home, before, commit)
