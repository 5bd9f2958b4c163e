"""The steps that a page adds to an edit: who may make it, conflicts, and the history."""

from typing import Any

from msgspec import UNSET
from msgspec.structs import asdict, replace

from hearth.actions.messages.archive import writes_in_public
from hearth.actions.messages.pages.index import (
    build_entry,
    current_version,
    is_shared_work,
    load_versions,
)
from hearth.core.errors import EMPTY_MESSAGE, PAGE_CHANGED, PAGE_HAS_COAUTHORS, ApiError
from hearth.core.messages.models import Message, MessageEdit, MessageFields
from hearth.core.messages.pages import select_surplus
from hearth.core.permissions import P
from hearth.runtime.scopes import ChannelScope

_EDITOR_FIELDS = {"content", "page_version_id", "archive_consent"}
"""Files, stickers and embeds have no history, so they stay the author's."""


def is_editor_request(scope: ChannelScope, message: Message, body: MessageFields) -> bool:
    """Return whether a role lets the caller make this edit to another user's page."""
    if message.page is None or scope.member is None or scope.caller.kind != "user":
        return False
    if scope.member.is_guest:  # A page for @everyone is for members.
        return False
    fields = {name for name, value in asdict(body).items() if value is not UNSET}
    return (
        fields <= _EDITOR_FIELDS
        and not scope.uploads
        and not {scope.guild.id, *scope.member.roles}.isdisjoint(message.page.role_ids)
        and scope.has_permission(P.SEND_MESSAGES | P.READ_MESSAGE_HISTORY)
    )


async def protect_shared_work(scope: ChannelScope, message: Message) -> None:
    """Keep an author from deleting what others have written, unless they are a moderator."""
    if await is_shared_work(scope, message) and not scope.has_permission(P.MANAGE_MESSAGES):
        raise ApiError(PAGE_HAS_COAUTHORS)


async def is_saved_already(
    scope: ChannelScope, message: Message, body: MessageFields, content: str
) -> bool:
    """Return whether a page has this edit already, as after a retry. Raise 409 if it is stale."""
    if message.page is None or body.content is UNSET:
        return False
    base_id = body.page_version_id if isinstance(body, MessageEdit) else UNSET
    if base_id == message.page.version_id:
        # Without a new version, nothing would show that someone else has touched the page.
        return content == message.content and message.author_id != scope.caller.user_id
    for version in await load_versions(scope.runtime, scope.guild.id, message):
        is_same = version.author_id == scope.caller.user_id and version.content == content
        if is_same and version.id > (base_id or 0):
            return True
    raise ApiError(PAGE_CHANGED)


# On a crash: a job repeats the step.
async def begin_version(
    scope: ChannelScope, before: Message, body: MessageFields, content: str
) -> dict[str, Any]:
    """Store a page's current text as a version. Return the message's fields for the next one.

    If the edit then fails, readers notice nothing, and its text was never stored.
    """
    page, editor_id = before.page, scope.caller.user_id
    if page is None or content == before.content:
        return {}
    if not content:
        raise ApiError(EMPTY_MESSAGE)
    versions = await load_versions(scope.runtime, scope.guild.id, before)
    surplus = select_surplus(versions)
    # A ban right after this edit must find the page, so the entry can't wait for the journal.
    entry = replace(build_entry(scope.guild.id, before), editor_id=editor_id)
    replaced = [current_version(scope.guild.id, before)] if page.version_id else []
    await scope.runtime.write([entry, *replaced], surplus)

    # A restored text has only the editors that it had then, and is as public as it was.
    restored = next((each for each in versions if each.content == content), None)
    editor_ids = tuple(dict.fromkeys([*(restored or page).editor_ids, editor_id]))
    version_id = scope.runtime.make_id()
    page = replace(page, version_id=version_id, editor_id=editor_id, editor_ids=editor_ids)
    if restored is None or before.public is False:
        return {"page": page}
    return {"page": page, "public": (restored.public and writes_in_public(scope, body)) or None}
