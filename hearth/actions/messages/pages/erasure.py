"""Takes a user's versions out of pages, and puts them back after an undo.

A page shows its newest remaining version. It changes before SQL does, so a crash repeats the work.
"""

from collections.abc import Callable, Collection, Sequence

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.messages.copy_sync import CopyScope, replace_message
from hearth.actions.messages.moves.lookup import find_message
from hearth.actions.messages.pages.index import current_version, sync_entry
from hearth.actions.messages.render import try_decode_message
from hearth.core.imports.authors import original_author_id
from hearth.core.messages.erasure.models import DELETED_NAME
from hearth.core.messages.models import Message
from hearth.core.messages.pages import PageEntry, PageVersion
from hearth.core.messages.previews.embeds import keep_previews
from hearth.core.messages.record import encode_record
from hearth.core.messages.sweeps import MessageSweep
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, Scope


class PagePurge(Struct):
    """A page, and the users whose versions are erased."""

    entry: PageEntry
    user_ids: list[int]


# On a crash: an outbox entry repeats the step.
async def purge_page_edits(runtime: Runtime, user_ids: list[int]) -> None:
    """Erase these users' versions in all guilds. Call this before deleting their messages."""
    for entry in await runtime.metadata.list_pages_written_by(user_ids):
        params = {"place_id": entry.channel_id}
        await dispatch(runtime, purge_page, SYSTEM, params, PagePurge(entry, user_ids))


@operation()
async def purge_page(scope: CopyScope, body: PagePurge) -> None:
    """Erase versions of a page. If its author is erased, it passes to its last remaining editor."""
    entry, runtime = body.entry, scope.runtime

    def is_erased(version: PageVersion) -> bool:
        return version.author_id in body.user_ids

    def change(message: Message, versions: Sequence[PageVersion]) -> Message:
        remaining = [each for each in versions if each.action_id is None and not is_erased(each)]
        after = _show_newest(message, remaining, runtime.wall_ms())
        author_ids = {message.author_id, original_author_id(message)}
        if author_ids.isdisjoint(body.user_ids) or not remaining:
            return after
        heir_id = remaining[-1].author_id
        moves = tuple(move for move in message.moves or () if not move.wrote)
        return replace(after, author_id=heir_id, moves=moves or None, attachments=(), embeds=None)

    versions = await _rewrite_page(scope, entry, change)
    await runtime.write([], [*filter(is_erased, versions)])


# On a crash: a job repeats the step.
async def sweep_page_edits(
    scope: GuildScope,
    sweeps: Sequence[MessageSweep],
    action_of: Callable[[Message], ModeratorAction | None],
    channel_ids: Collection[int] | None = None,
) -> None:
    """Remove the edits that users made in the period of their sweeps, in some or all channels."""
    sweeps_by_user = {sweep.author_id: sweep for sweep in sweeps}
    for entry in await scope.runtime.metadata.list_pages_written_by(sweeps_by_user):
        is_covered = channel_ids is None or entry.channel_id in channel_ids
        if entry.guild_id == scope.guild.id and is_covered:
            await _sweep_page(scope, entry, sweeps_by_user, action_of)


# On a crash: a job repeats the step.
async def _sweep_page(
    scope: GuildScope,
    entry: PageEntry,
    sweeps: dict[int, MessageSweep],
    action_of: Callable[[Message], ModeratorAction | None],
) -> None:
    runtime = scope.runtime
    message = await sync_entry(runtime, entry)
    if message is None:
        return
    removed: set[int] = set()
    for version in _with_current(await _load_stored(runtime, entry), entry, message):
        sweep = sweeps.get(version.author_id)
        # The first version is no edit. It goes if the message does.
        is_edit = version.id != entry.page_id
        if sweep is None or not (is_edit and sweep.oldest <= version.id <= sweep.newest):
            continue
        action = action_of(replace(message, author_id=version.author_id, page=None))
        if action is None or version.action_id is not None:
            removed.add(version.id)
            continue
        stored = await runtime.metadata.get_moderator_actions(entry.guild_id, [action.id])
        if not any(each.undone for each in stored):
            hidden = replace(version, action_id=action.id)
            await runtime.write([hidden] if stored else [action, hidden])
            removed.add(version.id)

    def change(message: Message, versions: Sequence[PageVersion]) -> Message:
        remaining = [each for each in versions if each.action_id is None and each.id not in removed]
        return _show_newest(message, remaining, runtime.wall_ms())

    if removed:
        versions = await _rewrite_page(scope, entry, change)
        await runtime.write([], [v for v in versions if v.id in removed and v.action_id is None])


