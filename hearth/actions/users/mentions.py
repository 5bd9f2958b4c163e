"""The list of recent mentions (discord-userdoccers, "User", mentions).

The list has only messages that the user can read now.
"""

from msgspec import Struct

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.messages.render import fetch_messages, render_messages
from hearth.core.errors import UNKNOWN_MESSAGE, ApiError
from hearth.core.ids import MAX_ID, first_id
from hearth.core.messages.mentions import Mention
from hearth.core.messages.models import Message, MessageObject
from hearth.core.notifications.models import PREFERENCES_SETTING_KIND, parse_preferences
from hearth.core.notifications.rules import has_keyword, keyword_text
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.threads.access import visible_threads
from hearth.core.users.events import RecentMentionDelete, RecentMentionRestore
from hearth.core.users.settings import DismissedMention, RecentMentionsQuery
from hearth.core.visibility import message_access, visible_channels
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import ChannelScope, HumanScope, MessageScope

DAY_MS = 86_400_000
RECENT_DAYS = 7
"""Days that the list goes back. It has older mentions while they are unread, as the badges do."""

BADGE_DAYS = 30
"""Days for which mentions of everyone and of roles count for a badge.

Without this limit, channels that someone never opens would keep their mentions forever. Mentions of
the user and in DMs count until they are read.
"""

PAGE_SIZE = 100
MAX_PAGES = 10
"""Maximum pages of mentions that one request reads to find readable ones."""


class MentionLookup(Struct):
    """The requested messages of a channel, and what counts besides a mention of the user."""

    message_ids: list[int]
    roles: bool
    everyone: bool
    keywords: tuple[str, ...] = ()
    counted_ids: tuple[int, ...] = ()
    """Messages that the user's badge counts, even if their keyword has been removed since."""


class MentionedMessage(Struct):
    """A message that mentions the caller."""

    id: int
    message: MessageObject


@operation("GET", "/users/@me/mentions", rate=Rate(10, per=10), extension=True)
async def list_recent_mentions(
    scope: HumanScope, query: RecentMentionsQuery
) -> list[MessageObject]:
    """Return recent messages that mention the caller, their roles, their keywords or everyone."""
    await catch_up(scope.runtime)
    results: list[MentionedMessage] = []
    before = MAX_ID if query.before is None else query.before
    for _ in range(MAX_PAGES):
        rows = await _load_mentions(scope, query, before)
        results += await _render_mentions(scope, query, rows)
        if len(rows) < PAGE_SIZE or len(results) >= query.limit:
            break
        before = rows[-1].message_id
    return [mention.message for mention in results[: query.limit]]


@operation(
    "DELETE", "/users/@me/mentions/{message_id}", rate=Rate(20, per=10), lock="call", extension=True
)
async def delete_recent_mention(scope: HumanScope, message_id: int) -> None:
    """Remove a message from the list of recent mentions, and from its channel's mention count."""
    caller_id = scope.caller.user_id
    mention = await _find_mention(scope, message_id)
    dismissed = DismissedMention(user_id=caller_id, message_id=message_id)
    await scope.runtime.commit(
        scope.aggregate,
        events=[RecentMentionDelete(caller_id, message_id, mention.channel_id)],
        store_only=[dismissed],
    )


# On a crash: the caller repeats what is missing.
@operation("PUT", "/users/@me/mentions/{message_id}", rate=Rate(20, per=10), extension=True)
async def restore_recent_mention(scope: HumanScope, message_id: int) -> None:
    """Return a removed message to the list of recent mentions, and to its channel's count."""
    caller_id = scope.caller.user_id
    await scope.runtime.write([], [DismissedMention(user_id=caller_id, message_id=message_id)])
    mention = await _find_mention(scope, message_id)
    scope.runtime.notify_user(RecentMentionRestore(caller_id, message_id, mention.channel_id))


async def _find_mention(scope: HumanScope, message_id: int) -> Mention:
    """Return a message's entry in the caller's list, or raise an error."""
    before = min(message_id + 1, MAX_ID)
    rows = await _load_mentions(scope, RecentMentionsQuery(), before, after=message_id - 1)
    if not rows:
        raise ApiError(UNKNOWN_MESSAGE)
    return rows[0]


