"""Creating messages.

A new message passes through three stages:

1. Validate: reject the wrong channel type, empty content and missing permissions.
2. Compose: resolve the reply, mentions, stickers and poll, run automod, store attachments,
   and roll dice.
3. Send: append the message to the log, which publishes MESSAGE_CREATE once it is on disk.

Webhooks, interactions and forum posts compose and send in separate calls. A side effect that must
not outlast a rejected request registers its inverse in `scope.rollback`.
"""

import secrets
from collections.abc import Mapping
from typing import Any

from msgspec import UnsetType
from msgspec.structs import replace

from hearth.actions.messages.archive import writes_in_public
from hearth.actions.messages.automod import screen_message
from hearth.actions.messages.automod_actions import ViolationLocation, executing_after
from hearth.actions.messages.bridge import bridge_mark
from hearth.actions.messages.characters import resolve_character
from hearth.actions.messages.components import require_bot_for_components
from hearth.actions.messages.dice import count_roll, restore_roll_count
from hearth.actions.messages.dm_access import open_dm_for_all
from hearth.actions.messages.e2ee.checks import check_ciphertext, require_unchanged_roster
from hearth.actions.messages.expressions.emoji_access import with_usable_emojis
from hearth.actions.messages.expressions.stickers import resolve_stickers
from hearth.actions.messages.files.attachments import (
    commit_attachments,
    prepare_attachments,
)
from hearth.actions.messages.files.local_links import localize_media, preview_local_links
from hearth.actions.messages.files.voice_messages import (
    validate_voice_message,
    with_waveform,
)
from hearth.actions.messages.forwards import compose_forward
from hearth.actions.messages.polls.create import compose_poll, schedule_poll_end
from hearth.actions.messages.raid_detection import count_newcomer_message
from hearth.actions.messages.render import (
    WEBHOOK_AUTHOR,
    can_read_content,
    fetch_referenced,
    load_message_users,
    preload_messages,
    render_message,
    try_decode_message,
)
from hearth.actions.messages.retries import find_original, get_retry_key, has_lasting_nonce
from hearth.actions.messages.slow_mode import check_slow_mode, enforce_slow_mode
from hearth.actions.messages.thread_activity import prepare_thread_for_message, require_unlocked
from hearth.core.bots.components.messages import get_requested_text, with_components
from hearth.core.errors import (
    EMPTY_MESSAGE,
    NO_REPLY_WITHOUT_HISTORY,
    NOT_A_TEXT_CHANNEL,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.channels import TEXT_CHANNELS
from hearth.core.messages.dice import parse_roll, roll_content, roll_dice
from hearth.core.messages.embeds import embeds_json
from hearth.core.messages.events import (
    MessageCreate,
)
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.log import EntryKind, LogEntry, MessageMarks
from hearth.core.messages.mentions import ParsedMentions, mention_policy, parse_mentions
from hearth.core.messages.models import (
    CROSS_CHANNEL_REFERENCE,
    FORWARD_REFERENCE,
    SYSTEM_REFERENCE,
    UNKNOWN_REFERENCE,
    USER_MESSAGE_TYPES,
    AllowedMentions,
    Message,
    MessageCreateForm,
    MessageFields,
    MessageFlag,
    MessageObject,
    MessageReference,
    MessageType,
    ReferenceRequest,
    WebhookOrigin,
    message_object,
)
from hearth.core.messages.previews.embeds import with_previews
from hearth.core.messages.record import encode_record
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.runtime.idempotency import check_replay, claim_key
from hearth.runtime.scopes import ChannelScope, MessageScope

SETTABLE_FLAGS = (
    MessageFlag.SUPPRESS_EMBEDS | MessageFlag.SUPPRESS_NOTIFICATIONS | MessageFlag.IS_VOICE_MESSAGE
)
"""Flags that a client may set. Other bits are ignored."""

_NO_MENTIONS = ParsedMentions()

_USER_MENTIONS_ONLY = AllowedMentions(parse=["users"])
"""The default `allowed_mentions` for webhooks and interaction responses."""


@operation(
    "POST",
    "/channels/{channel_id}/messages",
    needs=P.SEND_MESSAGES,
    rate=Rate(5, per=5),
    files=P.ATTACH_FILES,
    guests=True,
)
async def create_message(scope: MessageScope, body: MessageCreateForm) -> MessageObject:
    """Send a message. It is durably stored before the response is returned."""
    scope.runtime.settings.limits.check_message(scope.caller, body.content)
    return await write_message(scope, body)


async def write_message(
    scope: MessageScope,
    body: MessageCreateForm,
    files: tuple[Attachment, ...] = (),
    *,
    key: bytes | None = None,
) -> MessageObject:
    """Validate, compose and send a message.

    A scheduled message passes its stored `files`, and an idempotency `key` that acts as its nonce.
    """
    _validate_message(scope, body, files)
    nonce = body.nonce or None
    key = key or get_retry_key(scope, body)
    if key is not None:
        return await _write_once(scope, body, files, nonce, key)
    message, referenced = await _compose(scope, body, files)
    return await send_message(scope, message, referenced, nonce)


async def _write_once(
    scope: MessageScope,
    body: MessageCreateForm,
    files: tuple[Attachment, ...],
    nonce: str | int | None,
    key: bytes,
) -> MessageObject:
    """Send a message, or return the one that an earlier request with this nonce created."""
    # Serialize requests with the same nonce, so that a retry finds the first one's message.
    inflight = await claim_key(scope.aggregate, key)
    try:
        original = await find_original(scope, body, key)
        if original is not None:
            check_replay(scope)
            return await _render_for_author(scope, original, nonce, is_new=False)
        message, referenced = await _compose(scope, body, files)
        return await send_message(scope, message, referenced, nonce, key)
    finally:
        inflight.pop(key).set_result(None)


# Validate


def _validate_message(
    scope: ChannelScope, body: MessageCreateForm, files: tuple[Attachment, ...]
) -> None:
    if scope.channel.type not in TEXT_CHANNELS:
        raise ApiError(NOT_A_TEXT_CHANNEL)
    if scope.channel.locked:
        require_unlocked(scope)
    _validate_content(scope, body, files)


def _validate_content(
    scope: ChannelScope, body: MessageCreateForm, files: tuple[Attachment, ...]
) -> None:
    if not (_has_content(body) or scope.uploads or files):
        raise ApiError(EMPTY_MESSAGE)
    require_bot_for_components(scope, body)
    if files:
        scope.require(P.ATTACH_FILES)
    if body.embeds:
        scope.require(P.EMBED_LINKS)
    if body.tts:
        scope.require(P.SEND_TTS_MESSAGES)


def _has_content(body: MessageCreateForm) -> bool:
    return bool(
        strip_content(body.content)
        or body.embeds
        or body.attachments
        or body.sticker_ids
        or body.components
        or body.poll
        or body.ciphertext
        or _forward_reference(body)
    )


def _forward_reference(body: MessageCreateForm) -> ReferenceRequest | None:
    reference = body.message_reference
    if reference is None or reference.type != FORWARD_REFERENCE:
        return None
    return reference


def strip_content(content: str | UnsetType | None) -> str:
    """Return message text as it is stored, without leading and trailing whitespace."""
    return content.strip() if isinstance(content, str) else ""


# Compose


async def compose_message(
    scope: ChannelScope, body: MessageCreateForm, via: WebhookOrigin
) -> tuple[Message, Message | None]:
    """Build a webhook message, and return it with the message that it replies to.

    The caller is the author, and does not have to be a member. This stores the attachments; pass
    the result to `send_message`.
    """
    _validate_message(scope, body, ())
    return await _compose(scope, body, (), via)


async def compose_first_message(
    scope: ChannelScope, body: MessageCreateForm, via: WebhookOrigin | None
) -> Message:
    """Build the opening message of a forum post, which cannot be a reply or a forward."""
    body = replace(body, message_reference=None)
    _validate_content(scope, body, ())
    message, _ = await _compose(scope, body, (), via)
    return message


def _draft(scope: ChannelScope, body: MessageCreateForm, content: str, **fields: Any) -> Message:
    return Message(
        id=0,
        channel_id=scope.channel.id,
        author_id=scope.caller.user_id,
        type=MessageType.DEFAULT,
        content=content,
        embeds=embeds_json(body.embeds or ()),
        **fields,
    )


async def _compose(
    scope: ChannelScope,
    body: MessageCreateForm,
    files: tuple[Attachment, ...],
    via: WebhookOrigin | None = None,
) -> tuple[Message, Message | None]:
    """Build a message, and return it with the message that it replies to."""
    if via is None and scope.channel.type in TEXT_CHANNELS:
        # Reject before automod runs, or it would count the client's retries as spam.
        check_slow_mode(scope)
        scope.runtime.require_log_space()
    if body.ciphertext is not None:
        await check_ciphertext(scope, body.ciphertext, body.roster)
    character = None if body.character_id is None else await resolve_character(scope, body)
    if (forwarded := _forward_reference(body)) is not None:
        forward = await compose_forward(scope, body, forwarded)
        forward = replace(
            forward,
            public=writes_in_public(scope, body) or None,
            bridge=bridge_mark(scope, body),
            keeps_unread=_follows_unseen(scope, body) or None,
            character=character,
        )
        return forward, None

    voice = validate_voice_message(scope, body)
    content, dice = strip_content(body.content), None
    if body.roll:
        dice, content = parse_roll(content)
        await restore_roll_count(scope)
    content = await with_usable_emojis(scope, content)
    if body.message_reference is not None:
        await preload_messages(scope, [(scope.channel.id, body.message_reference.message_id)])
    reference, referenced = _resolve_reply(scope, body)
    text = content or get_requested_text(body)
    mentions = await resolve_mentions(scope, text, body, referenced, via)
    if referenced is not None:
        await load_message_users(scope.runtime, [referenced])
    stickers = await resolve_stickers(scope, body.sticker_ids) if body.sticker_ids else ()
    poll = await compose_poll(scope, body.poll) if body.poll else None
    if body.embeds or body.components:
        await localize_media(scope, body)
    previews = await preview_local_links(scope, content) if "://" in content else ()
    prepared = await prepare_attachments(scope, body, files)

    # Automod checks a draft, so that a blocked message does not consume its uploads.
    if scope.snapshot.automod_rules:
        draft = _draft(
            scope, body, content, attachments=prepared.files, stickers=stickers, poll=poll
        )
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
        public=writes_in_public(scope, body) or None,
        bridge=bridge_mark(scope, body),
        keeps_unread=_follows_unseen(scope, body) or None,
        character=character,
        ciphertext=body.ciphertext,
    )
    if dice is not None:
        # Roll after automod, or a keyword rule could reveal a result, or block the unwanted ones.
        roll = roll_dice(dice, secrets.randbelow)
        content = roll_content(roll, label=content)
        message = replace(message, content=content, roll=roll, roll_number=count_roll(scope))
    if previews:
        message = with_previews(message, previews)
    return with_components(message, body, interactive=is_interactive(message)), referenced


