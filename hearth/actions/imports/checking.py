"""The check of an import: what would come over, what would not, and at which cost."""

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.convert_structure import foreseen, guild_id_taken, ids_taken
from hearth.actions.imports.course import Course, closing, service_of
from hearth.actions.imports.structure_rounds import news_of
from hearth.core.ids import MAX_ID
from hearth.core.imports import progress
from hearth.core.imports.foreign import Survey
from hearth.core.imports.state import Check, ClosedChannel, Counts, State
from hearth.core.models.channels import ChannelType
from hearth.core.ports.imports import SourceFailed
from hearth.world.world import World


async def check(course: Course) -> None:
    """Look at an import's source, and store the result. Raises `SourceFailed`."""
    world, kind = course.world, course.run.kind
    if kind != "discord" and world.importing.files is not None:
        kind = await world.importing.files.kind(course.run.path)
    async with closing(await course.open_source()) as source:
        survey = await source.survey()
    guild, name = survey.guild, progress.printable(survey.guild.name)
    if not 0 < guild.id <= MAX_ID:
        raise SourceFailed("guild_id_taken", name)
    had = await ledger.imported_ids(world, guild.id)
    if not had[ledger.GUILD] and await guild_id_taken(world, guild.id):
        raise SourceFailed("guild_id_taken", name)
    if had[ledger.GUILD]:
        # Any source can claim this ID, so the operator must see which community would change.
        name = await _existing_name(world, guild.id, service_of(replace(course.run, kind=kind)))
    new = news_of(guild, had[ledger.PART])
    # The check offers to open channels, so being hidden is no loss yet.
    losses = [*survey.losses, *await foreseen(world, new, opened=True)]
    survey = await _without_taken(world, survey)
    coming = {each.id for each in survey.guild.channels}
    closed = tuple(
        ClosedChannel(each.id, progress.printable(each.name))
        for each in new.channels
        if each.id in coming
        and each.permission_overwrites is None
        and each.type != ChannelType.GUILD_CATEGORY
        and 0 < each.id <= MAX_ID
    )
    files_on_disk = world.exports is None
    file_bytes = survey.file_bytes if survey.stored_bytes is None else survey.stored_bytes
    checked = Check(
        counts=_counts(survey),
        exact=survey.exact,
        duration_s=progress.duration_s(survey),
        needed_bytes=progress.message_bytes(survey) + file_bytes * files_on_disk,
        again=bool(had[ledger.GUILD]),
        closed=closed,
        losses=progress.with_losses((), losses),
    )
    await course.save(
        state=State.CHECKED.value,
        kind=kind,
        guild_id=guild.id,
        source_guild_id=guild.id,
        name=name,
        checked=checked,
    )


async def _existing_name(world: World, guild_id: int, service: str) -> str:
    """Return the name of an imported community. Raises `SourceFailed` if it has another origin."""
    snapshot, origin = (await world.home(guild_id)).snapshot, await world.directory.origin(guild_id)
    if snapshot is None:
        raise SourceFailed("community_deleted")
    if origin is not None and origin.service != service:
        raise SourceFailed("guild_id_taken", snapshot.the_guild.name)
    return snapshot.the_guild.name


async def _without_taken(world: World, survey: Survey) -> Survey:
    """Leave out the channels whose IDs belong to something else here, and their messages."""
    guild = survey.guild
    ids = {*survey.messages, *(each.id for each in guild.channels)}
    taken = await ids_taken(world, guild.id, [id for id in ids if 0 < id <= MAX_ID])
    return replace(
        survey,
        guild=replace(guild, channels=[each for each in guild.channels if each.id not in taken]),
        messages={id: count for id, count in survey.messages.items() if id not in taken},
    )


def _counts(survey: Survey) -> Counts:
    guild = survey.guild
    return Counts(
        channels=sum(each.type != ChannelType.GUILD_CATEGORY for each in guild.channels),
        threads=survey.threads,
        roles=sum(each.id != guild.id for each in guild.roles),
        emojis=len(guild.emojis),
        stickers=len(guild.stickers),
        members=survey.members,
        messages=sum(survey.messages.values()),
        files=survey.files,
        file_bytes=survey.file_bytes,
    )
