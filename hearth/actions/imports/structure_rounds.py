"""Brings everything of a community but its messages: roles, channels, people and threads."""

from collections import Counter
from collections.abc import Container, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.imports import convert_structure, ledger
from hearth.actions.imports.authors import Authors
from hearth.actions.imports.converting import Converter
from hearth.actions.imports.course import Course, can_own, service_of, token_of
from hearth.actions.imports.former_rights import with_denials
from hearth.actions.imports.pace import Pace
from hearth.core.events.guilds import ChannelUpdate
from hearth.core.imports.foreign import ForeignChannel, ForeignGuild, Loss
from hearth.core.imports.progress import with_losses
from hearth.core.imports.state import Counts
from hearth.core.models.authors import Claim
from hearth.core.models.channels import Channel, ChannelType
from hearth.core.models.emojis import Emoji
from hearth.core.models.guilds import Snapshot
from hearth.core.models.roles import Role
from hearth.core.models.stickers import Sticker
from hearth.core.ports.imports import Source, SourceFailed
from hearth.world.home import Home
from hearth.world.upkeep import finish_purges

MEMBER_COST, THREAD_COST = 4, 2
"""The work for one member or ban, and for one thread, as numbers of messages."""


class Place(Struct, frozen=True, gc=False):
    """A channel or thread whose messages come over."""

    id: int
    name: str
    parent_id: int | None = None
    """The channel of a thread."""


def news_of(guild: ForeignGuild, had: Container[int | None]) -> ForeignGuild:
    """Return a community without the parts that have come over before."""
    return replace(
        guild,
        roles=[each for each in guild.roles if each.id not in had],
        channels=[each for each in guild.channels if each.id not in had],
        emojis=[each for each in guild.emojis if each.id not in had],
        stickers=[each for each in guild.stickers if each.id not in had],
    )


def _denies_some(channel: ForeignChannel, guild_id: int) -> bool:
    return any(rule.deny and rule.id != guild_id for rule in channel.permission_overwrites or ())


