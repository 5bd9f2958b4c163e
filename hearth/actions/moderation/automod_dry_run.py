"""The dry run of an automod rule: what it would have caught, without saving or doing anything."""

import asyncio
from collections.abc import Sequence
from heapq import heapify, heappop, heappush

from hearth.actions.messages.automod import invites_elsewhere
from hearth.actions.messages.reading import all_readable, reads_content
from hearth.actions.moderation.automod_rules import checked_words, new_rule
from hearth.core.automod.rules import (
    WITH_WORDS,
    Catch,
    catch_profile,
    is_checked,
    is_exempt,
    match_post,
    places_of,
)
from hearth.core.automod.spam import Post, Recent
from hearth.core.automod.texts import Submission
from hearth.core.automod.words import Words
from hearth.core.errors import MISSING_ACCESS, Refused
from hearth.core.ids import created_ms
from hearth.core.limits import Rate
from hearth.core.models.automod import (
    AutomodRule,
    CatchObject,
    DryRunObject,
    RuleCreate,
    Trigger,
)
from hearth.core.models.channels import Channel
from hearth.core.models.members import Member
from hearth.core.models.messages import WRITTEN, Message
from hearth.core.models.users import User, user_object
from hearth.core.operations import operation
from hearth.core.permissions import P
from hearth.core.text.parts import message_parts
from hearth.world.scopes import InGuild

MESSAGES = 1000
"""Number of messages that a dry run reads."""

MOST_SHOWN = 100
"""Maximum catches in the reply."""

_PAGE = 50


@operation(
    "POST",
    "/guilds/{guild_id}/auto-moderation/dry-run",
    needs=P.MANAGE_GUILD,
    rate=Rate(10, per=30),
)
async def dry_run_auto_moderation_rule(here: InGuild, body: RuleCreate) -> DryRunObject:
    """Run a rule over the last 1,000 messages that the caller may read, or over members' names."""
    if not reads_content(here):
        raise Refused(MISSING_ACCESS)
    rule = new_rule(here, body)
    words = await checked_words(rule)
    if rule.trigger_type == Trigger.MEMBER_PROFILE:
        return await _over_names(here, rule, words)
    return await _over_messages(here, rule, words if rule.trigger_type in WITH_WORDS else None)


async def _over_messages(here: InGuild, rule: AutomodRule, words: Words | None) -> DryRunObject:
    snapshot, wall_ms = here.snapshot, here.world.wall_ms()
    channels = {each.id: each for each in _readable(here)}
    messages = await _newest(here, list(channels))
    await here.world.load_users({each.author_id for each in messages if each.via is None})
    posts: list[tuple[Message, Post]] = []
    for message in reversed(messages):
        # People who have left count as members without roles.
        member = snapshot.members.get(message.author_id) or Member(
            guild_id=rule.guild_id, user_id=message.author_id, joined_at_ms=created_ms(message.id)
        )
        if message.via is not None or message.type not in WRITTEN:
            continue
        if not is_checked(snapshot, member, here.home.user(member.user_id), wall_ms):
            continue
        submission = Submission(message_parts(message))
        if is_exempt(rule, member, places_of(snapshot, channels[message.channel_id])):
            continue
        post = Post(
            submission=submission,
            author_id=member.user_id,
            joined_at_ms=member.joined_at_ms,
            channel_id=message.channel_id,
            wall_ms=created_ms(message.id),
            invites_elsewhere=rule.trigger_type == Trigger.SPAM
            and await invites_elsewhere(here, submission),
        )
        posts.append((message, post))
        await here.world.calls.share()

    def match_all() -> list[tuple[Message, Catch]]:
        recent = Recent()
        return [
            (message, Catch(rule, match, post.submission.text))
            for message, post in posts
            if (match := match_post(rule, words, recent, post)) is not None
        ]

    caught = await asyncio.to_thread(match_all)
    shown = [
        _shown(catch, here.home.user(message.author_id), message)
        for message, catch in caught[::-1][:MOST_SHOWN]
    ]
    return DryRunObject(checked=len(messages), caught=len(caught), catches=shown)


def _readable(here: InGuild) -> list[Channel]:
    """Return the channels and active threads whose history the caller may read."""
    threads = (each.channel for each in here.snapshot.threads.values())
    return [
        channel
        for channel in (*here.snapshot.channels.values(), *threads)
        if here.has_message_access(channel)
        and here.permissions_in(channel) & P.READ_MESSAGE_HISTORY
    ]


async def _newest(here: InGuild, channel_ids: Sequence[int]) -> list[Message]:
    """Return the newest messages of some channels together, the newest first."""
    log = here.world.log
    # For each channel, the newest ID that is not taken yet; negative, for a heap of the highest.
    heads = [(-last, each) for each in channel_ids if (last := log.last_id(each)) is not None]
    heapify(heads)
    pages: dict[int, list[Message]] = {}
    found: list[Message] = []
    while heads and len(found) < MESSAGES:
        head, channel_id = heappop(heads)
        if page := pages.get(channel_id):
            found.append(page.pop())
            heappush(heads, (-page[-1].id if page else head + 1, channel_id))
        elif page := all_readable(await log.page(channel_id, _PAGE, before=1 - head))[::-1]:
            pages[channel_id] = page
            heappush(heads, (-page[-1].id, channel_id))
    return found


async def _over_names(here: InGuild, rule: AutomodRule, words: Words) -> DryRunObject:
    snapshot, wall_ms = here.snapshot, here.world.wall_ms()
    members = list(snapshot.members.values())

    def match_all() -> list[tuple[Member, Catch]]:
        user = here.home.user
        found = ((each, catch_profile(rule, words, each, user(each.user_id))) for each in members)
        return [(member, catch) for member, catch in found if catch is not None]

    caught = [
        (member, catch)
        for member, catch in await asyncio.to_thread(match_all)
        if not is_exempt(rule, member)
        and is_checked(snapshot, member, here.home.user(member.user_id), wall_ms)
    ]
    caught.sort(key=lambda each: -each[0].joined_at_ms)
    shown = [_shown(catch, here.home.user(each.user_id)) for each, catch in caught[:MOST_SHOWN]]
    return DryRunObject(checked=len(members), caught=len(caught), catches=shown)


def _shown(catch: Catch, user: User, message: Message | None = None) -> CatchObject:
    return CatchObject(
        user=user_object(user),
        channel_id=None if message is None else str(message.channel_id),
        message_id=None if message is None else str(message.id),
        content=catch.text,
        matched_keyword=catch.match.keyword,
        matched_content=catch.match.content,
        folded=catch.match.folded,
        signs=catch.match.signs,
    )
