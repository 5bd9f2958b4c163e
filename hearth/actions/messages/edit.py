"""Editing messages.

Edits take no lock. `compose_edit` does all its awaiting first, then applies the changes to a fresh
read of the message, so concurrent edits of different fields do not overwrite each other.
"""

from collections.abc import Callable, Sequence
from functools import partial
from typing import Any

from msgspec import UNSET
from msgspec.structs import asdict, replace

from hearth.actions.messages.archive import writes_in_public
from hearth.actions.messages.automod import screen_message
from hearth.actions.messages.automod_actions import ViolationLocation, executing_after
from hearth.actions.messages.bridge import bridge_mark
from hearth.actions.messages.components import require_bot_for_components
from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.create import is_interactive, resolve_mentions, strip_content
from hearth.actions.messages.e2ee.checks import check_ciphertext, require_unchanged_roster
from hearth.actions.messages.expressions.emoji_access import with_usable_emojis
from hearth.actions.messages.expressions.stickers import resolve_stickers
from hearth.actions.messages.files.attachments import (
    commit_attachments,
    delete_files,
    prepare_attachments,
)
from hearth.actions.messages.files.local_links import localize_media, preview_local_links
from hearth.actions.messages.files.voice_messages import reject_voice_message_edit
from hearth.actions.messages.pages.editing import begin_version, is_editor_request, is_saved_already
from hearth.actions.messages.polls.create import poll_from_edit
from hearth.actions.messages.render import (
    get_referenced_message,
    load_message,
    load_message_users,
    preload_messages,
    render_messages,
    require_message,
    with_referenced_key,
)
from hearth.actions.messages.thread_activity import require_unlocked
from hearth.core.bots.components.messages import get_requested_text, with_components
from hearth.core.errors import (
    EMPTY_MESSAGE,
    INVALID_MESSAGE_TYPE,
    NOT_ENCRYPTED,
    NOT_THE_AUTHOR,
    PAGE_CHANGED,
    POLL_STAYS,
    ROLL_NOT_EDITABLE,
    SYSTEM_MESSAGE,
    UNKNOWN_MESSAGE,
    ApiError,
)
from hearth.core.imports.bridge.models import SENT_MARKS
from hearth.core.messages.embeds import embedded_files, embeds_json
from hearth.core.messages.events import MessageDelete, MessageUpdate
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.files.shared_links import has_file_links
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.mentions import ParsedMentions
from hearth.core.messages.models import (
    USER_MESSAGE_TYPES,
    Message,
    MessageEdit,
    MessageFields,
    MessageFlag,
    MessageObject,
)
from hearth.core.messages.previews.embeds import keep_previews, uploaded_files, with_previews
from hearth.core.messages.record import encode_record
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import ChannelScope, MessageScope


@operation(
    "PATCH",
    "/channels/{channel_id}/messages/{message_id}",
    rate=Rate(5, per=5),
    files=P.ATTACH_FILES,
    guests=True,
)
async def update_message(scope: MessageScope, message_id: int, body: MessageEdit) -> MessageObject:
    """Edit your own message, or the text of a page that is shared with your role.

    With MANAGE_MESSAGES, suppress the embeds of any message.
    """
    await load_message(scope, message_id)
    before, after = await compose_edit(scope, body, partial(require_message, scope, message_id))
    return await send_edit(scope, before, after)