class Structure:
    """The community of an import. Create it with `found`."""

    def __init__(self, course: Course, source: Source, foreign: ForeignGuild) -> None:
        self.course, self.world, self.source = course, course.world, source
        self.foreign = foreign
        self.converter = Converter(self.world, source, foreign.id)
        self.authors: Authors
        self.is_new = False
        """Whether this round has created the community."""
        self._had: dict[str, set[int]] = {}
        self._repeated: tuple[Loss, ...] = ()

    @classmethod
    async def found(cls, course: Course, source: Source) -> "Structure":
        """Read the source's community, and create it here if this is its first import."""
        world, run, foreign = course.world, course.run, await source.guild()
        if foreign.id != run.guild_id:
            raise SourceFailed("other_community", foreign.name)
        made = cls(course, source, foreign)
        made._had = await ledger.imported_ids(world, foreign.id)
        # An import enters another one's community only if its check has said so.
        creators = made._had[ledger.GUILD]
        if not (creators and (run.again or run.id in creators)):
            await made._create()
        # The bot of another Hearth must never call Discord.
        token = token_of(world, run) if run.address is None else None
        made.authors = await Authors.open(
            world, foreign.id, service_of(run), foreign.id, source.file, token
        )
        return made

    async def _create(self) -> None:
        world, run, guild_id = self.world, self.course.run, self.foreign.id
        if run.done != Counts() or run.again:
            raise SourceFailed("community_deleted")
        if run.owner_id is None or not await can_own(world, run.owner_id):
            raise SourceFailed("owner_deleted")
        await finish_purges(world)
        nouns = await convert_structure.new_guild(self.converter, self.foreign, run.owner_id)
        await world.save([*nouns, *ledger.things(guild_id, ledger.GUILD, [run.id])], home=guild_id)
        self.is_new = True

    async def home(self) -> Home:
        """Return the community's home. Raises `SourceFailed` if it was deleted."""
        home = await self.world.home(self.foreign.id)
        if home.snapshot is None:
            raise SourceFailed("community_deleted")
        return home

    def gaps(self, channel_id: int) -> list[int]:
        """Return the messages of a channel whose files a bot has not all got, ascending."""
        return sorted(self._had.get(ledger.gap_kind(channel_id), ()))

    def converted_losses(self) -> list[Loss]:
        """Return what the conversion has left out since the last call."""
        lost, self.authors.lost_pictures = self.authors.lost_pictures, 0
        pictures = [Loss(reason="profile_picture_lost", count=lost)] if lost else []
        return [*self.converter.take_losses(), *pictures]

    def repeat(self, losses: Sequence[Loss]) -> None:
        """Note losses that belong to no message. The next round meets them again."""
        if losses:
            self._repeated = with_losses(self._repeated, losses)

    def repeated_losses(self) -> tuple[Loss, ...]:
        """Return all such losses of this round. Call it only while no channel is copied."""
        self.repeat([*self.source.take_losses(), *self.converted_losses()])
        return self._repeated

    async def bring_parts(self) -> list[Place]:
        """Bring new roles, channels, emojis and stickers. Return the imported channels."""
        had = self._had[ledger.PART]
        self.converter.own_emoji_ids = {*had, *(each.id for each in self.foreign.emojis)}
        new = [each for each in self.foreign.channels if each.id not in had]
        opened = self.course.run.open_channels
        foreign = news_of(self.foreign, had)
        step = await convert_structure.structure(self.converter, foreign, opened=opened)
        await self._commit(step, ledger.PART)
        await self._remember_access(self.foreign.channels, new, had)
        if denying := [
            each.id for each in new if each.id in had and _denies_some(each, foreign.id)
        ]:
            snapshot = (await self.home()).snapshot
            for user_id in list(snapshot.members if snapshot else ()):
                for claim in await self.world.directory.claims_of(user_id):
                    await self._apply_denials(claim, denying)
        channels = {each.id: each for each in self.foreign.channels if each.id in had}
        return [Place(each.id, each.name) for each in channels.values()]

    async def bring_people(self, pace: Pace) -> int:
        """Remember the members and the bans. Return the number of members."""
        members = 0
        async for page in self.source.members():
            async for some in pace.steps(page, MEMBER_COST):
                await self.authors.remember_members(some)
            members += len(page)
        async for bans in self.source.bans():
            async for banned in pace.steps(bans, MEMBER_COST):
                await self.authors.remember_bans(banned)
        return members

    async def bring_threads(self, pace: Pace) -> list[Place]:
        """Bring new threads and forum posts. Return the imported ones."""
        had, places = self._had[ledger.THREAD], dict[int, Place]()
        async for page in self.source.threads():
            new = [each for each in page if each.id not in had]
            async for some in pace.steps(new, THREAD_COST):
                step = await convert_structure.threads(self.converter, some, self.authors.of)
                await self._commit(step, ledger.THREAD)
            await self._remember_access(page, new, had)
            places |= {e.id: Place(e.id, e.name, e.parent_id) for e in page if e.id in had}
        return list(places.values())

    async def _remember_access(
        self, offered: Sequence[ForeignChannel], new: Sequence[ForeignChannel], had: set[int]
    ) -> None:
        """Remember who had access. Until a first import is through, a crash may have lost that."""
        run = self.course.run
        is_first = run.fetched_at_ms is None and not run.again
        await self.authors.remember_access(
            [e for e in (offered if is_first else new) if e.id in had]
        )

    async def _apply_denials(self, claim: Claim, channel_ids: Sequence[int]) -> None:
        """Give new channels their denials for an author who was claimed before they came."""
        authors = await self.world.directory.authors(self.foreign.id, [claim.author_id])
        access = await self.world.directory.former_access(claim.author_id)

        def step(snapshot: Snapshot) -> convert_structure.Change:
            channels = filter(None, map(snapshot.channels.get, channel_ids))
            changed = with_denials(snapshot, channels, authors[0], access, claim.user_id)
            return convert_structure.Change(save=[*changed], tell=[*map(ChannelUpdate, changed)])

        if authors:
            await self._commit(step, ledger.GUILD)

    async def _commit(self, step: convert_structure.Step, kind: str) -> None:
        """Commit new things together with their entries in the ledger."""
        home = await self.home()
        busy = home.busy
        busy.calls += 1
        try:
            async with busy.turn:
                if home.snapshot is None:
                    raise SourceFailed("community_deleted")
                change = step(home.snapshot)
                if not (change.save or change.beside):
                    return
                types = Counter(type(each) for each in change.save)
                done = Counts(threads=len(change.ids))
                if kind == ledger.PART:
                    done = Counts(
                        channels=sum(
                            isinstance(each, Channel) and each.type != ChannelType.GUILD_CATEGORY
                            for each in change.save
                        ),
                        roles=types[Role],
                        emojis=types[Emoji],
                        stickers=types[Sticker],
                    )
                run = self.course.advanced(done=done, repeated=self.repeated_losses())
                beside = [*change.beside, *ledger.things(home.key, kind, change.ids), run]
                await self.world.commit(home, change.save, [], change.tell, beside)
                self.course.run = run
                self._had[kind].update(change.ids)
        finally:
            busy.calls -= 1
            home.rest()
