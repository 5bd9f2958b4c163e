"""Finds the events of messages that a former owner stored, but did not send to a worker."""

import asyncio
from collections.abc import Container

from msgspec import Struct

from hearth.actions.messages.reading import readable
from hearth.core.commits import Commit, pack
from hearth.core.events.base import Event
from hearth.core.events.messages import MessageCreate, MessageDelete, MessageUpdate
from hearth.core.ports.message_log import Kind, MessageLog
from hearth.world.world import World

MOST_ROWS = 2000
"""Maximum rows of the journal that a worker can miss and keep its sessions."""


class Missed(Struct, array_like=True):
    """The changes of messages that a worker lacks."""

    commits: list[bytes] = []
    homes: set[int] = set[int]()
    """Homes with changes that the journal does not describe fully, such as reactions."""


async def missed(
    world: World, after: int, last: int, copies: Container[int] | None
) -> Missed | None:
    """Return the changes of the rows after `after` up to `last`, or None if they are unknown.

    With `copies`, only these homes count.
    """
    if not 0 <= last - after <= MOST_ROWS:
        return None
    rows = await world.log.journal(after, last - after)
    if [row.n for row in rows] != [*range(after + 1, last + 1)]:
        return None
    found = Missed()
    entries = [entry for row in rows for entry in row.entries]
    unknown = {each[1] for each in entries if world.known_home_of(each[1]) is None}
    await asyncio.gather(*map(world.home_of, unknown))
    for kind, channel_id, message_id in entries:
        key = world.known_home_of(channel_id)
        if key is None or (copies is not None and key not in copies):
            continue
        if kind not in (Kind.CREATE, Kind.UPDATE, Kind.DELETE):
            found.homes.add(key)
        elif (event := _event(world.log, kind, channel_id, message_id)) is not None:
            found.commits.append(pack(Commit(key, 0, 0, tell=[event])))
    return found


def _event(log: MessageLog, kind: int, channel_id: int, message_id: int) -> Event | None:
    """Return the event of a change, or None if its message was deleted since."""
    if kind == Kind.DELETE:
        return MessageDelete(channel_id, message_id)
    message = readable(log.get(channel_id, message_id))
    if message is None:
        return None
    referenced = None
    if message.reference is not None and message.shows_referenced:
        referenced = readable(log.get(message.reference.channel_id, message.reference.message_id))
    return (MessageCreate if kind == Kind.CREATE else MessageUpdate)(message, referenced)
