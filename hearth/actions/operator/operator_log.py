"""The operator log, and the operator's access to messages, which it records first."""

import re
from collections.abc import Sequence
from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import replace

from hearth.actions.messages.reading import readable
from hearth.actions.people.emails import user_at
from hearth.core.errors import UNKNOWN_CHANNEL, Refused
from hearth.core.ids import MAX_ID, created_ms
from hearth.core.letters import one_line
from hearth.core.models.messages import author_of
from hearth.core.models.operators import NOBODY, OperatorEntry
from hearth.core.models.users import user_object
from hearth.core.names import normal
from hearth.core.operations import operation
from hearth.core.wire import Snowflake, timestamp
from hearth.world.scopes import AsOperator, Scope
from hearth.world.world import World

SUMMARY_CHARACTERS = 500
"""Maximum length of the summary of an entry."""

_PERSON = re.compile(r"<@([0-9]{1,19})>")


class MessagesAsked(Struct):
    """The channel to read, and how many of its newest messages, or of those `before` an ID."""

    channel: Snowflake
    limit: Annotated[int, Meta(ge=1, le=1000)] = 50
    before: Snowflake | None = None


class MessageRead(Struct):
    """A message as the operator reads it."""

    id: str
    author: str
    timestamp: str
    content: str
    attachments: list[str]
    """Names of the files."""


class MessagesRead(Struct):
    """A channel's newest messages, the oldest first. `private` is true for DMs and groups."""

    private: bool
    messages: list[MessageRead]


class LogAsked(Struct):
    """A page of the operator log. `query` is a part of an entry, or a person's name."""

    limit: Annotated[int, Meta(ge=1, le=1000)] = 50
    query: Annotated[str, Meta(max_length=100)] = ""
    before: Snowflake | None = None


class LogLine(Struct):
    """An entry of the operator log. Calls in the console have a `person` and a `summary`."""

    timestamp: str
    uid: int
    action: str
    target: str
    id: str
    person: str | None
    summary: str
    refused: bool
    target_name: str | None
    """The username, if the target is a person or bot."""


class LogRead(Struct):
    """The newest entries of the operator log, newest first."""

    entries: list[LogLine]


def person_of(here: Scope) -> int:
    """Return the ID of the operator who calls through the console, or 0 for a command."""
    return int(here.params.get("person_id", here.who.user_id))


async def write_down(here: Scope, action: str, target_id: int = 0, summary: str = "") -> int:
    """Record in the operator log what the caller is about to do. Return the entry's ID.

    If the console has recorded the call already, its entry gets the target.
    """
    world = here.world
    if entry := await world.directory.operator_entry(int(here.params.get("entry_id", 0))):
        entry = replace(entry, action=action, target_id=target_id)
    else:
        entry = OperatorEntry(
            id=world.make_id(),
            at_ms=world.wall_ms(),
            uid=int(here.params.get("uid", NOBODY)),
            action=action,
            target_id=target_id,
            person_id=person_of(here),
            summary=one_line(summary, SUMMARY_CHARACTERS),
        )
    await world.write([entry])
    return entry.id


@operation(name="read_messages")
async def read_messages(here: AsOperator, body: MessagesAsked) -> MessagesRead:
    """Read the messages of any channel, after recording it in the operator log."""
    world, channel_id = here.world, body.channel
    key = await world.home_of(channel_id)
    if key is None:
        raise Refused(UNKNOWN_CHANNEL)
    private = key == channel_id
    await write_down(here, "read_private_messages" if private else "read_messages", channel_id)
    page = await world.log.page(channel_id, body.limit, before=body.before)
    records = [readable(record) for record in page]
    messages = [message for message in reversed(records) if message is not None]
    await world.load_users({message.author_id for message in messages})
    return MessagesRead(
        private,
        [
            MessageRead(
                str(message.id),
                user_object(author_of(message, world.user(message.author_id))).username,
                timestamp(created_ms(message.id)),
                message.text,
                [each.title or each.filename for each in message.attachments],
            )
            for message in messages
        ],
    )


@operation(name="read_operator_log")
async def read_operator_log(here: AsOperator, body: LogAsked) -> LogRead:
    """List what operators have done, newest first."""
    world, text = here.world, body.query.strip()
    user_id, before = await user_meant(world, text), body.before or MAX_ID
    found = await world.directory.find_operator_entries(text, user_id, before, body.limit)
    return LogRead(await log_lines(world, found))


async def log_lines(world: World, entries: Sequence[OperatorEntry]) -> list[LogLine]:
    """Return entries with the names that their people have now."""
    ids = {int(found) for each in entries for found in _PERSON.findall(each.summary)}
    ids |= {id for each in entries for id in (each.person_id, each.target_id)}
    known = await world.directory.users([each for each in ids if 0 < each <= MAX_ID])
    names = {each.id: each.username for each in known}
    return [
        LogLine(
            timestamp(each.at_ms),
            each.uid,
            each.action,
            str(each.target_id),
            str(each.id),
            names.get(each.person_id, str(each.person_id)) if each.person_id else None,
            _PERSON.sub(lambda found: names.get(int(found[1]), found[1]), each.summary),
            each.refused,
            names.get(each.target_id),
        )
        for each in entries
    ]


async def user_meant(world: World, text: str) -> int | None:
    """Return the ID of the user with exactly this ID, username or confirmed address."""
    if not text or "\0" in text:
        return None
    if text.isdecimal() and int(text) <= MAX_ID and await world.directory.users([int(text)]):
        return int(text)
    user = await (user_at(world, text) if "@" in text else world.directory.user_named(normal(text)))
    return None if user is None else user.id
