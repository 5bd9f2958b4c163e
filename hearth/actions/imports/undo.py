"""Undoes an import: deletes its guild, with messages, files and unclaimed authors."""

from hearth.actions.community.former_guilds import start_erasing_guild
from hearth.actions.community.ownership import delete_guild
from hearth.actions.imports.job import ImportJob
from hearth.actions.imports.ledger import get_creating_import_id, load_imported_message_ids
from hearth.actions.messages.consumers import search
from hearth.actions.messages.render import decode_messages
from hearth.core.errors import UNKNOWN_GUILD, ApiError
from hearth.core.guilds.ownership import OwnerProof
from hearth.core.imports.forms import ImportUndoPreview
from hearth.core.imports.models import ImportRun, ImportStatus
from hearth.core.operations import OPERATOR, SYSTEM
from hearth.runtime.dispatch import dispatch
from hearth.runtime.maintenance import finish_purges
from hearth.runtime.runtime import Runtime

MAX_COUNTED_MESSAGES = 100_000
"""The undo preview stops counting local messages at this number."""


# On a crash: a job repeats the step.
async def undo_import(job: ImportJob) -> None:
    """Delete an import's guild. Safe to rerun after a crash."""
    runtime, run = job.runtime, job.run
    if (guild_id := await _get_created_guild_id(runtime, run)) is not None:
        try:
            await dispatch(runtime, delete_guild, OPERATOR, {"guild_id": guild_id}, OwnerProof())
        except ApiError as exc:
            if exc.error is not UNKNOWN_GUILD:  # The owner may have deleted it first.
                raise
        await dispatch(runtime, start_erasing_guild, SYSTEM, {"guild_id": guild_id})
    # The same IDs can be imported again, so no trace of them may remain.
    await finish_purges(runtime)
    if runtime.search.index is not None:
        await search.prune_deleted_channels(runtime)
    await job.save(state=ImportStatus.UNDONE.value, phase="", channel="", reason="", subject="")


async def _get_created_guild_id(runtime: Runtime, run: ImportRun) -> int | None:
    """Return the guild of an import, if it exists and this import has created it."""
    return run.guild_id if await get_creating_import_id(runtime, run) == run.id else None


async def count_added_since_import(runtime: Runtime, run: ImportRun) -> ImportUndoPreview:
    """Count the members and messages that users have added to an import's guild."""
    guild_id = await _get_created_guild_id(runtime, run)
    snapshot = (
        None if guild_id is None else (await runtime.load_aggregate(guild_id, members=())).snapshot
    )
    if guild_id is None or snapshot is None:
        return ImportUndoPreview(members=0, messages=0, exact=True)
    runs = await runtime.metadata.list_import_runs()
    starts = [run.id for run in runs if run.guild_id == guild_id and run.started_at_ms]
    messages = 0
    for channel_id in [*snapshot.channels, *await runtime.metadata.thread_ids(guild_id)]:
        after = min(starts, default=0)
        while messages < MAX_COUNTED_MESSAGES:
            page = decode_messages(await runtime.log.page(channel_id, 500, after=after))
            if not (ids := {message.id for message in page}):
                break
            messages += len(
                ids - await load_imported_message_ids(runtime, channel_id, min(ids), max(ids))
            )
            after = max(ids)
    members = await runtime.metadata.member_count(guild_id) - 1
    return ImportUndoPreview(
        members=members, messages=messages, exact=messages < MAX_COUNTED_MESSAGES
    )
