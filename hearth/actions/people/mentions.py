"""The list of recent mentions (discord-userdoccers, "User", mentions).

The list has only messages that the person can read now.
"""

from msgspec import Struct

from hearth.actions.messages.reading import messages_of, page
from hearth.core.errors import UNKNOWN_MESSAGE, Refused
from hearth.core.events.social import RecentMentionDelete
from hearth.core.ids import MAX_ID, first_id
from hearth.core.limits import Rate
from hearth.core.models.mentions import Mention
from hearth.core.models.messages import Message, MessageObject
from hearth.core.models.settings import DismissedMention, RecentMentionsQuery
from hearth.core.operations import OPERATIONS, operation
from hearth.core.permissions import P
from hearth.core.visibility import message_access, sight
from hearth.world.gate import call
from hearth.world.scopes import AsPerson, InChannel, InMessages
from hearth.world.world import World

DAY_MS = 86_400_000
RECENT_DAYS = 7
"""Days that the list goes back."""

BADGE_DAYS = 30
"""Days for which mentions of everyone and of roles count for a badge.

Without this limit, channels that somebody never opens would keep their mentions forever. Mentions
of the person and in DMs count until they are read.
"""

PAGE = 100
ROUNDS = 10
"""Maximum pages of mentions that one request reads to find readable ones."""


class Asked(Struct):
    """The requested messages of a channel, and whether mentions of roles and everyone count."""

    message_ids: list[int]
    roles: bool
    everyone: bool


class Named(Struct):
    """A message that mentions the caller."""

    id: int
    message: MessageObject


@operation("GET", "/users/@me/mentions", rate=Rate(10, per=10))
async def list_recent_mentions(here: AsPerson, query: RecentMentionsQuery) -> list[MessageObject]:
    """Return recent messages that mention the caller, a role of the caller or everyone."""
    found: list[Named] = []
    before = MAX_ID if query.before is None else query.before
    for _ in range(ROUNDS):
        rows = await _recent(here, query, before)
        found += await _shown(here, query, rows)
        if len(rows) < PAGE or len(found) >= query.limit:
            break
        before = rows[-1].message_id
    return [each.message for each in found[: query.limit]]


@operation("DELETE", "/users/@me/mentions/{message_id}", rate=Rate(20, per=10), commits=True)
async def delete_recent_mention(here: AsPerson, message_id: int) -> None:
    """Remove a message from the list of recent mentions."""
    me = here.who.user_id
    before = min(message_id + 1, MAX_ID)
    rows = await _recent(here, RecentMentionsQuery(), before, after=message_id - 1)
    if not rows:
        raise Refused(UNKNOWN_MESSAGE)
    dismissed = DismissedMention(user_id=me, message_id=message_id)
    await here.world.commit(
        here.home, [], [], [RecentMentionDelete(me, message_id)], beside=[dismissed]
    )


async def _recent(
    here: AsPerson, query: RecentMentionsQuery, before: int, *, after: int = 0
) -> list[Mention]:
    """Return a page of mentions between two IDs, in channels that the caller sees."""
    world, me = here.world, here.who.user_id
    targets, channel_ids = {me}, list[int]()
    guild_ids = await world.directory.guilds_of(me)
    if query.guild_id is None:
        channel_ids += await world.directory.private_channel_ids(me)
    else:
        guild_ids = [each for each in guild_ids if each == query.guild_id]
    for guild_id in guild_ids:
        home = await world.home(guild_id)
        member = None if home.snapshot is None else home.snapshot.members.get(me)
        if member is None or home.views is None:
            continue
        seen = sight(home.views, member.roles, me)
        channel_ids += home.views.ids(message_access(home.views, member.roles, me, seen))
        if query.roles:
            targets.update(member.roles)
        if query.everyone:
            targets.add(guild_id)
    # `show_mentions` checks the access to each thread.
    joined = await world.directory.thread_memberships(me)
    channel_ids += [each.thread_id for each in joined if each.guild_id in guild_ids]
    oldest = first_id(world.wall_ms() - RECENT_DAYS * DAY_MS)
    return await world.directory.recent_mentions(
        me, targets, channel_ids, PAGE, before=before, after=max(oldest - 1, after)
    )


async def _shown(here: AsPerson, query: RecentMentionsQuery, rows: list[Mention]) -> list[Named]:
    """Return the readable messages of these mentions, newest first."""
    asked: dict[int, Asked] = {}
    for row in rows:
        wanted = asked.setdefault(row.channel_id, Asked([], query.roles, query.everyone))
        wanted.message_ids.append(row.message_id)
    shown: list[Named] = []
    for channel_id, wanted in asked.items():
        try:
            params = {"channel_id": channel_id}
            reply = await call(here.world, OPERATIONS["show_mentions"], here.who, params, wanted)
        except Refused as refused:
            if refused.error.status == 429:
                raise
            continue  # The caller cannot read this channel any more.
        shown += reply.value
    return sorted(shown, key=lambda each: each.id, reverse=True)


@operation(name="show_mentions", needs=P.READ_MESSAGE_HISTORY, rate=Rate(200, per=10))
async def show_mentions(here: InMessages, body: Asked) -> list[Named]:
    """Return the messages that exist and still mention the caller."""
    found = [each for each in messages_of(here, body.message_ids) if _names(here, body, each)]
    shown = await page(here, found)
    return [Named(each.id, message) for each, message in zip(found, shown, strict=True)]


def _names(here: InChannel, asked: Asked, message: Message) -> bool:
    if here.who.user_id in message.mentions or (asked.everyone and message.mention_everyone):
        return True
    roles = () if here.member is None else here.member.roles
    return asked.roles and not set(roles).isdisjoint(message.mention_roles)


async def trim_mentions(world: World) -> int:
    """Delete mentions that neither the list nor a badge shows; return their number."""
    now = world.wall_ms()
    recent = first_id(now - RECENT_DAYS * DAY_MS)
    return await world.directory.trim_mentions(recent, first_id(now - BADGE_DAYS * DAY_MS))
