"""Writes system messages, such as "pinned a message" or the record of a call."""

from typing import Any

from msgspec.structs import replace

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.render import decode_messages, load_message_users
from hearth.core.messages.events import MessageCreate
from hearth.core.messages.log import STEP_NONCE_PREFIX, EntryKind, LogEntry
from hearth.core.messages.models import Message, MessageType
from hearth.core.messages.record import encode_record
from hearth.core.operations import operation
from hearth.runtime.follow_ups import is_retry
from hearth.runtime.outbox import Step
from hearth.runtime.rollback import best_effort
from hearth.runtime.scopes import ChannelScope, GuildScope

PAGE_SIZE = 100

SIDE_EFFECT_TYPES = {
    MessageType.CALL,
    MessageType.CHANNEL_ICON_CHANGE,
    MessageType.CHANNEL_NAME_CHANGE,
    MessageType.CHANNEL_PINNED_MESSAGE,
    MessageType.RECIPIENT_ADD,
    MessageType.RECIPIENT_REMOVE,
    MessageType.THREAD_CREATED,
}
"""Notices that a user can cause without having read to the end of the channel."""


def draft_system_message(
    scope: GuildScope, channel_id: int, kind: MessageType, **fields: Any
) -> Message:
    """Return a message by the caller. Until it is posted, it has the channel's newest ID."""
    defaults: dict[str, Any] = {"author_id": scope.caller.user_id, "content": ""}
    last_id = scope.runtime.log.last_id(channel_id) or 0
    return Message(id=last_id, channel_id=channel_id, type=kind, **defaults | fields)


def system_message_step(
    scope: GuildScope, channel_id: int, kind: MessageType, **fields: Any
) -> Step:
    """Return the follow-up that announces a stored change. `fields` are those of `Message`."""
    draft = draft_system_message(scope, channel_id, kind, **fields)
    return Step("post_system_message", {"channel_id": channel_id}, draft)


@operation()
async def post_system_message(scope: ChannelScope, body: Message) -> None:
    """Post a draft, unless an interrupted attempt did so."""
    nonce = step_nonce(scope.params["outbox_id"])
    if not (is_retry(scope) and await find_posted(scope, body, nonce)):
        await load_message_users(scope.runtime, [body])
        draft = await keep_unread(scope, body)
        await _append(scope, replace(draft, id=scope.runtime.make_id()), nonce)


def step_nonce(step_id: int | str) -> bytes:
    """Return the nonce to store with a step's message. It outlives the message's deletion."""
    return STEP_NONCE_PREFIX + str(step_id).encode()


async def find_by_step_nonce(scope: GuildScope, nonce: bytes) -> int | None:
    """Return the ID of a step's message, even by an expired nonce that the log still has."""
    await scope.runtime.log.preload_nonce(scope.aggregate.id, nonce)
    return scope.runtime.log.find_nonce(nonce, 0)


async def find_posted(scope: GuildScope, draft: Message, nonce: bytes) -> int | None:
    """Return the ID of the message with a nonce, or else of a later one that equals a draft."""
    if posted_id := await find_by_step_nonce(scope, nonce):
        return posted_id
    log, after = scope.runtime.log, draft.id
    while page := decode_messages(await log.page(draft.channel_id, PAGE_SIZE, after=after)):
        for message in page:
            if replace(message, id=draft.id, keeps_unread=None) == draft:
                return message.id
        after = page[0].id
    return None


# On a crash: only state in memory is lost.
async def write_system_message(scope: ChannelScope, kind: MessageType, **fields: Any) -> int:
    """Announce a change that is only in memory, such as a call. Return the message's ID."""
    draft = draft_system_message(scope, scope.channel.id, kind, **fields)
    with best_effort("read state"):
        draft = await keep_unread(scope, draft)
    message = replace(draft, id=scope.runtime.make_id())
    with best_effort("system message"):
        await _append(scope, message)
    return message.id


async def keep_unread(scope: ChannelScope, draft: Message) -> Message:
    """Keep a notice from marking messages as read that its author hasn't seen."""
    last_id = scope.runtime.log.last_id(draft.channel_id)
    if draft.type not in SIDE_EFFECT_TYPES or not last_id:
        return draft
    await catch_up(scope.runtime)  # The author's own last message moves their position.
    key = draft.author_id, draft.channel_id
    async with scope.runtime.read_states.lookup([key]) as get_state:
        state = get_state(key)
    if state is not None and state.last_message_id >= last_id:
        return draft
    return replace(draft, keeps_unread=True)


async def _append(scope: ChannelScope, message: Message, nonce: bytes | None = None) -> None:
    entry = LogEntry(
        EntryKind.CREATE, message.channel_id, message.id, encode_record(message), nonce=nonce
    )
    await scope.runtime.append(scope.aggregate, entry, MessageCreate(message))