async def compose_edit(
    scope: ChannelScope, body: MessageFields, read_message: Callable[[], Message]
) -> tuple[Message, Message]:
    """Return a preloaded message before and after an edit.

    Pass the result to `send_edit` without awaiting anything else, or a concurrent edit can be lost.
    """
    before = read_message()
    scope.require_unarchived()
    require_unlocked(scope)
    if before.type not in USER_MESSAGE_TYPES:
        raise ApiError(SYSTEM_MESSAGE)
    poll = await poll_from_edit(scope, before, body)
    changes_content = poll is not None or bool(scope.uploads) or _sets_content(body)
    _validate_edit(scope, before, body, changes_content=changes_content)

    text, values = await _resolve_content(scope, before, body)
    if await is_saved_already(scope, before, body, text):
        return before, before
    if poll is not None:
        values["poll"] = poll
    if isinstance(body, MessageEdit) and body.ciphertext is not UNSET:
        if before.ciphertext is None:
            raise ApiError(NOT_ENCRYPTED)
        await check_ciphertext(scope, body.ciphertext, body.roster or None)
        values["ciphertext"] = body.ciphertext
    await localize_media(scope, body)
    is_writer = before.author_id == scope.caller.user_id or body.content is not UNSET
    previews = await preview_local_links(scope, text) if is_writer else ()
    prepared = await prepare_attachments(scope, body, uploaded_files(before))
    if changes_content and scope.snapshot.automod_rules:
        embeds = embeds_json(body.embeds) if body.embeds else before.embeds
        draft = values | {"content": text, "embeds": embeds, "attachments": prepared.files}
        await screen_message(scope, replace(before, **draft), before)
    if body.attachments is not UNSET or scope.uploads:
        values["attachments"] = await commit_attachments(scope, prepared)
    page = before.page
    values |= await begin_version(scope, before, body, text)

    await preload_messages(scope, with_referenced_key(before))  # Uploads can outlast a preload.
    before = read_message()
    if before.page != page and body.content is not UNSET:
        raise ApiError(PAGE_CHANGED)
    after = _apply_edit(scope, before, body, values, changes_content=changes_content)
    if previews:
        after = with_previews(after, previews)
    if changes_content and has_file_links(after):
        by_bot = scope.caller.kind != "user"
        after = scope.runtime.link_signer().carry_over(before, after, by_bot=by_bot)
    if scope.snapshot.guild is None:
        require_unchanged_roster(scope)
    return before, after


def _sets_content(body: MessageFields) -> bool:
    fields = (
        body.content,
        body.embeds,
        body.allowed_mentions,
        body.attachments,
        body.sticker_ids,
        body.components,
    )
    is_sealed = isinstance(body, MessageEdit) and body.ciphertext is not UNSET
    return is_sealed or any(value is not UNSET for value in fields)


def _validate_edit(
    scope: ChannelScope, message: Message, body: MessageFields, *, changes_content: bool
) -> None:
    if message.forward is not None:
        raise ApiError(INVALID_MESSAGE_TYPE)
    if message.author_id != scope.caller.user_id:
        if not changes_content:
            scope.require(P.MANAGE_MESSAGES)
        elif not is_editor_request(scope, message, body):
            raise ApiError(NOT_THE_AUTHOR)
    if changes_content:
        reject_voice_message_edit(message)
        if message.poll is not None:
            raise ApiError(POLL_STAYS)
        if message.roll is not None:
            raise ApiError(ROLL_NOT_EDITABLE)
    scope.runtime.settings.limits.check_message(scope.caller, body.content, message.content)
    require_bot_for_components(scope, body)
    if body.embeds:
        scope.require(P.EMBED_LINKS)


async def _resolve_content(
    scope: ChannelScope, before: Message, body: MessageFields
) -> tuple[str, dict[str, Any]]:
    """Return the edited text, and the changed content, mention and sticker fields."""
    referenced = get_referenced_message(scope, before)
    await load_message_users(scope.runtime, [before, referenced])
    values: dict[str, Any] = {}
    content = before.content
    if body.content is not UNSET:
        content = values["content"] = await with_usable_emojis(scope, strip_content(body.content))
    text = content or get_requested_text(body, before)
    if body.content is not UNSET or body.allowed_mentions is not UNSET or text != before.text:
        mentions = await resolve_mentions(scope, text, body, referenced, before.via)
        if mentions != ParsedMentions(
            before.mention_everyone, before.mentions, before.mention_roles
        ):
            # The original must be counted first, or a quick edit would add a mention.
            await catch_up(scope.runtime)
        values["mentions"] = mentions.users
        values["mention_roles"] = mentions.roles
        values["mention_everyone"] = mentions.everyone
    if body.sticker_ids is not UNSET:
        values["stickers"] = await resolve_stickers(scope, body.sticker_ids or ())
    return text, values


