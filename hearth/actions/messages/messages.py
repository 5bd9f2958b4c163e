"""Messages: write, read, edit, delete (Discord reference, "Message resource")."""

import asyncio
import hashlib
import logging
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

import msgspec
from msgspec import UNSET, UnsetType

from hearth.actions.messages.automod import flag_message, screen_message
from hearth.actions.messages.components import require_bot_for_components
from hearth.actions.messages.dm_access import open_dm_for_all, require_dm_access
from hearth.actions.messages.expressions.emoji_access import with_usable_emojis
from hearth.actions.messages.expressions.stickers import resolve_stickers
from hearth.actions.messages.files.attachments import (
    commit_attachments,
    delete_files,
    prepare_attachments,
)
from hearth.actions.messages.files.voice_messages import (
    reject_voice_message_edit,
    validate_voice_message,
    with_waveform,
)
from hearth.actions.messages.forwards import compose_forward
from hearth.actions.messages.polls.create import compose_poll, poll_from_edit, schedule_poll_end
from hearth.actions.messages.raid_detection import count_newcomer_message
from hearth.actions.messages.render import (
    WEBHOOK_AUTHOR,
    can_read_content,
    decode_messages,
    fetch_message,
    get_referenced_message,
    load_message_users,
    render_message,
    render_messages,
    require_message,
    try_decode_message,
)
from hearth.actions.messages.thread_activity import prepare_thread_for_message, require_unlocked
from hearth.actions.messages.undo import begin_deletion, erase_undo_copies, retain_for_undo
from hearth.core.bots.components.messages import get_requested_text, with_components
from hearth.core.errors import (
    EMPTY_MESSAGE,
    INVALID_MESSAGE_TYPE,
    NO_REPLY_WITHOUT_HISTORY,
    NOT_A_TEXT_CHANNEL,
    NOT_THE_AUTHOR,
    POLL_STAYS,
    SLOWMODE,
    SYSTEM_MESSAGE,
    UNKNOWN_MESSAGE,
    ApiError,
    invalid_form,
    rate_limited,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.messages.embeds import embedded_files, embeds_json
from hearth.core.messages.events import (
    MessageCreate,
    MessageDelete,
    MessageDeleteBulk,
    MessageUpdate,
)
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry, MessageMarks
from hearth.core.messages.mentions import ParsedMentions, mention_policy, parse_mentions
from hearth.core.messages.models import (
    CROSS_CHANNEL_REFERENCE,
    FORWARD_REFERENCE,
    SYSTEM_REFERENCE,
    UNDELETABLE_TYPES,
    UNKNOWN_REFERENCE,
    USER_MESSAGE_TYPES,
    AllowedMentions,
    Message,
    MessageCreateForm,
    MessageEdit,
    MessageFields,
    MessageFlag,
    MessageObject,
    MessageReference,
    MessagesQuery,
    MessageType,
    ReferenceRequest,
    WebhookOrigin,
    message_object,
)
from hearth.core.messages.previews.embeds import keep_previews, uploaded_files
from hearth.core.messages.record import encode_record
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import AuditDraft, ChannelScope, GuildScope, MessageScope

logger = logging.getLogger(__name__)

SETTABLE_FLAGS = (
    MessageFlag.SUPPRESS_EMBEDS | MessageFlag.SUPPRESS_NOTIFICATIONS | MessageFlag.IS_VOICE_MESSAGE
)

_NO_MENTIONS = ParsedMentions(False, (), ())

_USER_MENTIONS_ONLY = AllowedMentions(parse=["users"])
"""The mentions of webhooks and interactions that send no `allowed_mentions`."""


@operation(
    "POST",
    "/channels/{channel_id}/messages",
    needs=P.SEND_MESSAGES,
    rate=Rate(5, per=5),
    files=P.ATTACH_FILES,
)
async def create_message(scope: MessageScope, body: MessageCreateForm) -> MessageObject:
    """Write a message. It is stored and on its way to all readers when the reply comes."""
    return await write_message(scope, body)


async def write_message(
    scope: MessageScope, body: MessageCreateForm, files: tuple[Attachment, ...] = ()
) -> MessageObject:
    """Write a message, also with `files` that were stored when it was scheduled."""
    _validate_message(scope, body, files)
    if scope.snapshot.guild is None:
        await require_dm_access(scope)
    key, nonce = _nonce_key(scope, body), body.nonce or None
    if key is None:
        return await send_message(scope, *await _compose(scope, body, files), nonce)
    # Calls with the same nonce run one after the other, so that later ones find the message.
    while (pending := scope.aggregate.call_state.inflight.get(key)) is not None:
        await asyncio.wait([pending])
    duplicate = _find_by_nonce(scope, key)
    if duplicate is not None:
        return await _render_for_author(scope, duplicate, nonce, new=False)
    # Look the table up again: the aggregate may have dropped the old one while this call waited.
    inflight = scope.aggregate.call_state.inflight
    inflight[key] = asyncio.get_running_loop().create_future()
    try:
        return await send_message(scope, *await _compose(scope, body, files), nonce, key)
    finally:
        inflight.pop(key).set_result(None)


async def compose_message(
    scope: ChannelScope, body: MessageCreateForm, via: WebhookOrigin
) -> tuple[Message, Message | None]:
    """Return a new message that comes through a webhook, and the one that it replies to.

    The author is `scope.who`, who need not be a member. Files are stored; `send_message` posts.
    """
    _validate_message(scope, body, ())
    return await _compose(scope, body, (), via)


async def compose_first_message(
    scope: ChannelScope, body: MessageCreateForm, via: WebhookOrigin | None
) -> Message:
    """Return the first message for a post of this forum. It can reply to nothing."""
    body = msgspec.structs.replace(body, message_reference=None)
    _validate_content(scope, body, ())
    return (await _compose(scope, body, (), via))[0]


def _validate_message(
    scope: ChannelScope, body: MessageCreateForm, files: tuple[Attachment, ...]
) -> None:
    """Refuse a message that the channel does not take, or that has wrong parts."""
    if scope.channel.type not in TEXT_CHANNELS:
        raise ApiError(NOT_A_TEXT_CHANNEL)
    if scope.channel.locked:
        require_unlocked(scope)
    _validate_content(scope, body, files)


def _validate_content(
    scope: ChannelScope, body: MessageCreateForm, files: tuple[Attachment, ...]
) -> None:
    """Refuse an empty message, and parts that the caller may not send."""
    parts = (
        strip_content(body.content),
        body.embeds,
        body.attachments,
        scope.uploads,
        body.sticker_ids,
    )
    if not any(parts) and not (files or body.components or body.poll or _forward_reference(body)):
        raise ApiError(EMPTY_MESSAGE)
    require_bot_for_components(scope, body)
    if files:
        scope.require(P.ATTACH_FILES)
    if body.embeds:
        scope.require(P.EMBED_LINKS)
    if body.tts:
        scope.require(P.SEND_TTS_MESSAGES)


def _forward_reference(body: MessageCreateForm) -> ReferenceRequest | None:
    """Return the message that a request forwards, if it is a forward."""
    requested = body.message_reference
    return requested if requested is not None and requested.type == FORWARD_REFERENCE else None


async def _compose(
    scope: ChannelScope,
    body: MessageCreateForm,
    files: tuple[Attachment, ...],
    via: WebhookOrigin | None = None,
) -> tuple[Message, Message | None]:
    if via is None and scope.channel.type in TEXT_CHANNELS:
        # Refuse early, or automod would take the retries for spam.
        check_slow_mode(scope)
        scope.runtime.require_log_space()
    if (forwarded := _forward_reference(body)) is not None:
        return await compose_forward(scope, body, forwarded), None
    voice = validate_voice_message(scope, body)
    content = await with_usable_emojis(scope, strip_content(body.content))
    reference, referenced = _resolve_reply(scope, body)
    mentions = await _resolve_mentions(
        scope, content or get_requested_text(body), body, referenced, via
    )
    if referenced is not None:
        await load_message_users(scope.runtime, [referenced])
    stickers = await resolve_stickers(scope, body.sticker_ids) if body.sticker_ids else ()
    poll = await compose_poll(scope, body.poll) if body.poll else None
    prepared = await prepare_attachments(scope, body, files)
    if scope.snapshot.automod_rules:
        draft = Message(
            id=0, channel_id=scope.channel.id, author_id=scope.caller.user_id, type=MessageType.DEFAULT,
            content=content, embeds=embeds_json(body.embeds or ()), attachments=prepared.files,
            stickers=stickers, poll=poll,
        )  # fmt: skip
        await screen_message(scope, draft)
    attachments = await commit_attachments(scope, prepared)
    if voice is not None:
        attachments = with_waveform(voice, attachments)
    message = Message(
        id=scope.runtime.make_id(),
        channel_id=scope.channel.id,
        author_id=scope.caller.user_id,
        type=MessageType.DEFAULT if reference is None else MessageType.REPLY,
        content=content,
        flags=body.flags & SETTABLE_FLAGS if body.flags else 0,
        tts=bool(body.tts),
        mention_everyone=mentions.everyone,
        mentions=mentions.users,
        mention_roles=mentions.roles,
        embeds=embeds_json(body.embeds or (), attachments),
        reference=reference,
        attachments=attachments,
        stickers=stickers,
        via=via,
        poll=poll,
    )
    return with_components(message, body, interactive=_is_interactive(message)), referenced


def _is_interactive(message: Message) -> bool:
    """Return whether an application would answer the buttons of a message."""
    return message.via is None or message.via.application_id is not None


async def store_message(
    scope: ChannelScope,
    message: Message,
    referenced: Message | None = None,
    nonce: str | int | None = None,
    key: bytes | None = None,
) -> None:
    """Store and publish a new message."""
    scope.runtime.require_log_space()
    _enforce_slow_mode(scope)
    if (joins := scope.aggregate.joins) is not None and scope.caller.user_id in joins.newcomers:
        count_newcomer_message(scope, joins)
    if scope.snapshot.guild is None:
        await open_dm_for_all(scope)
    elif scope.channel.id not in scope.snapshot.channels:
        await prepare_thread_for_message(scope, message)
    if message.poll is not None:
        await schedule_poll_end(scope.runtime, message, message.poll.ends_at_ms)
    entry = LogEntry(
        EntryKind.CREATE, message.channel_id, message.id, encode_record(message), nonce=key
    )
    await scope.runtime.append(scope.aggregate, entry, MessageCreate(message, referenced, nonce))
    scope.rollback.clear()
    scope.runtime.messages.preview_links(scope.aggregate, message)
    if scope.automod_matches:
        await flag_message(scope, message.id)


async def send_message(
    scope: ChannelScope,
    message: Message,
    referenced: Message | None = None,
    nonce: str | int | None = None,
    key: bytes | None = None,
) -> MessageObject:
    """Store and publish a new message; return it as its author sees it."""
    await store_message(scope, message, referenced, nonce, key)
    user = WEBHOOK_AUTHOR if message.by_webhook else scope.runtime.cached_user(message.author_id)
    has_references = (
        message.reference or message.mentions or message.attachments or message.interaction
    )
    if user is not None and not has_references:
        return message_object(message, user, nonce=nonce)  # The message refers to nothing else.
    return await _render_for_author(scope, message, nonce, new=True)


@operation("GET", "/channels/{channel_id}/messages", rate=Rate(50, per=5), anywhere=True)
async def list_messages(scope: MessageScope, query: MessagesQuery) -> list[MessageObject]:
    """A page of a channel's messages, newest first; empty without READ_MESSAGE_HISTORY."""
    if not scope.has_permission(P.READ_MESSAGE_HISTORY):
        return []
    log, channel_id, limit = scope.runtime.log, scope.channel.id, query.limit
    if query.around is not None:
        # As on Discord: half of `limit` on both sides, and the message itself. 100 gives 101.
        half = limit // 2
        newer = await log.page(channel_id, half, after=query.around) if half else []
        anchor = await log.fetch([(channel_id, query.around)])
        older = await log.page(channel_id, half, before=query.around) if half else []
        records = [*newer, *anchor, *older]
    else:
        # Only one of the two counts, and `after` wins, as in the list of a user's guilds.
        before = query.before if query.after is None else None
        records = await log.page(channel_id, limit, before=before, after=query.after)
    messages = decode_messages(records)
    newest = query.around is None and query.before is None and query.after is None
    return await render_messages(scope, messages, cold=not newest)


@operation(
    "GET",
    "/channels/{channel_id}/messages/{message_id}",
    needs=P.READ_MESSAGE_HISTORY,
    anywhere=True,
)
async def get_message(scope: MessageScope, message_id: int) -> MessageObject:
    """One message."""
    return (await render_messages(scope, [await fetch_message(scope, message_id)]))[0]


@operation(
    "PATCH",
    "/channels/{channel_id}/messages/{message_id}",
    rate=Rate(5, per=5),
    files=P.ATTACH_FILES,
)
async def update_message(scope: MessageScope, message_id: int, body: MessageEdit) -> MessageObject:
    """Edit your own message. With MANAGE_MESSAGES, suppress the embeds of others."""
    return await send_edit(
        scope, *await compose_edit(scope, body, partial(require_message, scope, message_id))
    )


async def compose_edit(
    scope: ChannelScope, body: MessageFields, current: Callable[[], Message]
) -> tuple[Message, Message]:
    """Return a message before and after an edit. `current` returns it as it is at that moment.

    Store the result with `send_edit` before anything else awaits, or another edit could be lost.
    """
    before = current()
    scope.require_unarchived()
    require_unlocked(scope)
    if before.type not in USER_MESSAGE_TYPES:
        raise ApiError(SYSTEM_MESSAGE)
    is_author = before.author_id == scope.caller.user_id
    fields = (body.content, body.embeds, body.allowed_mentions, body.attachments, body.sticker_ids)
    changes_content = any(value is not UNSET for value in (*fields, body.components)) or bool(
        scope.uploads
    )
    poll = await poll_from_edit(scope, before, body)
    changes_content = changes_content or poll is not None
    if before.forward is not None:
        raise ApiError(INVALID_MESSAGE_TYPE)
    if not is_author:
        if changes_content:
            raise ApiError(NOT_THE_AUTHOR)
        scope.require(P.MANAGE_MESSAGES)
    if changes_content:
        reject_voice_message_edit(before)
        if before.poll is not None:
            raise ApiError(POLL_STAYS)
    require_bot_for_components(scope, body)
    if body.embeds:
        scope.require(P.EMBED_LINKS)
    referenced = get_referenced_message(scope, before)
    await load_message_users(scope.runtime, [before, referenced])
    values: dict[str, Any] = {} if poll is None else {"poll": poll}
    content = before.content
    if body.content is not UNSET:
        content = values["content"] = await with_usable_emojis(scope, strip_content(body.content))
    content = content or get_requested_text(body, before)
    if body.content is not UNSET or body.allowed_mentions is not UNSET or content != before.text:
        mentions = await _resolve_mentions(scope, content, body, referenced, before.via)
        values["mentions"] = mentions.users
        values["mention_roles"] = mentions.roles
        values["mention_everyone"] = mentions.everyone
    if body.sticker_ids is not UNSET:
        values["stickers"] = await resolve_stickers(scope, body.sticker_ids or ())
    prepared = await prepare_attachments(scope, body, uploaded_files(before))
    if changes_content and scope.snapshot.automod_rules:
        embeds = embeds_json(body.embeds) if body.embeds else before.embeds
        draft = values | {"content": content, "embeds": embeds, "attachments": prepared.files}
        await screen_message(scope, msgspec.structs.replace(before, **draft), before)
    if body.attachments is not UNSET or scope.uploads:
        values["attachments"] = await commit_attachments(scope, prepared)
    # Read the message again, because another edit may have come in. Nothing awaits from here on.
    before = current()
    if body.flags is not UNSET:
        changed = (body.flags or 0) & MessageFlag.SUPPRESS_EMBEDS
        values["flags"] = before.flags & ~MessageFlag.SUPPRESS_EMBEDS | changed
    files = values.get("attachments", before.attachments)
    omitted = [
        attachment
        for attachment in before.attachments
        if attachment.id not in {file.id for file in files}
    ]
    if body.embeds is not UNSET:
        values["embeds"] = embeds_json(body.embeds or (), [*files, *omitted])
    # Readers do not see the files of embeds among the attachments, so an edit cannot name them.
    # They stay as long as an embed shows them.
    in_embeds = embedded_files(values.get("embeds", before.embeds), omitted)
    values["attachments"] = (*files, *in_embeds)
    if changes_content and before.flags & MessageFlag.LOADING:
        # A deferred answer gets its first content. That does not count as an edit.
        values["flags"] = values.get("flags", before.flags) & ~MessageFlag.LOADING
    elif changes_content:
        values["edited_at_ms"] = scope.runtime.wall_ms()
    after = keep_previews(before, msgspec.structs.replace(before, **values))
    if is_author:
        after = with_components(after, body, omitted, interactive=_is_interactive(after))
    parts = (after.content, after.embeds, after.attachments, after.stickers, after.components)
    if not any(parts) and after.poll is None:
        raise ApiError(EMPTY_MESSAGE)
    return before, after


async def send_edit(scope: ChannelScope, before: Message, after: Message) -> MessageObject:
    """Store and publish an edited message; return it as the caller sees it."""
    if after != before:
        entry = LogEntry(EntryKind.UPDATE, after.channel_id, after.id, encode_record(after))
        await post_change(scope, entry, MessageUpdate(after, get_referenced_message(scope, after)))
        scope.rollback.clear()
        scope.runtime.messages.preview_links(scope.aggregate, after)
        if scope.automod_matches:
            await flag_message(scope, after.id)
        remaining_ids = {attachment.id for attachment in after.attachments}
        with best_effort("file cleanup"):
            await delete_files(
                scope.runtime,
                [
                    attachment
                    for attachment in before.attachments
                    if attachment.id not in remaining_ids
                ],
            )
    return (await render_messages(scope, [after]))[0]


@operation(
    "DELETE",
    "/channels/{channel_id}/messages/{message_id}",
    rate=Rate(5, per=1),
)
async def delete_message(scope: MessageScope, message_id: int) -> None:
    """Delete your own message, or any message with MANAGE_MESSAGES.

    Messages of others are kept for an undo. Deleting your own also erases a kept copy.
    """
    deleted = scope.runtime.log.get(scope.channel.id, message_id) is None
    if deleted and await erase_undo_copies(scope, message_id) and scope.member is None:
        return  # The operator learns of the success. For authors, the message was gone already.
    message = require_message(scope, message_id)
    if message.type in UNDELETABLE_TYPES:
        raise ApiError(SYSTEM_MESSAGE)
    is_author = message.author_id == scope.caller.user_id
    if not is_author:
        scope.require(P.MANAGE_MESSAGES)
    action_of = begin_deletion(scope, AuditAction.MESSAGE_DELETE, message.author_id)
    async with retain_for_undo(scope, [message], action_of) as to_delete:
        if not to_delete:
            raise ApiError(UNKNOWN_MESSAGE)
        await remove_message(scope, to_delete[0])
    if is_author and scope.snapshot.guild is not None:
        # A crash can leave a copy of a message that is still there.
        scope.runtime.tasks.start(erase_undo_copies(scope, message_id), name="erase-copies")
    if not is_author and scope.snapshot.guild is not None:
        options = {"channel_id": str(scope.channel.id), "count": "1"}
        with best_effort("audit entry"):
            await scope.write_audit(
                AuditDraft(AuditAction.MESSAGE_DELETE, message.author_id, options=options)
            )


async def remove_message(scope: ChannelScope, message: Message) -> None:
    """Delete a message with its files, and tell its readers."""
    entry = LogEntry(EntryKind.DELETE, message.channel_id, message.id, None)
    await post_change(scope, entry, MessageDelete(message.channel_id, message.id))
    with best_effort("file cleanup"):
        await delete_files(scope.runtime, message.attachments)


async def delete_messages(scope: GuildScope, channel_id: int, message_ids: list[int]) -> list[int]:
    """Delete messages in one step of the log, with one event; return the IDs that existed."""
    runtime = scope.runtime
    posted = [
        runtime.append(scope.aggregate, LogEntry(EntryKind.DELETE, channel_id, message_id))
        for message_id in message_ids
    ]
    outcomes = await asyncio.gather(*posted, return_exceptions=True)
    deleted = [i for i, outcome in zip(message_ids, outcomes, strict=True) if outcome is None]
    if deleted:
        runtime.publish(scope.aggregate, events=[MessageDeleteBulk(channel_id, tuple(deleted))])
    for outcome in outcomes:
        if outcome is not None and not isinstance(outcome, EntryNotFoundError):
            raise outcome
    return deleted


def strip_content(content: str | UnsetType | None) -> str:
    """Return the content of a message as it is stored, without white space at both ends."""
    return content.strip() if isinstance(content, str) else ""


async def post_change(
    scope: ChannelScope, entry: LogEntry, *events: MessageUpdate | MessageDelete
) -> None:
    """Store a change of a message, and tell its readers; refuse with 10008 if it is gone."""
    try:
        await scope.runtime.append(scope.aggregate, entry, *events)
    except EntryNotFoundError as error:
        raise ApiError(UNKNOWN_MESSAGE) from error


def _nonce_key(scope: ChannelScope, body: MessageCreateForm) -> bytes | None:
    if not body.nonce or not body.enforce_nonce:
        return None
    text = f"{scope.channel.id}/{scope.caller.user_id}/{body.nonce}"
    return hashlib.blake2b(text.encode(), digest_size=16).digest()


def _find_by_nonce(scope: ChannelScope, key: bytes) -> Message | None:
    """Return the message that was sent with the same nonce in the last ten minutes."""
    message_id = scope.runtime.log.find_nonce(key, scope.runtime.wall_ms())
    return (
        None
        if message_id is None
        else try_decode_message(scope.runtime.log.get(scope.channel.id, message_id))
    )


async def _render_for_author(
    scope: ChannelScope, message: Message, nonce: str | int | None, *, new: bool
) -> MessageObject:
    """Render a message for its author."""
    referenced = get_referenced_message(scope, message)
    await load_message_users(scope.runtime, [message, referenced])
    attached: Mapping[int, MessageMarks] = {}
    if referenced is not None or not new:
        ids = [each.id for each in (message, referenced) if each is not None]
        attached = await scope.runtime.log.load_marks(scope.channel.id, ids, scope.caller.user_id)
    full_content = referenced is None or can_read_content(scope)
    rendered = render_message(scope, message, referenced, attached, full_content=full_content)
    if nonce is not None:
        rendered.nonce = nonce
    return rendered


def _enforce_slow_mode(scope: ChannelScope) -> None:
    """Refuse a message in slow mode if the author has to wait. BYPASS_SLOWMODE lifts the limit.

    The message is sent in the same step of the event loop, so two at once cannot both pass.
    """
    if scope.channel.rate_limit_per_user and check_slow_mode(scope):
        start_slow_mode(scope, scope.caller.user_id)


def check_slow_mode(scope: ChannelScope) -> bool:
    """Refuse a caller who has to wait in slow mode; return whether slow mode applies to them."""
    if not scope.channel.rate_limit_per_user or scope.caller.kind == "bot":
        return False
    if scope.has_permission(P.BYPASS_SLOWMODE):
        return False
    now = scope.runtime.clock.now()
    if cooldown := scope.runtime.counters.slow_mode.get(
        (scope.channel.id, scope.caller.user_id), now
    ):
        raise rate_limited(round(cooldown.ends - now, 3), error=SLOWMODE)
    return True


def start_slow_mode(scope: ChannelScope, user_id: int) -> None:
    """Start a person's wait in slow mode, unless they wait already."""
    if interval_s := scope.channel.rate_limit_per_user:
        key, now = (scope.channel.id, user_id), scope.runtime.clock.now()
        if not scope.runtime.counters.slow_mode.use(key, 1, 1, now, interval_s):
            scope.rollback.append(partial(scope.runtime.counters.slow_mode.refund, key))


def _resolve_reply(
    scope: ChannelScope, body: MessageCreateForm
) -> tuple[MessageReference | None, Message | None]:
    requested = body.message_reference
    if requested is None:
        return None, None
    if not scope.has_permission(P.READ_MESSAGE_HISTORY):
        raise ApiError(NO_REPLY_WITHOUT_HISTORY)
    if requested.channel_id not in (None, scope.channel.id):
        raise invalid_form(CROSS_CHANNEL_REFERENCE)
    referenced = try_decode_message(scope.runtime.log.get(scope.channel.id, requested.message_id))
    if referenced is None:
        if requested.fail_if_not_exists is False:
            return None, None
        raise invalid_form(UNKNOWN_REFERENCE)
    if referenced.type not in USER_MESSAGE_TYPES:
        raise invalid_form(SYSTEM_REFERENCE)
    guild = scope.snapshot.guild
    guild_id = None if guild is None else guild.id
    reference = MessageReference(scope.channel.id, requested.message_id, guild_id)
    return reference, referenced


async def _resolve_mentions(
    scope: ChannelScope,
    content: str,
    body: MessageFields,
    referenced: Message | None,
    via: WebhookOrigin | None,
) -> ParsedMentions:
    """Return who is mentioned, without unknown users. The others are in memory afterwards."""
    if referenced is None and "@" not in content:
        return _NO_MENTIONS
    mentions = parse_mentions(
        content,
        mention_policy(body.allowed_mentions or (None if via is None else _USER_MENTIONS_ONLY)),
        scope.snapshot.roles,
        scope.permissions,
        None if referenced is None or referenced.by_webhook else referenced.author_id,
    )
    if not mentions.users:
        return mentions
    await scope.runtime.load_users(mentions.users)
    known = tuple(
        i for i in mentions.users if scope.runtime.cached_user_in(scope.aggregate.id, i) is not None
    )
    return ParsedMentions(mentions.everyone, known, mentions.roles)
