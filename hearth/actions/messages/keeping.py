"""Keeps copies of the messages that moderators delete, and puts them back.

A copy is in SQL before its message leaves the log, and the message is back in the log before the
copy is deleted. A crash in between leaves both, never neither.
"""

import asyncio
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import asynccontextmanager, suppress

from hearth.actions.messages.attachments import rows_of_message
from hearth.actions.messages.reading import readable
from hearth.core.commits import Noun
from hearth.core.erasure import as_copy
from hearth.core.errors import Refused
from hearth.core.events.base import Event
from hearth.core.events.messages import ChannelPinsUpdate, MessagesRestore
from hearth.core.models.audit import AuditAction
from hearth.core.models.messages import Message
from hearth.core.models.undo import KeptBlob, KeptMark, KeptMessage, ModeratorAction
from hearth.core.ports.failures import Unavailable
from hearth.core.ports.message_log import Attached, Entry, Exists, Kind, Missing
from hearth.core.record import encode
from hearth.world.scopes import InChannel, InGuild
from hearth.world.world import World

PAGE = 100
"""Messages that are restored in one step."""

MARKS = 5000
"""Users of a mark that are read at a time."""

ActionOf = Callable[[Message], ModeratorAction | None]
"""Return the action that keeps a message, or None if the message is to be erased."""


def new_action(
    here: InGuild, kind: AuditAction, target_id: int, id: int | None = None
) -> ModeratorAction:
    """Return an action of the caller whose only effect is the deletion of messages."""
    return ModeratorAction(
        id=id or here.world.make_id(),
        guild_id=here.guild.id,
        user_id=here.who.user_id,
        action_type=kind,
        target_id=target_id,
        reason=here.reason,
    )


def deletion(here: InGuild, kind: AuditAction, target_id: int) -> ActionOf:
    """Start one action for all messages that the caller deletes now.

    The caller's own messages are not kept, nor those that the operator deletes.
    """
    me = here.who.user_id
    if not me or here.snapshot.guild is None:
        return lambda message: None
    action = new_action(here, kind, target_id)
    return lambda message: None if message.author_id == me else action


@asynccontextmanager
async def keeping(
    here: InGuild, messages: Sequence[Message], action_of: ActionOf
) -> AsyncGenerator[list[Message]]:
    """Store copies of messages of one channel, and yield those that the block must delete at once.

    Left out are messages that are gone meanwhile, and those of an action that was undone.
    """
    world = here.world
    actions = {action.id: action for each in messages if (action := action_of(each))}
    if not actions:
        yield list(messages)
        return
    async with lock_of(here):
        stored = await world.directory.moderator_actions(here.guild.id, actions)
        actions |= {each.id: each for each in stored}
        new: list[Noun] = [each for each in actions.values() if each not in stored]
        keeper = {each.id: actions[action.id] for each in messages if (action := action_of(each))}
        doomed = [each for each in messages if each.id not in keeper or not keeper[each.id].undone]
        copied: dict[int, Message] = {}
        # Repeat until the copies are current: an author can edit or delete a message meanwhile.
        while True:
            doomed = [now for each in doomed if (now := _current(world, each))]
            wanted = {each.id: each for each in doomed if each.id in keeper}
            if wanted == copied:
                break
            stale = [_copy(each, keeper[id].id) for id, each in copied.items()]
            rows = await _copies(world, [*wanted.values()], keeper)
            await world.write([*new, *rows], stale)
            copied = wanted
        yield doomed


def lock_of(here: InGuild) -> asyncio.Lock:
    """Return the lock that keeps a guild's deletions and restores apart."""
    return here.world.keeping.setdefault(here.home.key, asyncio.Lock())


def _current(world: World, message: Message) -> Message | None:
    return readable(world.log.get(message.channel_id, message.id))


def _copy(
    message: Message, action_id: int, pinned_at_ms: int | None = None, *marks: KeptMark
) -> KeptMessage:
    return KeptMessage(
        id=message.id,
        action_id=action_id,
        channel_id=message.channel_id,
        author_id=None if message.by_webhook else message.author_id,
        record=encode(message),
        pinned_at_ms=pinned_at_ms,
        marks=marks,
    )