def _follows_unseen(scope: ChannelScope, body: MessageCreateForm) -> bool:
    """Return whether a message lands behind others that its author never saw."""
    if body.last_read_id is None:
        return False
    return (scope.aggregate.last_id(scope.channel.id) or 0) > int(body.last_read_id)


def _resolve_reply(
    scope: ChannelScope, body: MessageCreateForm
) -> tuple[MessageReference | None, Message | None]:
    """Return a reply's reference and the message it points to, or (None, None)."""
    requested = body.message_reference
    if requested is None:
        return None, None
    if not scope.has_permission(P.READ_MESSAGE_HISTORY):
        raise ApiError(NO_REPLY_WITHOUT_HISTORY)
    if requested.channel_id not in (None, scope.channel.id):
        raise invalid_form(CROSS_CHANNEL_REFERENCE)
    referenced = try_decode_message(scope.runtime.log.get(scope.channel.id, requested.message_id))
    if referenced is None or (
        scope.caller.guest and not scope.guest_view().has_message(referenced)
    ):
        if requested.fail_if_not_exists is False:
            return None, None
        raise invalid_form(UNKNOWN_REFERENCE)
    if referenced.type not in USER_MESSAGE_TYPES:
        raise invalid_form(SYSTEM_REFERENCE)
    guild = scope.snapshot.guild
    guild_id = None if guild is None else guild.id
    reference = MessageReference(scope.channel.id, requested.message_id, guild_id)
    return reference, referenced


