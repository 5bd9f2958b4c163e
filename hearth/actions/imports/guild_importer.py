"""Imports everything in a guild except messages: roles, channels, members and threads."""

from collections import Counter
from collections.abc import Container, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.memberships import begin_memberships
from hearth.actions.imports import convert_structure, ledger
from hearth.actions.imports.authors import AuthorImporter
from hearth.actions.imports.bridge.sync_filter import SyncFilter
from hearth.actions.imports.claims.restore_permissions import with_denials
from hearth.actions.imports.converter import ImportConverter
from hearth.actions.imports.feeds import prepare_feeds
from hearth.actions.imports.job import (
    ImportJob,
    can_own_guild,
    decrypt_bot_token,
    get_source_service,
    locked_guild,
)
from hearth.actions.imports.throttle import ImportThrottle
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.events import ChannelUpdate
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.imports.claims.models import AuthorClaim
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, ImportLoss
from hearth.core.imports.models import ImportCounts
from hearth.core.imports.ports import ImportSource, ImportSourceError
from hearth.core.imports.progress import merge_losses
from hearth.core.imports.restrictions import report_member_restrictions
from hearth.core.messages.expressions.emojis import Emoji
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.operations import SYSTEM
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.maintenance import finish_purges
from hearth.runtime.scopes import SystemScope

MEMBER_COST, THREAD_COST = 4, 2
"""Throttling cost of one member or ban, and of one thread, in message equivalents."""


class ImportTarget(Struct, frozen=True, gc=False):
    """A channel or thread whose messages are imported."""

    id: int
    name: str
    parent_id: int | None = None
    """A thread's parent channel."""


def without_imported(guild: ForeignGuild, imported: Container[int | None]) -> ForeignGuild:
    """Return a guild without the objects that were already imported."""
    return replace(
        guild,
        roles=[role for role in guild.roles if role.id not in imported],
        channels=[channel for channel in guild.channels if channel.id not in imported],
        emojis=[entity for entity in guild.emojis if entity.id not in imported],
        stickers=[sticker for sticker in guild.stickers if sticker.id not in imported],
    )


def _has_denials(channel: ForeignChannel, guild_id: int) -> bool:
    return any(
        overwrite.deny and overwrite.id != guild_id
        for overwrite in channel.permission_overwrites or ()
    )


