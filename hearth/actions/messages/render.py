"""Loads messages from the log and renders them for a caller.

Every operation that returns messages uses this module. It adds what records do not store: users,
reactions, pins, attachment URLs and the referenced message.

To show a message, `fetch_message` it. To change one, `load_message` it first. It then stays in
memory for a minute, so `require_message` can read it again with no `await` before the write.
"""

import logging
from collections.abc import Awaitable, Iterable, Mapping, Sequence
from copy import copy

from msgspec import UNSET, UnsetType

from hearth.core.community.role_menus.legend import reaction_role_objects
from hearth.core.errors import UNKNOWN_MESSAGE, ApiError, missing_permissions
from hearth.core.messages.events import is_author_or_mentioned
from hearth.core.messages.files.shared_links import has_file_links
from hearth.core.messages.log import MessageMarks
from hearth.core.messages.models import (
    HAS_THREAD,
    Message,
    MessageObject,
    add_forwarded_mentions,
    add_interaction,
    message_json,
    message_object,
)
from hearth.core.messages.polls.models import VOTER_MARK, Poll, results_object, vote_mark
from hearth.core.messages.reactions import REACTION_PREFIX, emoji_from_mark, reaction_object
from hearth.core.messages.record import CorruptRecordError, decode_record
from hearth.core.permissions import P
from hearth.core.threads.events import render_thread
from hearth.core.users.models import User, user_json
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, GuildScope

logger = logging.getLogger(__name__)

WEBHOOK_AUTHOR = User(id=0, username="webhook")
"""A placeholder. A webhook message's record has the actual name and avatar."""


def try_decode_message(record: bytes | None) -> Message | None:
    """Decode a record; return None if the record is missing or corrupt.

    A corrupt record is logged and skipped, so that the rest of its page stays readable. `hearth
    admin check` lists corrupt records.
    """
    if record is None:
        return None
    try:
        return decode_record(record)
    except CorruptRecordError as error:
        logger.error("record is unreadable: %s", error)
        return None


def decode_messages(records: Sequence[bytes]) -> list[Message]:
    """Decode records, without the corrupt ones."""
    try:
        return [decode_record(record) for record in records]
    except CorruptRecordError:
        return [
            message for record in records if (message := try_decode_message(record)) is not None
        ]


async def await_authorized(scope: ChannelScope, load: Awaitable[None]) -> None:
    """Wait for a read of the log, and raise if the caller lost a permission meanwhile."""
    aggregate, permissions = scope.aggregate, scope.permissions
    version = aggregate.version
    await load
    if aggregate.version != version:
        current = copy(scope)  # Authorizing `scope` itself would lift its restrictions.
        current.authorize()
        if lost := permissions & ~current.permissions:
            raise missing_permissions(lost)
        if current.channel.id == scope.channel.id:
            scope.channel = current.channel  # A thread may have been locked or archived.


async def preload_messages(scope: ChannelScope, keys: Sequence[tuple[int, int]]) -> None:
    """Load messages for synchronous reads."""
    await await_authorized(scope, scope.runtime.log.preload(scope.aggregate.id, keys))


def with_referenced_key(message: Message) -> list[tuple[int, int]]:
    """Return the log keys of a message and of the one that it replies to."""
    keys = [(message.channel_id, message.id)]
    if message.reference is not None and message.shows_referenced:
        keys.append((message.reference.channel_id, message.reference.message_id))
    return keys


async def try_load_message(scope: ChannelScope, message_id: int) -> Message | None:
    """Like `load_message`, but return None if the channel has no such message."""
    log, key = scope.runtime.log, (scope.channel.id, message_id)
    await preload_messages(scope, [key])
    message = try_decode_message(log.get(*key))
    if message is None or message.reference is None:
        return message
    await preload_messages(scope, with_referenced_key(message))
    return try_decode_message(log.get(*key))


async def load_message(scope: ChannelScope, message_id: int) -> Message:
    """Preload a message of the channel and the one that it replies to, or raise 10008."""
    message = await try_load_message(scope, message_id)
    if message is None:
        raise ApiError(UNKNOWN_MESSAGE)
    return message


def require_message(scope: ChannelScope, message_id: int) -> Message:
    """Return the current state of a preloaded message; raise 10008 if it does not exist."""
    message = try_decode_message(scope.runtime.log.get(scope.channel.id, message_id))
    if message is None:
        raise ApiError(UNKNOWN_MESSAGE)
    return message


async def try_fetch_message(runtime: Runtime, channel_id: int, message_id: int) -> Message | None:
    """Return a message of any channel, or None."""
    return next(iter(decode_messages(await runtime.log.fetch([(channel_id, message_id)]))), None)