async def _copies(
    world: World, messages: Sequence[Message], keeper: dict[int, ModeratorAction]
) -> list[Noun]:
    """Return the rows that keep messages with their pins, marks and files."""
    if not messages:
        return []
    ids = sorted(each.id for each in messages)
    attached = await world.log.attached(messages[0].channel_id, ids, 0, cold=True)
    rows: list[Noun] = []
    for message in messages:
        action_id, has = keeper[message.id].id, attached.get(message.id, Attached())
        marks = [
            KeptMark(each.name, each.label, await _users(world, message, each.name))
            for each in has.tallies
        ]
        rows.append(_copy(message, action_id, has.pinned_at_ms, *marks))
        # The journal's consumer may not have seen a forward before its deletion.
        rows += filter(None, [as_copy(message)])
        rows += [
            KeptBlob(action_id=action_id, name=str(file.id), blob=file.blob, message_id=message.id)
            for file in message.attachments
        ]
    return rows


async def _users(world: World, message: Message, name: bytes) -> tuple[int, ...]:
    """Return all users who set a mark."""
    users: list[int] = []
    while True:
        after = users[-1] if users else 0
        page = await world.log.marked(message.channel_id, message.id, name, after, MARKS)
        users += page
        if len(page) < MARKS:
            return tuple(users)


async def erase_copies(here: InChannel, message_id: int) -> bool:
    """Erase the copies of a message for its author or the operator; return whether it had any."""
    me, channel_id = here.who.user_id, here.channel.id
    # Authors can delete their messages while the database is away.
    with suppress(Unavailable, Refused):
        copies = await here.world.directory.kept_copies(message_id)
        own = [
            each for each in copies if each.channel_id == channel_id and me in (0, each.author_id)
        ]
        if own:
            await here.world.write([], own)
            return True
    return False


async def restore_messages(here: InGuild, action_ids: Sequence[int]) -> None:
    """Put the kept messages of undone actions back under their IDs. A repetition does no harm."""
    directory = here.world.directory
    # A running deletion ends its page first. Afterwards it finds its action undone.
    async with lock_of(here):
        counts = await directory.kept_counts(action_ids)
    restored: dict[int, list[int]] = {}
    pinned: set[int] = set()
    try:
        for action_id in counts:
            while True:
                async with lock_of(here):
                    if not (page := await directory.kept_messages(action_id, PAGE)):
                        break
                    await _restore(here, page)
                for each in page:
                    restored.setdefault(each.channel_id, []).append(each.id)
                pinned.update(each.channel_id for each in page if each.pinned_at_ms is not None)
    finally:
        # One event for each channel, because clients then load the channel again.
        tell: list[Event] = [MessagesRestore(id, tuple(ids)) for id, ids in restored.items()]
        for channel_id in restored:
            await here.world.threads.load(here.home, channel_id)
        if tell:
            here.tell([*tell, *map(ChannelPinsUpdate, pinned)])


async def _restore(here: InGuild, page: Sequence[KeptMessage]) -> None:
    world = here.world
    files: list[Noun] = []
    posted: list[asyncio.Future[None]] = []
    try:
        for kept in page:
            if (message := readable(kept.record)) is None:
                continue
            if _current(world, message) is None:
                channel_id, author_id = message.channel_id, message.author_id
                files += rows_of_message(message.id, channel_id, author_id, message.attachments)
                entry = Entry(Kind.RESTORE, channel_id, message.id, kept.record)
                posted.append(world.post(here.home, entry))
            posted += [world.post(here.home, each) for each in _attached(kept, world.wall_ms())]
    finally:
        outcomes = await asyncio.gather(*posted, return_exceptions=True)
    for outcome in outcomes:
        if outcome is not None and not isinstance(outcome, Exists | Missing):
            raise outcome
    await world.write(files, page)


def _attached(kept: KeptMessage, now_ms: int) -> list[Entry]:
    """Return the entries that put the marks and the pin of a message back."""
    at = kept.channel_id, kept.id
    entries = [
        Entry(Kind.MARK, *at, name=mark.name, label=mark.label, user_id=user_id, at_ms=now_ms)
        for mark in kept.marks
        for user_id in mark.user_ids
    ]
    if kept.pinned_at_ms is not None:
        entries.append(Entry(Kind.PIN, *at, at_ms=kept.pinned_at_ms))
    return entries
