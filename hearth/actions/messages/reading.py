"""Reads messages from the log and renders them for one reader.

Every operation that answers with messages uses this file. It adds what records lack: users,
reactions, pins, file addresses and the message that a reply refers to.
"""

import logging
from collections.abc import Iterable, Mapping, Sequence

from msgspec import UNSET, UnsetType

from hearth.core.errors import UNKNOWN_MESSAGE, Refused
from hearth.core.events.messages import concerns
from hearth.core.events.threads import shown_thread
from hearth.core.models.messages import (
    HAS_THREAD,
    Message,
    MessageObject,
    add_forwarded_mentions,
    add_interaction,
    message_json,
    message_object,
)
from hearth.core.models.polls import Poll, results_object, vote_mark
from hearth.core.models.reactions import FAMILY, emoji_of, reaction_object
from hearth.core.models.users import User, user_json
from hearth.core.permissions import P
from hearth.core.ports.message_log import Attached
from hearth.core.record import BadRecord, decode
from hearth.world.scopes import InChannel, InGuild
from hearth.world.world import World

logger = logging.getLogger(__name__)

WEBHOOK = User(id=0, username="webhook")
"""Stands in for the author of a webhook's message, whose record has the name and the picture."""


def readable(record: bytes | None) -> Message | None:
    """Decode a record; return None if the record is missing or damaged.

    A damaged record is logged and skipped, so that the rest of its page stays readable.
    `hearth admin check` lists damaged records.
    """
    if record is None:
        return None
    try:
        return decode(record)
    except BadRecord as error:
        logger.error("record is unreadable: %s", error)
        return None


def all_readable(records: Sequence[bytes]) -> list[Message]:
    """Decode records, without the damaged ones."""
    try:
        return [decode(record) for record in records]
    except BadRecord:
        return [message for record in records if (message := readable(record)) is not None]


def message_of(here: InChannel, message_id: int) -> Message:
    """Return a message of the channel; refuse with 10008 if the channel has no such message."""
    message = readable(here.world.log.get(here.channel.id, message_id))
    if message is None:
        raise Refused(UNKNOWN_MESSAGE)
    return message


async def fetch_message(here: InChannel, message_id: int) -> Message:
    """Return what `message_of` returns, in an operation that runs anywhere."""
    for message in await fetch_messages(here, [message_id]):
        return message
    raise Refused(UNKNOWN_MESSAGE)


async def fetch_messages(here: InChannel, message_ids: Iterable[int]) -> list[Message]:
    """Return what `messages_of` returns, in an operation that runs anywhere."""
    return all_readable(await here.world.log.fetch([(here.channel.id, i) for i in message_ids]))


def messages_of(here: InChannel, message_ids: Iterable[int]) -> list[Message]:
    """Return the messages that still exist, in the order of `message_ids`."""
    records = (here.world.log.get(here.channel.id, message_id) for message_id in message_ids)
    return [message for record in records if (message := readable(record)) is not None]


def referenced_by(here: InGuild, message: Message) -> Message | None:
    """Return the message that a reply refers to, or None if there is none any more."""
    if message.reference is None or not message.shows_referenced:
        return None
    return readable(here.world.log.get(message.reference.channel_id, message.reference.message_id))


async def _all_referenced(world: World, messages: Sequence[Message]) -> list[Message | None]:
    """Return `referenced_by` of each message. Most replies refer to a message of the same page."""
    places = [
        (each.reference.channel_id, each.reference.message_id)
        if each.reference is not None and each.shows_referenced
        else None
        for each in messages
    ]
    known = {(each.channel_id, each.id): each for each in messages}
    others = await world.log.fetch([each for each in {*places} if each and each not in known])
    known |= {(each.channel_id, each.id): each for each in all_readable(others)}
    return [place and known.get(place) for place in places]


def reads_content(here: InGuild) -> bool:
    """Return whether the caller may read the text that others wrote here.

    In guilds, bots need the message content intent. This holds for the HTTP API too
    (Discord topic "Gateway", "Message content intent").
    """
    who = here.who
    return who.kind != "bot" or who.content or here.snapshot.guild is None


def _lacks_history(here: InGuild) -> bool:
    """Return whether a member calls in a channel whose earlier messages they may not read.

    Changes such as publishing still work there, but their replies omit what others wrote.
    """
    in_channel = isinstance(here, InChannel) and here.member is not None
    return in_channel and not here.may(P.READ_MESSAGE_HISTORY)


def author_ids(messages: Iterable[Message]) -> set[int]:
    """Return the users who wrote these messages. Webhooks are none."""
    return {each.author_id for each in messages if each.via is None or not each.by_webhook}


async def load_named(world: World, messages: Iterable[Message | None]) -> None:
    """Load all users that these messages show into memory."""
    there = [message for message in messages if message is not None]
    asking = (each.interaction.user_ids for each in there if each.interaction is not None)
    named = ((each.forward or each).mentions for each in there)
    await world.load_users(author_ids(there).union(*named, *asking))