async def fetch_message(scope: ChannelScope, message_id: int) -> Message:
    """Return a message of the channel, or raise 10008. This works on any worker."""
    for message in await fetch_messages(scope, [message_id]):
        if not scope.caller.guest or scope.guest_view().has_message(message):
            return message
    raise ApiError(UNKNOWN_MESSAGE)


async def fetch_messages(scope: ChannelScope, message_ids: Iterable[int]) -> list[Message]:
    """Return the messages that still exist, in the order of `message_ids`."""
    return decode_messages(
        await scope.runtime.log.fetch([(scope.channel.id, i) for i in message_ids])
    )


def get_referenced_message(scope: GuildScope, message: Message) -> Message | None:
    """Return the preloaded message that a reply refers to, or None if it is gone."""
    if message.reference is None or not message.shows_referenced:
        return None
    return try_decode_message(
        scope.runtime.log.get(message.reference.channel_id, message.reference.message_id)
    )


async def fetch_referenced(runtime: Runtime, messages: Sequence[Message]) -> list[Message | None]:
    """Return the message that each one replies to, or None.

    Most replies refer to a message of the same page.
    """
    keys = [
        (item.reference.channel_id, item.reference.message_id)
        if item.reference is not None and item.shows_referenced
        else None
        for item in messages
    ]
    loaded = {(item.channel_id, item.id): item for item in messages}
    others = await runtime.log.fetch([item for item in {*keys} if item and item not in loaded])
    loaded |= {(item.channel_id, item.id): item for item in decode_messages(others)}
    return [key and loaded.get(key) for key in keys]


def can_read_content(scope: GuildScope) -> bool:
    """Return whether the caller may read the text that others wrote here.

    In guilds, bots need the message content intent. This holds for the HTTP API too
    (Discord topic "Gateway", "Message content intent").
    """
    caller = scope.caller
    return caller.kind != "bot" or caller.content or scope.snapshot.guild is None


def _lacks_history(scope: GuildScope) -> bool:
    """Return whether the caller is a member without READ_MESSAGE_HISTORY in this channel.

    Operations such as publishing still work, but responses omit other users' content.
    """
    in_channel = isinstance(scope, ChannelScope) and scope.member is not None
    return in_channel and not scope.has_permission(P.READ_MESSAGE_HISTORY)


def author_ids(messages: Iterable[Message]) -> set[int]:
    """Return the authors' user IDs, excluding webhooks."""
    return {
        message.author_id for message in messages if message.via is None or not message.by_webhook
    }


async def load_message_users(runtime: Runtime, messages: Iterable[Message | None]) -> None:
    """Load all users that these messages show into memory."""
    present = [message for message in messages if message is not None]
    invokers = (
        message.interaction.user_ids for message in present if message.interaction is not None
    )
    mentioned = ((message.forward or message).mentions for message in present)
    await runtime.load_users(author_ids(present).union(*mentioned, *invokers))


async def render_messages(
    scope: ChannelScope, messages: list[Message], *, cold: bool = False
) -> list[MessageObject]:
    """Render messages for the caller, with users, reactions and pins.

    Pass `cold` for old messages: their reactions may have to be read from a slow disk.
    """
    runtime = scope.runtime
    ids: list[int] = []
    is_unrestricted = can_read_content(scope) and not (_lacks_history(scope) or scope.caller.guest)
    for message in messages:
        ids.append(message.id)
        if message.reference is not None:
            is_unrestricted = False
            if message.shows_referenced and message.reference.channel_id == message.channel_id:
                ids.append(message.reference.message_id)
        elif message.mentions or message.interaction is not None or message.flags & HAS_THREAD:
            is_unrestricted = False
    marks_by_id = await runtime.log.load_marks(
        scope.channel.id, ids, scope.caller.user_id, cold=cold
    )
    authors = author_ids(messages)
    cached_users = {i: user for i in authors if (user := runtime.cached_user(i)) is not None}
    if is_unrestricted and len(cached_users) == len(authors):
        # Fast path for most pages: plain messages come from a cache of encoded JSON.
        menus = scope.snapshot.role_menus
        return [
            message_json(message, cached_users.get(message.author_id, WEBHOOK_AUTHOR))
            if message.id not in marks_by_id
            and message.id not in menus
            and not message.attachments
            and not has_file_links(message)
            else _add_marks(
                scope,
                message,
                message_object(
                    runtime.renew_links(message),
                    cached_users.get(message.author_id, WEBHOOK_AUTHOR),
                    files=runtime.sign_attachments(message.channel_id, message.attachments),
                ),
                marks_by_id.get(message.id),
            )
            for message in messages
        ]
    full_content = can_read_content(scope)
    referenced = await fetch_referenced(runtime, messages)
    await load_message_users(runtime, [*messages, *referenced])
    rendered = [
        render_message(scope, message, other, marks_by_id, full_content=full_content)
        for message, other in zip(messages, referenced, strict=True)
    ]
    await add_threads(scope, rendered)
    return rendered


