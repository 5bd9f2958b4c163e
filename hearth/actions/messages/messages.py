"""Messages: write, read, edit, delete (Discord reference, "Message resource")."""

import asyncio
import hashlib
import logging
from collections.abc import Callable, Mapping
from functools import partial
from typing import Any

import msgspec
from msgspec import UNSET, UnsetType

from hearth.actions.messages.attachments import attach, delete_files, prepare
from hearth.actions.messages.automod import flag_message, screen_message
from hearth.actions.messages.components import require_bot
from hearth.actions.messages.emoji_access import with_usable_emojis
from hearth.actions.messages.forwards import compose_forward
from hearth.actions.messages.in_threads import before_message, require_unlocked
from hearth.actions.messages.keeping import deletion, erase_copies, keeping
from hearth.actions.messages.new_polls import compose_poll, edited_poll, note_end
from hearth.actions.messages.newcomers import count_message
from hearth.actions.messages.reach import open_for_all, require_reachable
from hearth.actions.messages.reading import (
    WEBHOOK,
    all_readable,
    fetch_message,
    load_named,
    message_of,
    page,
    readable,
    reads_content,
    referenced_by,
    show,
)
from hearth.actions.messages.stickers import stickers_of
from hearth.actions.messages.voice_messages import refuse_edit, voice_message, with_waveform
from hearth.core.components.messages import asked_text, with_components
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
    Refused,
    invalid_form,
    rate_limited,
)
from hearth.core.events.messages import (
    MessageCreate,
    MessageDelete,
    MessageDeleteBulk,
    MessageUpdate,
)
from hearth.core.limits import Rate
from hearth.core.mentions import Mentions, allowed, find
from hearth.core.models.attachments import Attachment
from hearth.core.models.audit import AuditAction
from hearth.core.models.channels import TEXT_CHANNELS
from hearth.core.models.embeds import embedded, embeds_json
from hearth.core.models.messages import (
    FORWARD,
    LASTING,
    REFERENCE_ELSEWHERE,
    SYSTEM_REFERENCE,
    UNKNOWN_REFERENCE,
    WRITTEN,
    AllowedMentions,
    Message,
    MessageEdit,
    MessageFields,
    MessageFlag,
    MessageObject,
    MessageReference,
    MessagesQuery,
    MessageType,
    ReferenceRequest,
    Via,
    message_object,
)
from hearth.core.models.messages import MessageCreate as MessageCreateBody
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.ports.message_log import Attached, Entry, Kind, Missing
from hearth.core.previews import keep_previews, own_files
from hearth.core.record import encode
from hearth.world.rollback import best_effort
from hearth.world.scopes import Audit, InChannel, InGuild, InMessages

logger = logging.getLogger(__name__)

SETTABLE_FLAGS = (
    MessageFlag.SUPPRESS_EMBEDS | MessageFlag.SUPPRESS_NOTIFICATIONS | MessageFlag.IS_VOICE_MESSAGE
)

_NOBODY = Mentions(False, (), ())

_USERS_ONLY = AllowedMentions(parse=["users"])
"""The mentions of webhooks and interactions that send no `allowed_mentions`."""


@operation(
    "POST",
    "/channels/{channel_id}/messages",
    needs=P.SEND_MESSAGES,
    rate=Rate(5, per=5),
    files=P.ATTACH_FILES,
)
async def create_message(here: InMessages, body: MessageCreateBody) -> MessageObject:
    """Write a message. It is stored and on its way to all readers when the reply comes."""
    return await write_message(here, body)


