"""The `Directory` port on an SQL database, put together from the queries of each resource."""

import asyncio
from collections.abc import Iterable
from contextlib import AbstractAsyncContextManager
from pathlib import Path

from msgspec import Struct

from hearth.core.models.guilds import Snapshot
from hearth.store.directory import check, consumers, guilds, private, schema
from hearth.store.directory.accounts import AccountQueries
from hearth.store.directory.applications import ApplicationQueries
from hearth.store.directory.assets import AssetQueries
from hearth.store.directory.attachments import AttachmentQueries
from hearth.store.directory.audit import AuditQueries
from hearth.store.directory.authors import AuthorQueries
from hearth.store.directory.bans import BanQueries
from hearth.store.directory.channels import ChannelQueries
from hearth.store.directory.commands import CommandQueries
from hearth.store.directory.console import ConsoleQueries
from hearth.store.directory.consumers import CursorQueries
from hearth.store.directory.desk import DeskQueries
from hearth.store.directory.devices import DeviceQueries
from hearth.store.directory.emojis import EmojiQueries
from hearth.store.directory.entering import EnteringQueries
from hearth.store.directory.erasure import ErasureQueries
from hearth.store.directory.exports import ExportQueries
from hearth.store.directory.guilds import GuildQueries
from hearth.store.directory.imports import ImportQueries
from hearth.store.directory.interactions import InteractionQueries
from hearth.store.directory.invites import InviteQueries
from hearth.store.directory.mail import MailQueries
from hearth.store.directory.maintenance import MaintenanceQueries
from hearth.store.directory.members import MemberQueries
from hearth.store.directory.notifying import NotifyingQueries
from hearth.store.directory.oauth import OAuthQueries
from hearth.store.directory.overview import OverviewQueries
from hearth.store.directory.polls import PollQueries
from hearth.store.directory.private import PrivateQueries
from hearth.store.directory.reads import ReadQueries
from hearth.store.directory.reports import ReportQueries
from hearth.store.directory.sanctions import SanctionQueries
from hearth.store.directory.saved import SavedQueries
from hearth.store.directory.scheduled import ScheduledQueries
from hearth.store.directory.scheduled_events import ScheduledEventQueries
from hearth.store.directory.sign_in import SignInQueries
from hearth.store.directory.social import SocialQueries
from hearth.store.directory.stickers import StickerQueries
from hearth.store.directory.templates import TemplateQueries
from hearth.store.directory.threads import ThreadQueries
from hearth.store.directory.undo import UndoQueries
from hearth.store.directory.users import UserQueries
from hearth.store.directory.webhooks import WebhookQueries
from hearth.store.directory.welcome import WelcomeQueries
from hearth.store.sql.database import Connection, Database, Engine, Instant
from hearth.store.sql.migrate import migrate, migrations
from hearth.store.sql.sqlite import Sqlite, compact_sqlite


def _homes(connection: Connection, keys: list[int]) -> dict[int, Snapshot]:
    found = guilds.snapshots(connection, keys)
    return found | private.snapshots(connection, {*keys} - found.keys())


class SqlDirectory(
    AccountQueries,
    ApplicationQueries,
    AssetQueries,
    AttachmentQueries,
    AuditQueries,
    AuthorQueries,
    BanQueries,
    ChannelQueries,
    CommandQueries,
    CursorQueries,
    DeskQueries,
    DeviceQueries,
    EmojiQueries,
    EnteringQueries,
    ErasureQueries,
    ExportQueries,
    GuildQueries,
    ImportQueries,
    InteractionQueries,
    InviteQueries,
    MailQueries,
    MaintenanceQueries,
    MemberQueries,
    NotifyingQueries,
    OAuthQueries,
    OverviewQueries,
    ConsoleQueries,
    PollQueries,
    PrivateQueries,
    ReadQueries,
    ReportQueries,
    SanctionQueries,
    SavedQueries,
    ScheduledEventQueries,
    ScheduledQueries,
    SignInQueries,
    SocialQueries,
    StickerQueries,
    ThreadQueries,
    TemplateQueries,
    UndoQueries,
    UserQueries,
    WebhookQueries,
    WelcomeQueries,
):
    """The `Directory` port, which describes each method. Each call is one transaction."""

    @classmethod
    async def open(cls, path: Path | str | None) -> "SqlDirectory":
        """Open the SQLite file at `path`, and create or migrate it as needed.

        None means a database in memory. Raises `StorageFull`, and `UnknownMigration` if a newer
        version has changed the file.
        """
        return await cls.open_engine(Sqlite(None if path is None else Path(path)))

    @classmethod
    async def open_engine(cls, engine: Engine) -> "SqlDirectory":
        """Open the database of any engine like `open`. Raises `Unusable` too."""

        def bring_up(connection: Connection) -> None:
            migrate(connection, engine.words, migrations(engine.without))

        return cls(await asyncio.to_thread(Database, engine, bring_up))

    @classmethod
    async def open_copy(cls, engine: Engine) -> "SqlDirectory":
        """Open a database for reading that another process has opened."""
        return cls(await asyncio.to_thread(Database, engine, lambda connection: None))

    async def commit(self, save: Iterable[Struct], delete: Iterable[Struct]) -> None:
        saves, deletes = schema.batches(save), schema.batches(delete)
        await self._database.write(lambda c: schema.write(c, saves, deletes))

    async def consume(
        self, consumer: str, n: int, save: Iterable[Struct], delete: Iterable[Struct]
    ) -> None:
        saves, deletes = schema.batches(save), schema.batches(delete)

        def step(connection: Connection) -> None:
            if consumers.advance(connection, consumer, n):
                schema.write(connection, saves, deletes)

        await self._database.write(step)

    async def home(self, key: int) -> Snapshot | None:
        return await self._database.read_for(_homes, key, one_moment=True)

    async def check(self) -> list[str]:
        return await self._database.read(check.faults, one_moment=True)

    def problem(self) -> str | None:
        """Return why the database needs the operator, if it does."""
        return self._database.problem()

    def away(self) -> bool:
        """Return whether the database could not be reached at its last use."""
        return self._database.away

    async def greatest_id(self) -> int:
        return await self._database.read(schema.greatest_id)

    def still(self) -> AbstractAsyncContextManager[None]:
        """Hold writes during the block. Writes that were queued before it are durable then."""
        return self._database.still()

    async def instant(self) -> Instant:
        """Return a copy of the metadata that can begin at any moment."""
        return await asyncio.to_thread(self._database.instant)

    async def compact(self, reserve_bytes: int) -> None:
        """Rewrite the SQLite file without the remains of deleted rows."""
        await compact_sqlite(self._database, reserve_bytes)

    async def close(self) -> None:
        await self._database.close()