async def add_threads(scope: GuildScope, messages: Sequence[MessageObject]) -> None:
    """Add the `thread` field to messages that started one. Such threads are always public."""
    started = {int(message.id): message for message in messages if message.flags & HAS_THREAD}
    snapshot = await scope.runtime.archived_threads.extend_snapshot(scope.snapshot, started)
    if snapshot is not scope.snapshot:
        await scope.runtime.log.load_heads(started)
    for thread_id, message in started.items():
        if (thread := snapshot.thread(thread_id)) is not None:
            message.thread = render_thread(scope.aggregate, thread, scope.caller.user_id)


def render_message(
    scope: GuildScope,
    message: Message,
    referenced: Message | None,
    attached: Mapping[int, MessageMarks],
    *,
    full_content: bool,
) -> MessageObject:
    """Render one message for the caller, with the message that it replies to.

    `attached` has the reactions and pins by message ID. Call `load_message_users` first. Without
    `full_content`, the content is omitted unless the message concerns the caller.
    """
    user, caller_id = scope.runtime.user, scope.caller.user_id
    if scope.caller.guest:
        message, referenced = scope.guest_view().reduce_message(message, referenced)
    other: MessageObject | UnsetType | None = UNSET
    restricted = _lacks_history(scope)
    if message.shows_referenced and not restricted:
        other = None
        if referenced is not None:
            mentioned = [user_json(user(i)) for i in referenced.mentions]
            with_content = full_content or is_author_or_mentioned(referenced, caller_id)
            author = user(referenced.author_id)
            other = message_object(
                scope.runtime.renew_links(referenced),
                author,
                mentioned,
                with_content=with_content,
                files=scope.runtime.sign_attachments(referenced.channel_id, referenced.attachments),
            )
            _add_marks(scope, referenced, other, attached.get(referenced.id))
    mentioned = [user_json(user(i)) for i in message.mentions]
    with_content = (
        message.author_id == caller_id
        if restricted
        else full_content or is_author_or_mentioned(message, caller_id)
    )
    author = user(message.author_id)
    files = scope.runtime.sign_attachments(message.channel_id, message.attachments)
    rendered = message_object(
        scope.runtime.renew_links(message),
        author,
        mentioned,
        other,
        with_content=with_content,
        files=files,
    )
    add_interaction(rendered, message, user)
    if message.forward is not None:
        add_forwarded_mentions(rendered, map(user, message.forward.mentions))
    return _add_marks(scope, message, rendered, attached.get(message.id))


def poll_votes(poll: Poll, attached: MessageMarks | None) -> tuple[list[int], list[int]]:
    """Return the number of votes for each answer, and the IDs of the reader's answers."""
    tallies = {tally.name: tally for tally in attached.tallies} if attached else {}
    by_answer = {id: tallies.get(vote_mark(id)) for id in poll.answer_ids}
    counts = [0 if tally is None else tally.count for tally in by_answer.values()]
    return counts, [id for id, tally in by_answer.items() if tally is not None and tally.mine]


def count_voters(marks: MessageMarks | None) -> int:
    """Return the number of people who have a vote in a multiple-choice poll."""
    tallies = marks.tallies if marks else ()
    return sum(tally.count for tally in tallies if tally.name == VOTER_MARK)


def _add_marks(
    scope: GuildScope, message: Message, rendered: MessageObject, attached: MessageMarks | None
) -> MessageObject:
    """Add the pin, the reactions with their roles, and the votes of a message, if it has any."""
    if not scope.caller.guest:
        rendered.reaction_roles = reaction_role_objects(scope.snapshot, message.id)
    if attached is None:
        return rendered
    if message.poll is not None and rendered.poll:
        counts, mine = poll_votes(message.poll, attached)
        rendered.poll.results = results_object(
            message.poll, counts, mine, live_voter_count=count_voters(attached)
        )
    rendered.pinned = attached.pinned_at_ms is not None
    emojis = scope.snapshot.emojis
    reactions = [
        reaction_object(
            emoji_from_mark(tally.name, tally.label, emojis), tally.count, mine=tally.mine
        )
        for tally in attached.tallies
        if tally.name.startswith(REACTION_PREFIX)
    ]
    if reactions:
        rendered.reactions = reactions
    return rendered
