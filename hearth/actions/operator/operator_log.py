"""The operator log, and audited operator access to messages."""

import re
from collections.abc import Sequence
from typing import Annotated

from msgspec import Meta, Struct
from msgspec.structs import replace

from hearth.actions.messages.render import try_decode_message
from hearth.actions.users.email_addresses import user_by_email
from hearth.core.errors import UNKNOWN_CHANNEL, ApiError
from hearth.core.ids import MAX_ID
from hearth.core.messages.models import display_author
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.operations import operation
from hearth.core.operator.models import UNKNOWN_UID, OperatorLogEntry
from hearth.core.serialization import Snowflake, timestamp
from hearth.core.users.models import user_object
from hearth.core.users.usernames import parse_username
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import OperatorScope, Scope

MAX_SUMMARY_LENGTH = 500
"""Maximum length of the summary of an entry."""

_USER_MENTION = re.compile(r"<@([0-9]{1,19})>")


class ReadMessagesForm(Struct):
    """The channel to read, and how many of its newest messages, or of those `before` an ID."""

    channel: Snowflake
    limit: Annotated[int, Meta(ge=1, le=1000)] = 50
    before: Snowflake | None = None


class AdminMessage(Struct):
    """A message as the operator reads it."""

    id: str
    author: str
    timestamp: str
    content: str
    attachments: list[str]
    """Names of the files."""


class AdminMessageList(Struct):
    """A channel's newest messages, oldest first. `private` is true for DMs and groups."""

    private: bool
    messages: list[AdminMessage]


class OperatorLogForm(Struct):
    """A page of the operator log. `query` matches an entry's text or a username."""

    limit: Annotated[int, Meta(ge=1, le=1000)] = 50
    query: Annotated[str, Meta(max_length=100)] = ""
    before: Snowflake | None = None


class OperatorLogItem(Struct):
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
    """The username, if the target is a user or bot."""


class OperatorLogPage(Struct):
    """The newest entries of the operator log, newest first."""

    entries: list[OperatorLogItem]


def get_operator_id(scope: Scope) -> int:
    """Return the ID of the operator who calls through the console, or 0 for a command."""
    return int(scope.params.get("person_id", scope.caller.user_id))


async def log_operator_action(
    scope: Scope, action: str, target_id: int = 0, summary: str = ""
) -> int:
    """Record in the operator log what the caller is about to do. Return the entry's ID.

    If the console has recorded the call already, its entry gets the target.
    """
    runtime = scope.runtime
    if entry := await runtime.metadata.operator_entry(int(scope.params.get("entry_id", 0))):
        entry = replace(entry, action=action, target_id=target_id)
    else:
        entry = OperatorLogEntry(
            id=runtime.make_id(),
            at_ms=runtime.wall_ms(),
            uid=int(scope.params.get("uid", UNKNOWN_UID)),
            action=action,
            target_id=target_id,
            person_id=get_operator_id(scope),
            summary=truncate_line(summary, MAX_SUMMARY_LENGTH),
        )
    await runtime.write([entry])
    return entry.id


@operation()
async def read_messages(scope: OperatorScope, body: ReadMessagesForm) -> AdminMessageList:
    """Read the messages of any channel, after recording it in the operator log."""
    runtime, channel_id = scope.runtime, body.channel
    if await runtime.aggregate_id_of(channel_id) is None:
        raise ApiError(UNKNOWN_CHANNEL)
    private = await runtime.is_dm(channel_id)
    await log_operator_action(
        scope, "read_private_messages" if private else "read_messages", channel_id
    )
    page = await runtime.log.page(channel_id, body.limit, before=body.before)
    records = [try_decode_message(record) for record in page]
    messages = [message for message in reversed(records) if message is not None]
    await runtime.load_users({message.author_id for message in messages})
    return AdminMessageList(
        private,
        [
            AdminMessage(
                str(message.id),
                user_object(display_author(message, runtime.user(message.author_id))).username,
                timestamp(message.sent_at_ms),
                message.text,
                [attachment.title or attachment.filename for attachment in message.attachments],
            )
            for message in messages
        ],
    )


@operation()
async def read_operator_log(scope: OperatorScope, body: OperatorLogForm) -> OperatorLogPage:
    """List what operators have done, newest first."""
    runtime, text = scope.runtime, body.query.strip()
    user_id, before = await resolve_user_id(runtime, text), body.before or MAX_ID
    entries = await runtime.metadata.find_operator_entries(text, user_id, before, body.limit)
    return OperatorLogPage(await format_log_entries(runtime, entries))


async def format_log_entries(
    runtime: Runtime, entries: Sequence[OperatorLogEntry]
) -> list[OperatorLogItem]:
    """Format entries for display, with current usernames."""
    ids = {int(match) for entry in entries for match in _USER_MENTION.findall(entry.summary)}
    ids |= {id for entry in entries for id in (entry.person_id, entry.target_id)}
    known = await runtime.metadata.users([user for user in ids if 0 < user <= MAX_ID])
    names = {user.id: user.username for user in known}
    return [
        OperatorLogItem(
            timestamp(entry.at_ms),
            entry.uid,
            entry.action,
            str(entry.target_id),
            str(entry.id),
            names.get(entry.person_id, str(entry.person_id)) if entry.person_id else None,
            _USER_MENTION.sub(lambda found: names.get(int(found[1]), found[1]), entry.summary),
            entry.refused,
            names.get(entry.target_id),
        )
        for entry in entries
    ]


async def resolve_user_id(runtime: Runtime, text: str) -> int | None:
    """Return the ID of the user with exactly this ID, username or confirmed address."""
    if not text or "\0" in text:
        return None
    if text.isdecimal() and int(text) <= MAX_ID and await runtime.metadata.users([int(text)]):
        return int(text)
    name = parse_username(text)
    user = await (
        user_by_email(runtime, text) if "@" in name else runtime.metadata.user_by_name(name)
    )
    return None if user is None else user.id