async def _load_mentions(
    scope: HumanScope, query: RecentMentionsQuery, before: int, *, after: int = 0
) -> list[Mention]:
    """Return a page of mentions between two IDs, in channels that the caller can see."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    targets, channel_ids = {caller_id}, list[int]()
    guild_ids = await runtime.metadata.user_guild_ids(caller_id)
    if query.guild_id is None:
        channel_ids += await runtime.metadata.dm_channel_ids(caller_id)
    else:
        guild_ids = [guild_id for guild_id in guild_ids if guild_id == query.guild_id]
    for guild_id in guild_ids:
        aggregate = await runtime.load_aggregate(guild_id, members=[caller_id])
        snapshot = aggregate.snapshot
        member = None if snapshot is None else snapshot.members.get(caller_id)
        if snapshot is None or member is None or aggregate.visibility is None:
            continue
        seen = visible_channels(aggregate.visibility, member.roles, caller_id)
        channel_ids += aggregate.visibility.ids(
            message_access(aggregate.visibility, member.roles, caller_id, seen)
        )
        # Keywords and roles also notify in threads that the user has not joined.
        threads = visible_threads(snapshot, member, snapshot.threads.values())
        channel_ids += [thread.channel.id for thread in threads]
        if query.roles:
            targets.update(member.roles)
        if query.everyone:
            targets.add(guild_id)
    # `show_mentions` checks the access to each thread.
    joined = await runtime.metadata.thread_memberships(caller_id)
    channel_ids += [item.thread_id for item in joined if item.guild_id in guild_ids]
    recent = first_id(runtime.wall_ms() - RECENT_DAYS * DAY_MS)
    return await runtime.metadata.recent_mentions(
        caller_id, targets, channel_ids, PAGE_SIZE, before=before, after=after, recent=recent
    )


async def _render_mentions(
    scope: HumanScope, query: RecentMentionsQuery, rows: list[Mention]
) -> list[MentionedMessage]:
    """Return the readable messages of these mentions, newest first."""
    stored = await scope.runtime.metadata.setting(scope.caller.user_id, PREFERENCES_SETTING_KIND)
    keywords = parse_preferences(stored).keywords
    counted = await _find_counted(scope, rows)
    requested: dict[int, MentionLookup] = {}
    for row in rows:
        lookup = requested.setdefault(
            row.channel_id, MentionLookup([], query.roles, query.everyone, keywords)
        )
        lookup.message_ids.append(row.message_id)
        if row.message_id in counted:
            lookup.counted_ids += (row.message_id,)
    rendered: list[MentionedMessage] = []
    for channel_id, lookup in requested.items():
        try:
            params = {"channel_id": channel_id}
            response = await dispatch(scope.runtime, show_mentions, scope.caller, params, lookup)
        except ApiError as exc:
            if exc.error.status in (429, 503):
                raise
            continue  # The caller cannot read this channel anymore.
        rendered += response
    return sorted(rendered, key=lambda mention: mention.id, reverse=True)


async def _find_counted(scope: HumanScope, rows: list[Mention]) -> set[int]:
    """Return the IDs of the unread messages that were stored as direct mentions of the caller."""
    metadata, caller_id = scope.runtime.metadata, scope.caller.user_id
    states = await metadata.find_read_states({(caller_id, row.channel_id) for row in rows})
    read = {state.channel_id: state.last_message_id for state in states}
    unread = [row for row in rows if row.message_id > read.get(row.channel_id, 0)]
    stored = await metadata.message_mentions([(row.channel_id, row.message_id) for row in unread])
    return {row.message_id for row in stored if row.target_id == caller_id}


@operation(needs=P.READ_MESSAGE_HISTORY, rate=Rate(200, per=10))
async def show_mentions(scope: MessageScope, body: MentionLookup) -> list[MentionedMessage]:
    """Return the messages that exist and still mention the caller."""
    results = [
        stored
        for stored in await fetch_messages(scope, body.message_ids)
        if _mentions_caller(scope, body, stored)
    ]
    rendered = await render_messages(scope, results)
    return [
        MentionedMessage(stored.id, message)
        for stored, message in zip(results, rendered, strict=True)
    ]


def _mentions_caller(scope: ChannelScope, requested: MentionLookup, message: Message) -> bool:
    caller_id, thread = scope.caller.user_id, scope.snapshot.threads.get(scope.channel.id)
    follows = thread is None or caller_id in thread.members
    if caller_id in message.mentions or (
        requested.everyone and message.mention_everyone and follows
    ):
        return True
    # An edit may have removed the mention before the badge knows.
    if message.id in requested.counted_ids and not message.edited_at_ms:
        return True
    roles = () if scope.member is None else scope.member.roles
    if requested.roles and not set(roles).isdisjoint(message.mention_roles):
        return True
    text = keyword_text(message) if requested.keywords else ""
    return any(has_keyword(text, keyword) for keyword in requested.keywords)


async def trim_mentions(runtime: Runtime) -> int:
    """Delete mentions that neither the list nor a badge shows, and return the count."""
    now = runtime.expiry_clock.now_ms()
    recent = first_id(now - RECENT_DAYS * DAY_MS)
    return await runtime.metadata.trim_mentions(recent, first_id(now - BADGE_DAYS * DAY_MS))