# On a crash: a job repeats the step.
async def restore_page_edits(scope: GuildScope, action_ids: Sequence[int]) -> None:
    """Bring back the versions that undone actions had removed. Later edits stay."""
    runtime = scope.runtime

    def change(message: Message, versions: Sequence[PageVersion]) -> Message:
        visible = [each for each in versions if each.action_id in (None, *action_ids)]
        return _show_newest(message, visible, runtime.wall_ms())

    for entry in await runtime.metadata.list_pages_reverted_by(action_ids):
        versions = await _rewrite_page(scope, entry, change, keeps_current=True)
        restored = [each for each in versions if each.action_id in action_ids]
        await runtime.write([replace(each, action_id=None) for each in restored])


async def _load_stored(runtime: Runtime, entry: PageEntry) -> list[PageVersion]:
    return await runtime.metadata.list_page_versions(entry.guild_id, entry.page_id)


def _with_current(
    stored: Sequence[PageVersion], entry: PageEntry, message: Message
) -> list[PageVersion]:
    """Return all versions, oldest first. A stored row wins, because an action may hide it."""
    versions = {each.id: each for each in (current_version(entry.guild_id, message), *stored)}
    return [versions[id] for id in sorted(versions) if id]


# On a crash: a job repeats the step.
async def _rewrite_page(
    scope: Scope,
    entry: PageEntry,
    change: Callable[[Message, Sequence[PageVersion]], Message],
    *,
    keeps_current: bool = False,
) -> list[PageVersion]:
    """Change a page in the log, or its copies for an undo. Return its stored versions."""
    runtime = scope.runtime
    while True:
        message = await find_message(runtime, entry.channel_id, entry.message_id)
        stored = await _load_stored(runtime, entry)
        if message is None or message.page is None:
            break
        versions = _with_current(stored, entry, message)
        if keeps_current:
            await runtime.write([each for each in versions if each not in stored])
        if await replace_message(runtime, scope.aggregate, message, change(message, versions)):
            return stored
    for retained in await runtime.metadata.list_retained_copies(entry.message_id):
        message = try_decode_message(retained.record)
        if message is not None and message.page is not None and not keeps_current:
            after = change(message, _with_current(stored, entry, message))
            copy = replace(retained, author_id=after.author_id, record=encode_record(after))
            await runtime.write([copy])
    return stored


def _show_newest(message: Message, versions: Sequence[PageVersion], wall_ms: int) -> Message:
    """Return a page with the last of these versions, or with a placeholder if there is none."""
    assert message.page is not None
    shown = [each for each in versions if each.id >= message.page.widened_id]
    version = shown[-1] if shown else None
    if message.page.version_id == (version.id if version else 0):
        return message
    page = replace(
        message.page,
        version_id=version.id if version else 0,
        editor_id=version.author_id if version else message.author_id,
        editor_ids=version.editor_ids if version else (message.author_id,),
    )
    content = version.content if version else DELETED_NAME
    after = replace(
        message,
        page=page,
        content=content,
        edited_at_ms=wall_ms,
        public=False if message.public is False else (version and version.public) or None,
        mention_everyone=False,
        mentions=tuple(id for id in message.mentions if f"{id}>" in content),
        mention_roles=tuple(id for id in message.mention_roles if f"{id}>" in content),
    )
    return keep_previews(message, after)
