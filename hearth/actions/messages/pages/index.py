"""Keeps the SQL index of pages in step with the message log, and reads their versions."""

from collections.abc import Iterable

from msgspec.structs import replace

from hearth.actions.messages.moves.lookup import find_message
from hearth.core.messages.models import Message
from hearth.core.messages.pages import PageEntry, PageVersion, extract_title
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope


def build_entry(guild_id: int, message: Message) -> PageEntry:
    """Return the index entry of a page."""
    assert message.page is not None
    return PageEntry(
        channel_id=message.channel_id,
        message_id=message.id,
        guild_id=guild_id,
        page_id=message.page.id,
        author_id=message.author_id,
        editor_id=message.page.editor_id,
        title=extract_title(message.content),
    )


def current_version(guild_id: int, message: Message) -> PageVersion:
    """Return the version that a page shows. SQL gets it only when another one replaces it."""
    assert message.page is not None
    return PageVersion(
        guild_id=guild_id,
        page_id=message.page.id,
        id=message.page.version_id,
        author_id=message.page.editor_id,
        editor_ids=message.page.editor_ids,
        content=message.content,
        public=bool(message.public),
    )


async def load_versions(runtime: Runtime, guild_id: int, message: Message) -> list[PageVersion]:
    """Return the versions that readers of a page see, oldest first, including the current one."""
    current = current_version(guild_id, message)
    stored = await runtime.metadata.list_page_versions(guild_id, current.page_id)
    versions = [each for each in stored if each.action_id is None and each.id != current.id]
    versions += [current] if current.id else []
    return [replace(each, author_id=message.resolve_claim(each.author_id)) for each in versions]


async def is_shared_work(scope: GuildScope, message: Message) -> bool:
    """Return whether a page or its history has the words of someone other than its author."""
    if message.page is None or message.has_coauthors:
        return message.has_coauthors
    versions = await load_versions(scope.runtime, scope.guild.id, message)
    return any(version.author_id != message.author_id for version in versions)


async def index_new_pages(runtime: Runtime, messages: Iterable[Message]) -> None:
    """Add the pages among messages that were just created, moved or restored."""
    for message in messages:
        if message.page is not None and (guild_id := await runtime.guild_id_of(message.channel_id)):
            await runtime.write([build_entry(guild_id, message)])


# On a crash: a job repeats the step.
async def sync_entry(runtime: Runtime, entry: PageEntry) -> Message | None:
    """Update an entry, and return its page. A page that is gone for good loses its versions."""
    key = entry.channel_id, entry.message_id
    message = await find_message(runtime, *key)
    if message is None:
        if runtime.log.is_lost(*key) or await runtime.metadata.list_retained_copies(key[1]):
            if entry.title is not None:
                await runtime.write([replace(entry, title=None)])
            return None
        message = await find_message(runtime, *key)  # An undo may just have brought it back.
    if message is None or message.page is None:
        await runtime.write([], [entry])
        await runtime.metadata.delete_unused_page_versions(entry)
        return None
    if (current := build_entry(entry.guild_id, message)) != entry:
        await runtime.write([current], [entry] if current.channel_id != entry.channel_id else [])
    return message