async def write_message(
    here: InMessages, body: MessageCreateBody, files: tuple[Attachment, ...] = ()
) -> MessageObject:
    """Write a message, also with `files` that were stored when it was scheduled."""
    _check(here, body, files)
    if here.snapshot.guild is None:
        await require_reachable(here)
    key, nonce = _nonce_key(here, body), body.nonce or None
    if key is None:
        return await send_message(here, *await _compose(here, body, files), nonce)
    # Calls with the same nonce run one after the other, so that later ones find the message.
    while (other := here.home.busy.inflight.get(key)) is not None:
        await asyncio.wait([other])
    earlier = _sent_with_nonce(here, key)
    if earlier is not None:
        return await _answer(here, earlier, nonce, new=False)
    # Look the table up again: the home may have dropped the old one while this call waited.
    inflight = here.home.busy.inflight
    inflight[key] = asyncio.get_running_loop().create_future()
    try:
        return await send_message(here, *await _compose(here, body, files), nonce, key)
    finally:
        inflight.pop(key).set_result(None)


async def compose_message(
    here: InChannel, body: MessageCreateBody, via: Via
) -> tuple[Message, Message | None]:
    """Return a new message that comes through a webhook, and the one that it replies to.

    The author is `here.who`, who need not be a member. Files are stored; `send_message` posts.
    """
    _check(here, body, ())
    return await _compose(here, body, (), via)


async def compose_first_message(
    here: InChannel, body: MessageCreateBody, via: Via | None
) -> Message:
    """Return the first message for a post of this forum. It can reply to nothing."""
    body = msgspec.structs.replace(body, message_reference=None)
    _check_parts(here, body, ())
    return (await _compose(here, body, (), via))[0]


def _check(here: InChannel, body: MessageCreateBody, files: tuple[Attachment, ...]) -> None:
    """Refuse a message that the channel does not take, or that has wrong parts."""
    if here.channel.type not in TEXT_CHANNELS:
        raise Refused(NOT_A_TEXT_CHANNEL)
    if here.channel.locked:
        require_unlocked(here)
    _check_parts(here, body, files)


def _check_parts(here: InChannel, body: MessageCreateBody, files: tuple[Attachment, ...]) -> None:
    """Refuse an empty message, and parts that the caller may not send."""
    given = (trimmed(body.content), body.embeds, body.attachments, here.uploads, body.sticker_ids)
    if not any(given) and not (files or body.components or body.poll or _forwarded(body)):
        raise Refused(EMPTY_MESSAGE)
    require_bot(here, body)
    if files:
        here.require(P.ATTACH_FILES)
    if body.embeds:
        here.require(P.EMBED_LINKS)
    if body.tts:
        here.require(P.SEND_TTS_MESSAGES)


def _forwarded(body: MessageCreateBody) -> ReferenceRequest | None:
    """Return the message that a request forwards, if it is a forward."""
    wanted = body.message_reference
    return wanted if wanted is not None and wanted.type == FORWARD else None