class GuildImporter:
    """Imports a guild's structure and members. Create it with `open`."""

    def __init__(self, job: ImportJob, source: ImportSource, foreign: ForeignGuild) -> None:
        self.job, self.runtime, self.source = job, job.runtime, source
        self.foreign = foreign
        self.converter = ImportConverter(self.runtime, source, foreign.id)
        self.authors: AuthorImporter
        self.filter: SyncFilter
        self.is_new = False
        """Whether this round has created the guild."""
        self._imported: dict[str, set[int]] = {}
        self._recurring: tuple[ImportLoss, ...] = ()

    @classmethod
    async def open(cls, job: ImportJob, source: ImportSource) -> "GuildImporter":
        """Read the source guild, and create it locally if this is its first import."""
        runtime, run, foreign = job.runtime, job.run, await source.get_guild()
        if foreign.id != run.guild_id:
            raise ImportSourceError("other_community", foreign.name)
        importer = cls(job, source, foreign)
        importer._imported = await ledger.load_imported_ids(runtime, foreign.id)
        # Write to a guild from an earlier import only if the preflight check announced that.
        creators = importer._imported[ledger.GUILD]
        if not (creators and (run.is_reimport or run.id in creators)):
            await importer._create()
        # A token for another Hearth server must never be sent to Discord.
        token = decrypt_bot_token(runtime, run) if run.address is None else None
        importer.authors = await AuthorImporter.open(
            runtime, foreign.id, get_source_service(run), foreign.id, source.read_file, token
        )
        importer.filter = SyncFilter(job, importer.authors, min(creators, default=run.id))
        return importer

    async def _create(self) -> None:
        runtime, run, guild_id = self.runtime, self.job.run, self.foreign.id
        if run.done != ImportCounts() or run.is_reimport:
            raise ImportSourceError("community_deleted")
        if run.owner_id is None or not await can_own_guild(runtime, run.owner_id):
            raise ImportSourceError("owner_deleted")
        await finish_purges(runtime)
        entities = await convert_structure.prepare_guild(self.converter, self.foreign, run.owner_id)
        entities += ledger.build_entries(guild_id, ledger.GUILD, [run.id])
        owner = Member(guild_id=guild_id, user_id=run.owner_id, joined_at_ms=runtime.wall_ms())
        scope = SystemScope(runtime, runtime.null_aggregate, SYSTEM, {})
        async with begin_memberships(scope, [owner]) as (members, entries):
            await runtime.save([*entities, *members], aggregate_id=guild_id, store_only=entries)
        self.is_new = True

    async def get_aggregate(self) -> Aggregate:
        """Return the guild's aggregate. Raises `ImportSourceError` if it was deleted."""
        aggregate = await self.runtime.load_aggregate(self.foreign.id)
        if aggregate.snapshot is None:
            raise ImportSourceError("community_deleted")
        return aggregate

    def incomplete_message_ids(self, channel_id: int) -> list[int]:
        """Return the channel's messages that a bot import left with missing files, ascending."""
        return sorted(self._imported.get(ledger.gap_kind(channel_id), ()))

    def take_conversion_losses(self) -> list[ImportLoss]:
        """Return and reset the conversion losses since the last call."""
        failed_avatars, self.authors.failed_avatars = self.authors.failed_avatars, 0
        images = (
            [ImportLoss(reason="profile_picture_lost", count=failed_avatars)]
            if failed_avatars
            else []
        )
        return [*self.converter.take_losses(), *images]

    def add_recurring_losses(self, losses: Sequence[ImportLoss]) -> None:
        """Record losses that are not tied to a message, and so recur in every round."""
        if losses:
            self._recurring = merge_losses(self._recurring, losses)

    def collect_recurring_losses(self) -> tuple[ImportLoss, ...]:
        """Return this round's recurring losses.

        Do not call it while a channel is being imported.
        """
        self.add_recurring_losses([*self.source.take_losses(), *self.take_conversion_losses()])
        return self._recurring

    async def import_structure(self) -> list[ImportTarget]:
        """Import new roles, channels, emojis and stickers. Return all imported channels."""
        imported = self._imported[ledger.PART]
        self.converter.own_emoji_ids = {*imported, *(other.id for other in self.foreign.emojis)}
        new = [channel for channel in self.foreign.channels if channel.id not in imported]
        opened = self.job.run.open_channels
        foreign = without_imported(self.foreign, imported)
        build_change = await convert_structure.prepare_structure(
            self.converter, foreign, opened=opened
        )
        await self._commit(build_change, ledger.PART)
        if feeds := [feed for feed in self.foreign.feeds if feed.id not in imported]:
            await self._commit(prepare_feeds(self.converter, feeds), ledger.PART)
        await self._import_access(self.foreign.channels, new, imported)
        if denying := [
            other.id for other in new if other.id in imported and _has_denials(other, foreign.id)
        ]:
            snapshot = (await self.get_aggregate()).snapshot
            for user_id in list(snapshot.members if snapshot else ()):
                for claim in await self.runtime.metadata.list_user_claims(user_id):
                    await self._apply_denials(claim, denying)
        channels = {
            channel.id: channel for channel in self.foreign.channels if channel.id in imported
        }
        return [ImportTarget(channel.id, channel.name) for channel in channels.values()]

    async def import_members(self, throttle: ImportThrottle) -> int:
        """Import members and bans. Return the member count."""
        members = 0
        async for page in self.source.iter_members():
            async for batch in throttle.batches(page, MEMBER_COST):
                await self.authors.import_members(batch)
            report_member_restrictions(page, self.converter.losses)
            members += len(page)
        async for bans in self.source.iter_bans():
            async for banned in throttle.batches(bans, MEMBER_COST):
                await self.authors.import_bans(banned)
        return members

    async def import_threads(
        self, throttle: ImportThrottle, bridged: Container[int | None] = ()
    ) -> list[ImportTarget]:
        """Import new threads and forum posts. Return all imported ones that aren't bridged."""
        imported, targets = self._imported[ledger.THREAD], dict[int, ImportTarget]()
        async for page in self.source.iter_threads():
            page = [thread for thread in page if thread.parent_id not in bridged]
            new = [thread for thread in page if thread.id not in imported]
            async for batch in throttle.batches(new, THREAD_COST):
                screened = [await self.filter.screen_thread(thread) for thread in batch]
                build_change = await convert_structure.prepare_threads(
                    self.converter, screened, self.authors.resolve
                )
                await self._commit(build_change, ledger.THREAD)
            await self._import_access(page, new, imported)
            targets |= {
                e.id: ImportTarget(e.id, e.name, e.parent_id) for e in page if e.id in imported
            }
        return list(targets.values())

    async def _import_access(
        self, channels: Sequence[ForeignChannel], new: Sequence[ForeignChannel], imported: set[int]
    ) -> None:
        """Store who had access. A first import repeats this in full, in case a crash lost it."""
        run = self.job.run
        is_first = run.fetched_at_ms is None and not run.is_reimport
        await self.authors.import_access(
            [e for e in (channels if is_first else new) if e.id in imported]
        )

    async def _apply_denials(self, claim: AuthorClaim, channel_ids: Sequence[int]) -> None:
        """Apply an already claimed author's denials to newly imported channels."""
        authors = await self.runtime.metadata.get_authors(self.foreign.id, [claim.author_id])
        access = await self.runtime.metadata.list_former_access(claim.author_id)

        def build_change(snapshot: Snapshot) -> convert_structure.ImportChange:
            channels = filter(None, map(snapshot.channels.get, channel_ids))
            changed = with_denials(snapshot, channels, authors[0], access, claim.user_id)
            return convert_structure.ImportChange(
                save=[*changed], events=[*map(ChannelUpdate, changed)]
            )

        if authors:
            await self._commit(build_change, ledger.GUILD)

    async def _commit(self, build_change: convert_structure.ChangeBuilder, kind: str) -> None:
        """Commit new objects atomically with their ledger entries."""
        async with locked_guild(self.runtime, self.foreign.id) as aggregate:
            if aggregate.snapshot is None:
                raise ImportSourceError("community_deleted")
            change = build_change(aggregate.snapshot)
            if not (change.save or change.beside):
                return
            types = Counter(type(entity) for entity in change.save)
            done = ImportCounts(threads=len(change.ids))
            if kind == ledger.PART:
                done = ImportCounts(
                    channels=sum(
                        isinstance(entity, Channel) and entity.type != ChannelType.GUILD_CATEGORY
                        for entity in change.save
                    ),
                    roles=types[Role],
                    emojis=types[Emoji],
                    stickers=types[Sticker],
                )
            run = self.job.with_progress(done=done, repeated=self.collect_recurring_losses())
            extra_changes = [
                *change.beside,
                *ledger.build_entries(aggregate.id, kind, change.ids),
                run,
            ]
            await self.runtime.commit(
                aggregate, save=change.save, events=change.events, store_only=extra_changes
            )
            self.job.run = run
            self._imported[kind].update(change.ids)
