"""The preflight check, which reports what an import would include, skip and cost."""

from msgspec.structs import replace

from hearth.actions.imports import ledger
from hearth.actions.imports.convert_structure import (
    find_conflicting_ids,
    is_guild_id_taken,
    predict_losses,
)
from hearth.actions.imports.guild_importer import without_imported
from hearth.actions.imports.job import ImportJob, closing_source, get_source_service
from hearth.core.guilds.channels import ChannelType
from hearth.core.ids import MAX_ID
from hearth.core.imports import progress
from hearth.core.imports.foreign import SourceSurvey
from hearth.core.imports.models import ClosedChannel, ImportCounts, ImportStatus, PreflightResult
from hearth.core.imports.ports import ImportSourceError
from hearth.runtime.maintenance import finish_erasing_guilds
from hearth.runtime.runtime import Runtime


async def run_preflight(job: ImportJob) -> None:
    """Inspect an import's source and store the result. Raises `ImportSourceError`."""
    runtime, kind = job.runtime, job.run.kind
    if kind != "discord" and runtime.imports.files is not None:
        kind = await runtime.imports.files.detect_format(job.run.path)
    async with closing_source(await job.open_source()) as source:
        survey = await source.survey()
    guild, name = survey.guild, progress.sanitize_subject(survey.guild.name)
    if not 0 < guild.id <= MAX_ID:
        raise ImportSourceError("guild_id_taken", name)
    await finish_erasing_guilds(runtime)
    imported = await ledger.load_imported_ids(runtime, guild.id)
    if not imported[ledger.GUILD] and await is_guild_id_taken(runtime, guild.id):
        raise ImportSourceError("guild_id_taken", name)
    if imported[ledger.GUILD]:
        # Any source can claim this ID, so the operator must see which guild would change.
        name = await _existing_name(
            runtime, guild.id, get_source_service(replace(job.run, kind=kind))
        )
    new = without_imported(guild, imported[ledger.PART])
    # The operator can still choose to open hidden channels, so they are not a loss yet.
    losses = [*survey.losses, *await predict_losses(runtime, new, opened=True)]
    survey = await _drop_conflicting_ids(runtime, survey)
    channel_ids = {channel.id for channel in survey.guild.channels}
    closed = tuple(
        ClosedChannel(channel.id, progress.sanitize_subject(channel.name))
        for channel in new.channels
        if channel.id in channel_ids
        and channel.permission_overwrites is None
        and channel.type != ChannelType.GUILD_CATEGORY
        and 0 < channel.id <= MAX_ID
    )
    files_on_disk = runtime.exports.bucket is None
    file_bytes = survey.file_bytes if survey.stored_bytes is None else survey.stored_bytes
    result = PreflightResult(
        counts=_count_entities(survey),
        exact=survey.exact,
        duration_s=progress.estimate_duration_s(survey),
        needed_bytes=progress.estimate_message_bytes(survey) + file_bytes * files_on_disk,
        again=bool(imported[ledger.GUILD]),
        closed=closed,
        losses=progress.merge_losses((), losses),
    )
    await job.save(
        state=ImportStatus.CHECKED.value,
        kind=kind,
        guild_id=guild.id,
        source_guild_id=guild.id,
        name=name,
        checked=result,
    )


async def _existing_name(runtime: Runtime, guild_id: int, service: str) -> str:
    """Return the name of an imported guild.

    Raises `ImportSourceError` if it has another origin.
    """
    snapshot, origin = (
        await runtime.load_membership(guild_id, ()),
        await runtime.metadata.get_import_origin(guild_id),
    )
    if snapshot is None:
        raise ImportSourceError("community_deleted")
    if origin is not None and origin.service != service:
        raise ImportSourceError("guild_id_taken", snapshot.required_guild.name)
    return snapshot.required_guild.name


async def _drop_conflicting_ids(runtime: Runtime, survey: SourceSurvey) -> SourceSurvey:
    """Drop the channels whose IDs are already in use locally, along with their messages."""
    guild = survey.guild
    ids = {*survey.messages, *(channel.id for channel in guild.channels)}
    taken = await find_conflicting_ids(runtime, guild.id, [id for id in ids if 0 < id <= MAX_ID])
    return replace(
        survey,
        guild=replace(
            guild, channels=[channel for channel in guild.channels if channel.id not in taken]
        ),
        messages={id: count for id, count in survey.messages.items() if id not in taken},
    )


def _count_entities(survey: SourceSurvey) -> ImportCounts:
    guild = survey.guild
    return ImportCounts(
        channels=sum(channel.type != ChannelType.GUILD_CATEGORY for channel in guild.channels),
        threads=survey.threads,
        roles=sum(role.id != guild.id for role in guild.roles),
        emojis=len(guild.emojis),
        stickers=len(guild.stickers),
        members=survey.members,
        messages=sum(survey.messages.values()),
        files=survey.files,
        file_bytes=survey.file_bytes,
    )