async def _compose(
    here: InChannel, body: MessageCreateBody, files: tuple[Attachment, ...], via: Via | None = None
) -> tuple[Message, Message | None]:
    if via is None and here.channel.type in TEXT_CHANNELS:
        # Refuse early, or automod would take the retries for spam.
        require_turn(here)
        here.world.require_log_room()
    if (forwarded := _forwarded(body)) is not None:
        return await compose_forward(here, body, forwarded), None
    voice = voice_message(here, body)
    content = await with_usable_emojis(here, trimmed(body.content))
    reference, referenced = _reply(here, body)
    mentions = await _mentions(here, content or asked_text(body), body, referenced, via)
    if referenced is not None:
        await load_named(here.world, [referenced])
    stickers = await stickers_of(here, body.sticker_ids) if body.sticker_ids else ()
    poll = await compose_poll(here, body.poll) if body.poll else None
    ready = await prepare(here, body, files)
    if here.snapshot.automod_rules:
        draft = Message(
            id=0, channel_id=here.channel.id, author_id=here.who.user_id, type=MessageType.DEFAULT,
            content=content, embeds=embeds_json(body.embeds or ()), attachments=ready.files,
            stickers=stickers, poll=poll,
        )  # fmt: skip
        await screen_message(here, draft)
    attachments = await attach(here, ready)
    if voice is not None:
        attachments = with_waveform(voice, attachments)
    message = Message(
        id=here.world.make_id(),
        channel_id=here.channel.id,
        author_id=here.who.user_id,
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
    return with_components(message, body, interactive=_is_answered(message)), referenced


def _is_answered(message: Message) -> bool:
    """Return whether an application would answer the buttons of a message."""
    return message.via is None or message.via.application_id is not None


async def store_message(
    here: InChannel,
    message: Message,
    referenced: Message | None = None,
    nonce: str | int | None = None,
    key: bytes | None = None,
) -> None:
    """Store and publish a new message."""
    here.world.require_log_room()
    _slow_down(here)
    if (joins := here.home.joins) is not None and here.who.user_id in joins.newcomers:
        count_message(here, joins)
    if here.snapshot.guild is None:
        await open_for_all(here)
    elif here.channel.id not in here.snapshot.channels:
        await before_message(here, message)
    if message.poll is not None:
        await note_end(here.world, message, message.poll.ends_at_ms)
    entry = Entry(Kind.CREATE, message.channel_id, message.id, encode(message), nonce=key)
    await here.world.post(here.home, entry, MessageCreate(message, referenced, nonce))
    here.rollback.clear()
    here.world.preview_links(here.home, message)
    if here.caught:
        await flag_message(here, message.id)


async def send_message(
    here: InChannel,
    message: Message,
    referenced: Message | None = None,
    nonce: str | int | None = None,
    key: bytes | None = None,
) -> MessageObject:
    """Store and publish a new message; return it as its author sees it."""
    await store_message(here, message, referenced, nonce, key)
    user = WEBHOOK if message.by_webhook else here.world.known_user(message.author_id)
    more = message.reference or message.mentions or message.attachments or message.interaction
    if user is not None and not more:
        return message_object(message, user, nonce=nonce)  # The message refers to nothing else.
    return await _answer(here, message, nonce, new=True)


@operation("GET", "/channels/{channel_id}/messages", rate=Rate(50, per=5), anywhere=True)
async def list_messages(here: InMessages, query: MessagesQuery) -> list[MessageObject]:
    """A page of a channel's messages, newest first; empty without READ_MESSAGE_HISTORY."""
    if not here.may(P.READ_MESSAGE_HISTORY):
        return []
    log, channel_id, limit = here.world.log, here.channel.id, query.limit
    if query.around is not None:
        # As on Discord: half of `limit` on both sides, and the message itself. 100 gives 101.
        half = limit // 2
        newer = await log.page(channel_id, half, after=query.around) if half else []
        itself = await log.fetch([(channel_id, query.around)])
        older = await log.page(channel_id, half, before=query.around) if half else []
        records = [*newer, *itself, *older]
    else:
        # Only one of the two counts, and `after` wins, as in the list of a user's guilds.
        before = query.before if query.after is None else None
        records = await log.page(channel_id, limit, before=before, after=query.after)
    messages = all_readable(records)
    newest = query.around is None and query.before is None and query.after is None
    return await page(here, messages, cold=not newest)


@operation(
    "GET",
    "/channels/{channel_id}/messages/{message_id}",
    needs=P.READ_MESSAGE_HISTORY,
    anywhere=True,
)
async def get_message(here: InMessages, message_id: int) -> MessageObject:
    """One message."""
    return (await page(here, [await fetch_message(here, message_id)]))[0]


@operation(
    "PATCH",
    "/channels/{channel_id}/messages/{message_id}",
    rate=Rate(5, per=5),
    files=P.ATTACH_FILES,
)
async def update_message(here: InMessages, message_id: int, body: MessageEdit) -> MessageObject:
    """Edit your own message. With MANAGE_MESSAGES, suppress the embeds of others."""
    return await send_edit(
        here, *await compose_edit(here, body, partial(message_of, here, message_id))
    )


async def compose_edit(
    here: InChannel, body: MessageFields, current: Callable[[], Message]
) -> tuple[Message, Message]:
    """Return a message before and after an edit. `current` returns it as it is at that moment.

    Store the result with `send_edit` before anything else awaits, or another edit could be lost.
    """
    before = current()
    here.require_unarchived()
    require_unlocked(here)
    if before.type not in WRITTEN:
        raise Refused(SYSTEM_MESSAGE)
    own = before.author_id == here.who.user_id
    asked = (body.content, body.embeds, body.allowed_mentions, body.attachments, body.sticker_ids)
    edits = any(value is not UNSET for value in (*asked, body.components)) or bool(here.uploads)
    poll = await edited_poll(here, before, body)
    edits = edits or poll is not None
    if before.forward is not None:
        raise Refused(INVALID_MESSAGE_TYPE)
    if not own:
        if edits:
            raise Refused(NOT_THE_AUTHOR)
        here.require(P.MANAGE_MESSAGES)
    if edits:
        refuse_edit(before)
        if before.poll is not None:
            raise Refused(POLL_STAYS)
    require_bot(here, body)
    if body.embeds:
        here.require(P.EMBED_LINKS)
    referenced = referenced_by(here, before)
    await load_named(here.world, [before, referenced])
    values: dict[str, Any] = {} if poll is None else {"poll": poll}
    content = before.content
    if body.content is not UNSET:
        content = values["content"] = await with_usable_emojis(here, trimmed(body.content))
    content = content or asked_text(body, before)
    if body.content is not UNSET or body.allowed_mentions is not UNSET or content != before.text:
        mentions = await _mentions(here, content, body, referenced, before.via)
        values["mentions"] = mentions.users
        values["mention_roles"] = mentions.roles
        values["mention_everyone"] = mentions.everyone
    if body.sticker_ids is not UNSET:
        values["stickers"] = await stickers_of(here, body.sticker_ids or ())
    ready = await prepare(here, body, own_files(before))
    if edits and here.snapshot.automod_rules:
        embeds = embeds_json(body.embeds) if body.embeds else before.embeds
        draft = values | {"content": content, "embeds": embeds, "attachments": ready.files}
        await screen_message(here, msgspec.structs.replace(before, **draft), before)
    if body.attachments is not UNSET or here.uploads:
        values["attachments"] = await attach(here, ready)
    # Read the message again, because another edit may have come in. Nothing awaits from here on.
    before = current()
    if body.flags is not UNSET:
        changed = (body.flags or 0) & MessageFlag.SUPPRESS_EMBEDS
        values["flags"] = before.flags & ~MessageFlag.SUPPRESS_EMBEDS | changed
    files = values.get("attachments", before.attachments)
    left_out = [each for each in before.attachments if each.id not in {file.id for file in files}]
    if body.embeds is not UNSET:
        values["embeds"] = embeds_json(body.embeds or (), [*files, *left_out])
    # Readers do not see the files of embeds among the attachments, so an edit cannot name them.
    # They stay as long as an embed shows them.
    in_embeds = embedded(values.get("embeds", before.embeds), left_out)
    values["attachments"] = (*files, *in_embeds)
    if edits and before.flags & MessageFlag.LOADING:
        # A deferred answer gets its first content. That does not count as an edit.
        values["flags"] = values.get("flags", before.flags) & ~MessageFlag.LOADING
    elif edits:
        values["edited_at_ms"] = here.world.wall_ms()
    after = keep_previews(before, msgspec.structs.replace(before, **values))
    if own:
        after = with_components(after, body, left_out, interactive=_is_answered(after))
    parts = (after.content, after.embeds, after.attachments, after.stickers, after.components)
    if not any(parts) and after.poll is None:
        raise Refused(EMPTY_MESSAGE)
    return before, after


async def send_edit(here: InChannel, before: Message, after: Message) -> MessageObject:
    """Store and publish an edited message; return it as the caller sees it."""
    if after != before:
        entry = Entry(Kind.UPDATE, after.channel_id, after.id, encode(after))
        await post_change(here, entry, MessageUpdate(after, referenced_by(here, after)))
        here.rollback.clear()
        here.world.preview_links(here.home, after)
        if here.caught:
            await flag_message(here, after.id)
        kept = {each.id for each in after.attachments}
        with best_effort("file cleanup"):
            await delete_files(
                here.world, [each for each in before.attachments if each.id not in kept]
            )
    return (await page(here, [after]))[0]


@operation(
    "DELETE",
    "/channels/{channel_id}/messages/{message_id}",
    rate=Rate(5, per=1),
)
async def delete_message(here: InMessages, message_id: int) -> None:
    """Delete your own message, or any message with MANAGE_MESSAGES.

    Messages of others are kept for an undo. Deleting your own also erases a kept copy.
    """
    gone = here.world.log.get(here.channel.id, message_id) is None
    if gone and await erase_copies(here, message_id) and here.member is None:
        return  # The operator learns of the success. For authors, the message was gone already.
    message = message_of(here, message_id)
    if message.type in LASTING:
        raise Refused(SYSTEM_MESSAGE)
    own = message.author_id == here.who.user_id
    if not own:
        here.require(P.MANAGE_MESSAGES)
    action_of = deletion(here, AuditAction.MESSAGE_DELETE, message.author_id)
    async with keeping(here, [message], action_of) as doomed:
        if not doomed:
            raise Refused(UNKNOWN_MESSAGE)
        await remove_message(here, doomed[0])
    if own and here.snapshot.guild is not None:
        # A crash can leave a copy of a message that is still there.
        here.world.tasks.start(erase_copies(here, message_id), name="erase-copies")
    if not own and here.snapshot.guild is not None:
        options = {"channel_id": str(here.channel.id), "count": "1"}
        with best_effort("audit entry"):
            await here.write_audit(
                Audit(AuditAction.MESSAGE_DELETE, message.author_id, options=options)
            )


async def remove_message(here: InChannel, message: Message) -> None:
    """Delete a message with its files, and tell its readers."""
    entry = Entry(Kind.DELETE, message.channel_id, message.id, None)
    await post_change(here, entry, MessageDelete(message.channel_id, message.id))
    with best_effort("file cleanup"):
        await delete_files(here.world, message.attachments)


async def delete_messages(here: InGuild, channel_id: int, message_ids: list[int]) -> list[int]:
    """Delete messages in one step of the log, with one event; return the IDs that existed."""
    world = here.world
    posted = [
        world.post(here.home, Entry(Kind.DELETE, channel_id, message_id))
        for message_id in message_ids
    ]
    outcomes = await asyncio.gather(*posted, return_exceptions=True)
    gone = [i for i, outcome in zip(message_ids, outcomes, strict=True) if outcome is None]
    if gone:
        world.publish(here.home, tell=[MessageDeleteBulk(channel_id, tuple(gone))])
    for outcome in outcomes:
        if outcome is not None and not isinstance(outcome, Missing):
            raise outcome
    return gone


def trimmed(content: str | UnsetType | None) -> str:
    """Return the content of a message as it is stored, without white space at both ends."""
    return content.strip() if isinstance(content, str) else ""


async def post_change(here: InChannel, entry: Entry, *tell: MessageUpdate | MessageDelete) -> None:
    """Store a change of a message, and tell its readers; refuse with 10008 if it is gone."""
    try:
        await here.world.post(here.home, entry, *tell)
    except Missing as error:
        raise Refused(UNKNOWN_MESSAGE) from error


def _nonce_key(here: InChannel, body: MessageCreateBody) -> bytes | None:
    if not body.nonce or not body.enforce_nonce:
        return None
    text = f"{here.channel.id}/{here.who.user_id}/{body.nonce}"
    return hashlib.blake2b(text.encode(), digest_size=16).digest()


def _sent_with_nonce(here: InChannel, key: bytes) -> Message | None:
    """Return the message that was sent with the same nonce in the last ten minutes."""
    message_id = here.world.log.nonce(key, here.world.wall_ms())
    return None if message_id is None else readable(here.world.log.get(here.channel.id, message_id))


async def _answer(
    here: InChannel, message: Message, nonce: str | int | None, *, new: bool
) -> MessageObject:
    """Render a message for its author."""
    referenced = referenced_by(here, message)
    await load_named(here.world, [message, referenced])
    attached: Mapping[int, Attached] = {}
    if referenced is not None or not new:
        ids = [each.id for each in (message, referenced) if each is not None]
        attached = await here.world.log.attached(here.channel.id, ids, here.who.user_id)
    whole = referenced is None or reads_content(here)
    shown = show(here, message, referenced, attached, whole=whole)
    if nonce is not None:
        shown.nonce = nonce
    return shown


def _slow_down(here: InChannel) -> None:
    """Refuse a message in slow mode if the author has to wait. BYPASS_SLOWMODE lifts the limit.

    The message is sent in the same step of the event loop, so two at once cannot both pass.
    """
    if here.channel.rate_limit_per_user and require_turn(here):
        use_turn(here, here.who.user_id)


def require_turn(here: InChannel) -> bool:
    """Refuse a caller who has to wait in slow mode; return whether slow mode applies to them."""
    if not here.channel.rate_limit_per_user or here.who.kind == "bot":
        return False
    if here.may(P.BYPASS_SLOWMODE):
        return False
    now = here.world.clock.now()
    if used := here.world.counters.slow_mode.get((here.channel.id, here.who.user_id), now):
        raise rate_limited(round(used.ends - now, 3), error=SLOWMODE)
    return True


def use_turn(here: InChannel, user_id: int) -> None:
    """Start a person's wait in slow mode, unless they wait already."""
    if per_s := here.channel.rate_limit_per_user:
        key, now = (here.channel.id, user_id), here.world.clock.now()
        if not here.world.counters.slow_mode.use(key, 1, 1, now, per_s):
            here.rollback.append(partial(here.world.counters.slow_mode.refund, key))


def _reply(
    here: InChannel, body: MessageCreateBody
) -> tuple[MessageReference | None, Message | None]:
    wanted = body.message_reference
    if wanted is None:
        return None, None
    if not here.may(P.READ_MESSAGE_HISTORY):
        raise Refused(NO_REPLY_WITHOUT_HISTORY)
    if wanted.channel_id not in (None, here.channel.id):
        raise invalid_form(REFERENCE_ELSEWHERE)
    referenced = readable(here.world.log.get(here.channel.id, wanted.message_id))
    if referenced is None:
        if wanted.fail_if_not_exists is False:
            return None, None
        raise invalid_form(UNKNOWN_REFERENCE)
    if referenced.type not in WRITTEN:
        raise invalid_form(SYSTEM_REFERENCE)
    guild = here.snapshot.guild
    guild_id = None if guild is None else guild.id
    reference = MessageReference(here.channel.id, wanted.message_id, guild_id)
    return reference, referenced


async def _mentions(
    here: InChannel,
    content: str,
    body: MessageFields,
    referenced: Message | None,
    via: Via | None,
) -> Mentions:
    """Return who is mentioned, without unknown users. The others are in memory afterwards."""
    if referenced is None and "@" not in content:
        return _NOBODY
    mentions = find(
        content,
        allowed(body.allowed_mentions or (None if via is None else _USERS_ONLY)),
        here.snapshot.roles,
        here.permissions,
        None if referenced is None or referenced.by_webhook else referenced.author_id,
    )
    if not mentions.users:
        return mentions
    await here.world.load_users(mentions.users)
    known = tuple(i for i in mentions.users if here.world.known_in(here.home.key, i) is not None)
    return Mentions(mentions.everyone, known, mentions.roles)
