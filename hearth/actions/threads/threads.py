"""Starts threads, from a message or without one (Discord reference, "Channel resource")."""

from msgspec.structs import asdict, replace

from hearth.actions.messages.automod import screen_title
from hearth.actions.messages.render import (
    get_referenced_message,
    load_message,
    load_message_users,
)
from hearth.actions.messages.system_messages import (
    draft_system_message,
    find_by_step_nonce,
    keep_unread,
    post_system_message,
    step_nonce,
)
from hearth.actions.messages.thread_activity import eligible_thread_members
from hearth.actions.threads.forum_posts import (
    compose_post,
    first_messages,
    publish_post,
)
from hearth.actions.threads.start import (
    awaits_discard,
    check_thread_slow_mode,
    discard_if_interrupted,
    new_thread,
    render_new_thread,
    start_thread,
)
from hearth.actions.threads.update import render_current_thread, set_thread_flag
from hearth.core.errors import (
    SHUTTING_DOWN,
    SYSTEM_MESSAGE,
    THREAD_EXISTS,
    WRONG_CHANNEL_TYPE,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.channels import FORUM_TYPES, Channel, ChannelType
from hearth.core.idempotency import Creation
from hearth.core.messages.events import MessageCreate
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import (
    USER_MESSAGE_TYPES,
    Message,
    MessageFlag,
    MessageReference,
    MessageType,
)
from hearth.core.messages.record import encode_record
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.threads.forum_posts import PostObject, ThreadOrPostBody
from hearth.core.threads.models import ThreadCount, ThreadFromMessage, ThreadObject
from hearth.runtime.follow_ups import follow_up, is_retry
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import ChannelScope, MessageScope

CREATE_RATE = Rate(50, per=299)
"""Maximum threads that one caller starts in a channel."""

RECENT_MESSAGE_COUNT = 5
"""A thread on one of the last few messages is visible enough without a system message."""

_PUBLIC_THREAD_TYPES: dict[int, ChannelType] = {
    ChannelType.GUILD_TEXT: ChannelType.PUBLIC_THREAD,
    ChannelType.GUILD_ANNOUNCEMENT: ChannelType.ANNOUNCEMENT_THREAD,
}
"""The type of a public thread, by the type of its channel."""


async def replay_thread(scope: MessageScope, id: str, body: object) -> ThreadObject | None:
    """Return the thread or post that an earlier attempt has created."""
    thread_id = int(id)
    if await awaits_discard(scope, thread_id):
        raise ApiError(SHUTTING_DOWN, headers={"Retry-After": "1"})
    await scope.runtime.archived_threads.load(scope.aggregate, thread_id)
    inside = MessageScope(scope.runtime, scope.aggregate, scope.caller, {"channel_id": thread_id})
    inside.authorize()
    thread = await render_current_thread(inside)
    if scope.channel.type not in FORUM_TYPES:
        return thread
    messages = await first_messages(scope, [thread_id])
    return PostObject(**asdict(thread), message=messages[0]) if messages else None


@operation(
    "POST",
    "/channels/{channel_id}/threads",
    rate=CREATE_RATE,
    lock="call",
    status=201,
    files=P.ATTACH_FILES,
    retry=Creation(ThreadCount, replay_thread, "thread_id"),
)
async def create_thread(scope: MessageScope, body: ThreadOrPostBody) -> ThreadObject | PostObject:
    """Start a thread, private unless `type` says otherwise. In a forum, create a post."""
    if scope.channel.type in FORUM_TYPES:
        if body.type == ChannelType.PRIVATE_THREAD:
            raise invalid_form((("type",), "BASE_TYPE_CHOICES", "A post can't be private."))
        return await publish_post(scope, await compose_post(scope, body))
    if body.message is not None or scope.uploads:
        text = "Only a post in a forum begins with a message. Send it into the new thread."
        raise invalid_form((("message",), "THREAD_MESSAGE_NOT_ALLOWED", text))
    kind = _resolve_thread_type(scope, body.type)
    private = kind == ChannelType.PRIVATE_THREAD
    scope.require(P.CREATE_PRIVATE_THREADS if private else P.CREATE_PUBLIC_THREADS)
    invitable = not private or body.invitable is not False
    thread = new_thread(scope, scope.runtime.make_id(), kind, body, invitable=invitable)
    check_thread_slow_mode(scope)
    if not private:
        scope.runtime.require_log_space()
    await screen_title(scope, thread)
    steps = [] if private else [_announcement_step(scope, thread)]
    async with follow_up(scope, *steps) as entries:
        await start_thread(scope, thread, store_only=entries)
    return render_new_thread(scope, thread)


@operation(
    "POST",
    "/channels/{channel_id}/messages/{message_id}/threads",
    needs=P.CREATE_PUBLIC_THREADS | P.READ_MESSAGE_HISTORY,
    rate=CREATE_RATE,
    lock="call",
    status=201,
    retry=Creation(ThreadCount, replay_thread, "thread_id"),
)
async def create_thread_from_message(
    scope: MessageScope, message_id: int, body: ThreadFromMessage
) -> ThreadObject:
    """Start a public thread from a message. The thread gets its ID, and its author joins."""
    runtime, parent = scope.runtime, scope.channel
    kind = _resolve_thread_type(scope, ChannelType.PUBLIC_THREAD)
    source = await load_message(scope, message_id)
    if source.type not in USER_MESSAGE_TYPES:
        raise ApiError(SYSTEM_MESSAGE)
    # The messages of an earlier thread with this ID may still be waiting for their deletion.
    if await runtime.metadata.aggregate_id_of(message_id) or await runtime.log.page(message_id, 1):
        raise ApiError(THREAD_EXISTS)
    await load_message_users(runtime, [source])
    thread = new_thread(scope, message_id, kind, body)
    authors = await runtime.relationships.not_blocking(
        scope.caller.user_id, eligible_thread_members(scope.snapshot, thread, [source.author_id])
    )
    starter = Message(
        id=runtime.make_id(),
        channel_id=thread.id,
        author_id=scope.caller.user_id,
        type=MessageType.THREAD_STARTER_MESSAGE,
        content="",
        reference=MessageReference(parent.id, message_id, parent.guild_id),
    )
    check_thread_slow_mode(scope)
    runtime.require_log_space()
    await screen_title(scope, thread)
    async with follow_up(scope, _announcement_step(scope, thread)) as announcement:
        with discard_if_interrupted(scope, thread) as discard:
            rows = [*announcement, *discard]
            await start_thread(
                scope, thread, starter_id=starter.id, user_ids=authors, store_only=rows
            )
            await _post(scope, starter)
    return render_new_thread(scope, thread)


def _resolve_thread_type(scope: ChannelScope, requested: int | None) -> ChannelType:
    """Return the type of a new thread in this channel. Libraries ask for 11 in both kinds."""
    public = _PUBLIC_THREAD_TYPES.get(scope.channel.type)
    if public is None:
        raise ApiError(WRONG_CHANNEL_TYPE)
    in_text = public == ChannelType.PUBLIC_THREAD
    if requested in (public, ChannelType.PUBLIC_THREAD) or (requested is None and not in_text):
        return public
    if in_text and requested in (None, ChannelType.PRIVATE_THREAD):
        return ChannelType.PRIVATE_THREAD
    text = f"Value must be one of {'{11, 12}' if in_text else '{10}'} in this channel."
    raise invalid_form((("type",), "BASE_TYPE_CHOICES", text))


def _announcement_step(scope: ChannelScope, thread: Channel) -> Step:
    reference = MessageReference(thread.id, 0, thread.guild_id)
    draft = draft_system_message(
        scope, scope.channel.id, MessageType.THREAD_CREATED, reference=reference
    )
    return Step("announce_thread", {"channel_id": thread.id}, draft)


@operation()
async def announce_thread(scope: ChannelScope, body: Message) -> None:
    """Show a new thread in its channel: on its source message, or as "started a thread"."""
    log, thread, parent_id = scope.runtime.log, scope.channel, body.channel_id
    notice = replace(body, content=thread.name)
    if not scope.thread.count.starter_id:  # With the thread's ID, the notice carries the thread.
        nonce = step_nonce(thread.id)
        is_posted = is_retry(scope) and (
            await find_by_step_nonce(scope, nonce) or await log.fetch([(parent_id, thread.id)])
        )
        if not is_posted:
            await load_message_users(scope.runtime, [notice])
            notice = await keep_unread(scope, notice)
            await _post(scope, replace(notice, id=thread.id, flags=MessageFlag.HAS_THREAD), nonce)
    elif not is_retry(scope) or await log.page(thread.id, 1):  # An empty thread is discarded.
        await set_thread_flag(scope, parent_id, thread.id, has_thread=True)
        newer = await log.count_after(parent_id, thread.id, RECENT_MESSAGE_COUNT)
        if newer >= RECENT_MESSAGE_COUNT:
            await post_system_message(scope, notice)


async def _post(scope: ChannelScope, message: Message, nonce: bytes | None = None) -> None:
    entry = LogEntry(
        EntryKind.CREATE, message.channel_id, message.id, encode_record(message), nonce=nonce
    )
    await scope.runtime.append(
        scope.aggregate, entry, MessageCreate(message, get_referenced_message(scope, message))
    )
