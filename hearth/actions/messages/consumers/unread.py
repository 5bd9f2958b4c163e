"""Stores mentions, and marks channels as read for the authors of new messages.

Rows are keyed by message, so processing a message again after a crash changes nothing. The
counters of threads are stored along with them.
"""

from contextlib import suppress
from functools import cache, partial

from hearth.actions.messages.consumers import thread_counts
from hearth.actions.messages.consumers.follow import keep_taking, messages_at, next_rows, places_of
from hearth.core.commits import Noun
from hearth.core.models.mentions import Mention
from hearth.core.models.messages import WRITTEN, Message, MessageType
from hearth.core.models.users import ReadState
from hearth.core.ports.failures import StorageFull
from hearth.core.ports.message_log import JournalRow, Kind
from hearth.world.world import World

NAME = "unread"


async def run(world: World) -> None:
    """Follow the journal until cancelled."""

    def note() -> None:
        world.counting.due = True

    world.logged_hooks.append(note)
    await keep_taking(world, NAME, lambda: _in_turn(world))


async def catch_up(world: World) -> None:
    """Count the mentions of the last second, which `run` has not counted yet.

    Without this, somebody who logs in right after a mention would not see it. Most of a long
    backlog is left to `run`.
    """
    counting = world.counting
    async with counting.turn:
        if counting.due:
            counting.due = False
            await _count(world)


async def update_counters(world: World) -> None:
    """Bring the counters of threads up to date. On a full disk they stay as they are."""
    with suppress(StorageFull):
        await catch_up(world)


async def step(world: World) -> int:
    """Process the next rows of the journal; return their number."""
    return (await _in_turn(world))[0]


async def _in_turn(world: World) -> tuple[int, bool]:
    async with world.counting.turn:
        return await _count(world)


async def _count(world: World) -> tuple[int, bool]:
    """Process rows; return their number and whether there are more. The caller has the turn."""
    after = await world.directory.cursor(NAME)
    may_be_thread = cache(partial(thread_counts.may_be_thread, world))
    rows, more = await next_rows(world, after, may_be_thread, patient=False)
    if rows:
        save, delete = await derive(world, rows)
        await world.calls.share(patient=False)
        counts = await thread_counts.counted(world, rows)
        await world.directory.consume(NAME, rows[-1].n, [*save, *counts], delete)
        await thread_counts.publish(world, counts)
    return len(rows), more


async def derive(world: World, rows: list[JournalRow]) -> tuple[list[Noun], list[Noun]]:
    """Return new mentions and read states, and the mentions of deleted messages."""
    save: list[Noun] = []
    delete: list[Noun] = [
        Mention(channel_id=channel_id, message_id=message_id, target_id=0)
        for channel_id, message_id in places_of(rows, {Kind.DELETE})
    ]
    read: dict[tuple[int, int], int] = {}
    async for messages in messages_at(world, places_of(rows, {Kind.CREATE, Kind.RESTORE})):
        for message in messages:
            channel_id = message.channel_id
            home = world.known_home_of(channel_id) or await world.home_of(channel_id)
            if home is not None:
                if message.via is None and message.type != MessageType.POLL_RESULT:
                    read[message.author_id, channel_id] = message.id
                save += _mentions(message, home)
    await world.load_users({user_id for user_id, _ in read})
    for (user_id, channel_id), message_id in read.items():
        user = world.known_account(user_id)
        if user is not None and not user.bot:
            save.append(
                ReadState(user_id=user_id, channel_id=channel_id, last_message_id=message_id)
            )
    return save, delete


def _mentions(message: Message, home: int) -> list[Mention]:
    """Return a mention for each user and role that a message names. `home` stands for everybody."""
    targets = message.mentions + message.mention_roles
    # Each message in a private channel counts as a mention of everybody in it.
    if message.mention_everyone or (home == message.channel_id and message.type in WRITTEN):
        targets += (home,)
    if not targets:
        return []
    return [
        Mention(
            channel_id=message.channel_id,
            message_id=message.id,
            target_id=target,
            author_id=message.author_id,
        )
        for target in sorted(set(targets))
    ]
