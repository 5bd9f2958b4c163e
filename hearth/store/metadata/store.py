"""The metadata store, composed of each subject's queries."""

import asyncio
import sqlite3
import time
from collections.abc import Iterable, Mapping
from contextlib import AbstractAsyncContextManager
from functools import partial
from pathlib import Path

from msgspec import Struct

from hearth.core.guilds.models import Snapshot
from hearth.core.ports.errors import ConflictError
from hearth.core.ports.preconditions import Insert, KeepOperator, Precondition, StorageQuota
from hearth.store.metadata import check, schema
from hearth.store.metadata.damage import check_in_child
from hearth.store.metadata.queries import consumers, dms, guilds
from hearth.store.metadata.queries.accounts import AccountQueries, require_other_operator
from hearth.store.metadata.queries.answers import AnswerQueries
from hearth.store.metadata.queries.applications import ApplicationQueries
from hearth.store.metadata.queries.archive import ArchiveQueries
from hearth.store.metadata.queries.assets import AssetQueries
from hearth.store.metadata.queries.attachments import AttachmentQueries, enforce_quota
from hearth.store.metadata.queries.audit_log import AuditQueries
from hearth.store.metadata.queries.bans import BanQueries
from hearth.store.metadata.queries.bridge import BridgeQueries
from hearth.store.metadata.queries.cascades import CascadeQueries
from hearth.store.metadata.queries.channels import ChannelQueries
from hearth.store.metadata.queries.characters import CharacterQueries
from hearth.store.metadata.queries.claims import ClaimQueries
from hearth.store.metadata.queries.commands import CommandQueries
from hearth.store.metadata.queries.console import ConsoleQueries
from hearth.store.metadata.queries.consumers import CursorQueries
from hearth.store.metadata.queries.devices import DeviceQueries
from hearth.store.metadata.queries.dm_keys import DmKeyQueries
from hearth.store.metadata.queries.dms import DmQueries
from hearth.store.metadata.queries.email import EmailQueries
from hearth.store.metadata.queries.emojis import EmojiQueries
from hearth.store.metadata.queries.erasure import ErasureQueries
from hearth.store.metadata.queries.exports import ExportQueries
from hearth.store.metadata.queries.guests import GuestQueries
from hearth.store.metadata.queries.guilds import GuildQueries
from hearth.store.metadata.queries.imports import ImportQueries
from hearth.store.metadata.queries.interactions import InteractionQueries
from hearth.store.metadata.queries.invites import InviteQueries
from hearth.store.metadata.queries.joins import JoinQueries
from hearth.store.metadata.queries.login_methods import LoginMethodQueries
from hearth.store.metadata.queries.member_records import MemberRecordQueries
from hearth.store.metadata.queries.members import MemberQueries, UserLookup
from hearth.store.metadata.queries.moderation_notices import ModerationNoticeQueries
from hearth.store.metadata.queries.moves import MoveQueries
from hearth.store.metadata.queries.notifications import NotificationQueries
from hearth.store.metadata.queries.oauth import OAuthQueries
from hearth.store.metadata.queries.operator import OperatorQueries
from hearth.store.metadata.queries.outbox import OutboxQueries
from hearth.store.metadata.queries.ownership import OwnershipQueries
from hearth.store.metadata.queries.pages import PageQueries
from hearth.store.metadata.queries.polls import PollQueries
from hearth.store.metadata.queries.read_states import (
    MONOTONIC_READ_STATES,
    READ_STATES,
    ReadStateQueries,
)
from hearth.store.metadata.queries.ready import ReadyQueries
from hearth.store.metadata.queries.receipts import ReceiptQueries
from hearth.store.metadata.queries.relationships import RelationshipQueries
from hearth.store.metadata.queries.reports import ReportQueries
from hearth.store.metadata.queries.retention import RetentionQueries
from hearth.store.metadata.queries.sanctions import SanctionQueries
from hearth.store.metadata.queries.saved_messages import SavedMessageQueries
from hearth.store.metadata.queries.scheduled_events import ScheduledEventQueries
from hearth.store.metadata.queries.scheduled_messages import ScheduledMessageQueries
from hearth.store.metadata.queries.security import SecurityQueries
from hearth.store.metadata.queries.stickers import StickerQueries
from hearth.store.metadata.queries.templates import TemplateQueries
from hearth.store.metadata.queries.threads import ThreadQueries
from hearth.store.metadata.queries.undo import UndoQueries
from hearth.store.metadata.queries.user_lookup import UserLookupQueries
from hearth.store.metadata.queries.users import UserQueries
from hearth.store.metadata.queries.voice_remotes import VoiceRemoteQueries
from hearth.store.metadata.queries.webhooks import WebhookQueries
from hearth.store.metadata.queries.welcome import WelcomeQueries
from hearth.store.sql.database import Database, SqlConnection, SqlEngine, SqlSnapshot
from hearth.store.sql.migrate import load_migrations, migrate
from hearth.store.sql.sqlite import SqliteConnection, SqliteEngine, compact_sqlite
from hearth.store.sql.wal import wal_path
from hearth.store.suspicion import report_suspicion