async def page(
    here: InChannel, messages: list[Message], *, cold: bool = False
) -> list[MessageObject]:
    """Render messages for the caller, with users, reactions and pins.

    Pass `cold` for old messages: their reactions may have to be read from a slow disk.
    """
    world = here.world
    ids: list[int] = []
    plain = reads_content(here) and not _lacks_history(here)
    for message in messages:
        ids.append(message.id)
        if message.reference is not None:
            plain = False
            if message.shows_referenced:
                ids.append(message.reference.message_id)
        elif message.mentions or message.interaction is not None or message.flags & HAS_THREAD:
            plain = False
    attached = await world.log.attached(here.channel.id, ids, here.who.user_id, cold=cold)
    authors = author_ids(messages)
    known = {i: user for i in authors if (user := world.known_user(i)) is not None}
    if plain and len(known) == len(authors):
        # Most pages are of this kind. Messages without extras come from a cache of encoded JSON.
        return [
            message_json(message, known.get(message.author_id, WEBHOOK))
            if message.id not in attached and not message.attachments
            else _attach(
                here,
                message,
                message_object(
                    message,
                    known.get(message.author_id, WEBHOOK),
                    files=world.files(message.channel_id, message.attachments),
                ),
                attached.get(message.id),
            )
            for message in messages
        ]
    whole = reads_content(here)
    referenced = await _all_referenced(world, messages)
    await load_named(world, [*messages, *referenced])
    shown = [
        show(here, message, other, attached, whole=whole)
        for message, other in zip(messages, referenced, strict=True)
    ]
    await add_threads(here, shown)
    return shown


async def add_threads(here: InGuild, messages: Sequence[MessageObject]) -> None:
    """Add their threads to those messages that started one. Such a thread is always public."""
    started = {int(each.id): each for each in messages if each.flags & HAS_THREAD}
    snapshot = await here.world.threads.including(here.snapshot, started)
    if snapshot is not here.snapshot:
        await here.world.log.load_heads(started)
    for thread_id, message in started.items():
        if (thread := snapshot.thread(thread_id)) is not None:
            message.thread = shown_thread(here.home, thread, here.who.user_id)


def show(
    here: InGuild,
    message: Message,
    referenced: Message | None,
    attached: Mapping[int, Attached],
    *,
    whole: bool,
) -> MessageObject:
    """Render one message for the caller, with the message that it replies to.

    `attached` has the reactions and pins by message ID. Call `load_named` first. Without `whole`,
    the content is left out unless the message concerns the caller.
    """
    user, me = here.world.user, here.who.user_id
    other: MessageObject | UnsetType | None = UNSET
    restricted = _lacks_history(here)
    if message.shows_referenced and not restricted:
        other = None
        if referenced is not None:
            named = [user_json(user(i)) for i in referenced.mentions]
            with_content = whole or concerns(referenced, me)
            author = user(referenced.author_id)
            other = message_object(
                referenced,
                author,
                named,
                with_content=with_content,
                files=here.world.files(referenced.channel_id, referenced.attachments),
            )
            _attach(here, referenced, other, attached.get(referenced.id))
    named = [user_json(user(i)) for i in message.mentions]
    with_content = message.author_id == me if restricted else whole or concerns(message, me)
    author = user(message.author_id)
    files = here.world.files(message.channel_id, message.attachments)
    shown = message_object(message, author, named, other, with_content=with_content, files=files)
    add_interaction(shown, message, user)
    if message.forward is not None:
        add_forwarded_mentions(shown, map(user, message.forward.mentions))
    return _attach(here, message, shown, attached.get(message.id))


def votes_in(poll: Poll, attached: Attached | None) -> tuple[list[int], list[int]]:
    """Return the number of votes for each answer, and the IDs of the reader's answers."""
    tallies = {each.name: each for each in attached.tallies} if attached else {}
    found = {id: tallies.get(vote_mark(id)) for id in poll.answer_ids}
    counts = [0 if each is None else each.count for each in found.values()]
    return counts, [id for id, each in found.items() if each is not None and each.mine]


def _attach(
    here: InGuild, message: Message, shown: MessageObject, attached: Attached | None
) -> MessageObject:
    """Add the pin, the reactions and the votes of a message, if it has any."""
    if attached is None:
        return shown
    if message.poll is not None and shown.poll:
        shown.poll.results = results_object(message.poll, *votes_in(message.poll, attached))
    shown.pinned = attached.pinned_at_ms is not None
    emojis = here.snapshot.emojis
    reactions = [
        reaction_object(emoji_of(each.name, each.label, emojis), each.count, mine=each.mine)
        for each in attached.tallies
        if each.name.startswith(FAMILY)
    ]
    if reactions:
        shown.reactions = reactions
    return shown