async def resolve_mentions(
    scope: ChannelScope,
    text: str,
    body: MessageFields,
    referenced: Message | None,
    via: WebhookOrigin | None,
) -> ParsedMentions:
    """Return the permitted mentions in `text`. Loads the users, and drops unknown IDs."""
    if referenced is None and "@" not in text:
        return _NO_MENTIONS
    allowed = body.allowed_mentions or None
    if allowed is None and via is not None:
        allowed = _USER_MENTIONS_ONLY
    replied_to = None if referenced is None or referenced.by_webhook else referenced.author_id
    policy = mention_policy(allowed)
    mentions = parse_mentions(text, policy, scope.snapshot.roles, scope.permissions, replied_to)
    if scope.caller.guest:  # They neither notify anybody outside the call, nor learn a name.
        in_call = scope.guest_view().snapshot.members
        return ParsedMentions(users=tuple(filter(in_call.__contains__, mentions.users)))
    if not mentions.users:
        return mentions

    await scope.runtime.load_users(mentions.users)
    user_ids = tuple(
        user_id
        for user_id in mentions.users
        if scope.runtime.cached_user_in(scope.aggregate.id, user_id) is not None
    )
    return replace(mentions, users=user_ids)


def is_interactive(message: Message) -> bool:
    """Return whether an application can handle this message's components."""
    return message.via is None or message.via.application_id is not None


