"""Lists and extends a DM's rosters, of which the first turns encryption on."""

from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.messages.dm_access import OpenDmRequest
from hearth.actions.messages.dms import dm_update_events, open_private_channel
from hearth.actions.messages.e2ee.checks import load_cards, verify_roster
from hearth.actions.messages.render import decode_messages, fetch_message, render_messages
from hearth.actions.messages.system_messages import system_message_step, write_system_message
from hearth.core.e2ee.rosters import RosterCreate, RosterMemberObject, RostersObject, StoredRoster
from hearth.core.errors import CANNOT_ENCRYPT, KEYS_CHANGED, WRONG_CHANNEL_TYPE, ApiError
from hearth.core.messages.log import EntryKind, EntryNotFoundError, LogEntry
from hearth.core.messages.models import USER_MESSAGE_TYPES, MessageObject, MessageType
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import MessageScope

RECENT_MESSAGES = 50

MAX_LISTED_ROSTERS = 500
"""Every reader verifies these. Without older ones, a client flags more, and trusts nobody new."""

REQUEST_RATE = Rate(3, per=86_400)
"""A member's encryption requests in one conversation, including deleted ones."""


class ConversationScope(MessageScope):
    """For the people in the DM or group DM `channel_id`."""

    def authorize(self) -> None:
        super().authorize()
        self.require_human()
        if self.snapshot.guild is not None:
            raise ApiError(WRONG_CHANNEL_TYPE)


@operation("GET", "/channels/{channel_id}/rosters", rate=Rate(30, per=10), extension=True)
async def list_rosters(scope: ConversationScope) -> RostersObject:
    """List a DM's newest 500 rosters, and its recipients with their current cards."""
    rosters = await scope.runtime.metadata.rosters(scope.channel.id, MAX_LISTED_ROSTERS)
    # A member who was added meanwhile must not look like one who has left the newest roster.
    scope.authorize()
    cards = await load_cards(scope.runtime, list(scope.snapshot.recipients))
    last_id = scope.aggregate.last_id(scope.channel.id)
    return RostersObject(
        rosters=[roster.text for roster in rosters],
        members=[RosterMemberObject(user=str(id), card=card) for id, card in cards.items()],
        last_message_id=None if last_id is None else str(last_id),
    )


@operation(
    "POST", "/channels/{channel_id}/rosters", lock="call", rate=Rate(10, per=10), extension=True
)
async def create_roster(scope: ConversationScope, body: RosterCreate) -> None:
    """Add a signed roster of the current recipients. The first encrypts the DM for good."""
    latest = await scope.runtime.metadata.latest_roster(scope.channel.id)
    if latest is not None and latest.text == body.roster:
        return  # A retry.
    is_first = scope.channel.roster is None
    if is_first:
        _require_encryptable(scope)
    roster = await verify_roster(scope, body.roster)
    if is_first:
        await _start_encryption(scope, roster)
    else:
        await _commit_roster(scope, roster, then=[])


async def _start_encryption(scope: ConversationScope, roster: StoredRoster) -> None:
    starting, channel_id = scope.runtime.messages.starting_encryption, scope.channel.id
    starting.add(channel_id)
    try:
        await _wait_for_queued_messages(scope)
        await _require_start(scope, int(roster.parse().start))
        await _open_for_all(scope)
        notice = system_message_step(scope, channel_id, MessageType.ENCRYPTION_STARTED)
        await _commit_roster(scope, roster, then=[notice])
    finally:
        starting.discard(channel_id)


async def _wait_for_queued_messages(scope: ConversationScope) -> None:
    """Wait for an entry that changes nothing. The log commits a channel's entries in order."""
    entry = LogEntry(EntryKind.UNPIN, scope.channel.id, scope.runtime.make_id())
    with suppress(EntryNotFoundError):
        await scope.runtime.append(scope.aggregate, entry)


async def _require_start(scope: ConversationScope, start: int) -> None:
    """Raise unless `start` covers all plain messages, and leaves no room for later ones."""
    if start > (scope.aggregate.last_id(scope.channel.id) or 0):
        raise ApiError(KEYS_CHANGED)
    page = await scope.runtime.log.page(scope.channel.id, RECENT_MESSAGES, after=start)
    has_plain = any(message.type in USER_MESSAGE_TYPES for message in decode_messages(page))
    if has_plain or len(page) == RECENT_MESSAGES:
        raise ApiError(KEYS_CHANGED)


async def _commit_roster(scope: ConversationScope, roster: StoredRoster, then: list[Step]) -> None:
    channel = replace(scope.channel, roster=roster.hash)
    events = dm_update_events(channel, list(scope.snapshot.recipients))
    await scope.commit(save=[channel], store_only=[roster], events=events, then=then)


@operation(
    "POST",
    "/channels/{channel_id}/encryption-request",
    lock="call",
    rate=Rate(5, per=5),
    extension=True,
)
async def request_encryption(scope: ConversationScope) -> MessageObject:
    """Ask the recipients without a card to set one up. A recent request is returned instead."""
    _require_encryptable(scope)
    kind = MessageType.ENCRYPTION_REQUESTED
    for message in decode_messages(await scope.runtime.log.page(scope.channel.id, RECENT_MESSAGES)):
        if message.type == kind and message.author_id == scope.caller.user_id:
            return (await render_messages(scope, [message]))[0]
    scope.rate_limit("encryption requests", REQUEST_RATE)
    scope.runtime.require_log_space()
    await _open_for_all(scope)
    message = await fetch_message(scope, await write_system_message(scope, kind))
    return (await render_messages(scope, [message]))[0]


def _require_encryptable(scope: ConversationScope) -> None:
    if not scope.runtime.settings.encrypted_dms:
        raise ApiError(CANNOT_ENCRYPT, {"reason": "disabled"})
    if any(scope.runtime.user(user_id).bot for user_id in scope.snapshot.recipients):
        raise ApiError(CANNOT_ENCRYPT, {"reason": "bot"})


async def _open_for_all(scope: ConversationScope) -> None:
    """Show the DM to all its recipients, as a message does."""
    request = OpenDmRequest(list(scope.snapshot.recipients), greeting_only=False)
    await open_private_channel(scope, request)