def _apply_edit(
    scope: ChannelScope,
    before: Message,
    body: MessageFields,
    values: dict[str, Any],
    *,
    changes_content: bool,
) -> Message:
    if body.flags is not UNSET:
        suppress_embeds = (body.flags or 0) & MessageFlag.SUPPRESS_EMBEDS
        values["flags"] = before.flags & ~MessageFlag.SUPPRESS_EMBEDS | suppress_embeds
    files = values.get("attachments", before.attachments)
    omitted = _removed_files(before, files)
    if body.embeds is not UNSET:
        values["embeds"] = embeds_json(body.embeds or (), [*files, *omitted])
    # Clients never see embedded files as attachments, so they cannot list them in an edit.
    # Keep these files for as long as an embed uses them.
    still_embedded = embedded_files(values.get("embeds", before.embeds), omitted)
    values["attachments"] = (*files, *still_embedded)
    if changes_content and before.flags & MessageFlag.LOADING:
        # Filling in a deferred interaction response does not count as an edit.
        values["flags"] = values.get("flags", before.flags) & ~MessageFlag.LOADING
    elif changes_content:
        values["edited_at_ms"] = scope.runtime.wall_ms()
    if changes_content and before.public and not writes_in_public(scope, body):
        values["public"] = None
    if changes_content and before.bridge in SENT_MARKS:
        values["bridge"] = bridge_mark(scope)

    after = keep_previews(before, replace(before, **values))
    if before.author_id == scope.caller.user_id:
        after = with_components(after, body, omitted, interactive=is_interactive(after))
    parts = (after.content, after.embeds, after.attachments, after.stickers, after.components)
    if not any(parts) and after.poll is None and after.ciphertext is None:
        raise ApiError(EMPTY_MESSAGE)
    return after


def _removed_files(before: Message, remaining: Sequence[Attachment]) -> list[Attachment]:
    remaining_ids = {file.id for file in remaining}
    return [file for file in before.attachments if file.id not in remaining_ids]


# On a crash: a job repeats the step.
async def send_edit(scope: ChannelScope, before: Message, after: Message) -> MessageObject:
    """Store and publish an edited message, then render it for the caller."""
    if after != before:
        if scope.automod_matches:
            before, after = await _store_flagged_edit(scope, before, after)
        else:
            await _store_edit(scope, after)
        with best_effort("file cleanup"):
            await delete_files(scope.runtime, _removed_files(before, after.attachments))
    (rendered,) = await render_messages(scope, [after])
    return rendered


async def _store_edit(scope: ChannelScope, after: Message) -> None:
    entry = LogEntry(EntryKind.UPDATE, after.channel_id, after.id, encode_record(after))
    await post_change(scope, entry, MessageUpdate(after, get_referenced_message(scope, after)))
    scope.rollback.clear()
    scope.runtime.messages.preview_links(scope.aggregate, after)


async def _store_flagged_edit(
    scope: ChannelScope, before: Message, after: Message
) -> tuple[Message, Message]:
    """Store the rules' actions first, and keep what others change in the message meanwhile."""
    violations, scope.automod_matches = scope.automod_matches, ()
    location = ViolationLocation(scope.channel, after.id, edited_at_ms=after.edited_at_ms or 0)
    async with executing_after(scope, scope.caller.user_id, violations, location):
        await preload_messages(scope, with_referenced_key(before))
        if (current := require_message(scope, after.id)) != before:
            if current.page != before.page:
                raise ApiError(PAGE_CHANGED)
            changes = {
                key: new for key, new in asdict(after).items() if new != getattr(before, key)
            }
            after = keep_previews(current, replace(current, **changes))
        await _store_edit(scope, after)
    return current, after


async def post_change(
    scope: ChannelScope, entry: LogEntry, *events: MessageUpdate | MessageDelete
) -> None:
    """Store and publish a change to a message. Raise 10008 if the message no longer exists."""
    try:
        await scope.runtime.append(scope.aggregate, entry, *events)
    except EntryNotFoundError as error:
        raise ApiError(UNKNOWN_MESSAGE) from error