WAL_IDLE_S = 5.0

_SnapshotKey = tuple[int, UserLookup | None, bool]
"""The arguments of `load_snapshot`."""


def _load_snapshots(
    connection: SqlConnection, keys: list[_SnapshotKey]
) -> dict[_SnapshotKey, Snapshot]:
    found: dict[_SnapshotKey, Snapshot] = {}
    for options in {key[1:] for key in keys}:
        ids = [key[0] for key in keys if key[1:] == options]
        # An ID doesn't show its kind, and asking for both saves a round trip.
        get_guilds = guilds.request_guild_snapshots(connection, ids, *options)
        get_dms = dms.request_dm_snapshots(connection, ids)
        snapshots = get_guilds()
        if len(snapshots) < len(ids):
            snapshots |= get_dms()
        found |= {(id, *options): snapshot for id, snapshot in snapshots.items()}
    return found


def _has_idle_wal(file: Path) -> bool:
    try:
        status = wal_path(file).stat()
    except OSError:
        return False
    return status.st_size > 0 and abs(time.time() - status.st_mtime) >= WAL_IDLE_S


class SqlMetadataStore(
    AccountQueries,
    ApplicationQueries,
    ArchiveQueries,
    AssetQueries,
    AttachmentQueries,
    AuditQueries,
    ClaimQueries,
    BanQueries,
    CascadeQueries,
    ChannelQueries,
    CommandQueries,
    CursorQueries,
    MemberRecordQueries,
    DeviceQueries,
    VoiceRemoteQueries,
    EmojiQueries,
    ReadyQueries,
    ErasureQueries,
    MoveQueries,
    ExportQueries,
    GuestQueries,
    GuildQueries,
    ImportQueries,
    BridgeQueries,
    InteractionQueries,
    InviteQueries,
    JoinQueries,
    EmailQueries,
    MemberQueries,
    NotificationQueries,
    OAuthQueries,
    OperatorQueries,
    OutboxQueries,
    ConsoleQueries,
    OwnershipQueries,
    PollQueries,
    DmQueries,
    ReadStateQueries,
    ReceiptQueries,
    ReportQueries,
    ModerationNoticeQueries,
    RetentionQueries,
    SanctionQueries,
    PageQueries,
    SavedMessageQueries,
    ScheduledEventQueries,
    ScheduledMessageQueries,
    CharacterQueries,
    LoginMethodQueries,
    DmKeyQueries,
    SecurityQueries,
    RelationshipQueries,
    StickerQueries,
    ThreadQueries,
    AnswerQueries,
    TemplateQueries,
    UndoQueries,
    UserLookupQueries,
    UserQueries,
    WebhookQueries,
    WelcomeQueries,
):
    """All metadata, in an SQL database. Each call is one transaction, and `commit` writes."""

    _file: Path | None = None

    @classmethod
    async def open(cls, path: Path | str | None) -> "SqlMetadataStore":
        """Open the SQLite file at `path`, and create or migrate it as needed.

        None means a database in memory. Raises `StorageError`, and `UnknownMigrationError` if a
        newer version has changed the file.
        """
        file = None if path is None else Path(path)
        store = await cls.open_engine(SqliteEngine(file))
        store._file = file
        return store

    @classmethod
    async def open_engine(cls, engine: SqlEngine) -> "SqlMetadataStore":
        """Like `open`, for any engine. Also raises `StorageOpenError`."""

        def initialize(connection: SqlConnection) -> None:
            migrate(connection, engine.keywords, load_migrations(engine.skipped_migrations))

        return cls(await asyncio.to_thread(Database, engine, initialize))

    @classmethod
    async def open_readonly(cls, engine: SqlEngine) -> "SqlMetadataStore":
        """Open read-only a database that another process has open."""
        return cls(await asyncio.to_thread(Database, engine, lambda connection: None))

    async def commit(self, save: Iterable[Struct], delete: Iterable[Struct]) -> None:
        """Delete rows by their key, then write others, in one durable transaction.

        The transaction happens whole or not at all. The order within `save` and within `delete`
        does not matter. Raises `ConflictError`, `StorageError`, and TypeError for a type that
        has no table. A cancelled caller does not learn the outcome. `save` may also contain each
        kind of `Precondition`.

        Some rows are deleted along with others:
        - with a guild: everything that belongs to it, but only through `erase_guild_batch`
        - with a user: tokens, password, memberships, read states and application
        - with a token: the devices that it registered
        - with a channel: its threads, read states and mentions
        - with a member or a thread: the memberships in threads
        - with a `Mention`: every mention of the same message, whatever the target

        The caller saves or deletes whatever clients must be told about: roles in members and
        overwrites, channels of a category.

        A `Mention` or `ReadState` is skipped without an error if its channel or user is gone,
        because such rows are written some time after the event.
        """
        rows = [*save]
        leaving = [row.user_id for row in rows if isinstance(row, KeepOperator)]
        quotas = [row for row in rows if isinstance(row, StorageQuota)]
        inserts = schema.group_by_table(row.row for row in rows if isinstance(row, Insert))
        saves = schema.group_by_table(row for row in rows if not isinstance(row, Precondition))
        deletes = schema.group_by_table(delete)

        def write(connection: SqlConnection) -> None:
            for user_id in leaving:
                require_other_operator(connection, user_id)
            for quota in quotas:
                enforce_quota(connection, quota)
            for table, new in inserts:
                table.insert(connection, new)
            schema.write(connection, saves, deletes)

        await self._database.write(write)

    async def consume(
        self, consumer: str, n: int, save: Iterable[Struct], delete: Iterable[Struct]
    ) -> None:
        """Commit like `commit`, and set the cursor of a journal consumer to `n`.

        Nothing happens if the cursor is already at `n` or above.
        """
        await self.consume_all({consumer: n}, save, delete)

    async def consume_all(
        self, cursors: Mapping[str, int], save: Iterable[Struct], delete: Iterable[Struct]
    ) -> bool:
        """Like `consume`, for several cursors. Return whether all of them advanced, or none."""
        saves, deletes = schema.group_by_table(save), schema.group_by_table(delete)
        # Consumers lag, so a user may have read further meanwhile.
        saves = [(MONOTONIC_READ_STATES if t is READ_STATES else t, rows) for t, rows in saves]

        def step(connection: SqlConnection) -> None:
            consumers.advance_or_fail(connection, cursors)
            schema.write(connection, saves, deletes)

        if any(n <= 0 for n in cursors.values()):
            return False
        try:
            await self._database.write(step)
        except ConflictError:
            if consumers.has_reached(await self.cursors([*cursors]), cursors):
                return False
            raise
        return True

    async def load_snapshot(
        self, aggregate_id: int, get_cached: UserLookup | None = None, *, with_members: bool = True
    ) -> Snapshot | None:
        """Return a whole guild, or a DM with its recipients and their users.

        A guild lacks the users that `get_cached` finds. That function runs in a thread.
        """
        key = aggregate_id, get_cached, with_members
        return await self._database.read_batched(_load_snapshots, key, consistent=True)

    async def check(self) -> list[str]:
        """Check the integrity of all data, and describe each problem."""
        faults = None if self._file is None else await check_in_child(self._file)
        if faults:
            report_suspicion("A check has found damaged metadata.")
            return faults
        find = partial(check.find_problems, checks_integrity=faults is None)
        try:
            return await self._database.read(find, consistent=True)
        except sqlite3.OperationalError as error:
            return [f"The metadata's schema is damaged: {error}."]

    async def empty_idle_wal(self) -> None:
        """Empty SQLite's WAL once writes pause, because damage to its end can't be detected."""

        def empty(connection: SqlConnection) -> None:
            assert isinstance(connection, SqliteConnection)
            connection.empty_wal()

        if self._file is not None and _has_idle_wal(self._file):
            await self._database.maintain(empty)

    def problem(self) -> str | None:
        """Return the current alert message, if any."""
        return self._database.problem()

    def is_unavailable(self) -> bool:
        """Return whether the database could not be reached at its last use."""
        return self._database.is_unavailable

    async def commit_nothing(self) -> None:
        """Run an empty write transaction. Raises `StorageError`."""
        await self._database.write(lambda connection: None)

    async def greatest_id(self, *, keys_only: bool = False) -> int:
        """Return the greatest stored ID that the server made; 0 at first.

        Read states do not count, because clients choose their IDs. Mentions do not count, because
        the message log knows their messages. `keys_only` reads only primary keys, to avoid scans.
        """
        return await self._database.read(lambda c: schema.max_id(c, keys_only=keys_only))

    def pause_writes(self) -> AbstractAsyncContextManager[None]:
        """Flush queued writes, then block new ones for the duration of the block."""
        return self._database.pause_writes()

    async def open_snapshot(self) -> SqlSnapshot:
        """Return a snapshot that is ready to begin."""
        return await asyncio.to_thread(self._database.open_snapshot)

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite the SQLite file without the remains of deleted rows."""
        await compact_sqlite(self._database, reserve_bytes)

    async def close(self) -> None:
        """Finish queued work, then close. Idempotent."""
        await self._database.close()