# Send


async def send_message(
    scope: ChannelScope,
    message: Message,
    referenced: Message | None = None,
    nonce: str | int | None = None,
    nonce_key: bytes | None = None,
) -> MessageObject:
    """Store and publish a composed message, then render it for its author."""
    await store_message(scope, message, referenced, nonce, nonce_key)
    author = WEBHOOK_AUTHOR if message.by_webhook else scope.runtime.cached_user(message.author_id)
    needs_lookups = (
        message.reference or message.mentions or message.attachments or message.interaction
    )
    if author is not None and not needs_lookups:
        rendered = message_object(message, author, nonce=nonce)  # Fast path for plain text.
        if message.keeps_unread:
            rendered.keeps_unread = True
        return rendered
    return await _render_for_author(scope, message, nonce, is_new=True)


async def store_message(
    scope: ChannelScope,
    message: Message,
    referenced: Message | None = None,
    nonce: str | int | None = None,
    nonce_key: bytes | None = None,
) -> None:
    """Append a composed message to the log and publish MESSAGE_CREATE."""
    runtime, aggregate = scope.runtime, scope.aggregate
    runtime.require_log_space()
    enforce_slow_mode(scope)
    joins = aggregate.joins
    if joins is not None and scope.caller.user_id in joins.newcomers:
        count_newcomer_message(scope, joins)

    # Recipients need the DM or the thread membership before the message reaches them.
    if scope.snapshot.guild is None:
        await open_dm_for_all(scope)
    elif scope.channel.id not in scope.snapshot.channels:
        await prepare_thread_for_message(scope, message)
    if message.poll is not None and message.poll.counts is None:  # A bridged one may have ended.
        await schedule_poll_end(runtime, message, message.poll.ends_at_ms)

    if scope.snapshot.guild is None:
        require_unchanged_roster(scope)
    record = encode_record(message)
    entry = LogEntry(EntryKind.CREATE, message.channel_id, message.id, record, nonce=nonce_key)
    entry.has_lasting_nonce = has_lasting_nonce(scope)
    event = MessageCreate(message, referenced, nonce)
    if violations := scope.automod_matches:
        location, scope.automod_matches = ViolationLocation(scope.channel, message.id), ()
        async with executing_after(scope, scope.caller.user_id, violations, location):
            await runtime.append(aggregate, entry, event)
    else:
        await runtime.append(aggregate, entry, event)

    # The message is durable, so a later error must not roll back its attachments.
    scope.rollback.clear()
    runtime.messages.preview_links(aggregate, message)


async def _render_for_author(
    scope: ChannelScope, message: Message, nonce: str | int | None, *, is_new: bool
) -> MessageObject:
    (referenced,) = await fetch_referenced(scope.runtime, [message])
    await load_message_users(scope.runtime, [message, referenced])
    marks: Mapping[int, MessageMarks] = {}
    if referenced is not None or not is_new:  # A new message has no reactions or pin yet.
        ids = [message.id] if referenced is None else [message.id, referenced.id]
        marks = await scope.runtime.log.load_marks(scope.channel.id, ids, scope.caller.user_id)
    full_content = referenced is None or can_read_content(scope)
    rendered = render_message(scope, message, referenced, marks, full_content=full_content)
    if nonce is not None:
        rendered.nonce = nonce
    if message.keeps_unread:
        rendered.keeps_unread = True
    return rendered
